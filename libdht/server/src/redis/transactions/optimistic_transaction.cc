#include "redis/transactions/optimistic_transaction.h"

#include <algorithm>
#include <set>
#include <utility>

#include "model/tree/tree_copy.h"
#include "table/contended_keys.h"

namespace dhtd::redis {

using std::chrono::milliseconds;

bool OptimisticTransaction::join(ClientWork& work, dht::Instant now) {
  if (!work.has_time(now)) return false;
  work.runs_last = false;
  began_ = now;
  waiting_.push_back({&work});
  return true;
}

void OptimisticTransaction::need(std::string_view key) {
  if (entries_.has(key)) return;
  entries_.add(key, {});
  steps_.push_back(dht::base::head_step(key));
  if (claim_.priority != 0) claim_.keys.emplace_back(key);
}

void OptimisticTransaction::claim(std::uint64_t priority) {
  if (priority == 0) return;
  for (std::size_t i = 0; claim_.priority == 0 && i < steps_.size(); ++i)
    claim_.keys.emplace_back(steps_[i].key);
  if (claim_.priority == 0 || priority < claim_.priority) claim_.priority = priority;
}

std::size_t OptimisticTransaction::add_result(ClientWork& work, EntryCopies&& used) {
  if (is_snapshot() && !used.has_changes() &&
      !used.has_key_that([this](auto key) { return entries_.is_changed(key); })) {
    work.state = ClientWork::State::done;  // it has taken effect at the time of the read
    return 0;
  }
  results_.push_back({&work, used.has_changes(), std::move(used)});
  return waiting_.size() > 1 ? entries_.merge(results_.back().used) : 0;
}

OptimisticTransaction::Next OptimisticTransaction::commit() {
  ++commits_;
  waiting_ = std::exchange(results_, {});
  // A single result is never committed again, so it need not be kept.
  entries_ = waiting_.size() == 1 ? std::move(waiting_.front().used) : EntryCopies();
  for (std::size_t i = 0; waiting_.size() > 1 && i < waiting_.size(); ++i)
    entries_.merge(waiting_[i].used);
  // A commit ends its hold even if it is refused for a watched key.
  if ((has_watched_key_ || claim_.priority != 0) && waiting_.size() > 1) return commit_by_member();
  steps_ = entries_.guarded_steps();
  return steps_.empty() ? end({}) : Next::send;
}

OptimisticTransaction::Next OptimisticTransaction::commit_by_member() {
  has_watched_key_ = true;
  steps_.clear();
  entries_.reduce_to_guards(steps_);
  for (std::uint16_t member = 0; const Part& part : waiting_) {
    for (const Step& step : part.used.changing_steps())
      steps_.emplace_back(step).member = member;
    ++member;
  }
  return steps_.empty() ? end({}) : Next::send;
}

OptimisticTransaction::Next OptimisticTransaction::commit(std::vector<Step> checks, std::span<const Step> writes) {
  if (checks.empty() && writes.empty() && is_snapshot()) return end({});
  ++commits_;
  waiting_.front().writes = !dht::base::only_reads(writes);
  steps_ = std::move(checks);
  entries_.reduce_to_guards(steps_);
  steps_.append_range(writes);
  return Next::send;
}

dht::Instant OptimisticTransaction::first_deadline() const noexcept {
  const auto deadline_of = [](const Part& part) { return part.work->deadline; };
  return deadline_of(*std::ranges::min_element(waiting_, {}, deadline_of));
}

milliseconds OptimisticTransaction::timeout(dht::Instant now) const noexcept {
  return std::max(std::chrono::ceil<milliseconds>(first_deadline() - now), commits_ > 0 ? kLeastTime : milliseconds(1));
}

OptimisticTransaction::Next OptimisticTransaction::take(std::error_code error, dht::TransactionResult& result,
                                                        dht::Instant now) {
  if (error == dht::Errc::precondition_failed) {
    note_lost(steps_.at(result.failed_step.value_or(0)).key);
    const bool may_spare_others = waiting_.size() > 1 && result.failed_step;
    return may_spare_others ? commit_without(steps_.at(*result.failed_step).key, now) : end_in_conflict(now);
  }
  if (error == dht::base::kKeyIsWatched && !has_watched_key_) return commit_by_member();
  if (!error && commits_ > 0) std::erase_if(claim_.keys, [this](const std::string& key) { return entries_.has(key); });
  return error || commits_ > 0 ? end(error) : take_reads(result, now);
}

void OptimisticTransaction::note_lost(std::string_view key) {
  const std::size_t hash = dht::base::ContendedKeys::hash_of(key);
  for (const Part& part : waiting_)
    part.work->lost_key_hash = hash;
}

OptimisticTransaction::Next OptimisticTransaction::take_reads(dht::TransactionResult& result, dht::Instant now) {
  for (std::size_t i = 0; i < result.steps.size(); ++i) {
    dht::StepResult& read = result.steps[i];
    if (dht::base::asks_for_pages(steps_[i])) {
      page_bytes_ += value_of(read).size();
      if (entries_.add_pages(steps_[i], read)) continue;
      note_lost(steps_[i].key);
      return end_in_conflict(now);
    }
    if (!dht::base::has_flag(steps_[i], dht::base::kAbsoluteExpiry)) {
      read_size_.add(value_of(read).size());
      entries_.add(steps_[i].key, std::move(read));
    } else if (read.ttl > milliseconds(0) && read.ttl < dht::Ttl::kLongest) {  // a later expiry was cut off
      entries_.set_absolute_expiry(steps_[i].key, read.ttl);
    }
  }
  // Pages are those of the version that was read, so they keep a snapshot.
  if (!std::ranges::all_of(steps_, dht::base::asks_for_pages)) ++reads_;
  steps_.clear();
  const bool fits =
      page_bytes_ <= dht::base::kMostReadPageBytes && limits_.allow(read_size_) && entries_.size() <= limits_.steps();
  return fits ? Next::compute : end(dht::Errc::too_large);
}

OptimisticTransaction::Next OptimisticTransaction::commit_without(std::string_view changed_key, dht::Instant now) {
  std::set<std::string_view> stale{changed_key};
  for (Part& part : waiting_) {
    if (commits_ == kMostCommits) part.work->largest_group = 1 + waiting_.size() / kMostCommits;
    const bool may_go_on = part.work->has_time(now) && commits_ < kMostCommits;
    if (may_go_on && !part.used.has_key_that([&](auto key) { return stale.contains(key); })) {
      results_.push_back(std::move(part));
      continue;
    }
    part.work->note_conflict();
    part.work->runs_last = part.writes && part.used.has(changed_key);
    for (const Step& step : part.used.changing_steps())
      stale.insert(step.key);
  }
  return commit();
}

/// A retry that does not fit would end with its commit in flight, and so with an unknown outcome. The first conflict
/// always gets a retry, because that attempt may have waited for a failover.
OptimisticTransaction::Next OptimisticTransaction::end_in_conflict(dht::Instant now) {
  ClientWork& first = *waiting_.front().work;
  if (waiting_.size() == 1 && first.error == dht::Errc::conflict && now - began_ > timeout(now))
    first.fail(dht::Errc::conflict);
  return end(dht::Errc::conflict);
}

OptimisticTransaction::Next OptimisticTransaction::end(std::error_code error) {
  using dht::Errc;
  if (waiting_.empty()) return Next::end;
  const bool may_be_fault_of_one = waiting_.size() > 1 && (error == Errc::too_large || error == Errc::out_of_memory ||
                                                           error == Errc::different_slots);
  const bool is_fault_of_other = error == dht::base::kKeyIsLocked || error == dht::base::kRecordIsRefused;
  const dht::Instant timed_out_at = first_deadline();
  for (const Part& part : std::exchange(waiting_, {})) {
    ClientWork& one = *part.work;
    if (one.state != ClientWork::State::open) continue;
    if (is_fault_of_other) {
      one.error = Errc::not_applied;
      continue;
    }
    if (error == Errc::conflict) one.note_conflict();
    const bool has_only_read = error == Errc::outcome_unknown && !part.writes;
    const bool has_more_time = error == Errc::not_applied && one.deadline > timed_out_at;
    const bool was_short_read = error == Errc::not_applied && commits_ == 0 && timed_out_at < began_ + kLeastTime;
    if (!was_short_read || one.error != Errc::conflict) one.error = has_only_read ? Errc::not_applied : error;
    if (may_be_fault_of_one) one.largest_group = 1;
    // Its client must not take the size of the group for its own, if the deadline comes first.
    if (may_be_fault_of_one && error == Errc::too_large) one.error = Errc::not_applied;
    one.runs_last = error == Errc::conflict;
    if (error == Errc::conflict || may_be_fault_of_one || has_only_read || has_more_time) continue;
    one.state = error ? ClientWork::State::failed : ClientWork::State::done;
  }
  return Next::end;
}

}  // namespace dhtd::redis
