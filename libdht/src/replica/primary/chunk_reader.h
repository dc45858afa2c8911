// ChunkReader: reads a primary's entries for its learners, chunk by chunk. Each entry of a chunk is the present one
// at the chunk's place in the stream. In a full copy, other operations run while the storage reads, so the chunk leaves
// out the keys that they change. In a comparison, they wait.
//
// If a learner's old copy is a prefix of the history, the primary sends the later changes if it still has them, or else
// the present entries of the keys that they have touched. If it no longer knows these keys, it sends the ranges of
// entries whose digests differ. The primary's entries replace even newer entries in the old copy, because no client was
// told that those were written. If both digests of a range are equal, both replicas have the same entries in the range
// at this point of the stream. Later pieces keep the entries equal.
//
// Thread rule: guarded by the replica's lock.
#pragma once

#include "replica/primary/sequencer.h"

namespace dht::replica {

class ChunkReader {
 public:
  ChunkReader(PartitionCopy& copy, Followers& followers, Sequencer& sequencer) noexcept
      : copy_(copy), followers_(followers), sequencer_(sequencer) {}

  /// Reads the next chunk of entries for a learner. Call it once for each item of `ReplicaActions::chunk_asks`, at any
  /// time. The caller can delay the call to slow the copies down. Does nothing if the stream has ended. A full copy may
  /// read up to `most_bytes` instead of `ReplicaOptions::chunk_bytes`.
  void give_chunk(const ReplicaActions::ChunkRequest& ask, ReplicaActions& effects, std::size_t most_bytes = 0);
  bool is_idle() const noexcept { return reads_in_flight_ == 0; }

 private:
  void read_chunk(NodeId learner, const wire::StreamId& id, ReplicaActions& effects);
  void read_entries(StreamSender& stream, ReplicaActions& effects);
  void read_to_compare(StreamSender& stream, ReplicaActions& effects);
  StreamSender* end_read(NodeId learner, const wire::StreamId& id, std::error_code error, ReplicaActions& effects);
  void place_entries(StreamSender& stream, const ScanChunk& chunk, ReplicaActions& effects);
  void place_digests(StreamSender& stream, const ScanChunk& chunk, ReplicaActions& effects);
  void place_differences(StreamSender& stream, const ScanChunk& chunk, ReplicaActions& effects);
  void send_chunk(StreamSender& stream, wire::StreamPiece piece, ReplicaActions& effects);

  PartitionCopy& copy_;
  Followers& followers_;
  Sequencer& sequencer_;
  unsigned reads_in_flight_ = 0;  ///< of full copies
};

}  // namespace dht::replica
