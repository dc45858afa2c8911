#include "replica/primary/primary_role.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "replica/range_digest.h"

namespace dht::replica {
namespace {

/// No other operation runs between the scan and this call. So the entries still have the versions that were found
/// unread, and the erases need no condition.
void erase_unread(PartitionCopy& copy, Sequencer& sequencer, const StorageScanResult& scanned,
                  ReplicaActions& effects) {
  if (scanned.error || !sequencer.status().is_serving()) {
    copy.next_to_evict = 0;
    return;
  }
  copy.next_to_evict = scanned.chunk.next == kScanEnd ? 0 : scanned.chunk.next;
  std::vector<StorageChange> erases;
  for (const ScannedEntry& unread : scanned.chunk.entries)
    erases.push_back(sequencer.end_of(unread.key, unread.entry, effects));
  if (erases.empty()) return;
  effects.evicted += erases.size();
  copy.clock.next();  // a later put must be newer than the erases
  if (!sequencer.make_change(erases, ChangeCause::eviction, effects)) sequencer.await_change(kWholePartition);
}

}  // namespace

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

Eviction evict(PartitionCopy& copy, Sequencer& sequencer, std::size_t most_bytes, ReplicaActions& effects) {
  // If operations wait for the storage, leave this partition out: eviction would have to wait for them.
  if (!sequencer.status().is_serving() || !sequencer.turns().is_idle()) return {.ends_pass = true};
  const ScanCursor from = copy.next_to_evict;
  if (const auto scanned = copy.storage.scan_unread(from, most_bytes)) {
    // Positions are hashes, so a part of the positions has the same part of the entries.
    const double part = static_cast<double>(scanned->chunk.next - from) / static_cast<double>(kScanEnd);
    const Eviction done{.checked_bytes = part * static_cast<double>(copy.storage.statistics().bytes),
                        .ends_pass = scanned->chunk.next == kScanEnd};
    erase_unread(copy, sequencer, *scanned, effects);
    return done;
  }
  sequencer.await<StorageScanResult>({}, [&copy, &sequencer](const StorageScanResult& scanned, ReplicaActions& later) {
    erase_unread(copy, sequencer, scanned, later);
  });
  return {.checked_bytes = static_cast<double>(most_bytes), .ends_pass = true};
}

void PrimaryRole::add_to(PartitionReport& report) const {
  report.stopped = status_.is_drained && !copy_.grants.is_recalling();
  followers_.add_to(report);
}

void PrimaryRole::fetch_ahead(unsigned step) const noexcept {
  if (step == 1) sequencer_.fetch_ahead();
  followers_.fetch_ahead(step);
}

void PrimaryRole::take_over(const PartitionRecord& record, ReplicaActions& effects) {
  copy_.grants.recall_all(effects);
  status_ = {.is_deposed = status_.is_deposed, .is_short = status_.is_short};
  followers_.clear();  // acknowledgements of an earlier term do not count, even if this node was primary
  to_activate_ = record;
}

void PrimaryRole::activate(ReplicaActions& effects) {
  const PartitionRecord record = *std::exchange(to_activate_, std::nullopt);
  status_.is_deposed = false;
  copy_.history.begin_term(record.primary_term);
  copy_.committed = 0;
  copy_.journal.begin_term(record.floor);
  sequencer_.begin_term();
  copy_.collections.clear();
  copy_.is_complete = true;
  copy_.patched_from.reset();
  copy_.clock.raise_floor(record.floor);
  followers_.begin(record, effects);
  configure(record, effects);
  // Store the new term before serving. Otherwise this node could use the same change numbers again after a restart.
  const auto begin = [this, term = copy_.stream.term](ReplicaActions& later) {
    if (copy_.role != Role::primary || copy_.stream.term != term) return;
    status_.is_begun = true;
    sequencer_.commit_what_is_acknowledged(later);
    open_when_level(later);
    check_drained(later);
  };
  copy_.persist(SyncPurpose::role, begin, effects);
}

void PrimaryRole::open_when_level(ReplicaActions& effects) {
  if (status_.is_open || to_activate_ || !status_.is_begun || !followers_.are_backups_level()) return;
  if (copy_.pending_check != PendingCheck::none || copy_.grants.is_recalling()) return;
  status_.is_open = true;
  effects.opened = true;
}

void PrimaryRole::set_short(bool is_short, ReplicaActions& effects) {
  if (std::exchange(status_.is_short, is_short) == is_short) return;
  sequencer_.on_shortage(effects);
  if (is_short) send_readers_back(effects);
  if (status_.is_serving()) effects.opened = true;
}

void PrimaryRole::configure(const PartitionRecord& record, ReplicaActions& effects) {
  if (to_activate_) {
    to_activate_ = record;
    copy_.epoch = record.epoch;
    return;
  }
  DHT_ASSERT(record.primary_term == copy_.stream.term && record.epoch >= copy_.epoch);
  copy_.clock.raise_floor(record.floor);
  if (status_.is_deposed) {
    // A deposed primary stays stopped. It must report this for the new epoch, too.
    copy_.epoch = record.epoch;
    effects.report_changed = status_.is_drained;
    return;
  }
  if (std::exchange(copy_.epoch, record.epoch) != record.epoch) effects.report_changed = true;
  // Before the streams go: otherwise the removal of the last backup would commit all pending writes.
  set_short(record.holders() < copy_.min_copies, effects);
  copy_.grants.recall_if([&](NodeId backup) { return status_.is_short || !record.has_backup(backup); }, effects);
  followers_.configure(record, effects);
  sequencer_.commit_what_is_acknowledged(effects);
  open_when_level(effects);
  check_drained(effects);
}

void PrimaryRole::on_backup_down(NodeId backup, bool may_return, ReplicaActions& effects) {
  followers_.on_backup_down(backup, may_return && status_.is_open, effects);
  check_drained(effects);  // a primary that hands over does not wait for an absent backup
}

void PrimaryRole::on_ack(NodeId follower, const wire::StreamAck& ack, ReplicaActions& effects) {
  StreamSender* const stream = followers_.on_ack(follower, ack, effects);
  if (stream == nullptr) return;
  comparison_.on_ack(follower, ack, effects);
  sequencer_.commit_what_is_acknowledged(effects);
  open_when_level(effects);
  followers_.feed(*stream, effects);
  check_drained(effects);
}

std::optional<Seq> PrimaryRole::grant(NodeId backup, const wire::StreamId& id, std::uint64_t ask_number,
                                      Instant until) {
  const StreamSender* const stream = followers_.find_stream(backup, id);
  if (!is_serving() || copy_.grants.is_recalling() || stream == nullptr || !stream->is_backup()) return std::nullopt;
  if (!stream->is_flowing() || stream->confirmed() < copy_.committed) return std::nullopt;
  copy_.grants.give(backup, ask_number, until);
  return copy_.committed;
}

void PrimaryRole::after_recall(ReplicaActions& effects) {
  effects.report_changed |= status_.is_drained;
  if (status_.is_deposed) return;
  sequencer_.commit_what_is_acknowledged(effects);
  open_when_level(effects);
  check_drained(effects);
}

void PrimaryRole::stop(Epoch epoch, ReplicaActions& effects) {
  if (epoch != copy_.epoch) return;
  status_.is_stopping = true;
  copy_.grants.recall_all(effects);
  send_readers_back(effects);
  check_drained(effects);
}

void PrimaryRole::stop_alone(ReplicaActions& effects) {
  status_.is_deposed = status_.is_stopping = true;
  to_activate_.reset();
  copy_.grants.recall_all(effects);
  followers_.clear();
  sequencer_.fail_pending(effects);
  send_readers_back(effects);
  check_drained(effects);
}

void PrimaryRole::resign() noexcept {
  status_ = {.is_deposed = true};
  followers_.clear();
}

void PrimaryRole::check_drained(ReplicaActions& effects) {
  if (status_.is_stopping) sequencer_.release_frozen(effects);
  if (!status_.is_stopping || status_.is_drained || to_activate_ || !is_idle() || !followers_.are_counted_level())
    return;
  status_.is_drained = true;
  effects.report_changed = true;
}

void PrimaryRole::send_readers_back(ReplicaActions& effects) {
  polls_.send_back(effects);
  for (const std::string& key : sequencer_.waiting_reads().keys()) {
    for (WaitingReads::WaitingRead& read : sequencer_.waiting_reads().take(key))
      effects.reads.push_back({std::move(read.handler), {.error = Errc::not_applied}});
  }
}

}  // namespace dht::replica
