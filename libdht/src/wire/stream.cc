#include "wire/stream.h"

#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include "codec/fixed.h"

namespace dht::wire {
namespace {

/// What a StreamAck says about the replica's position.
constexpr std::uint8_t kHasPosition = 1;
constexpr std::uint8_t kHasCopy = 2;

/// A StreamAck has this in place of the 1 of another refusal.
constexpr std::uint8_t kLacksBase = 2;

/// In the byte of a piece's kind: the journal's part comes before the changes.
constexpr std::uint8_t kHasJournalPart = 0x80;
/// In the same byte: the changes never had a write record, or it comes before them. With neither bit it is lost.
constexpr std::uint8_t kHasNoRecord = 0x40;
constexpr std::uint8_t kHasRecord = 0x20;

template <typename Out>
inline void put(Out& out, const StreamId& stream) {
  out.put(stream.partition);
  out.put(stream.term);
  out.put(stream.since);
  out.put(stream.attempt);
}

inline StreamId get_stream(FixedReader& in) {
  StreamId stream;
  stream.partition = in.get<std::uint32_t>();
  stream.term = in.get<std::uint64_t>();
  stream.since = in.get<std::uint64_t>();
  stream.attempt = in.get<std::uint64_t>();
  return stream;
}

template <typename Out>
void put(Out& out, const std::vector<TermHistoryEntry>& starts) {
  out.put(static_cast<std::uint32_t>(starts.size()));
  for (const TermHistoryEntry& start : starts) {
    out.put(start.term);
    out.put(start.first);
  }
}

/// Reads the terms of a history. Fails if they are not in ascending order.
std::vector<TermHistoryEntry> get_starts(FixedReader& in) {
  TermHistoryEntry before;
  return read_list(in, [&before](FixedReader& from) {
    TermHistoryEntry start;
    start.term = from.get<std::uint64_t>();
    start.first = from.get<std::uint64_t>();
    if (start.term <= before.term || start.first <= before.first) from.fail();
    before = start;
    return start;
  });
}

template <typename Out>
void put(Out& out, const std::vector<LastMergedBatch>& marks) {
  out.put(static_cast<std::uint32_t>(marks.size()));
  for (const LastMergedBatch& mark : marks) {
    out.put(mark.joiner.value);
    out.put(mark.number);
    out.put(mark.by);
  }
}

LastMergedBatch get_mark(FixedReader& in) {
  LastMergedBatch mark;
  mark.joiner.value = in.get<std::uint64_t>();
  mark.number = in.get<std::uint64_t>();
  mark.by = in.get<std::uint64_t>();
  return mark;
}

template <typename Out>
void put(Out& out, const ScanRange& range) {
  out.put(range.from);
  out.put(range.to);
}

/// Reads a range. Fails if the range is empty.
ScanRange get_range(FixedReader& in) {
  ScanRange range;
  range.from = in.get<ScanCursor>();
  range.to = in.get<ScanCursor>();
  if (range.from >= range.to) in.fail();
  return range;
}

RangeDigest get_digest(FixedReader& in) {
  const ScanRange range = get_range(in);
  return {range, in.get<std::uint64_t>()};
}

/// True if ranges follow the changes in a piece of this kind. Other pieces end with the changes.
bool has_ranges(PieceKind start) { return start == PieceKind::digests || start == PieceKind::replace; }

/// Writes the fields that come before the changes.
template <typename Out>
void put_front(Out& out, const StreamPiece& message, const WriteRecord& record) {
  put(out, message.stream);
  out.put(message.index);
  const bool has_journal_part = message.mark || message.journal;
  const std::uint8_t record_bit = !record ? 0 : record->empty() ? kHasNoRecord : kHasRecord;
  out.put(static_cast<std::uint8_t>(static_cast<std::uint8_t>(message.start) |
                                    (has_journal_part ? kHasJournalPart : 0) | record_bit));
  out.put(message.seq);
  out.put(message.committed);
  out.put(message.last_version);
  put(out, message.starts);
  put(out, message.merges);
  if (has_journal_part) out.put_bytes(encode(message.mark, message.journal));
  if (record_bit == kHasRecord) out.put_bytes(*record);
}

template <typename Out>
void put(Out& out, const StreamPiece& message, const WriteRecord& record = std::nullopt) {
  put_front(out, message, record);
  out.put_raw(message.changes.encoded());
  if (!has_ranges(message.start)) return;
  out.put(static_cast<std::uint32_t>(message.ranges.size()));
  for (const RangeDigest& one : message.ranges) {
    put(out, one.range);
    out.put(one.digest);
  }
}

template <typename Out>
void put(Out& out, const StreamAck& message) {
  put(out, message.stream);
  out.put(message.index);
  out.put(message.lacks_base ? kLacksBase : static_cast<std::uint8_t>(message.refused));
  out.put(static_cast<std::uint8_t>(!message.position ? 0 : message.has_copy ? kHasCopy : kHasPosition));
  out.put(message.position ? message.position->term : Epoch{0});
  out.put(message.position ? message.position->seq : std::uint64_t{0});
  if (message.differing.empty()) return;
  out.put(static_cast<std::uint32_t>(message.differing.size()));
  for (const ScanRange& range : message.differing)
    put(out, range);
}

}  // namespace

std::string encode(const StreamPiece& message) {
  return encode_fixed([&message](auto& out) { put(out, message); });
}

std::string encode(const StreamAck& message) {
  return encode_fixed([&message](auto& out) { put(out, message); });
}

EncodedMessage encode_briefly(const StreamPiece& message, const WriteRecord& record) {
  return EncodedMessage([&](auto& out) { put(out, message, record); });
}

EncodedMessage encode_briefly(const StreamAck& message) {
  return EncodedMessage([&message](auto& out) { put(out, message); });
}

std::string encode_without_changes(const StreamPiece& message, const WriteRecord& record) {
  return encode_fixed([&](auto& out) { put_front(out, message, record); });
}

bool ends_with_changes(const StreamPiece& message) noexcept { return !has_ranges(message.start); }

void peek_stream_piece(FixedReader& in, PartitionId& partition, std::string_view& key) noexcept {
  partition = get_stream(in).partition;
  in.skip(sizeof(std::uint64_t));  // index
  const auto kind = in.get<std::uint8_t>();
  in.skip(3 * sizeof(std::uint64_t));                  // seq, committed, last_version
  in.skip(in.get<std::uint32_t>() * std::size_t{16});  // starts
  in.skip(in.get<std::uint32_t>() * std::size_t{24});  // merges
  if ((kind & kHasJournalPart) != 0) in.get_bytes();
  if ((kind & kHasRecord) != 0) in.get_bytes();
  if (get_change_count(in) != 0) key = get_change(in).key;
}

void peek_stream_ack(FixedReader& in, PartitionId& partition) noexcept { partition = get_stream(in).partition; }

std::optional<StreamPiece> decode_stream_piece(std::string_view bytes) {
  FixedReader in(bytes);
  std::optional<StreamPiece> decoded(std::in_place);
  StreamPiece& message = *decoded;
  message.stream = get_stream(in);
  message.index = in.get<std::uint64_t>();
  const auto kind = in.get<std::uint8_t>();
  message.start = static_cast<PieceKind>(kind & ~(kHasJournalPart | kHasNoRecord | kHasRecord));
  if (message.start > PieceKind::patches) in.fail();
  message.seq = in.get<std::uint64_t>();
  message.committed = in.get<std::uint64_t>();
  message.last_version = in.get<std::uint64_t>();
  message.starts = get_starts(in);
  message.merges = read_list(in, get_mark);
  if ((kind & kHasJournalPart) != 0 && !decode_journal_part(in.get_bytes(), message.mark, message.journal)) in.fail();
  WriteRecord record;
  if ((kind & kHasNoRecord) != 0) record.emplace();
  if ((kind & kHasRecord) != 0) {
    record = in.get_bytes();
    if (message.start != PieceKind::none && message.start != PieceKind::patches)
      message.past_records = std::make_shared<const std::string>(*record);
  }
  message.changes = Changes::read(in, record);
  if (has_ranges(message.start)) message.ranges = read_list(in, get_digest);
  if (!in.complete()) decoded.reset();
  return decoded;
}

std::optional<StreamAck> decode_stream_ack(std::string_view bytes) {
  FixedReader in(bytes);
  std::optional<StreamAck> decoded(std::in_place);
  StreamAck& message = *decoded;
  message.stream = get_stream(in);
  message.index = in.get<std::uint64_t>();
  const auto refusal = in.get<std::uint8_t>();
  message.refused = refusal != 0;
  message.lacks_base = refusal == kLacksBase;
  const auto kind = in.get<std::uint8_t>();
  ReplicaPosition position;
  position.term = in.get<std::uint64_t>();
  position.seq = in.get<std::uint64_t>();
  if (kind != 0) message.position = position;
  message.has_copy = kind == kHasCopy;
  if (in.ok() && in.left() > 0) {
    message.differing = read_list(in, get_range);
  }
  if (!in.complete()) decoded.reset();
  return decoded;
}

}  // namespace dht::wire
