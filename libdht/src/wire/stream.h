// The bytes of StreamPiece and StreamAck (wire/replication.h): fixed little-endian fields
// (libdht/doc/internals/wire_format.md).
//
// Thread rule: plain functions. Views in decoded messages borrow the bytes that were decoded.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include <dht/types.h>

#include "codec/fixed.h"
#include "wire/replication.h"

namespace dht::wire {

std::string encode(const StreamPiece& message);
std::string encode(const StreamAck& message);
/// Like `encode`, but faster. A stream passes `message.record()`.
EncodedMessage encode_briefly(const StreamPiece& message, const WriteRecord& record = std::nullopt);
/// Encodes the piece without `changes.encoded()`, which the caller sends after the result. `ends_with_changes` must be
/// true for the piece.
std::string encode_without_changes(const StreamPiece& message, const WriteRecord& record = std::nullopt);
bool ends_with_changes(const StreamPiece& message) noexcept;
EncodedMessage encode_briefly(const StreamAck& message);

/// Returns nullopt if the bytes are not exactly one such message.
std::optional<StreamPiece> decode_stream_piece(std::string_view bytes);
std::optional<StreamAck> decode_stream_ack(std::string_view bytes);

/// Reads the partition, and the key of the first change if there is one, for `peek_subject`. The bytes may be
/// malformed.
void peek_stream_piece(FixedReader& in, PartitionId& partition, std::string_view& key) noexcept;
void peek_stream_ack(FixedReader& in, PartitionId& partition) noexcept;

}  // namespace dht::wire
