// Replica as primary: gets, writes and scans. Operations on one key use the storage one after the other. The answer to
// a get or write waits for the pending writes of its key. A scan waits until it has the partition to itself.
#include <utility>
#include <vector>

#include "base/assert.h"
#include "base/transaction_run.h"
#include "replica/replica.h"
#include "replica/transaction_job.h"

namespace dht::replica {

// Reading.

std::optional<ReadOutcome> Replica::get(const ReadRequest& request, const ClusterTime& time, GetHandler& handler,
                                        ReplicaActions& effects) {
  DHT_ASSERT(is_serving());
  if (turns_.is_free(request.key)) return start_get(request, time, handler, effects);
  turns_.wait(
      request.key,
      [this, copy = ReadRequest(request), time, key = std::string(request.key),
       handler = std::move(handler)](ReplicaActions& later) mutable {
        copy.key = key;
        later.answer(handler, start_get(copy, time, handler, later));
      },
      effects);
  return std::nullopt;
}

std::optional<ReadOutcome> Replica::start_get(const ReadRequest& request, const ClusterTime& time, GetHandler& handler,
                                              ReplicaActions& effects) {
  if (auto read = storage_.get(request.key)) return finish_get(request, time, std::move(*read), handler, effects);
  turns_.occupy(request.key);
  storage_.await<StorageReadResult>(
      [this, copy = ReadRequest(request), time, key = std::string(request.key), handler = std::move(handler)](
          StorageReadResult read, ReplicaActions& later) mutable {
        copy.key = key;
        turns_.continue_with(key, later,
                             [&] { later.answer(handler, finish_get(copy, time, std::move(read), handler, later)); });
      });
  return std::nullopt;
}

std::optional<ReadOutcome> Replica::finish_get(const ReadRequest& request, const ClusterTime& time,
                                               StorageReadResult read, GetHandler& handler, ReplicaActions& effects) {
  if (read.error || !may_answer()) return ReadOutcome{Errc::not_applied, std::nullopt};
  ReadOutcome outcome;
  if (read.entry) {
    outcome.entry = Entry{.value = std::move(read.entry->value), .version = read.entry->version};
    if (read.entry->expires_at_ms != 0) {
      if (may_end(*read.entry, time)) {
        get_after_expiry(request, time, std::move(handler), effects);
        return std::nullopt;
      }
      outcome.entry->ttl = base::ttl_at(upper_bound_ms(time), read.entry->expires_at_ms);
    }
  }
  if (request.changed_from == (outcome.entry ? outcome.entry->version : 0)) {
    if (stopping_) return ReadOutcome{Errc::not_applied, std::nullopt};
    waiting_reads_.add(request.key, {*request.changed_from, request.until_ms, std::move(handler)});
    effects.is_due_earlier = true;
    return std::nullopt;
  }
  const Seq seen = pending_.last_of(request.key);
  if (seen == 0) return outcome;
  pending_.hold(seen, ReplicaActions::Read{std::move(handler), std::move(outcome)});
  return std::nullopt;
}

/// Ends the entry, which has expired, and then reads the key again.
void Replica::get_after_expiry(const ReadRequest& request, const ClusterTime& time, GetHandler handler,
                               ReplicaActions& effects) {
  TransactionHandler then = [handler = std::move(handler), changed_from = request.changed_from](
                                std::error_code error, TransactionResult result) mutable {
    // A client that knows that the key is absent waits for the next change: it must ask again.
    if (!error && result.steps.front().version == changed_from) error = Errc::not_applied;
    if (error || !result.steps.front().value) return handler(error, std::nullopt);
    StepResult& read = result.steps.front();
    handler({}, Entry{.value = *std::move(read.value), .version = read.version, .ttl = read.ttl});
  };
  const TransactionStep step = TransactionStep::read(request.key);
  TransactionJob job({&step, 1}, {.cluster = time});
  effects.answer(then, read_entries(job, then, effects));
}

// Writing: read the entry, check the precondition, store the change, then number it.

/// A write in progress. Its key and value refer to the caller's bytes. If the write must wait, `own_bytes` copies them.
struct Replica::WriteJob {
  WriteRequest request;
  Precondition precondition;
  Ttl ttl;
  OperationTime time;
  bool existed = false;
  Version version = 0;              ///< the new version of the entry; zero before it is decided
  std::uint64_t expires_at_ms = 0;  ///< the new end of the entry
  std::vector<char> bytes{};  ///< copies of key and value, made by `own_bytes`; their address stays when the job moves

