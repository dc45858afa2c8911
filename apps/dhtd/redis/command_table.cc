#include "redis/command_table.h"

#include <array>
#include <cctype>
#include <iterator>
#include <string>
#include <unordered_map>
#include <vector>

namespace dhtd::redis {
namespace {

constexpr std::size_t kLongestName = 32;

struct IndexedCommand {
  const Command* command = nullptr;
  bool has_subcommands = false;
};

IndexedCommand look_up(std::string_view name) {
  static const auto index = [] {
    std::unordered_map<std::string_view, IndexedCommand> by_name;
    for (const Command& command : all_commands()) {
      by_name[command.name].command = &command;
      if (command.is_subcommand()) by_name[command.parent_name()].has_subcommands = true;
    }
    return by_name;
  }();
  if (name.size() > kLongestName) return {};
  std::array<char, kLongestName> lower;
  std::ranges::transform(name, lower.begin(), [](char c) { return to_lower(c); });
  const auto found = index.find({lower.data(), name.size()});
  return found == index.end() ? IndexedCommand() : found->second;
}

/// Clients that probe for a feature rely on this text.
CommandError unknown_command(Arguments arguments) {
  constexpr std::size_t kQuotedBytes = 128;
  std::string quoted;
  for (std::size_t i = 1; i < arguments.size() && quoted.size() < kQuotedBytes; ++i)
    quoted += "'" + std::string(excerpt_of(arguments[i]).substr(0, kQuotedBytes - quoted.size())) + "' ";
  return CommandError("ERR unknown command '" + std::string(excerpt_of(arguments[0])) +
                      "', with args beginning with: " + quoted);
}

const Command& find_subcommand(const Command& parent, std::string_view name) {
  std::string parent_name(parent.name);
  if (const Command* found = command_named(parent_name + '|' + std::string(name.substr(0, kLongestName))))
    return *found;
  for (char& c : parent_name)
    c = static_cast<char>(std::toupper(c));
  throw CommandError("ERR unknown subcommand '" + std::string(excerpt_of(name)) + "'. Try " + parent_name + " HELP.");
}

}  // namespace

std::span<const Command> all_commands() {
  static const auto commands = [] {
    std::vector<Command> all;
    for (const auto part : {cluster_commands(), connection_commands(), expiry_commands(), introspection_commands(),
                            key_commands(), keyspace_commands(), multi_get_commands(), number_commands(),
                            script_commands(), server_commands(), string_commands(), transaction_commands()}) {
      all.insert(all.end(), part.begin(), part.end());
    }
    return all;
  }();
  return commands;
}

const Command* command_named(std::string_view name) { return look_up(name).command; }

const Command& find_command(Arguments arguments) {
  const IndexedCommand found = look_up(arguments[0]);
  if (found.command == nullptr || found.command->is_subcommand()) throw unknown_command(arguments);
  const Command& command =
      found.has_subcommands && arguments.size() > 1 ? find_subcommand(*found.command, arguments[1]) : *found.command;
  const bool fits =
      command.arity > 0 ? std::ssize(arguments) == command.arity : std::ssize(arguments) >= -command.arity;
  if (!fits) throw wrong_number_of_arguments(command.name);
  return command;
}

}  // namespace dhtd::redis
