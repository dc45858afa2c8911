// The bytes of transactions and listings: requests to the primary of a partition, and its replies. Like all data
// messages they have fixed little-endian fields (libdht/doc/internals/wire_format.md).
//
// Thread rule: plain values. Views in decoded messages borrow the bytes that were decoded.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <dht/table.h>
#include <dht/transaction.h>

#include "wire/data.h"

namespace dht::wire {

/// The bytes of the steps, which a TransactMessage contains.
std::string encode(std::span<const TransactionStep> steps);
/// Returns nullopt if the bytes are malformed, or if there is no step.
std::optional<std::vector<TransactionStep>> decode_steps(std::string_view bytes);

/// Asks for entries of one partition, in the scan order.
struct ListRequest {
  ScanCursor from = 0;
  std::uint32_t page_bytes = 0;
  std::uint32_t page_entries = 0;
  bool with_values = true;
  bool only_counts = false;
  std::string_view prefix{};
};
std::string encode(const ListRequest& request);
std::optional<ListRequest> decode_list_request(std::string_view bytes);

/// A request whose kind is in its frame: `body` has the encoded steps or the encoded ListRequest.
struct BodyMessage {
  RequestHeader header{};
  std::string_view body{};
};
std::string_view encode_briefly(const BodyMessage& message);
std::optional<BodyMessage> decode_body_message(std::string_view bytes);

/// The reply to a poll or a hold: `body` has the encoded answer (wire/journal.h), or nothing after an error.
struct BodyReply {
  ReplyHeader header{};
  std::string_view body{};
};
std::string_view encode_briefly(const BodyReply& message);
std::optional<BodyReply> decode_body_reply(std::string_view bytes);

struct TransactReply {
  ReplyHeader header{};
  TransactionResult result{};
};
std::string_view encode_briefly(const TransactReply& message);
std::optional<TransactReply> decode_transact_reply(std::string_view bytes);

/// A part of a partition's entries. `next` is `kScanEnd` after the last part.
struct PartitionPage {
  std::vector<ListedEntry> entries{};
  ScanCursor next = kScanEnd;
  std::uint64_t count = 0;  ///< see TablePage
};
struct ListReply {
  ReplyHeader header{};
  PartitionPage page{};
};
std::string_view encode_briefly(const ListReply& message);
std::optional<ListReply> decode_list_reply(std::string_view bytes);

}  // namespace dht::wire
