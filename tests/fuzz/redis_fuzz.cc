// Fuzzes the Redis path: reader, session and commands, over a table in memory. The first byte of the input chooses the
// view, and how the rest is split into reads. The code must not crash, and the replies must not depend on that split.
// A first byte below 64 selects a server with tokens instead: see ForeignEntry.
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <string>
#include <string_view>

#include <dht/testing/fake_table.h>

#include "foreign_entry.h"
#include "redis/command_table.h"
#include "support/redis_wire.h"

namespace {

using namespace dhtd;

/// Replaces each byte from 192 on, and the next one, by the name of a command, so that the fuzzer need not find the
/// names.
std::string with_command_names(std::string_view input) {
  const auto commands = redis::all_commands();
  std::string text;
  for (std::size_t at = 0; at < input.size(); ++at) {
    if (static_cast<unsigned char>(input[at]) < 192 || at + 1 == input.size()) {
      text += input[at];
      continue;
    }
    const std::size_t index = static_cast<unsigned char>(input[++at]) % commands.size();
    std::string name(commands[index].name);
    std::ranges::replace(name, '|', ' ');
    text += '\n' + name + ' ';
  }
  return text;
}

std::string replies_to(std::string_view input, std::size_t read_size, redis::View view) {
  // The limits are small, so that the fuzzer reaches them.
  testing::ServiceOver<dht::testing::FakeTable> server{.limits = {.max_key_bytes = 32,
                                                                  .max_value_bytes = 64,
                                                                  .max_batch_bytes = 16'384,
                                                                  .max_in_flight = 4,
                                                                  .max_output_bytes = 64}};
  testing::RedisWire wire(server.service, view);
  std::string replies;
  for (std::size_t at = 0; at < input.size(); at += read_size) {
    wire.send(input.substr(at, read_size));
    replies += wire.receive();
  }
  wire.session().end_of_input();
  replies += wire.receive();
  if (wire.session().end() == listener::SessionEnd::none) std::abort();  // a command has no reply
  return replies;
}

void serve_with_tokens(std::string_view input, bool is_authenticated) {
  testing::ServiceOver<dht::testing::FakeTable> server{
      .limits = {.max_value_bytes = 64}, .options = {.policy = {.has_tokens = true}, .request_memory_bytes = 16'384}};
  const testing::ForeignEntry foreign(server.table, server.service);
  if (is_authenticated) server.wire.ask("AUTH shop");
  server.wire.ask(input);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size < 2) return 0;
  const std::string input = with_command_names({reinterpret_cast<const char*>(data) + 1, size - 1});
  if (data[0] < 64) {
    serve_with_tokens(input, data[0] < 48);
    return 0;
  }
  const redis::View view = data[0] < 224 ? redis::View::one_redis : redis::View::cluster;
  const std::string split = replies_to(input, 1 + data[0] % 32u, view);
  const std::string whole = replies_to(input, input.size(), view);
  // INFO counts only the commands that have ended.
  const bool has_counts =
      whole.find("# Stats") != std::string::npos || whole.find("# Commandstats") != std::string::npos;
  // A message may come before or after the replies to later commands.
  const bool has_messages =
      whole.find("message\r\n") != std::string::npos || split.find("message\r\n") != std::string::npos;
  if (split != whole && !has_counts && !has_messages) std::abort();
  return 0;
}
