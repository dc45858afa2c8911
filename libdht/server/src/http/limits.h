// Limits: the largest sizes and numbers for one HTTP request and its connection. Each limit is checked before memory is
// allocated.
//
// Thread rule: a plain value, set once at start and shared by all connections.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string_view>

#include "listener/connection_limits.h"

namespace dhtd::http {

enum class Method : std::uint8_t;

/// The largest number of requests in one RequestBatch.
inline constexpr std::size_t kMostTogether = 32;

struct Limits : listener::ConnectionLimits {
  /// The largest body of a request about the cluster, such as the list of peers for a join.
  std::size_t max_command_bytes = 64u * 1024;
  /// The largest size of all header fields of one request together, including fields after a chunked body.
  std::size_t max_header_bytes = 16u * 1024;
  std::size_t max_header_fields = 100;
  /// The largest header block in a connection's HeaderCache, which holds two blocks.
  std::uint16_t max_cached_header_bytes = 512;
  /// If this is set, it names further requests whose body may be as large as a value.
  std::function<bool(std::string_view path, Method method)> takes_value{};
  bool keeps_header_lines = false;  ///< true if a handler needs `Request::header_lines`
  /// Returns the seconds since 1970, for the field Date. If this is null, answers have no such field.
  std::int64_t (*wall_clock_s)() = nullptr;

  /// Enough for the longest key with every byte percent-encoded, and for the rest of the path and a query.
  std::size_t max_url_bytes() const noexcept { return 3 * max_key_bytes + 64; }
};

}  // namespace dhtd::http
