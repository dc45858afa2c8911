// Replica as primary: transactions, expiry and waiting reads.
//
// A transaction first erases its expired entries, in a separate change, and then checks its conditions. The erases stay
// even if a condition fails. The answer waits for the erases, because the answer may say that a key is absent. The time
// is read once for the whole transaction.
#include <algorithm>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "replica/replica.h"
#include "replica/transaction_job.h"

namespace dht::replica {
namespace {

/// A scan ends early when its erases have about this size, because they travel in one message.
constexpr std::size_t kMostErasedBytesOfScan = std::size_t{256} * 1024;

}  // namespace

std::optional<TransactionOutcome> Replica::transact(std::span<const TransactionStep> steps, const OperationTime& time,
                                                    TransactionHandler& handler, ReplicaActions& effects) {
  DHT_ASSERT(is_serving());
  TransactionJob job(steps, time);
  if (turns_.is_free(job.scope())) return read_entries(job, handler, effects);
  job.run.own_bytes();
  const std::string scope(job.scope());
  turns_.wait(
      scope,
      [this, job = std::move(job), handler = std::move(handler)](ReplicaActions& later) mutable {
        later.answer(handler, read_entries(job, handler, later));
      },
      effects);
  return std::nullopt;
}

std::optional<TransactionOutcome> Replica::read_entries(TransactionJob& job, TransactionHandler& handler,
                                                        ReplicaActions& effects) {
  while (!job.is_read()) {
    const base::TransactionRun::KeyState& state = job.run.keys()[job.next];
    auto read = state.needs_value ? storage_.get(state.key) : storage_.get_version(state.key);
    if (!read) {
      turns_.occupy(job.scope());
      job.run.own_bytes();
      storage_.await<StorageReadResult>([this, job = std::move(job), handler = std::move(handler)](
                                            StorageReadResult late, ReplicaActions& later) mutable {
        turns_.continue_with(job.scope(), later, [&] {
          if (late.error) return later.answer(handler, TransactionOutcome{.error = Errc::not_applied});
          job.take(std::move(late));
          later.answer(handler, read_entries(job, handler, later));
        });
      });
      return std::nullopt;
    }
    if (read->error) return TransactionOutcome{.error = Errc::not_applied};
    job.take(std::move(*read));
  }
  return end_entries(job, handler, effects);
}

std::optional<TransactionOutcome> Replica::end_entries(TransactionJob& job, TransactionHandler& handler,
                                                       ReplicaActions& effects) {
  if (!may_answer()) return TransactionOutcome{.error = Errc::not_applied};
  std::vector<StorageChange> erases;
  for (base::TransactionRun::KeyState& state : job.run.keys()) {
    if (!state.entry || !may_end(*state.entry, job.time.cluster)) continue;
    erases.push_back({.kind = StorageChange::Kind::erase, .key = state.key});
    note_ended(state.key, *state.entry, effects);
    state.entry.reset();
    state.version_before = 0;
  }
  if (erases.empty()) return run_steps(job, handler, effects);
  effects.expired += erases.size();
  clock_.next();  // a later put must be newer than the erases
  const auto written = make_change(erases, ChangeCause::expiry, effects);
  if (written && written->error) return TransactionOutcome{.error = Errc::not_applied};
  if (written) return run_steps(job, handler, effects);
  turns_.occupy(job.scope());
  job.run.own_bytes();
  storage_.await<StorageWriteResult>([this, job = std::move(job), handler = std::move(handler),
                                      ticket = stored_.last()](StorageWriteResult late, ReplicaActions& later) mutable {
    turns_.continue_with(job.scope(), later, [&] {
      end_change(ticket, late, later);
      later.answer(handler, run_steps(job, handler, later));
    });
  });
  return std::nullopt;
}

std::optional<TransactionOutcome> Replica::run_steps(TransactionJob& job, TransactionHandler& handler,
                                                     ReplicaActions& effects) {
  if (!may_answer()) return TransactionOutcome{.error = Errc::not_applied};
  note_lease(job.time.cluster);
  const std::error_code error = job.run.run(upper_bound_ms(job.time.cluster), options_.max_value_bytes,
                                            [&] { return clock_.next(job.time.wall_ms); });
  TransactionOutcome outcome{error, std::move(job.run.result())};
  const std::span<const StorageChange> changes = error ? std::span<const StorageChange>() : job.run.changes();
  if (changes.empty()) return answer_unchanged(job, std::move(outcome), handler);
  now_ms_ = upper_bound_ms(job.time.cluster);
  const auto written = make_change(changes, ChangeCause::client, effects);
  if (written && written->error) return TransactionOutcome{.error = Errc::not_applied};
  for (const base::TransactionRun::KeyState& state : job.run.keys()) {
    if (state.is_changed) note_written(state.key, state.version_before, effects);
  }
  if (!may_answer()) return TransactionOutcome{.error = Errc::outcome_unknown};
  if (written && !pending_.contains(history_.seq())) return outcome;
  pending_.hold(history_.seq(),
                ReplicaActions::Transaction{std::move(handler), std::move(outcome), true, job.time.cluster.at});
  if (written) return std::nullopt;
  turns_.occupy(job.scope());
  storage_.await<StorageWriteResult>([this, scope = std::string(job.scope()), ticket = stored_.last()](
                                         StorageWriteResult late, ReplicaActions& later) {
    turns_.continue_with(scope, later, [&] { end_change(ticket, late, later); });
  });
  return std::nullopt;
}

/// Answers a transaction that changed nothing. The answer depends on the present entries, so it waits for the pending
/// writes of their keys.
std::optional<TransactionOutcome> Replica::answer_unchanged(const TransactionJob& job, TransactionOutcome outcome,
                                                            TransactionHandler& handler) {
  Seq seen = 0;
  for (const base::TransactionRun::KeyState& state : job.run.keys())
    seen = std::max(seen, pending_.last_of(state.key));
  if (seen == 0) return outcome;
  pending_.hold(seen, ReplicaActions::Transaction{std::move(handler), std::move(outcome), false});
  return std::nullopt;
}

// Expiry.

void Replica::begin_grace(Instant since) noexcept {
  grace_since_ = since;
  grace_up_to_ = clock_.last();
}

bool Replica::may_end(const StoredEntry& entry, const ClusterTime& time) noexcept {
  if (entry.expires_at_ms == 0 || entry.expires_at_ms > time.now_ms) return false;
  note_lease(time);
  if (entry.expires_at_ms <= overdue_up_to_ms(time)) return true;
  return entry.version > grace_up_to_ || grace_left(time.at) <= Duration{0};
}

std::uint64_t Replica::overdue_up_to_ms(const ClusterTime& time) const noexcept {
  return time.now_ms - std::min(time.now_ms, static_cast<std::uint64_t>(options_.overdue_after.count()));
}

std::uint64_t Replica::next_expiry_ms(const ClusterTime& time) const noexcept {
  if (!is_serving()) return PartitionStorage::kNeverExpires;
  const std::uint64_t next_ms = storage_.next_expiry_ms();
  const auto grace_ms = std::chrono::ceil<std::chrono::milliseconds>(grace_left(time.at)).count();
  if (grace_ms <= 0) return next_ms;
  const std::uint64_t grace_end_ms = time.now_ms + static_cast<std::uint64_t>(grace_ms);
  if (next_ms >= grace_end_ms) return next_ms;
  return std::min(grace_end_ms, next_ms + static_cast<std::uint64_t>(options_.overdue_after.count()));
}

bool Replica::end_expired(const OperationTime& time, std::size_t most, ReplicaActions& effects) {
  const auto steady_ms = static_cast<std::uint64_t>(time.cluster.at.since_start / std::chrono::milliseconds(1));
  waiting_reads_.end_reads(steady_ms, [&](std::string_view key, WaitingReads::WaitingRead ended) {
    ReplicaActions::Read answer{std::move(ended.handler), {.error = Errc::unchanged}};
    // The answer may depend on a pending write, which could still be lost.
    if (const Seq seen = pending_.last_of(key); seen != 0) return pending_.hold(seen, std::move(answer));
    effects.reads.push_back(std::move(answer));
  });
  // If operations wait for the storage, try again later: a scan for expired entries would delay them further.
  if (!is_serving() || !turns_.is_idle()) return false;
  note_lease(time.cluster);
  // During the grace most expired entries must stay. Check only overdue entries, and then the keys of waiting reads;
  // `may_end` decides.
  const bool is_in_grace = grace_left(time.cluster.at) > Duration{0};
  const std::uint64_t up_to_ms = is_in_grace ? overdue_up_to_ms(time.cluster) : time.cluster.now_ms;
  if (storage_.next_expiry_ms() > up_to_ms) {
    if (is_in_grace) end_keys(waiting_reads_.keys(SIZE_MAX), time, effects);
    return false;
  }
  const auto end_scanned = [this, time](const StorageScanResult& scanned, ReplicaActions& later) {
    std::vector<std::string> keys;
    for (const ScannedEntry& expired : scanned.chunk.entries)
      keys.push_back(expired.key);
    end_keys(std::move(keys), time, later);
  };
  if (const auto scanned = storage_.scan_expired(up_to_ms, most)) {
    end_scanned(*scanned, effects);
    return scanned->chunk.entries.size() == most;
  }
  turns_.occupy(kWholePartition);
  storage_.await<StorageScanResult>([this, end_scanned](const StorageScanResult& scanned, ReplicaActions& later) {
    turns_.continue_with(kWholePartition, later, [&] { end_scanned(scanned, later); });
  });
  return false;
}

/// Erases the expired entries among `keys`. A transaction that only reads the keys does this: see `end_entries`.
void Replica::end_keys(std::vector<std::string> keys, const OperationTime& time, ReplicaActions& effects) {
  if (keys.empty() || !is_serving()) return;
  std::vector<TransactionStep> steps;
  for (const std::string& key : keys)
    steps.push_back({.key = key});
  TransactionJob job(steps, time);
  TransactionHandler done = [](std::error_code, const TransactionResult&) {};
  effects.answer(done, read_entries(job, done, effects));
}

void Replica::erase_expired(StorageScanResult& scanned, const ClusterTime& time, ReplicaActions& effects) {
  if (scanned.error) return;
  ScanChunk& chunk = scanned.chunk;
  std::vector<StorageChange> erases;
  std::size_t erased_bytes = 0;
  for (const ScannedEntry& found : chunk.entries) {
    if (!may_end(found.entry, time)) continue;
    if (erased_bytes >= kMostErasedBytesOfScan) {
      chunk.next = std::min(chunk.next, found.at);
      continue;
    }
    erased_bytes += sizeof(StorageChange) + found.key.size();
    erases.push_back({.kind = StorageChange::Kind::erase, .key = found.key});
    note_ended(found.key, found.entry, effects);
  }
  if (erases.empty()) return;
  if (may_answer()) {
    effects.expired += erases.size();
    clock_.next();  // a later put must be newer than the erases
    const auto written = make_change(erases, ChangeCause::expiry, effects);
    if (written) {
      scanned.error = written->error;
    } else {
      turns_.occupy(kWholePartition);
      storage_.await<StorageWriteResult>(
          [this, ticket = stored_.last()](const StorageWriteResult& late, ReplicaActions& later) {
            turns_.continue_with(kWholePartition, later, [&] { end_change(ticket, late, later); });
          });
    }
  }
  if (scanned.error || !may_answer()) {
    scanned = {.error = Errc::not_applied};
    return;
  }
  std::erase_if(chunk.entries,
                [&](const ScannedEntry& found) { return found.at >= chunk.next || may_end(found.entry, time); });
}

// Waiting reads.

void Replica::wake_readers(std::span<const StorageChange> changes, ReplicaActions& effects) {
  constexpr std::size_t kLargestCopiedValue = 1024;
  for (const StorageChange& change : changes) {
    const bool is_put = change.kind == StorageChange::Kind::put;
    std::vector<WaitingReads::WaitingRead> reads = waiting_reads_.take(change.key);
    const bool is_shared = reads.size() > 1 && change.value.size() > kLargestCopiedValue;
    const auto shared = is_shared ? std::make_shared<const std::string>(change.value) : nullptr;
    for (WaitingReads::WaitingRead& read : reads) {
      if (read.known == (is_put ? change.version : 0)) {
        waiting_reads_.add(change.key, std::move(read));  // the version is the same; only `copy_of` has changed
        continue;
      }
      ReadOutcome outcome;
      if (is_put && change.expires_at_ms != 0 && change.expires_at_ms <= now_ms_) {
        // A joining node may bring an expired entry. The read is repeated, and `may_end` then decides.
        outcome.error = Errc::not_applied;
      } else if (is_put) {
        outcome.entry = Entry{.value = is_shared ? Value() : Value(change.value),
                              .version = change.version,
                              .ttl = base::ttl_at(now_ms_, change.expires_at_ms)};
      }
      if (pending_.contains(history_.seq())) {
        pending_.hold(history_.seq(), ReplicaActions::Read{std::move(read.handler), std::move(outcome), shared});
      } else {
        effects.reads.push_back({std::move(read.handler), std::move(outcome), shared});
      }
    }
  }
}

void Replica::send_readers_back(ReplicaActions& effects) {
  for (Poll& poll : std::exchange(waiting_polls_, {}))
    refuse_poll(std::move(poll), effects);
  for (const std::string& key : waiting_reads_.keys(SIZE_MAX)) {
    for (WaitingReads::WaitingRead& read : waiting_reads_.take(key))
      effects.reads.push_back({std::move(read.handler), {.error = Errc::not_applied}});
  }
}

}  // namespace dht::replica
