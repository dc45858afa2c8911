#include "redis/command_table.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <iterator>
#include <string>
#include <vector>

#include "base/assert.h"
#include "base/letter_case.h"
#include "base/no_destructor.h"

namespace dhtd::redis {
namespace {

constexpr std::size_t kLongestName = 40;

struct IndexedCommand {
  const Command* command = nullptr;
  std::uint64_t ending = 0;  ///< see `ending_of`
  bool is_subcommand = false;
  bool has_subcommands = false;
};

/// A hash table with linear probing. Every command needs a look-up, and std::unordered_map would need a copy of the
/// name in lower case.
constexpr unsigned kIndexBits = 10;
using CommandIndex = std::array<IndexedCommand, 1U << kIndexBits>;

/// The last eight bytes in lower case. Most names are no longer, so one comparison finds them.
std::uint64_t ending_of(std::string_view name) noexcept {
  std::uint64_t ending = 0;
  for (const char c : name)
    ending = ending << 8U | static_cast<unsigned char>(to_lower(c));
  return ending;
}

/// Returns the place of the command, or the free place where it belongs.
std::size_t place_of(std::string_view name, const CommandIndex& index) noexcept {
  const std::uint64_t ending = ending_of(name);
  for (std::size_t place = ending * 0x9E3779B97F4A7C15U >> (64U - kIndexBits);; ++place) {
    const IndexedCommand& one = index[place % index.size()];
    if (one.command == nullptr || (one.ending == ending && one.command->name.size() == name.size() &&
                                   (name.size() <= sizeof ending || is_word(name, one.command->name))))
      return place % index.size();
  }
}

CommandIndex make_command_index() {
  CommandIndex made{};
  DHT_ASSERT(all_commands().size() < made.size());
  for (const Command& command : all_commands())
    made[place_of(command.name, made)] = {&command, ending_of(command.name), command.is_subcommand()};
  for (const Command& command : all_commands()) {
    if (command.is_subcommand()) made[place_of(command.parent_name(), made)].has_subcommands = true;
  }
  return made;
}

const IndexedCommand& look_up(std::string_view name) {
  static const CommandIndex index = make_command_index();
  return index[place_of({name.data(), std::min(name.size(), kLongestName)}, index)];
}

/// Clients that probe for a feature rely on the beginning of this text.
UnknownCommand unknown_command(Arguments arguments) {
  constexpr std::size_t kQuotedBytes = 128;
  std::string quoted;
  for (std::size_t i = 1; i < arguments.size() && quoted.size() < kQuotedBytes; ++i)
    quoted += "'" + std::string(excerpt_of(arguments[i]).substr(0, kQuotedBytes - quoted.size())) + "' ";
  const std::string name(excerpt_of(arguments[0]));
  if (const std::string advice = advice_without(name); !advice.empty()) quoted += "- " + advice;
  return {"ERR unknown command '" + name + "', with args beginning with: " + quoted, name};
}

const Command& find_subcommand(const Command& parent, std::string_view name) {
  std::string parent_name(parent.name);
  if (const Command* found = command_named(parent_name + '|' + std::string(name.substr(0, kLongestName))))
    return *found;
  for (char& c : parent_name)
    c = dht::base::to_upper(c);
  const std::string shown(excerpt_of(name));
  const std::string full_name = parent_name + '|' + shown;
  std::string text = "ERR unknown subcommand '" + shown + "'. Try " + parent_name + " HELP.";
  if (const std::string advice = advice_without(full_name); !advice.empty()) text += ' ' + advice;
  throw UnknownCommand(text, full_name);
}

}  // namespace

std::span<const Command> all_commands() {
  static const dht::base::NoDestructor commands([] {
    std::vector<Command> all;
    for (const auto part : {activity_commands(),
                            bit_commands(),
                            bit_field_commands(),
                            cluster_commands(),
                            connection_commands(),
                            copying_commands(),
                            expiry_commands(),
                            hash_commands(),
                            introspection_commands(),
                            key_commands(),
                            keyspace_commands(),
                            list_commands(),
                            multi_get_commands(),
                            number_commands(),
                            pop_commands(),
                            pubsub_commands(),
                            script_commands(),
                            sentinel_commands(),
                            server_commands(),
                            set_commands(),
                            sorted_set_commands(),
                            sorted_set_operation_commands(),
                            sorted_set_range_commands(),
                            stream_commands(),
                            stream_group_commands(),
                            stream_read_commands(),
                            string_commands(),
                            transaction_commands()}) {
      all.insert(all.end(), part.begin(), part.end());
    }
    return all;
  }());
  return *commands;
}

std::span<const metrics::OperationLabel> command_labels() {
  static const dht::base::NoDestructor labels([] {
    std::vector<metrics::OperationLabel> all;
    for (const Command& command : all_commands())
      all.push_back({command.name, command.block == nullptr});
    all.push_back({"other"});
    return all;
  }());
  return *labels;
}

const Command* command_named(std::string_view name) { return look_up(name).command; }

const Command& find_command(Arguments arguments) {
  const IndexedCommand& found = look_up(arguments[0]);
  if (found.command == nullptr || found.is_subcommand) throw unknown_command(arguments);
  const Command& command =
      found.has_subcommands && arguments.size() > 1 ? find_subcommand(*found.command, arguments[1]) : *found.command;
  const bool fits =
      command.arity > 0 ? std::ssize(arguments) == command.arity : std::ssize(arguments) >= -command.arity;
  if (fits) return command;
  refuse_surplus_option(arguments[0], arguments.back());
  throw wrong_number_of_arguments(command.name);
}

}  // namespace dhtd::redis
