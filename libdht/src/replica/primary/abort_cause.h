// AbortCause: why the home has ended an attempt of a transaction over several partitions. These codes go only from the
// replica to the coordinator, and never to a caller or a peer.
//
// Thread rule: pure functions.
#pragma once

#include <cstdint>
#include <system_error>
#include <type_traits>

namespace dht::replica {

enum class AbortCause : std::uint8_t {
  /// A push has aborted the attempt, or a prepare is in doubt. The next attempt may begin at once.
  try_again = 1,
  /// The home has stopped serving. The sender routes the transaction again.
  route_again,
};

std::error_code make_error_code(AbortCause cause) noexcept;

}  // namespace dht::replica

template <>
struct std::is_error_code_enum<dht::replica::AbortCause> : std::true_type {};
