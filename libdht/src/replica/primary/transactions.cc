#include "replica/primary/transactions.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "model/patch.h"
#include "model/transaction_cost.h"
#include "replica/primary/waiting_reads.h"
#include "request/transact.h"
#include "request/write.h"
#include "wire/caller_records.h"

namespace dht::replica {
namespace {

/// At a backup of release 0.8.0, a large result would push out the records of other writes. So it gets only the id.
std::string_view record_for_followers(std::string_view record, const ReplicaOptions& options) noexcept {
  constexpr std::size_t kIdBytes = sizeof(std::uint64_t);
  if (record.size() <= kIdBytes + kLargestSmallResult) return record;
  return options.has_shared_keys() ? record : record.substr(0, kIdBytes);
}

}  // namespace

std::optional<TransactionOutcome> Transactions::transact(std::span<const TransactionStep> steps,
                                                         const OperationTime& time, TransactionHandler& handler,
                                                         ReplicaActions& effects, Shortage shortage,
                                                         wire::WriteAttempt attempt, std::string_view caller_records) {
  DHT_ASSERT(sequencer_.status().is_serving());
  TransactionJob job(steps, time, shortage, copy_.storage);
  job.attempt = attempt;
  if (!caller_records.empty()) job.caller_records = caller_records;
  return start(job, handler, effects);
}

std::optional<TransactionOutcome> Transactions::prepare(const request::Prepare& request, const OperationTime& time,
                                                        TransactionHandler& handler, ReplicaActions& effects,
                                                        Shortage shortage) {
  DHT_ASSERT(sequencer_.status().is_serving());
  const wire::TransactionId id = request.transaction.id;
  if (ledger_.intents().find(id) != nullptr) return TransactionOutcome{.error = Errc::invalid_argument};
  ledger_.claims().erase(id);
  ledger_.intents().add(request.transaction, request.steps(), time.cluster.at);
  TransactionJob job(request.steps(), time, shortage, copy_.storage);
  job.attempt = request.attempt;
  job.prepares = id;
  std::optional<TransactionOutcome> outcome = start(job, handler, effects);
  ledger_.unlock_after_failure(id, effects);
  return outcome;
}

std::optional<TransactionOutcome> Transactions::commit(Commit commit, const OperationTime& time,
                                                       TransactionHandler& handler, ReplicaActions& effects,
                                                       Shortage shortage, wire::WriteAttempt attempt) {
  DHT_ASSERT(sequencer_.status().is_serving());
  effects.unblocks |= ledger_.claims().erase(commit.decision.stored.id);
  TransactionJob job(commit.part.steps, time, shortage, copy_.storage);
  job.attempt = attempt;
  job.caller_records = std::exchange(commit.caller_records, {});
  job.commit = std::make_unique<Commit>(std::move(commit));
  return start(job, handler, effects);
}

inline std::optional<TransactionOutcome> Transactions::start(TransactionJob& job, TransactionHandler& handler,
                                                             ReplicaActions& effects) {
  if (sequencer_.turns().is_free(job.scope())) return read_entries(job, handler, effects);
  job.run.own_bytes();
  const std::string scope(job.scope());
  sequencer_.turns().wait(
      scope,
      [this, job = std::move(job), handler = std::move(handler)](ReplicaActions& later) mutable {
        later.answer(handler, read_entries(job, handler, later));
      },
      effects);
  return std::nullopt;
}

void Transactions::run_in_turn(std::span<const TransactionStep> steps, const OperationTime& time,
                               TransactionHandler handler, ReplicaActions& effects, Shortage shortage,
                               wire::WriteAttempt attempt) {
  TransactionJob job(steps, time, shortage, copy_.storage);
  job.attempt = attempt;
  job.is_write = true;
  effects.answer(handler, read_entries(job, handler, effects));
}

/// The value that a large put replaces is read for a patch if the sender has read it, too, as a script has.
inline bool Transactions::needs_value(TransactionJob& job) const {
  const base::TransactionRun::KeyState& state = job.run.keys()[job.next];
  if (state.needs_value || job.reads_head) return true;
  return state.has_large_put && state.has_version_condition && job.base_bytes < kMaxTransactionBytes &&
         makes_patches(job);
}

/// Call this before the run.
std::vector<PatchBase> Transactions::take_bases(TransactionJob& job) const {
  std::vector<PatchBase> bases;
  if (!makes_patches(job)) return bases;
  for (base::TransactionRun::KeyState& state : job.run.keys()) {
    if (!state.may_store || !state.entry || state.entry->value.size() < base::kLeastPatchedBytes) continue;
    if (base::head_in(*state.entry)) continue;
    Value& value = state.entry->value;
    bases.push_back({state.key, state.version_before, state.needs_value ? value : std::exchange(value, {})});
  }
  return bases;
}

std::expected<TransactionMemory::Reservation, Errc> Transactions::reserve(const TransactionJob& job,
                                                                          std::size_t bytes) const {
  TransactionMemory* const memory = copy_.options.transaction_memory;
  if (memory == nullptr) return {};
  return memory->take(job.commit ? job.commit->decision.stored.id : job.prepares, bytes);
}

std::optional<TransactionOutcome> Transactions::read_entries(TransactionJob& job, TransactionHandler& handler,
                                                             ReplicaActions& effects) {
  while (!job.is_read()) {
    const base::TransactionRun::KeyState& state = job.run.keys()[job.next];
    auto read = needs_value(job) ? copy_.storage.get(state.key) : copy_.storage.get_version(state.key);
    if (!read) {
      std::string scope(job.scope());
      job.run.own_bytes();
      // Each partition may wait like this, with the values that it has read so far. After a refusal they are dropped.
      auto memory = reserve(job, job.run.read_bytes() + job.base_bytes);
      if (!memory) {
        auto refuse = [error = memory.error(), handler = std::move(handler)](const StorageReadResult& /*late*/,
                                                                             ReplicaActions& later) mutable {
          later.answer(handler, TransactionOutcome{.error = error});
        };
        sequencer_.await<StorageReadResult>(std::move(scope), std::move(refuse));
        return std::nullopt;
      }
      auto go_on = [this, job = std::move(job), handler = std::move(handler), memory = *std::move(memory)](
                       StorageReadResult late, ReplicaActions& later) mutable {
        memory = {};
        if (late.error) return later.answer(handler, TransactionOutcome{.error = Errc::not_applied});
        job.take(std::move(late));
        later.answer(handler, read_entries(job, handler, later));
      };
      sequencer_.await<StorageReadResult>(std::move(scope), std::move(go_on));
      return std::nullopt;
    }
    if (read->error) return TransactionOutcome{.error = Errc::not_applied};
    job.take(std::move(*read));
  }
  return end_entries(job, handler, effects);
}

std::optional<TransactionOutcome> Transactions::end_entries(TransactionJob& job, TransactionHandler& handler,
                                                            ReplicaActions& effects) {
  if (!sequencer_.may_answer()) return TransactionOutcome{.error = Errc::not_applied};
  const auto ends = [&](const base::KeyState& state) {
    if (!state.entry) return false;
    return job.evicts ? !ledger_.intents().is_promised(state.key)
                      : expiry_.may_end(state.key, *state.entry, job.time.cluster);
  };
  if (std::ranges::none_of(job.run.keys(), ends)) return run_steps(job, handler, effects);
  std::vector<StorageChange> erases;
  base::PageNote note;
  for (base::TransactionRun::KeyState& state : job.run.keys()) {
    if (!state.entry || !ends(state)) continue;
    erases.push_back(sequencer_.end_of(state.key, *state.entry, effects));
    note.end_entry(state.key, *state.entry);
    state.entry.reset();
    state.version_before = 0;
  }
  (job.evicts ? effects.evicted : effects.expired) += erases.size();
  note.append_to(erases);
  copy_.clock.next();  // a later put must be newer than the erases
  const auto written =
      sequencer_.make_change(erases, job.evicts ? ChangeCause::eviction : ChangeCause::expiry, effects);
  if (written && written->error) return TransactionOutcome{.error = Errc::not_applied};
  if (written) return run_steps(job, handler, effects);
  job.run.own_bytes();
  const std::string_view scope = job.scope();
  sequencer_.await_change(scope,
                          [this, job = std::move(job), handler = std::move(handler)](ReplicaActions& later) mutable {
                            later.answer(handler, run_steps(job, handler, later));
                          });
  return std::nullopt;
}

/// What the steps of a job have computed, until that is stored.
struct Transactions::Computed {
  std::optional<ShortageCheck> check;
  std::vector<PatchBase> bases;
  TransactionOutcome outcome;
  std::span<const StorageChange> changes;
  std::size_t changed_bytes = 0;
  TransactionMemory::Reservation memory;
};

std::optional<TransactionOutcome> Transactions::run_steps(TransactionJob& job, TransactionHandler& handler,
                                                          ReplicaActions& effects) {
  if (const Refusal refusal = begin_run(job)) return TransactionOutcome{.error = *refusal};
  Computed computed;
  compute(job, computed);
  if (job.pages.must_wait()) return await_pages(job, handler);
  if (job.pages.has_failed()) return TransactionOutcome{.error = Errc::not_applied};
  if (computed.outcome.error && computed.outcome.error == Errc::corrupt) {
    corrupt_key_ = job.run.steps()[computed.outcome.result.failed_step.value_or(0)].key;
    effects.has_corrupt_tree = true;
  }
  count_bytes(job, computed, effects);
  if (const Refusal refusal = check_limits(job, computed)) return TransactionOutcome{.error = *refusal};
  if (computed.changes.empty() && (computed.outcome.error || !job.uses_ledger()))
    return answer_unchanged(job, std::move(computed.outcome), handler);
  return store_and_answer(job, computed, handler, effects);
}

/// The job keeps its turn, so it reads the same entries again. They are usually in the storage's cache by now.
[[gnu::noinline]] std::optional<TransactionOutcome> Transactions::await_pages(TransactionJob& job,
                                                                              TransactionHandler& handler) {
  job.run.reset();
  job.run.own_bytes();
  job.next = job.base_bytes = 0;
  std::string scope(job.scope());
  const PageReads pages = job.pages;
  auto memory = reserve(job, pages.kept_bytes());
  auto go_on = [this, job = std::move(job), handler = std::move(handler),
                memory = std::move(memory)](ReplicaActions& later) mutable {
    if (!memory) return later.answer(handler, TransactionOutcome{.error = memory.error()});
    *memory = {};
    later.answer(handler, read_entries(job, handler, later));
  };
  pages.wait(sequencer_.turns(), std::move(scope), std::move(go_on));
  return std::nullopt;
}

/// The job may have waited, so this checks again what held at its start.
inline Transactions::Refusal Transactions::begin_run(const TransactionJob& job) {
  if (!sequencer_.may_answer()) return Errc::not_applied;
  if (const auto refusal = sequencer_.refusal_of(job.attempt)) return *refusal;
  if (!job.caller_records.empty() && refuses_callers(job)) return base::kRecordIsRefused;
  if (job.commit && !ledger_.decisions().is_open(job.commit->decision.stored.id)) return AbortCause::try_again;
  expiry_.note_lease(job.time.cluster);
  if (job.run.read_bytes() >= base::LargeValues::kLeastBytes) {
    for (const base::TransactionRun::KeyState& state : job.run.keys())
      copy_.options.note_value(state.key, state.entry ? state.entry->value.view() : "");
  }
  if (job.shortage.exists && job.run.has_read_too_much()) return Errc::out_of_memory;
  return std::nullopt;
}

bool Transactions::refuses_callers(const TransactionJob& job) const {
  bool refuses = false;
  wire::for_each_caller_record(job.caller_records, [&](const wire::CallerRecord& record) {
    if (sequencer_.refusal_of(record.attempt)) refuses = true;
  });
  return refuses;
}

/// Runs the steps on the entries that were read. Nothing is stored yet.
inline void Transactions::compute(TransactionJob& job, Computed& computed) {
  if (job.shortage.exists) computed.check.emplace(job.shortage, job.run);
  if (job.run.read_bytes() + job.base_bytes >= base::kLeastPatchedBytes) computed.bases = take_bases(job);
  for (std::size_t i = 0; copy_.journal.has_feeds() && i < job.run.keys().size(); ++i) {
    base::KeyState& state = job.run.keys()[i];
    if (!copy_.is_watched(state.key)) continue;
    job.run.watch(i);
    state.has_value_watch = copy_.journal.has_values_of(state.key);
  }
  if (!sequencer_.waiting_reads().empty()) {
    for (base::KeyState& state : job.run.keys())
      state.waiting_reads = static_cast<std::uint32_t>(sequencer_.waiting_reads().count(state.key));
  }
  const base::Paging paging{.flat_bytes = copy_.options.flat_collection_bytes,
                            .is_allowed = copy_.options.has_shared_keys(),
                            .store = &job.pages};
  computed.outcome.error = job.run.run(
      upper_bound_ms(job.time.cluster), copy_.options.max_value_bytes,
      [&](bool is_for_head) { return copy_.clock.next(job.time.wall_ms, is_for_head); }, &copy_.erases, paging);
  computed.outcome.result = std::move(job.run.result());
  if (!computed.outcome.error) computed.changes = job.run.changes();
  if (computed.bases.empty() || computed.changes.empty()) return;
  // A patch needs the stored entry as its base. Trees travel whole, so that no edit of one can be dropped in part.
  if (job.run.changes_a_key_twice() || base::is_reserved_key(computed.changes.back().key)) computed.bases.clear();
}

inline void Transactions::count_bytes(const TransactionJob& job, Computed& computed, ReplicaActions& effects) const {
  for (const StorageChange& change : computed.changes) {
    computed.changed_bytes += change.value.size();
    copy_.options.note_change(change);
  }
  TransactionResult& result = computed.outcome.result;
  result.touched_bytes = job.run.read_bytes() + computed.changed_bytes;
  effects.touched_bytes += result.touched_bytes;
}

inline Transactions::Refusal Transactions::check_limits(TransactionJob& job, Computed& computed) const {
  if (copy_.storage.must_refuse(computed.changed_bytes)) return Errc::overloaded;
  // A change of one key is not counted, because it keeps one value, or a few pages.
  const bool is_one_value =
      computed.changes.size() <= 1 || (job.run.keys().size() == 1 && computed.changed_bytes <= kSmallRequestBytes);
  if (computed.outcome.error || (!job.uses_ledger() && is_one_value)) return std::nullopt;
  return reserve_for_changes(job, computed);
}

/// For a commit this also adds the results of the participants.
[[gnu::noinline]] Transactions::Refusal Transactions::reserve_for_changes(TransactionJob& job,
                                                                          Computed& computed) const {
  TransactionResult& result = computed.outcome.result;
  const std::size_t bytes = job.uses_ledger() ? base::counted_bytes(job.run.steps(), result) : computed.changed_bytes;
  if (job.commit && job.commit->counted_bytes + bytes > base::kMaxTotalTouchedBytes) return Errc::too_large;
  auto reserved = reserve(job, bytes);
  if (!reserved) return reserved.error();
  computed.memory = *std::move(reserved);
  if (!job.commit) return std::nullopt;
  job.commit->part.add_result(std::move(result), job.commit->whole);
  result = std::move(job.commit->whole);
  if (base::value_bytes_in(result) > kMaxTotalTransactionBytes) return Errc::too_large;
  return std::nullopt;
}

inline std::optional<TransactionOutcome> Transactions::store_and_answer(TransactionJob& job, Computed& computed,
                                                                        TransactionHandler& handler,
                                                                        ReplicaActions& effects) {
  if (computed.check && !computed.check->admits(job.run, upper_bound_ms(job.time.cluster)))
    return TransactionOutcome{.error = Errc::out_of_memory};
  sequencer_.set_time(job.time.cluster);
  TransactionOutcome& outcome = computed.outcome;
  const wire::EncodedMessage record([&](auto& out) {
    if (job.attempt.id == 0) return;
    job.is_write ? put_record<request::Write>(out, job.attempt.id, as_write_result(outcome.result))
                 : put_record<request::Transact>(out, job.attempt.id, outcome.result);
  });
  const std::string_view own = record_for_followers(record.bytes(), copy_.options);
  const auto written = job.caller_records.empty() ? store(job, computed.changes, computed.bases, own, effects)
                                                  : store(job, computed.changes, computed.bases,
                                                          list_records(own, job.caller_records), effects);
  if (written && written->error) {
    const bool is_intent_too_large = job.prepares && written->error == Errc::too_large;
    return TransactionOutcome{.error = is_intent_too_large ? Errc::too_large : Errc::not_applied};
  }
  note_stored(job, computed, effects);
  if (!sequencer_.may_answer()) return TransactionOutcome{.error = Errc::outcome_unknown};
  if (written && !sequencer_.pending().contains(copy_.history.seq())) return std::move(outcome);
  if (computed.memory) handler = with_reservation(std::move(computed.memory), std::move(handler));
  sequencer_.pending().hold(copy_.history.seq(), ReplicaActions::Transaction{std::move(handler), std::move(outcome),
                                                                             true, job.time.cluster.at});
  if (!written) sequencer_.await_change(job.scope());
  return std::nullopt;
}

/// A prepare has changed no entry yet, and its intent keeps the memory.
inline void Transactions::note_stored(const TransactionJob& job, Computed& computed, ReplicaActions& effects) {
  if (job.prepares) {
    if (Intent* const intent = ledger_.intents().find(*job.prepares)) intent->memory = std::move(computed.memory);
    return;
  }
  for (const base::TransactionRun::KeyState& state : job.run.keys()) {
    if (state.is_changed) sequencer_.note_written(state.key, state.version_before, effects);
  }
}

inline std::optional<StorageWriteResult> Transactions::store(TransactionJob& job,
                                                             std::span<const StorageChange> changes,
                                                             std::span<const PatchBase> bases, std::string_view record,
                                                             ReplicaActions& effects) {
  const wire::Changes patches = bases.empty() ? wire::Changes() : patch_changes(changes, bases, record);
  if (job.prepares) return ledger_.store_intent(*job.prepares, job.run, changes, patches, record, effects);
  if (job.commit) return ledger_.store_decision(std::move(job.commit->decision), changes, patches, record, effects);
  return sequencer_.make_change(changes, ChangeCause::client, effects, {}, record,
                                patches.empty() ? nullptr : &patches);
}

/// Answers a transaction that changed nothing. The answer depends on the present entries, so it waits for the pending
/// writes of their keys.
std::optional<TransactionOutcome> Transactions::answer_unchanged(const TransactionJob& job, TransactionOutcome outcome,
                                                                 TransactionHandler& handler) {
  Seq seen = 0;
  for (const base::TransactionRun::KeyState& state : job.run.keys())
    seen = std::max(seen, sequencer_.pending().last_of(state.key));
  if (seen == 0) return outcome;
  if (const std::size_t bytes = base::value_bytes_in(outcome.result); bytes > kMaxTransactionBytes) {
    auto memory = reserve(job, bytes);
    if (!memory) return TransactionOutcome{.error = memory.error()};
    handler = with_reservation(*std::move(memory), std::move(handler));
  }
  sequencer_.pending().hold(seen, ReplicaActions::Transaction{std::move(handler), std::move(outcome), false});
  return std::nullopt;
}

bool Transactions::end_expired(const OperationTime& time, std::size_t most, ReplicaActions& effects) {
  const auto steady_ms = static_cast<std::uint64_t>(time.cluster.at.since_start / std::chrono::milliseconds(1));
  sequencer_.waiting_reads().end_reads(steady_ms, [&](std::string_view key, WaitingReads::WaitingRead ended) {
    ReplicaActions::Read answer{std::move(ended.handler), {.error = Errc::unchanged}};
    // The key may have changed already, if the transaction of its intent is committed. The read is repeated.
    if (ledger_.intents().is_written(key)) answer.outcome.error = Errc::not_applied;
    // The answer may depend on a pending write, which could still be lost.
    if (const Seq seen = sequencer_.pending().last_of(key); seen != 0)
      return sequencer_.pending().hold(seen, std::move(answer));
    effects.reads.push_back(std::move(answer));
  });
  // If operations wait for the storage, try again later: a scan for expired entries would delay them further.
  if (!sequencer_.status().is_serving() || !sequencer_.turns().is_idle()) return false;
  expiry_.note_lease(time.cluster);
  // During the grace most expired entries must stay. Check only overdue entries, and then the keys of waiting reads;
  // `may_end` decides.
  const bool is_in_grace = expiry_.is_in_grace(time.cluster.at);
  const std::uint64_t up_to_ms = is_in_grace ? expiry_.overdue_up_to_ms(time.cluster) : time.cluster.now_ms;
  if (copy_.storage.next_expiry_ms() > up_to_ms) {
    if (is_in_grace) end_keys(sequencer_.waiting_reads().keys(), time, effects);
    return false;
  }
  const auto end_scanned = [this, time](const StorageScanResult& scanned, ReplicaActions& later) {
    std::vector<std::string> keys;
    for (const ScannedEntry& expired : scanned.chunk.entries) {
      if (ledger_.intents().is_promised(expired.key)) expiry_.postpone(time.cluster);
      keys.push_back(expired.key);
    }
    end_keys(keys, time, later);
  };
  auto scanned = copy_.storage.scan_expired(up_to_ms, most);
  const bool may_have_more = scanned && scanned->chunk.entries.size() == most;
  sequencer_.when_done(std::move(scanned), effects, end_scanned);
  return may_have_more && expiry_.next_expiry_ms(time.cluster) <= time.cluster.now_ms;
}

void Transactions::erase_expired(StorageScanResult& scanned, const ClusterTime& time, ReplicaActions& effects) {
  std::vector<std::string> keys = expiry_.erase_expired(scanned, time, effects);
  if (keys.empty()) return;
  sequencer_.turns().wait(
      kWholePartition,
      [this, time, keys = std::move(keys)](ReplicaActions& later) { end_keys(keys, {.cluster = time}, later); },
      effects);
}

void Transactions::evict(std::span<const ScannedEntry> entries, ReplicaActions& effects) {
  std::vector<TransactionStep> steps;
  for (const ScannedEntry& unread : entries)
    steps.push_back({.key = unread.key});
  TransactionJob job(steps, {}, {}, copy_.storage);
  job.evicts = true;
  TransactionHandler ignore = [](std::error_code, const TransactionResult&) {};
  effects.answer(ignore, read_entries(job, ignore, effects));
}

/// Erases the expired entries among `keys`. A transaction that only reads the keys does this: see `end_entries`.
void Transactions::end_keys(const std::vector<std::string>& keys, const OperationTime& time, ReplicaActions& effects) {
  if (keys.empty() || !sequencer_.status().is_serving()) return;
  std::vector<TransactionStep> steps;
  for (const std::string& key : keys)
    steps.push_back({.key = key});
  run_in_turn(
      steps, time, [](std::error_code, const TransactionResult&) {}, effects);
}

}  // namespace dht::replica
