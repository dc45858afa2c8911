#include "replica/replica.h"

#include <utility>

#include "base/assert.h"
#include "base/fetch.h"

namespace dht::replica {

Replica::Replica(PartitionId partition, std::unique_ptr<PartitionStorage> storage, ReplicaRunner& runner,
                 const ReplicaOptions& options)
    : copy_(partition, std::move(storage), runner, *this, options) {
  follower_.emplace(copy_);
}

PartitionReport Replica::report() const {
  PartitionReport report{.partition = copy_.partition, .epoch = copy_.epoch};
  if (copy_.role == Role::primary) primary_->add_to(report);
  if (copy_.role == Role::backup && follower_->is_sealed() && follower_->is_idle()) report.sealed_at = position();
  if (copy_.is_suspect) report.suspect = SuspectCopy{position(), last_version()};
  if (is_uncompared()) report.uncompared = SuspectCopy{position(), last_version()};
  if (copy_.role == Role::backup) report.differing_digest = follower_->differing_digest();
  report.has_hole = copy_.storage.has_hole();
  return report;
}

PrimaryRole& Replica::become_primary(const PartitionRecord& record, ReplicaActions& effects) {
  copy_.role = Role::primary;
  copy_.epoch = record.epoch;
  effects.report_changed = true;
  return primary_ ? *primary_ : primary_.emplace(copy_);
}

void Replica::serve(const PartitionRecord& record, ReplicaActions& effects, const JournalTime& time) {
  DHT_ASSERT(record.primary_term > copy_.stream.term);
  copy_.journal.advance(time);
  copy_.stream = {.partition = copy_.partition, .term = record.primary_term};
  // A new floor means that the leader or an operator has accepted the loss.
  if (record.floor > last_version()) {
    copy_.is_suspect = false;
    if (record.backups.empty()) copy_.pending_check = PendingCheck::none;
    copy_.records.clear();
  }
  copy_.records.renew();
  become_primary(record, effects).take_over(record, effects);
  if (copy_.is_suspect || copy_.pending_check == PendingCheck::restored) primary_->stop_alone(effects);
  if (follower_) follower_->leave_stream();
  settle(effects);
}

void Replica::restart_stopped(const PartitionRecord& record, ReplicaActions& effects) {
  DHT_ASSERT(copy_.is_complete && record.primary_term == copy_.stream.term && copy_.role != Role::primary);
  become_primary(record, effects).begin_stopped();
  settle(effects);
}

void Replica::begin_empty_backup(const PartitionRecord& record, ReplicaActions& effects) {
  copy_.is_complete = true;
  copy_.clock.raise_floor(record.floor);
  back_up(record, false, effects);
}

void Replica::back_up(const PartitionRecord& record, bool is_primary_down, ReplicaActions& effects) {
  depose(effects);
  copy_.role = Role::backup;
  if (record.floor > last_version()) copy_.records.clear();
  copy_.epoch = record.epoch;
  if (is_primary_down && !follower_->is_sealed()) follower_->seal(record.primary_term, effects);
}

void Replica::depose(ReplicaActions& effects) {
  if (copy_.role != Role::primary) return;
  primary_->stop_alone(effects);
  copy_.role = Role::learner;
  settle(effects);
}

void Replica::keep_without_role(ReplicaActions& effects) {
  DHT_ASSERT(copy_.usable_at());
  depose(effects);
  copy_.role = Role::learner;
  follower_->leave_stream();
  if (!copy_.is_complete) copy_.history.begin_copy(0, {});  // a partly updated old copy matches no history
}

void Replica::on_piece(wire::StreamPiece&& piece, ReplicaActions& effects) {
  if (copy_.role != Role::primary) return follower_->on_piece(std::move(piece), effects);
  if (!primary_->may_follow() || piece.stream.term <= copy_.stream.term) {
    effects.ack = wire::StreamAck{.stream = piece.stream, .index = 0, .refused = true};
    return;
  }
  follower().on_piece(std::move(piece), effects);
  settle(effects);
}

void Replica::settle(ReplicaActions& effects) {
  if (copy_.role == Role::primary) {
    if (follower_ && !follower_->is_idle()) return;
    if (copy_.storage.is_idle()) follower_.reset();
    if (primary_->awaits_activation()) primary_->activate(effects);
    return;
  }
  follower();
  if (!primary_) return;
  primary_->resign();
  if (copy_.storage.is_idle() && primary_->is_idle()) primary_.reset();
}

void Replica::after_storage_call(ReplicaActions& effects) {
  settle(effects);
  if (primary_) primary_->check_drained(effects);
}

void Replica::on_storage_failure(ReplicaActions& effects) {
  copy_.role == Role::primary ? primary_->stop_alone(effects) : follower_->stop_taking();
}

/// Each pass reads what the pass before has loaded.
[[gnu::flatten]] void Replica::expect(std::span<Expected> batch) noexcept {
  for (const Expected& one : batch) {
    base::fetch_object(one.replica->copy_);
    one.is_primary ? base::fetch_object(one.replica->primary_) : base::fetch_object(one.replica->follower_);
  }
  for (const Expected& one : batch) {
    if (!one.key.key.empty()) one.replica->copy_.storage.fetch_ahead();
    if (!one.may_write) continue;
    one.replica->copy_.history.fetch_ahead();
    if (one.is_primary && one.replica->primary_) one.replica->primary_->fetch_ahead(1);
  }
  for (const Expected& one : batch) {
    if (!one.may_write) continue;
    one.replica->copy_.history.fetch_first_kept();
    if (one.is_primary && one.replica->primary_) one.replica->primary_->fetch_ahead(2);
  }
  for (unsigned step = 0; step < PartitionStorage::kExpectSteps; ++step) {
    for (Expected& one : batch) {
      if (!one.key.key.empty()) one.replica->copy_.storage.expect(one.key, step);
    }
  }
}

void Replica::raise_clock(Version version) noexcept {
  DHT_ASSERT(!primary_);
  copy_.clock.observe(version);
}

void Replica::forget_merges(Revision by) noexcept {
  std::erase_if(copy_.merges, [by](const auto& item) { return item.second.by <= by; });
}

bool Replica::is_idle() const noexcept {
  return (!primary_ || primary_->is_idle()) && (!follower_ || follower_->is_idle()) && copy_.storage.is_idle();
}

std::unique_ptr<PartitionStorage> Replica::release() && {
  DHT_ASSERT(is_idle());
  return copy_.storage.release();
}

}  // namespace dht::replica
