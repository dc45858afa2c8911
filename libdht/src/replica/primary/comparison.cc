#include "replica/primary/comparison.h"

#include <algorithm>
#include <utility>

#include "replica/range_digest.h"

namespace dht::replica {

void Comparison::begin(ScanCursor from, std::size_t max_bytes, Handler handler, ReplicaActions& effects) {
  if (max_bytes <= kScrubChunkBytes) max_bytes = scrub_chunk_bytes(copy_.storage.statistics());
  auto on_scanned = [this, from, handler = std::move(handler)](const StorageScanResult& scanned,
                                                               ReplicaActions& later) mutable {
    job_ = std::make_unique<Job>(Job{std::move(handler)});
    send_digest(from, scanned, *job_, later);
    end_if_answered(later);
  };
  auto scan = [this, from, max_bytes, on_scanned = std::move(on_scanned)](ReplicaActions& later) mutable {
    sequencer_.when_done(copy_.storage.scan(from, max_bytes), later, std::move(on_scanned));
  };
  sequencer_.turns().wait(kWholePartition, std::move(scan), effects);
}

void Comparison::send_digest(ScanCursor from, const StorageScanResult& scanned, Job& job, ReplicaActions& effects) {
  const auto is_unreachable = [](const StreamSender& stream) { return stream.is_backup() && !stream.is_flowing(); };
  if (scanned.error || !sequencer_.status().takes_joins() ||
      std::ranges::any_of(followers_.streams(), is_unreachable)) {
    const bool is_lasting = std::ranges::any_of(followers_.streams(), &StreamSender::is_absent);
    job.result.error = scanned.error ? scanned.error : is_lasting ? Errc::unreachable : Errc::not_applied;
    return;
  }
  Digest digest;
  for (const ScannedEntry& found : scanned.chunk.entries) {
    digest.add(found.key, found.entry);
    job.result.size += {1, found.key.size() + found.entry.value.size()};
  }
  job.result.next = scanned.chunk.next;
  wire::StreamPiece piece{.start = wire::PieceKind::digests, .seq = copy_.history.seq()};
  piece.ranges.push_back({{from, scanned.chunk.next}, digest.finish()});
  for (StreamSender& stream : followers_.streams()) {
    if (!stream.is_backup()) continue;
    followers_.send(stream, piece, effects);
    ++job.result.backups;
    job.awaited.push_back({stream.follower(), stream.id(), effects.pieces.back().piece.index});
  }
}

/// The acknowledgement of an earlier piece may already carry the difference.
void Comparison::take_ack(NodeId backup, const wire::StreamAck& ack, ReplicaActions& effects) {
  const auto sent = std::ranges::find(job_->awaited, backup, &SentPiece::backup);
  if (sent == job_->awaited.end() || sent->stream != ack.stream) return;
  if (!ack.differing.empty()) job_->result.differing.push_back(backup);
  if (ack.index >= sent->index) job_->awaited.erase(sent);
  end_if_answered(effects);
}

void Comparison::end_if_answered(ReplicaActions& effects) {
  if (!job_->awaited.empty()) return;
  effects.done.push_back({[job = std::move(job_)](std::error_code) { job->handler(std::move(job->result)); }});
}

}  // namespace dht::replica
