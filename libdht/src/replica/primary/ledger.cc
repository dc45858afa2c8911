#include "replica/primary/ledger.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <unordered_set>
#include <utility>

#include "base/assert.h"

namespace dht::replica {
namespace {

/// A busy home forgets its decisions with its next transaction, which saves a change.
constexpr Duration kForgetAfter = std::chrono::seconds(1);

bool is_stored_intent(const std::unique_ptr<Intent>& intent) noexcept { return !intent->stored.empty(); }
bool has_failed(const std::optional<StorageWriteResult>& written) noexcept { return written && written->error; }

std::size_t bytes_of_changes(std::span<const StorageChange> changes) noexcept {
  std::size_t bytes = 0;
  for (const StorageChange& change : changes)
    bytes += change.key.size() + change.value.size();
  return bytes;
}

}  // namespace

std::uint64_t Ledger::stored_entries() const noexcept {
  if (copy_.ledger == LedgerState::absent) return 0;
  return 1 + static_cast<std::uint64_t>(std::ranges::count_if(intents_.all(), is_stored_intent));
}

// Loading.

struct Ledger::LoadJob {
  Epoch term = 0;
  OperationQueue::Task then;
  bool has_ledger = false;
  std::vector<IntentNumber> unread{};  ///< the last one is next
};

void Ledger::load(OperationQueue::Task then, ReplicaActions& effects) {
  if (is_empty()) {
    decisions_.drop_decided();
    loading_ = Loading::done;
    return;
  }
  loading_ = Loading::running;
  auto begin = [this, job = LoadJob{copy_.stream.term, std::move(then)}](ReplicaActions& later) mutable {
    intents_.clear();
    decisions_.drop_decided();
    is_outdated_ = true;
    read_next(std::move(job), later);
  };
  sequencer_.turns().wait(kWholePartition, std::move(begin), effects);
}

void Ledger::read_next(LoadJob job, ReplicaActions& effects) {
  while (!job.has_ledger || !job.unread.empty()) {
    // A follower changes the entries, so they would not fit together.
    if (copy_.role != Role::primary) return end_load(std::move(job), false, effects);
    auto read = copy_.storage.get(job.has_ledger ? intent_key(job.unread.back()) : std::string(kLedgerKey));
    if (!read) {
      auto go_on = [this, job = std::move(job)](StorageReadResult late, ReplicaActions& later) mutable {
        if (!take(job, std::move(late))) return end_load(std::move(job), false, later);
        read_next(std::move(job), later);
      };
      return sequencer_.await<StorageReadResult>({}, std::move(go_on));
    }
    if (!take(job, *std::move(read))) return end_load(std::move(job), false, effects);
  }
  end_load(std::move(job), true, effects);
}

bool Ledger::take(LoadJob& job, StorageReadResult read) {
  if (read.error || copy_.role != Role::primary) return false;
  const bool is_sound = job.has_ledger ? take_intent(job, std::move(read.entry)) : take_ledger(job, read.entry);
  if (!is_sound) copy_.storage.note_hole();
  return is_sound;
}

bool Ledger::take_intent(LoadJob& job, std::optional<StoredEntry> entry) {
  const IntentNumber number = job.unread.back();
  job.unread.pop_back();
  return entry && intents_.inherit(number, std::move(entry->value).release());
}

bool Ledger::take_ledger(LoadJob& job, const std::optional<StoredEntry>& entry) {
  std::optional<StoredLedger> ledger = entry ? decode_ledger(entry->value.view()) : StoredLedger{};
  if (!ledger) return false;
  job.has_ledger = true;
  job.unread = std::move(ledger->intents);
  for (StoredDecision& decision : ledger->decisions)
    decisions_.add({std::move(decision)});
  return true;
}

void Ledger::end_load(LoadJob job, bool is_complete, ReplicaActions& effects) {
  if (job.term != copy_.stream.term) return;  // the later term has a load of its own
  loading_ = is_complete ? Loading::done : Loading::failed;
  effects.has_ledger_work = true;
  if (is_complete) job.then(effects);
}

// Changes.

StoredLedger Ledger::to_stored() const {
  StoredLedger ledger;
  for (const std::unique_ptr<Intent>& intent : intents_.all()) {
    if (is_stored_intent(intent)) ledger.intents.push_back(intent->number);
  }
  for (const Decision& decision : decisions_.decided())
    ledger.decisions.push_back(decision.stored);
  return ledger;
}

std::optional<StorageWriteResult> Ledger::store(const StoredLedger& ledger, std::vector<StorageChange> changes,
                                                const wire::Changes& patches, std::optional<ChangeCause> cause,
                                                std::string_view record, ReplicaActions& effects) {
  const std::string value = ledger.empty() ? std::string() : encode(ledger);
  if (ledger.empty()) {
    changes.push_back({.kind = StorageChange::Kind::erase, .key = kLedgerKey});
  } else {
    changes.push_back({StorageChange::Kind::put, kLedgerKey, value, copy_.clock.next()});
  }
  const wire::Changes all_patched =
      patches.empty() ? patches : with_whole_changes(patches, std::span(changes).subspan(patches.size()), record);
  const auto written =
      sequencer_.make_change(changes, cause, effects, {}, record, patches.empty() ? nullptr : &all_patched);
  if (has_failed(written)) return written;
  is_outdated_ = false;
  forget_at_.reset();
  effects.has_ledger_work |= !ledger.empty();
  return written;
}

std::optional<StorageWriteResult> Ledger::store_intent(wire::TransactionId id, const base::TransactionRun& run,
                                                       std::span<const StorageChange> changes,
                                                       const wire::Changes& patches, std::string_view record,
                                                       ReplicaActions& effects) {
  Intent* const intent = intents_.find(id);
  DHT_ASSERT(intent != nullptr);
  StoredIntent contents{.transaction = intent->transaction, .is_patched = !patches.empty()};
  if (contents.is_patched) {
    contents.changes.assign(patches.begin(), patches.end());
  } else {
    contents.changes.assign(changes.begin(), changes.end());
  }
  for (const base::TransactionRun::KeyState& state : run.keys())
    contents.locks.push_back({state.key, intents_.is_written(state.key), state.version_before});
  std::string value = encode(contents);
  if (value.size() > kMaxValueBytes) return StorageWriteResult{.error = Errc::too_large};

  StoredLedger ledger = to_stored();
  ledger.intents.push_back(intent->number);
  const std::string key = intent_key(intent->number);
  const StorageChange put{StorageChange::Kind::put, key, value, copy_.clock.next()};
  const auto written = store(ledger, {put}, {}, std::nullopt, record, effects);
  if (!has_failed(written)) intent->stored = std::move(value);
  return written;
}

std::optional<StorageWriteResult> Ledger::store_decision(Decision decision, std::span<const StorageChange> changes,
                                                         const wire::Changes& patches, std::string_view record,
                                                         ReplicaActions& effects) {
  DHT_ASSERT(decisions_.is_open(decision.stored.id));
  StoredLedger ledger = to_stored();
  ledger.decisions.push_back(decision.stored);
  // A storage that fails inside `store` aborts all open transactions, but this one is numbered by then.
  decision.seq = copy_.history.seq() + 1;
  const wire::TransactionId id = decision.stored.id;
  decisions_.add(std::move(decision));
  const auto written = store(ledger, {changes.begin(), changes.end()}, patches, ChangeCause::client, record, effects);
  if (has_failed(written)) note_applied(id, ledger.decisions.back().participants, {}, effects);
  return written;
}

void Ledger::unlock_after_failure(wire::TransactionId id, ReplicaActions& effects) {
  const auto unlock = [this, id](ReplicaActions& later) {
    const Intent* const intent = intents_.find(id);
    if (intent == nullptr || !intent->stored.empty()) return;
    intents_.erase(*intent);
    later.unblocks = true;
  };
  sequencer_.turns().wait(kWholePartition, unlock, effects);
}

struct Ledger::FinishJob {
  request::Finish request;
  ClusterTime time;
  DoneHandler handler;
  wire::Changes patches{};  ///< those of the intent, if they all fit their bases
  std::optional<Expansion> expansion{};

