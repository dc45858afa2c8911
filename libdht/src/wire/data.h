// The headers of requests and replies. Their other fields are in libdht/src/request. All fields come in a fixed order,
// and numbers are little-endian (libdht/doc/internals/wire_format.md).
//
// Thread rule: plain values. Views in decoded messages borrow the bytes that were decoded.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <system_error>

#include <dht/entry.h>
#include <dht/table.h>
#include <dht/types.h>

#include "wire/message_type.h"
#include "wire/replication.h"

namespace dht::wire {

using WriteAttempt = dht::detail::WriteAttempt;

/// Refuses a write whose attempt names another term than the primary's. A write has no other use for this code.
inline constexpr Errc kWrongTerm = Errc::conflict;

struct RequestHeader {
  std::uint64_t request = 0;      ///< the sender's number; the reply repeats it
  std::uint32_t deadline_ms = 0;  ///< time until the sender's deadline; a request that must wait is refused before then
  PartitionId partition = 0;
  Revision revision = 0;   ///< revision of the map in which the sender found the primary
  WriteAttempt attempt{};  ///< only for a write

  bool operator==(const RequestHeader&) const = default;
};

struct ReplyHeader {
  /// `wrong_node`: by its own map of `revision`, the node that replies is not the primary. It has done nothing.
  /// `sender_down`, only for an attempt: the same, but that map calls the sender down, and is newer than the request.
  enum class Code : std::uint8_t { done, failed, wrong_node, sender_down };
  std::uint64_t request = 0;
  Code code = Code::done;
  std::uint8_t error = 0;  ///< an Errc, if `code` is `failed`
  /// For the last two codes. A peer's other replies have a ReplyCost here.
  Revision revision = 0;

  std::error_code error_code() const;
  bool operator==(const ReplyHeader&) const = default;
};

/// The messages that have only a header: `cancel`, `done_reply` and `goodbye`.
std::string encode(const RequestHeader& header);
std::string encode(const ReplyHeader& header);
/// `message` ends with an empty field. Gives this field the size of `rest`, which the caller sends as `Frame::rest`,
/// because the transport does not copy these bytes.
std::string with_size_of(std::string_view rest, std::string_view message);

/// The partition and the key that a message is about. The receiver loads their memory into the processor's caches
/// early.
struct PrefetchTarget {
  PartitionId partition = 0;
  std::string_view key{};  ///< the first key in the message; empty if there is none
};
/// Returns the target of a get, write, stream piece or acknowledgement, or nullopt for other messages. The bytes may be
/// malformed.
std::optional<PrefetchTarget> peek_subject(std::uint16_t type, std::string_view bytes) noexcept;

/// Replaces the header of an encoded request.
void overwrite_header(std::string& request, const RequestHeader& header);
/// Reads the header of any reply. Does not check the bytes after the header.
std::optional<ReplyHeader> decode_reply_header(std::string_view bytes);
/// Reads the header of any request, without its attempt. Does not check the further bytes.
std::optional<RequestHeader> decode_request_header(std::string_view bytes);

}  // namespace dht::wire
