#include "replica/primary/sequencer.h"

#include <memory>

#include "model/transaction_run.h"

namespace dht::replica {

std::optional<StorageWriteResult> Sequencer::make_change(std::span<const StorageChange> changes,
                                                         std::optional<ChangeCause> cause, ReplicaActions& effects,
                                                         std::vector<wire::LastMergedBatch> merges,
                                                         std::string_view record, const wire::Changes* patched) {
  if (status_.is_deposed) return StorageWriteResult{.error = Errc::not_applied};
  if (has_page_note(changes)) return make_tallied_change(changes, cause, effects, std::move(merges), record);
  const bool is_nothing = changes.empty() && !copy_.is_durable;
  const auto written = is_nothing ? StorageWriteResult{} : copy_.apply(changes, merges);
  if (written && written->error) return written;
  for (const StorageChange& change : changes)
    effects.is_due_earlier |= change.expires_at_ms != 0;
  if (!written || !copy_.is_durable) {
    number_and_send(changes, cause, std::move(merges), record, patched, written.has_value(), effects);
    return written;
  }
  if (cause == ChangeCause::client) effects.has_logged_write = true;
  const auto synced = copy_.storage.sync(SyncPurpose::answer);
  const auto ticket =
      number_and_send(changes, cause, std::move(merges), record, patched, synced && !synced->error, effects);
  if (!synced) {
    await_stored(ticket);
  } else if (synced->error) {
    copy_.owner.on_storage_failure(effects);
  }
  return written;
}

[[gnu::noinline]] std::optional<StorageWriteResult> Sequencer::make_tallied_change(
    std::span<const StorageChange> changes, std::optional<ChangeCause> cause, ReplicaActions& effects,
    std::vector<wire::LastMergedBatch> merges, std::string_view record) {
  if (!tally_) return StorageWriteResult{.error = Errc::not_applied};
  const TalliedChanges tallied(changes, *tally_, copy_.clock.next());
  const auto written = make_change(tallied.get(), cause, effects, std::move(merges), record);
  if (written && written->error) return written;
  tally_ = tallied.tally();
  effects.has_garbage |= tally_->has_garbage();
  return written;
}

void Sequencer::await_change(std::string_view scope, OperationQueue::Task then) {
  await<StorageWriteResult>(
      std::string(scope), [this, ticket = stored_.last(), then = std::move(then)](const StorageWriteResult& written,
                                                                                  ReplicaActions& effects) mutable {
        const auto synced = written.error || !copy_.is_durable ? written : copy_.storage.sync(SyncPurpose::answer);
        synced ? on_stored(ticket, *synced, effects) : await_stored(ticket);
        if (then) then(effects);
      });
}

void Sequencer::await_stored(const UnsyncedChanges::Ticket& ticket) {
  copy_.storage.await<StorageWriteResult>(
      [this, ticket](StorageWriteResult synced, ReplicaActions& effects) { on_stored(ticket, synced, effects); });
}

void Sequencer::on_stored(const UnsyncedChanges::Ticket& ticket, const StorageWriteResult& synced,
                          ReplicaActions& effects) {
  if (synced.error) return copy_.owner.on_storage_failure(effects);
  stored_.end(ticket);
  commit_what_is_acknowledged(effects);
}

UnsyncedChanges::Ticket Sequencer::number_and_send(std::span<const StorageChange> changes,
                                                   std::optional<ChangeCause> cause,
                                                   std::vector<wire::LastMergedBatch> merges, std::string_view record,
                                                   const wire::Changes* patched, bool is_stored,
                                                   ReplicaActions& effects) {
  copy_.history.extend(copy_.history.seq() + 1, changes);
  copy_.records.add(record);
  UnsyncedChanges::Ticket ticket;
  if (!is_stored || !stored_.is_idle()) ticket = stored_.begin(copy_.history.seq());
  if (is_stored && ticket.seq != 0) stored_.end(ticket);
  if (followers_.is_counting() || !stored_.is_idle() || !pending_.empty()) pending_.add(copy_.history.seq(), changes);
  if (!waiting_reads_.empty()) wake_readers(changes, effects);
  const std::optional<wire::JournalState> feeds =
      copy_.journal.has_unsent_feeds() ? copy_.journal.take_unsent_feeds() : std::nullopt;
  const bool is_recorded = copy_.journal.has_feeds() && cause && copy_.journal.covers(changes);
  if (followers_.empty() && !is_recorded) return ticket;
  ReplicationLog::LoggedChange logged{copy_.history.seq(), std::move(merges), wire::Changes(changes, record)};
  if (is_recorded) {
    logged.mark = copy_.journal.record(logged.changes, *cause);
    on_record_(logged.changes, effects);
  }
  followers_.send_change(logged, patched, feeds, effects);
  if (followers_.is_counting()) copy_.history.keep(std::move(logged));
  return ticket;
}

StorageChange Sequencer::end_of(std::string_view key, const StoredEntry& entry, ReplicaActions& effects) const {
  if (copy_.notes_written_keys) effects.written_keys.push_back({std::string(key), entry.version, entry.copy_of});
  return {.kind = StorageChange::Kind::erase, .key = key};
}

void Sequencer::find_outcome(const wire::WriteAttempt& attempt, request::Handler<request::FindOutcome> handler,
                             ReplicaActions& effects) {
  using State = request::Outcome::State;
  request::Outcome outcome = copy_.records.find(attempt.id);
  // The history of an earlier term is final. In this term the attempt may still arrive.
  if (outcome.state == State::absent && attempt.term == copy_.stream.term && !fence(attempt.id)) outcome = {};
  DoneHandler answer = [handler = std::move(handler), outcome = std::move(outcome)](std::error_code error) mutable {
    handler(error, error ? request::Outcome{} : std::move(outcome));
  };
  if (attempt.term > copy_.stream.term) return effects.done.push_back({std::move(answer), Errc::not_applied});
  answer_when_committed(std::move(answer), effects);
}

bool Sequencer::fence(std::uint64_t id) {
  constexpr std::size_t kMostFencedIds = 1024;
  const auto place = std::ranges::lower_bound(fenced_ids_, id);
  if (place != fenced_ids_.end() && *place == id) return true;
  if (fenced_ids_.size() == kMostFencedIds * copy_.options.limit_factor) return false;
  fenced_ids_.insert(place, id);
  return true;
}

void Sequencer::commit_what_is_acknowledged(ReplicaActions& effects) {
  if (!status_.is_begun || is_frozen_ || copy_.read_grants.is_recalling()) return;
  const Seq everywhere = followers_.confirmed_up_to(stored_.reached(copy_.history.seq()));
  copy_.committed = std::max(copy_.committed, everywhere);
  pending_.commit(everywhere, effects);
  copy_.history.forget(everywhere);
}

void Sequencer::answer_when_committed(DoneHandler handler, ReplicaActions& effects) {
  if (status_.is_deposed) {
    effects.done.push_back({std::move(handler), Errc::not_applied});
  } else if (pending_.empty()) {
    effects.done.push_back({std::move(handler), {}});
  } else {
    pending_.hold(copy_.history.seq(), ReplicaActions::Done{std::move(handler), {}});
  }
}

void Sequencer::fail_pending(ReplicaActions& effects) {
  stored_.clear();
  pending_.fail(effects);
  is_frozen_ = false;
}

void Sequencer::on_shortage(ReplicaActions& effects) {
  is_frozen_ = status_.is_short && !pending_.empty();
  // The joining node sends its request again.
  if (awaited_by_join_ != 0 && pending_.contains(awaited_by_join_)) release_frozen(effects);
}

void Sequencer::answer_join(DoneHandler handler, ReplicaActions& effects) {
  release_frozen(effects);
  awaited_by_join_ = copy_.history.seq();
  answer_when_committed(std::move(handler), effects);
}

void Sequencer::release_frozen(ReplicaActions& effects) {
  if (!std::exchange(is_frozen_, false)) return;
  pending_.fail_answers(effects);
  commit_what_is_acknowledged(effects);
}

void Sequencer::wake_readers(std::span<const StorageChange> changes, ReplicaActions& effects) {
  for (const StorageChange& change : changes) {
    const bool is_put = change.kind == StorageChange::Kind::put;
    std::vector<WaitingReads::WaitingRead> reads = waiting_reads_.take(change.key);
    const bool is_shared = reads.size() > 1;
    const auto shared = is_shared ? std::make_shared<const std::string>(change.value) : nullptr;
    for (WaitingReads::WaitingRead& read : reads) {
      if (read.known == (is_put ? change.version : 0)) {
        waiting_reads_.add(change.key, std::move(read));  // the version is the same; only `copy_of` has changed
        continue;
      }
      ReadOutcome outcome;
      const bool has_expired = change.expires_at_ms != 0 && change.expires_at_ms <= now_ms_;
      if (is_put && (has_expired || (!read.takes_head && base::head_in(change.version, change.value)))) {
        // The read is repeated. A joining node may bring an expired entry, and `may_end` then decides.
        outcome.error = Errc::not_applied;
      } else if (is_put) {
        outcome.entry = Entry{.value = is_shared ? Value() : Value(change.value),
                              .version = change.version,
                              .ttl = base::ttl_at(now_ms_, change.expires_at_ms)};
      }
      ReplicaActions::Read woken{std::move(read.handler), std::move(outcome), shared, read.operation};
      const Seq seq = copy_.history.seq();
      pending_.contains(seq) ? pending_.hold(seq, std::move(woken)) : effects.reads.push_back(std::move(woken));
    }
  }
}

}  // namespace dht::replica
