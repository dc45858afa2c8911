// COMMAND and HELP, which describe the command table. Cluster clients find the keys of a command by this description.

#include <string_view>
#include <vector>

#include "redis/command_table.h"

namespace dhtd::redis {
namespace {

/// The most words of a COMMAND INFO. The limit is needed because each name causes a long description.
constexpr std::size_t kMostDescribed = 1024;

/// Returns the subcommands of `parent`. If `parent` is empty, returns the commands that are no subcommands.
std::vector<const Command*> commands_below(std::string_view parent) {
  std::vector<const Command*> found;
  for (const Command& command : all_commands()) {
    if (command.parent_name() == parent) found.push_back(&command);
  }
  return found;
}

void describe_all(const std::vector<const Command*>& commands, ReplyWriter& out);

void describe(const Command& command, ReplyWriter& out) {
  out.array(10).bulk(command.name).integer(command.arity);
  if (command.keys.are_movable()) {
    out.set(1).status("movablekeys");
  } else if (command.is_of_pubsub()) {
    out.set(1).status("pubsub");
  } else if (command.access != Access::none) {
    out.set(1).status(command.access == Access::writes ? "write" : "readonly");
  } else {
    out.set(0);
  }
  out.integer(command.keys.first).integer(command.keys.last).integer(command.keys.step);
  out.set(0).set(0).set(0);  // ACL categories, tips and key specifications
  describe_all(commands_below(command.name), out);
}

void describe_all(const std::vector<const Command*>& commands, ReplyWriter& out) {
  out.array(commands.size());
  for (const Command* command : commands) {
    if (command != nullptr) {
      describe(*command, out);
    } else {
      out.null();
    }
  }
}

void command_info(const CommandCall& call, ReplyWriter& out) {
  if (call.size() <= 2) return describe_all(commands_below({}), out);
  if (call.size() > kMostDescribed) throw wrong_number_of_arguments(call.command.name);
  std::vector<const Command*> named;
  for (const std::string_view name : call.arguments.subspan(2))
    named.push_back(command_named(name));
  describe_all(named, out);
}

void command_count(const CommandCall&, ReplyWriter& out) { out.integer(commands_below({}).size()); }

void command_list(const CommandCall& call, ReplyWriter& out) {
  if (call.size() > 2) {
    refuse_missing_option(call[2]);
    throw CommandError(kSyntaxError);
  }
  out.array(all_commands().size());
  for (const Command& command : all_commands())
    out.bulk(command.name);
}

const Command& find_described(Arguments arguments) try { return find_command(arguments); } catch (const CommandError&) {
  throw CommandError(command_named(arguments[0]) == nullptr ? "ERR Invalid command specified"
                                                            : "ERR Invalid number of arguments specified for command");
}

void command_getkeys(const CommandCall& call, ReplyWriter& out) {
  const Arguments arguments = call.arguments.subspan(2);
  const Command& command = find_described(arguments);
  const Arguments keys = key_arguments(command, arguments);
  if (keys.empty() && !command.keys.are_movable()) throw CommandError("ERR The command has no key arguments");
  std::vector<std::string_view> names;
  for (std::size_t i = 0; i < keys.size(); i = command.keys.next(i))
    names.push_back(keys[i]);
  out.array(names.size());
  for (const std::string_view name : names)
    out.bulk(name);
}

void help(const CommandCall& call, ReplyWriter& out) {
  const std::vector<const Command*> subcommands = commands_below(call.command.parent_name());
  out.array(1 + subcommands.size()).status("dhtd has these subcommands, with the same arguments as in Redis:");
  for (const Command* subcommand : subcommands)
    out.status(subcommand->name.substr(subcommand->parent_name().size() + 1));
}

constexpr Command kIntrospectionCommands[] = {
    {.name = "command", .arity = -1, .answer = command_info},
    {.name = "command|count", .arity = 2, .answer = command_count},
    {.name = "command|getkeys", .arity = -4, .answer = command_getkeys},
    {.name = "command|info", .arity = -2, .answer = command_info},
    {.name = "command|list", .arity = -2, .answer = command_list},
    {.name = "client|help", .arity = 2, .answer = help},
    {.name = "cluster|help", .arity = 2, .answer = help},
    {.name = "command|help", .arity = 2, .answer = help},
    {.name = "config|help", .arity = 2, .answer = help},
    {.name = "memory|help", .arity = 2, .answer = help},
    {.name = "object|help", .arity = 2, .answer = help},
    {.name = "pubsub|help", .arity = 2, .answer = help},
    {.name = "script|help", .arity = 2, .answer = help},
    {.name = "sentinel|help", .arity = 2, .answer = help},
    {.name = "slowlog|help", .arity = 2, .answer = help},
    {.name = "xgroup|help", .arity = 2, .answer = help},
    {.name = "xinfo|help", .arity = 2, .answer = help},
};

}  // namespace

std::span<const Command> introspection_commands() { return kIntrospectionCommands; }

}  // namespace dhtd::redis