  void refuse(ReplicaActions& effects) { effects.done.push_back({std::move(handler), Errc::not_applied}); }
};

void Ledger::finish(const request::Finish& request, const ClusterTime& time, DoneHandler handler,
                    ReplicaActions& effects) {
  FinishJob job{request, time, std::move(handler)};
  // A task of the queue would cost an allocation.
  if (sequencer_.turns().is_idle()) return end_intent(std::move(job), effects);
  sequencer_.turns().wait(
      kWholePartition,
      [this, job = std::move(job)](ReplicaActions& later) mutable { end_intent(std::move(job), later); }, effects);
}

void Ledger::expand_then_end(FinishJob job, ReplicaActions& effects) {
  while (const std::optional<std::string_view> key = job.expansion.value().next_key()) {
    const std::optional<StorageReadResult> base = copy_.storage.get(*key);
    if (!base) {
      auto go_on = [this, job = std::move(job)](const StorageReadResult& late, ReplicaActions& later) mutable {
        if (!take_base(job, late, later)) return job.refuse(later);
        expand_then_end(std::move(job), later);
      };
      return sequencer_.await<StorageReadResult>({}, std::move(go_on));
    }
    if (!take_base(job, *base, effects)) return job.refuse(effects);
  }
  end_intent(std::move(job), effects);
}

/// Returns false if another copy must apply the intent. The key is locked, so its entry has another version only if
/// copies have differed. No copy may have the base then, so the change is dropped instead of blocking its keys for
/// ever.
bool Ledger::take_base(FinishJob& job, const StorageReadResult& base, ReplicaActions& effects) {
  if (base.error || !sequencer_.may_answer()) return false;
  const Expansion::Base verdict = job.expansion.value().take(base.entry);
  if (verdict != Expansion::Base::fits) job.patches = {};
  effects.has_dropped_patch |= verdict == Expansion::Base::other_version;
  if (verdict == Expansion::Base::damaged) copy_.storage.note_hole();
  return verdict != Expansion::Base::damaged;
}

void Ledger::end_intent(FinishJob job, ReplicaActions& effects) {
  const request::Finish& request = job.request;
  if (!sequencer_.may_answer()) return job.refuse(effects);
  Intent* const intent = intents_.find(request.id);
  // A release may overtake its prepare. The intent is then pushed later.
  if (intent == nullptr || intent->stored.empty())
    return sequencer_.answer_when_committed(std::move(job.handler), effects);

  const StoredIntent applied =
      request.applies ? decode_intent(intent->stored).value_or(StoredIntent{}) : StoredIntent{};
  if (applied.is_patched && !job.expansion) {
    job.patches = wire::Changes(applied.changes);
    job.expansion.emplace(job.patches);
    return expand_then_end(std::move(job), effects);
  }
  const std::span<const StorageChange> whole = job.expansion ? job.expansion->changes() : applied.changes;
  if (copy_.storage.must_refuse(bytes_of_changes(whole))) return job.refuse(effects);
  std::vector<StorageChange> changes(whole.begin(), whole.end());
  const std::string key = intent_key(intent->number);
  changes.push_back({.kind = StorageChange::Kind::erase, .key = key});
  StoredLedger ledger = to_stored();
  std::erase(ledger.intents, intent->number);
  sequencer_.set_time(job.time);
  const auto cause = whole.empty() ? std::nullopt : std::optional(ChangeCause::client);
  const auto written = store(ledger, std::move(changes), job.patches, cause, {}, effects);
  if (has_failed(written)) return job.refuse(effects);

  if (copy_.notes_written_keys) note_written(applied, effects);
  // The storage's queue and the history have the values until the change is committed.
  DoneHandler handler = with_reservation(std::move(intent->memory), std::move(job.handler));
  intents_.erase(*intent);
  effects.unblocks = true;
  sequencer_.answer_when_committed(std::move(handler), effects);
  if (!written) sequencer_.await_change(kWholePartition);
}

void Ledger::note_written(const StoredIntent& intent, ReplicaActions& effects) const {
  std::unordered_set<std::string_view> changed;
  for (const StorageChange& change : intent.changes)
    changed.insert(change.key);
  for (const StoredIntent::Lock& lock : intent.locks) {
    if (changed.contains(lock.key)) sequencer_.note_written(lock.key, lock.version_before, effects);
  }
}

void Ledger::push(const request::Push& request, Duration patience, request::Handler<request::Push> handler,
                  ReplicaActions& effects) {
  const request::Push::Result state = decisions_.push(request, patience, effects);
  sequencer_.answer_when_committed(
      [state, handler = std::move(handler)](std::error_code error) mutable {
        handler(error, error ? request::Push::Result{} : state);
      },
      effects);
}

void Ledger::note_applied(wire::TransactionId id, std::span<const PartitionId> participants, Instant next_apply,
                          ReplicaActions& effects) {
  effects.unblocks |= decisions_.is_full();
  is_outdated_ |= decisions_.note_applied(id, participants, next_apply);
}

void Ledger::forget_applied(Instant now, ReplicaActions& effects) {
  if (!is_outdated_) return;
  if (!forget_at_) forget_at_ = now + kForgetAfter;
  if (now < *forget_at_) return;
  forget_at_.reset();
  const auto forget = [this](ReplicaActions& later) {
    if (!is_outdated_ || !is_loaded() || !sequencer_.status().is_serving()) return;
    if (!store(to_stored(), {}, {}, std::nullopt, {}, later)) sequencer_.await_change(kWholePartition);
  };
  sequencer_.turns().wait(kWholePartition, forget, effects);
}

}  // namespace dht::replica
