// The HTTP request with which a client opens a connection, and the meaning of its response.
//
// Thread rule: pure functions.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include <dht/error.h>
#include <dht/types.h>

namespace dht::client {

/// Returns the token without the blanks and line ends around it, which a file often has. Throws std::invalid_argument
/// if it has a byte that a token cannot have.
std::string checked_token(std::string_view token);

std::string upgrade_request(const Address& server, std::string_view token);

struct UpgradeResult {
  Status refusal{};            ///< the message lacks its subject; no error if frames follow
  std::size_t head_bytes = 0;  ///< the bytes before the first frame
};

/// Returns nullopt if more bytes are needed. With `has_ended` no more bytes will come.
std::optional<UpgradeResult> read_upgrade_response(std::string_view bytes, bool has_ended);

}  // namespace dht::client
