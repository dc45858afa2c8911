#include "replica/primary/chunk_reader.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "replica/range_digest.h"

namespace dht::replica {

void ChunkReader::give_chunk(const ReplicaActions::ChunkRequest& ask, ReplicaActions& effects, std::size_t most_bytes) {
  // The work of the event loops depends more on the number of entries than on their size.
  constexpr std::uint64_t kEntriesOfLargeChunk = 256;
  StreamSender* stream = followers_.find_stream(ask.learner, ask.stream);
  if (stream == nullptr) return;
  const StorageStatistics stored = copy_.storage.statistics();
  const std::uint64_t mean_bytes =
      stream->is_comparing() ? 0 : stored.bytes / std::max<std::uint64_t>(stored.entries, 1);
  const std::uint64_t large_bytes = std::min<std::uint64_t>(kEntriesOfLargeChunk * mean_bytes, most_bytes);
  stream->allow_chunk(std::max<std::uint64_t>(copy_.options.chunk_bytes, large_bytes));
  // The scan must see all changes that are in the stream, so it waits for the writes in flight.
  sequencer_.turns().wait(
      kWholePartition, [this, ask](ReplicaActions& later) { read_chunk(ask.learner, ask.stream, later); }, effects);
}

void ChunkReader::read_chunk(NodeId learner, const wire::StreamId& id, ReplicaActions& effects) {
  StreamSender* stream = followers_.find_stream(learner, id);
  if (stream != nullptr && !stream->is_lost()) {
    if (stream->cursor() != kScanEnd || stream->next_difference())
      return stream->is_comparing() ? read_to_compare(*stream, effects) : read_entries(*stream, effects);
    stream->give_chunk_back();
    if (stream->is_comparison_over()) followers_.end_copy(*stream, effects);
  }
  effects.has_read_chunk = true;
}

void ChunkReader::read_entries(StreamSender& stream, ReplicaActions& effects) {
  const auto place = [this, learner = stream.follower(), id = stream.id()](const StorageScanResult& scanned,
                                                                           ReplicaActions& later) {
    --reads_in_flight_;
    if (StreamSender* still = end_read(learner, id, scanned.error, later)) place_entries(*still, scanned.chunk, later);
  };
  ++reads_in_flight_;
  if (const auto scanned = copy_.storage.scan(stream.cursor(), stream.chunks_in_flight().reading_bytes))
    return place(*scanned, effects);
  copy_.storage.await<StorageScanResult>(place);
  // A learner skips the writes before its first chunk. The scan may miss the following ones, so an empty chunk goes
  // first.
  if (stream.cursor() == 0) followers_.send(stream, {.seq = copy_.history.seq()}, effects);
  stream.collect_changed_keys();
}

void ChunkReader::read_to_compare(StreamSender& stream, ReplicaActions& effects) {
  const auto difference = stream.next_difference();
  const auto place = [this, learner = stream.follower(), id = stream.id(), difference](const StorageScanResult& scanned,
                                                                                       ReplicaActions& later) {
    StreamSender* still = end_read(learner, id, scanned.error, later);
    if (still == nullptr) return;
    difference ? place_differences(*still, scanned.chunk, later) : place_digests(*still, scanned.chunk, later);
    followers_.feed(*still, later);
  };
  const ScanCursor from = difference ? difference->from : stream.cursor();
  const std::size_t bytes = difference ? copy_.options.range_bytes : copy_.options.chunk_bytes;
  sequencer_.when_done(copy_.storage.scan(from, bytes), effects, place);
}

/// Returns the stream if it can take the chunk.
StreamSender* ChunkReader::end_read(NodeId learner, const wire::StreamId& id, std::error_code error,
                                    ReplicaActions& effects) {
  effects.has_read_chunk = true;
  StreamSender* stream = followers_.find_stream(learner, id);
  if (stream == nullptr || stream->is_lost()) return nullptr;
  if (error) Followers::lose(*stream, effects);
  return error ? nullptr : stream;
}

void ChunkReader::place_entries(StreamSender& stream, const ScanChunk& chunk, ReplicaActions& effects) {
  const std::set<std::string> changed = stream.take_changed_keys();
  std::vector<StorageChange> changes;
  changes.reserve(chunk.entries.size());
  for (const ScannedEntry& scanned : chunk.entries) {
    if (!changed.contains(scanned.key)) changes.push_back(put_of(scanned.key, scanned.entry));
  }
  if (!changes.empty() || chunk.next != kScanEnd)
    send_chunk(stream, {.seq = copy_.history.seq(), .changes = wire::Changes(changes)}, effects);
  if (chunk.next == kScanEnd) followers_.send_copied(stream, effects);
  stream.end_chunk(chunk.next);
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
