#include "replica/primary/primary_role.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "replica/primary/waiting_reads.h"

namespace dht::replica {

void PrimaryRole::add_to(PartitionReport& report) const {
  report.stopped = status_.is_drained && !copy_.read_grants.is_recalling();
  followers_.add_to(report);
}

void PrimaryRole::fetch_ahead(unsigned step) const noexcept {
  if (step == 1) sequencer_.fetch_ahead();
  followers_.fetch_ahead(step);
}

void PrimaryRole::take_over(const PartitionRecord& record, ReplicaActions& effects) {
  copy_.read_grants.recall_all(effects);
  ledger_.decisions().abort_all(effects);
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
  if (!copy_.is_complete) copy_.erases.begin_at(copy_.history.seq());
  copy_.is_complete = true;
  copy_.patched_from.reset();
  copy_.clock.raise_floor(record.floor);
  followers_.begin(record, effects);
  garbage_.load([this](ReplicaActions& later) { open_when_level(later); }, effects);
  load_ledger(effects);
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

void PrimaryRole::load_ledger(ReplicaActions& effects) {
  ledger_.load([this](ReplicaActions& later) { open_when_level(later); }, effects);
  open_when_level(effects);
}

void PrimaryRole::open_when_level(ReplicaActions& effects) {
  if (status_.is_open || to_activate_ || !status_.is_begun || !followers_.are_backups_level()) return;
  if (copy_.pending_check != PendingCheck::none || copy_.read_grants.is_recalling()) return;
  if (!ledger_.is_loaded() || !garbage_.is_loaded()) return;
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
  copy_.read_grants.recall_if([&](NodeId backup) { return status_.is_short || !record.has_backup(backup); }, effects);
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

std::optional<Seq> PrimaryRole::give_read_grant(NodeId backup, const wire::StreamId& id, std::uint64_t ask_number,
                                                Instant until) {
  const StreamSender* const stream = followers_.find_stream(backup, id);
  if (!is_serving() || copy_.read_grants.is_recalling() || stream == nullptr || !stream->is_backup())
    return std::nullopt;
  if (!stream->is_flowing() || stream->confirmed() < copy_.committed) return std::nullopt;
  copy_.read_grants.give(backup, ask_number, until);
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
  copy_.read_grants.recall_all(effects);
  send_readers_back(effects);
  check_drained(effects);
}

void PrimaryRole::stop_alone(ReplicaActions& effects) {
  status_.is_deposed = status_.is_stopping = true;
  to_activate_.reset();
  copy_.read_grants.recall_all(effects);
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
  ledger_.decisions().abort_all(effects);
  for (const std::string& key : sequencer_.waiting_reads().keys()) {
    for (WaitingReads::WaitingRead& read : sequencer_.waiting_reads().take(key))
      effects.reads.push_back({std::move(read.handler), {.error = Errc::not_applied}});
  }
}

}  // namespace dht::replica
