// The table of all commands. It serves both for finding a command and for the reply to COMMAND.
//
// Thread rule: immutable, usable from any thread.
#pragma once

#include <span>
#include <stdexcept>
#include <string>
#include <string_view>

#include "redis/command.h"

namespace dhtd::redis {

/// The error for a command or subcommand that is not in the table.
class UnknownCommand : public CommandError {
 public:
  UnknownCommand(const std::string& text, const std::string& name) : CommandError(text), name_(name) {}
  std::string_view name() const noexcept { return name_.what(); }

 private:
  std::runtime_error name_;  ///< unlike a string, it is copied without an exception
};

/// All commands and subcommands.
std::span<const Command> all_commands();
/// For the metrics: one label for each of `all_commands()`, and a last one for input that is no valid command.
std::span<const metrics::OperationLabel> command_labels();
/// Returns the command with this name in any letter case, or null.
const Command* command_named(std::string_view name);
/// Returns the command or subcommand that the arguments call. Throws CommandError if there is none, or if the number of
/// arguments is wrong.
const Command& find_command(Arguments arguments);

/// The reply to TIME.
void write_time(const RedisService& service, ReplyWriter& out);

// The parts of the table. Each is in a file of the folder `commands`.
std::span<const Command> activity_commands();
std::span<const Command> bit_commands();
std::span<const Command> bit_field_commands();
std::span<const Command> cluster_commands();
std::span<const Command> connection_commands();
std::span<const Command> copying_commands();
std::span<const Command> expiry_commands();
std::span<const Command> hash_commands();
std::span<const Command> introspection_commands();
std::span<const Command> key_commands();
std::span<const Command> keyspace_commands();
std::span<const Command> list_commands();
std::span<const Command> multi_get_commands();
std::span<const Command> number_commands();
std::span<const Command> pop_commands();
std::span<const Command> pubsub_commands();
std::span<const Command> script_commands();
std::span<const Command> sentinel_commands();
std::span<const Command> server_commands();
std::span<const Command> set_commands();
std::span<const Command> sorted_set_commands();
std::span<const Command> sorted_set_operation_commands();
std::span<const Command> sorted_set_range_commands();
std::span<const Command> stream_commands();
std::span<const Command> stream_group_commands();
std::span<const Command> stream_read_commands();
std::span<const Command> string_commands();
std::span<const Command> transaction_commands();

}  // namespace dhtd::redis
