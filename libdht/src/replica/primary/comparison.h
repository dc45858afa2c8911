// Comparison: compares one chunk of a primary's entries with its backups, for the scrub. It changes no copy.
//
// The chunk's digest travels in the stream, so each backup reads its entries at the primary's position. Every release
// answers such a piece, because old copies catch up in the same way (chunk_reader.h).
//
// Thread rule: guarded by the replica's lock.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <vector>

#include "replica/primary/sequencer.h"

namespace dht::replica {

struct ComparedChunk {
  std::error_code error{};  ///< Errc::not_applied if another attempt may soon succeed
  ScanCursor next = kScanEnd;
  StorageStatistics size{};
  std::vector<NodeId> differing{};
  std::size_t backups = 0;  ///< how many were asked
};

class Comparison {
 public:
  using Handler = Function<void(ComparedChunk)>;

  Comparison(PartitionCopy& copy, Followers& followers, Sequencer& sequencer) noexcept
      : copy_(copy), followers_(followers), sequencer_(sequencer) {}

  /// `handler` is never called if a stream ends first, or if a later call replaces this one.
  void begin(ScanCursor from, std::size_t max_bytes, Handler handler, ReplicaActions& effects);
  void on_ack(NodeId backup, const wire::StreamAck& ack, ReplicaActions& effects) {
    if (job_) take_ack(backup, ack, effects);
  }

 private:
  struct SentPiece {
    NodeId backup{};
    wire::StreamId stream{};
    std::uint64_t index = 0;
  };
  struct Job {
    Handler handler{};
    ComparedChunk result{};
    std::vector<SentPiece> awaited{};
  };

  void send_digest(ScanCursor from, const StorageScanResult& scanned, Job& job, ReplicaActions& effects);
  void take_ack(NodeId backup, const wire::StreamAck& ack, ReplicaActions& effects);
  void end_if_answered(ReplicaActions& effects);

  PartitionCopy& copy_;
  Followers& followers_;
  Sequencer& sequencer_;
  std::unique_ptr<Job> job_;
};

}  // namespace dht::replica
