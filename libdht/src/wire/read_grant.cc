#include "wire/read_grant.h"

#include <limits>

#include "base/varint.h"

namespace dht::wire {
namespace {

template <typename Number>
bool take_number(std::string_view& bytes, Number& number) {
  std::uint64_t value = 0;
  if (!take_varint(bytes, value) || value > std::numeric_limits<Number>::max()) return false;
  number = static_cast<Number>(value);
  return true;
}

}  // namespace

std::string encode(const ReadGrantMessage& message) {
  std::string bytes;
  const auto put = [&bytes](auto... numbers) { (append_varint(bytes, numbers), ...); };
  put(message.ask_number, message.length_us);
  for (const auto& [stream, committed] : message.items)
    put(stream.partition, stream.term, stream.since, stream.attempt, committed);
  return bytes;
}

std::optional<ReadGrantMessage> decode_read_grant_message(std::string_view bytes) {
  const auto take = [&bytes](auto&... numbers) { return (take_number(bytes, numbers) && ...); };
  ReadGrantMessage message;
  if (!take(message.ask_number, message.length_us)) return std::nullopt;
  while (!bytes.empty()) {
    auto& [stream, committed] = message.items.emplace_back();
    if (!take(stream.partition, stream.term, stream.since, stream.attempt, committed)) return std::nullopt;
  }
  return message;
}

}  // namespace dht::wire