  std::string_view key() const noexcept { return request.key; }

  void own_bytes() {
    if (!bytes.empty()) return;
    bytes.reserve(request.key.size() + request.value.size());
    bytes.insert(bytes.end(), request.key.begin(), request.key.end());
    bytes.insert(bytes.end(), request.value.begin(), request.value.end());
    const std::string_view both(bytes.data(), bytes.size());
    request.value = both.substr(request.key.size());
    request.key = both.substr(0, request.key.size());
  }

  StorageChange change() const noexcept {
    if (request.kind == WriteRequest::Kind::erase) return {.kind = StorageChange::Kind::erase, .key = request.key};
    return {.kind = StorageChange::Kind::put,
            .key = request.key,
            .value = request.value,
            .version = version,
            .expires_at_ms = expires_at_ms};
  }
};

std::optional<WriteOutcome> Replica::write(const WriteRequest& request, const WriteOptions& options,
                                           const OperationTime& time, WriteHandler& handler, ReplicaActions& effects) {
  DHT_ASSERT(is_serving());
  DHT_ASSERT(!request.key.empty());
  WriteJob job{.request = request, .precondition = options.precondition, .ttl = options.ttl, .time = time};
  if (turns_.is_free(request.key)) return start_write(job, handler, effects);
  job.own_bytes();
  turns_.wait(
      request.key,
      [this, job = std::move(job), handler = std::move(handler)](ReplicaActions& later) mutable {
        later.answer(handler, start_write(job, handler, later));
      },
      effects);
  return std::nullopt;
}

std::optional<WriteOutcome> Replica::start_write(WriteJob& job, WriteHandler& handler, ReplicaActions& effects) {
  // A transaction reads the value, too.
  if (job.precondition.kind == Precondition::Kind::value) {
    write_as_transaction(job, std::move(handler), effects);
    return std::nullopt;
  }
  if (const auto read = storage_.get_version(job.key())) return apply_write(job, *read, handler, effects);
  turns_.occupy(job.key());
  job.own_bytes();
  storage_.await<StorageReadResult>([this, job = std::move(job), handler = std::move(handler)](
                                        StorageReadResult read, ReplicaActions& later) mutable {
    turns_.continue_with(job.key(), later, [&] { later.answer(handler, apply_write(job, read, handler, later)); });
  });
  return std::nullopt;
}

std::optional<WriteOutcome> Replica::apply_write(WriteJob& job, const StorageReadResult& read, WriteHandler& handler,
                                                 ReplicaActions& effects) {
  if (read.error || !may_answer()) return WriteOutcome{Errc::not_applied, {}};
  job.existed = read.entry.has_value();
  const std::uint64_t ends_at_ms = job.existed ? read.entry->expires_at_ms : 0;
  if (ends_at_ms != 0 && may_end(*read.entry, job.time.cluster)) {
    write_as_transaction(job, std::move(handler), effects);
    return std::nullopt;
  }
  if (!job.precondition.holds(job.existed ? read.entry->version : 0)) {
    return answer_unchanged(job.key(), {Errc::precondition_failed, {0, job.existed}}, handler);
  }
  if (job.request.kind == WriteRequest::Kind::erase && !job.existed) {
    return answer_unchanged(job.key(), {{}, {0, false}}, handler);
  }
  if (job.ttl.kind() != Ttl::Kind::none) {
    note_lease(job.time.cluster);
    job.expires_at_ms = base::expiry_after(job.ttl, upper_bound_ms(job.time.cluster), ends_at_ms);
  }
  now_ms_ = upper_bound_ms(job.time.cluster);
  // An erase takes a version, too: a later put must be newer than the erase.
  job.version = clock_.next(job.time.wall_ms);
  const StorageChange change = job.change();
  note_written(job.key(), job.existed ? read.entry->version : 0, effects);
  const auto written = make_change({&change, 1}, ChangeCause::client, effects);
  if (written && written->error) return WriteOutcome{Errc::not_applied, {}};
  if (!may_answer()) return WriteOutcome{Errc::outcome_unknown, {}};
  const WriteOutcome outcome{{}, {change.version, job.existed}};
  if (!written) return await_write(job, outcome, handler);
  if (!pending_.contains(history_.seq())) return outcome;
  pending_.hold(history_.seq(), ReplicaActions::Write{std::move(handler), outcome, job.time.cluster.at});
  return std::nullopt;
}

/// Waits until the storage has completed the change. Until then no other operation on the key runs.
std::optional<WriteOutcome> Replica::await_write(WriteJob& job, const WriteOutcome& outcome, WriteHandler& handler) {
  const UnsyncedChanges::Ticket ticket = stored_.last();
  pending_.hold(ticket.seq, ReplicaActions::Write{std::move(handler), outcome, job.time.cluster.at});
  turns_.occupy(job.key());
  storage_.await<StorageWriteResult>(
      [this, key = std::string(job.key()), ticket](StorageWriteResult written, ReplicaActions& later) {
        turns_.continue_with(key, later, [&] { end_change(ticket, written, later); });
      });
  return std::nullopt;
}

/// Answers a write that changed nothing. The answer depends on the present entry, so it waits for the key's pending
/// writes.
std::optional<WriteOutcome> Replica::answer_unchanged(std::string_view key, const WriteOutcome& outcome,
                                                      WriteHandler& handler) {
  const Seq seen = pending_.last_of(key);
  if (seen == 0) return outcome;
  pending_.hold(seen, ReplicaActions::Write{std::move(handler), outcome});
  return std::nullopt;
}

/// Carries out the write by the general way, which reads the value and ends an expired entry first.
void Replica::write_as_transaction(const WriteJob& job, WriteHandler handler, ReplicaActions& effects) {
  const bool is_put = job.request.kind == WriteRequest::Kind::put;
  const TransactionStep step{.action = is_put ? TransactionStep::Action::put : TransactionStep::Action::erase,
                             .key = job.request.key,
                             .value = job.request.value,
                             .condition = job.precondition,
                             .ttl = job.ttl};
  TransactionHandler then = [handler = std::move(handler)](std::error_code error,
                                                           const TransactionResult& result) mutable {
    if (error) return handler(error, {});
    handler({}, {.version = result.steps.front().version, .existed = result.steps.front().existed});
  };
  TransactionJob transaction({&step, 1}, job.time);
  effects.answer(then, read_entries(transaction, then, effects));
}

// Scanning.

std::optional<StorageScanResult> Replica::scan(ScanCursor from, std::size_t max_bytes, StorageScanHandler& handler,
                                               ReplicaActions& effects, const ClusterTime& time) {
  if (role_ != Role::primary || drained_) return StorageScanResult{};
  if (turns_.is_idle()) return start_scan(from, max_bytes, time, handler, effects);
  turns_.wait(
      kWholePartition,
      [this, from, max_bytes, time, handler = std::move(handler)](ReplicaActions& later) mutable {
        later.answer(handler, start_scan(from, max_bytes, time, handler, later));
      },
      effects);
  return std::nullopt;
}

std::optional<StorageScanResult> Replica::start_scan(ScanCursor from, std::size_t max_bytes, const ClusterTime& time,
                                                     StorageScanHandler& handler, ReplicaActions& effects) {
  if (auto scanned = storage_.scan(from, max_bytes)) return finish_scan(std::move(*scanned), time, handler, effects);
  turns_.occupy(kWholePartition);
  storage_.await<StorageScanResult>(
      [this, time, handler = std::move(handler)](StorageScanResult scanned, ReplicaActions& later) mutable {
        turns_.continue_with(kWholePartition, later,
                             [&] { later.answer(handler, finish_scan(std::move(scanned), time, handler, later)); });
      });
  return std::nullopt;
}

/// Waits for the writes that the scan may have seen: a value that could still be lost must not be shown. Also
/// waits for the erases of expired entries, so that no later primary shows an entry that the scan has left out.
std::optional<StorageScanResult> Replica::finish_scan(StorageScanResult scanned, const ClusterTime& time,
                                                      StorageScanHandler& handler, ReplicaActions& effects) {
  erase_expired(scanned, time, effects);
  if (pending_.empty()) return scanned;
  pending_.hold(history_.seq(), ReplicaActions::Scan{std::move(handler), std::move(scanned)});
  return std::nullopt;
}

}  // namespace dht::replica
