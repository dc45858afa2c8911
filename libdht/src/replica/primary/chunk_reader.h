// ChunkReader: reads a primary's entries for its learners, chunk by chunk. No other operation runs between reading a
// chunk and adding it to the stream. So writes and chunks are in the stream in the order in which they happened.
//
// If a learner's old copy is a prefix of the history, the primary sends the later changes if it still has them, or else
// the present entries of the keys that they have touched. If it no longer knows these keys, it sends the ranges of
// entries whose digests differ. The primary's entries replace even newer entries in the old copy, because no client was
// told that those were written. If both digests of a range are equal, both replicas have the same entries in the range
// at this point of the stream. Later pieces keep the entries equal.
//
// Thread rule: guarded by the replica's lock.
#pragma once

#include <optional>

#include "replica/primary/sequencer.h"

namespace dht::replica {

class ChunkReader {
 public:
  ChunkReader(PartitionCopy& copy, Followers& followers, Sequencer& sequencer) noexcept
      : copy_(copy), followers_(followers), sequencer_(sequencer) {}

  /// Reads the next chunk of entries for a learner. Call it once for each item of `ReplicaActions::chunk_asks`, at any
  /// time. The caller can delay the call to slow the copies down. Does nothing if the stream has ended.
  void give_chunk(const ReplicaActions::ChunkRequest& ask, ReplicaActions& effects);

 private:
  void read_chunk(NodeId learner, const wire::StreamId& id, ReplicaActions& effects);
  void place_chunk(StreamSender& stream, const std::optional<wire::ScanRange>& difference,
                   const StorageScanResult& scanned, ReplicaActions& effects);
  void place_digests(StreamSender& stream, const ScanChunk& chunk, ReplicaActions& effects);
  void place_differences(StreamSender& stream, const ScanChunk& chunk, ReplicaActions& effects);
  void send_chunk(StreamSender& stream, wire::StreamPiece piece, ReplicaActions& effects);

  PartitionCopy& copy_;
  Followers& followers_;
  Sequencer& sequencer_;
};

}  // namespace dht::replica
