#include "replica/primary/chunk_reader.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "replica/range_digest.h"

namespace dht::replica {

void ChunkReader::give_chunk(const ReplicaActions::ChunkRequest& ask, ReplicaActions& effects) {
  StreamSender* stream = followers_.find_stream(ask.learner, ask.stream);
  if (stream == nullptr) return;
  stream->grant_chunk();
  sequencer_.turns().wait(
      kWholePartition, [this, ask](ReplicaActions& later) { read_chunk(ask.learner, ask.stream, later); }, effects);
}

void ChunkReader::read_chunk(NodeId learner, const wire::StreamId& id, ReplicaActions& effects) {
  StreamSender* stream = followers_.find_stream(learner, id);
  if (stream == nullptr || stream->is_lost()) return;
  if (stream->is_comparison_over()) {
    stream->give_chunk_back();
    return followers_.end_copy(*stream, effects);
  }
  const auto difference = stream->next_difference();
  if (!difference && stream->cursor() == kScanEnd) return stream->give_chunk_back();
  const ScanCursor from = difference ? difference->from : stream->cursor();
  const auto place = [this, learner, id, difference](const StorageScanResult& scanned, ReplicaActions& later) {
    StreamSender* still = followers_.find_stream(learner, id);
    if (still != nullptr && !still->is_lost()) place_chunk(*still, difference, scanned, later);
  };
  const std::size_t bytes = difference ? copy_.options.range_bytes : copy_.options.chunk_bytes;
  sequencer_.when_done(copy_.storage.scan(from, bytes), effects, place);
}

void ChunkReader::place_chunk(StreamSender& stream, const std::optional<wire::ScanRange>& difference,
                              const StorageScanResult& scanned, ReplicaActions& effects) {
  if (scanned.error) return Followers::lose(stream, effects);
  if (stream.is_comparing()) {
    difference ? place_differences(stream, scanned.chunk, effects) : place_digests(stream, scanned.chunk, effects);
    return followers_.feed(stream, effects);
  }
  std::vector<StorageChange> changes;
  changes.reserve(scanned.chunk.entries.size());
  for (const ScannedEntry& scanned_entry : scanned.chunk.entries)
    changes.push_back(put_of(scanned_entry.key, scanned_entry.entry));
  if (!changes.empty()) send_chunk(stream, {.seq = copy_.history.seq(), .changes = wire::Changes(changes)}, effects);
  if (scanned.chunk.next == kScanEnd) followers_.send_copied(stream, effects);
  stream.end_chunk(scanned.chunk.next);
  if (stream.is_level()) effects.learner_is_level = true;
  followers_.feed(stream, effects);
}

void ChunkReader::place_digests(StreamSender& stream, const ScanChunk& chunk, ReplicaActions& effects) {
  wire::StreamPiece piece{.start = wire::PieceKind::digests, .seq = copy_.history.seq()};
  ScanCursor from = stream.cursor();
  Digest digest;
  std::size_t bytes = 0;
  ScanCursor last = from;
  for (const ScannedEntry& entry : chunk.entries) {
    // Entries with the same place in the scan order must be in the same range.
    if (bytes >= copy_.options.range_bytes && entry.at > last) {
      piece.ranges.push_back({{std::exchange(from, entry.at), entry.at}, std::exchange(digest, Digest()).finish()});
      bytes = 0;
    }
    digest.add(entry.key, entry.entry);
    bytes += entry.key.size() + entry.entry.value.view().size();
    last = entry.at;
  }
  piece.ranges.push_back({{from, chunk.next}, digest.finish()});
  send_chunk(stream, std::move(piece), effects);
  stream.end_digests(chunk.next);
}

/// Sends all differing ranges that lie in the chunk, which begins at the first of them. Ranges with no entry between
/// them share a piece.
void ChunkReader::place_differences(StreamSender& stream, const ScanChunk& chunk, ReplicaActions& effects) {
  auto entry = chunk.entries.begin();
  const auto first_unsent = [&] { return entry == chunk.entries.end() ? chunk.next : entry->at; };
  ScanCursor sent_up_to = 0;
  const auto next_in_chunk = [&] {
    const auto next = stream.next_difference();
    return next && next->from >= sent_up_to && next->from < chunk.next ? next : std::nullopt;
  };
  for (auto range = next_in_chunk(); range;) {
    const ScanCursor from = range->from;
    while (first_unsent() < from)
      ++entry;
    std::vector<StorageChange> puts;
    do {
      sent_up_to = std::min(range->to, chunk.next);
      for (; first_unsent() < sent_up_to; ++entry)
        puts.push_back(put_of(entry->key, entry->entry));
      stream.resolve_difference(sent_up_to);
      range = next_in_chunk();
    } while (range && range->from <= first_unsent());
    wire::StreamPiece piece{
        .start = wire::PieceKind::replace, .seq = copy_.history.seq(), .changes = wire::Changes(puts)};
    piece.ranges.push_back({{from, sent_up_to}, 0});
    send_chunk(stream, std::move(piece), effects);
  }
  stream.give_chunk_back();
}

void ChunkReader::send_chunk(StreamSender& stream, wire::StreamPiece piece, ReplicaActions& effects) {
  effects.copied_bytes += piece.changes.encoded().size() + piece.ranges.size() * sizeof(wire::RangeDigest);
  followers_.send(stream, std::move(piece), effects);
  stream.mark_chunk();
}

}  // namespace dht::replica
