// BatchLine: one request of a batch, read from a line of JSON such as `{"op":"put","key":"a","value":"1"}`.
//
// Thread rule: a plain value and pure functions.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include <dht/transaction.h>

#include "http/failure.h"
#include "http/limits.h"

namespace dhtd {

/// See batch_collections.h.
enum class CollectionOp : std::uint8_t { none, load, slice, describe, scan };

/// Reuse an object for many lines: its strings keep their memory.
struct BatchLine {
  dht::TransactionStep::Action action = dht::TransactionStep::Action::read;
  CollectionOp collection_op = CollectionOp::none;
  std::string key{};
  std::string value{};
  std::int64_t amount = 0;  ///< or the cursor of a scan
  dht::Bounds bounds{};
  dht::Precondition condition{};
  dht::Ttl ttl{};
  bool is_first = false;  ///< for a slice, as is `is_last`
  bool is_last = false;

  /// Returns the same request as a step of a transaction. The step refers to this object.
  dht::TransactionStep step() const;
};

/// Removes blank lines from the beginning of a batch.
void skip_blank_lines(std::string_view& batch) noexcept;
/// Removes the first line from a batch, and returns it without its line end.
std::string_view take_line(std::string_view& batch) noexcept;
/// Reads a line, or returns what is wrong with it. The failure's message is a clause. A line that cannot be within the
/// limits is refused by its length, because parsing takes several times its memory.
std::optional<http::HttpFailure> parse_batch_line(std::string_view json, const http::Limits& limits, BatchLine& line);

}  // namespace dhtd
