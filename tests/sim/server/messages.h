// The clients' side of HTTP and of the Redis protocol. It shares no code with the server.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace sim::server {

enum class Protocol : std::uint8_t { http, redis };

/// The text of each access token is its name.
inline constexpr std::array kTokens{"shop", "bank"};

/// A Redis value, an HTTP response, or a line of a batch's response.
struct Item {
  std::string text;  ///< empty for an absent value; the status of an HTTP error
  bool is_error = false;
};
/// Arrays are flattened. An empty array is an absent value. The receipt of a job follows its body.
using Reply = std::vector<Item>;

/// The errors that stand for EXEC's null reply, and for no reply.
inline constexpr const char* kAborted = "ABORTED";
inline constexpr const char* kDisconnected = "DISCONNECTED";

using Words = std::vector<std::string>;
std::string redis_command(const Words& words);
std::string http_request(std::string_view method_and_target, std::string_view token, std::string_view body);

/// Removes the first reply from `input` if it is complete. Throws std::logic_error if it is malformed.
std::optional<Reply> take_reply(Protocol protocol, std::string& input);
/// Omits the causes of errors, which may differ between two runs of a seed.
std::string describe(const Reply& reply);

}  // namespace sim::server
