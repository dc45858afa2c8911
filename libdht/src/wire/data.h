// The data messages: requests to the primary of a partition, and the replies. Their fields come in a fixed order, and
// numbers are little-endian (libdht/doc/internals/wire_format.md).
//
// Thread rule: plain values. Views in decoded messages borrow the bytes that were decoded.
#pragma once

#include <chrono>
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

struct RequestHeader {
  std::uint64_t request = 0;      ///< the sender's number; the reply repeats it
  std::uint32_t deadline_ms = 0;  ///< time until the sender's deadline; a request that must wait is refused before then
  PartitionId partition = 0;
  Revision revision = 0;  ///< revision of the map in which the sender found the primary

  bool operator==(const RequestHeader&) const = default;
};

struct GetMessage {
  RequestHeader header{};
  std::string_view key{};
  std::optional<Version> changed_from{};  ///< see ReadOptions
};

struct WriteMessage {
  RequestHeader header{};
  WriteRequest request{};
  Precondition precondition{};  ///< not of the kind `value`: a transaction has such conditions
  Ttl ttl{};
};

struct MergeMessage {
  RequestHeader header{};
  MergeBatch batch{};
};

struct DropCopiesMessage {
  RequestHeader header{};
  ClusterId cluster{};
};

struct ReplyHeader {
  /// `wrong_node`: by its own map of `revision`, the node that replies is not the primary. It has done nothing.
  enum class Code : std::uint8_t { done, failed, wrong_node };
  std::uint64_t request = 0;
  Code code = Code::done;
  std::uint8_t error = 0;  ///< an Errc, if `code` is `failed`
  Revision revision = 0;   ///< revision of the map of the node that replies

  std::error_code error_code() const;
  bool operator==(const ReplyHeader&) const = default;
};

struct GetReply {
  ReplyHeader header{};
  bool found = false;
  Version version = 0;
  std::optional<std::chrono::milliseconds> ttl{};
  std::string_view value{};
};

struct WriteReply {
  ReplyHeader header{};
  WriteResult result{};
};

struct DoneReply {
  ReplyHeader header{};
};

std::string encode(const GetMessage& message);
std::string encode(const WriteMessage& message);
std::string encode(const MergeMessage& message);
std::string encode(const DropCopiesMessage& message);
std::string encode(const GetReply& message);
std::string encode(const WriteReply& message);
std::string encode(const DoneReply& message);

// Like `encode`, but faster, for frequent messages. The result is valid until the calling thread calls `encode_briefly`
// again.

std::string_view encode_briefly(const GetMessage& message);
std::string_view encode_briefly(const WriteMessage& message);
std::string_view encode_briefly(const GetReply& message);
std::string_view encode_briefly(const WriteReply& message);

// Like `encode`, but without the value, which is the last field. The caller sends the value as `Frame::rest`, because
// the transport does not copy these bytes.

std::string encode_without_value(const WriteMessage& message);
std::string encode_without_value(const GetReply& message);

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
void overwrite_header(std::string& request, const RequestHeader& header) noexcept;
/// Reads the header of any reply. Does not check the bytes after the header.
std::optional<ReplyHeader> decode_reply_header(std::string_view bytes);
/// Reads the header of any request. Does not check the bytes after the header.
std::optional<RequestHeader> decode_request_header(std::string_view bytes);

// Each of these functions returns nullopt if the bytes are not exactly one valid message of its type.

std::optional<GetMessage> decode_get(std::string_view bytes);
std::optional<WriteMessage> decode_write(std::string_view bytes);
std::optional<MergeMessage> decode_merge(std::string_view bytes);
std::optional<DropCopiesMessage> decode_drop_copies(std::string_view bytes);
std::optional<GetReply> decode_get_reply(std::string_view bytes);
std::optional<WriteReply> decode_write_reply(std::string_view bytes);
std::optional<DoneReply> decode_done_reply(std::string_view bytes);

}  // namespace dht::wire
