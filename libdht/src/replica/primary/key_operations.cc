#include "replica/primary/key_operations.h"

#include <array>
#include <string>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "base/borrowed_steps.h"
#include "model/collection_query.h"
#include "model/key_events.h"
#include "model/patch.h"
#include "replica/primary/flat_forms.h"
#include "request/write.h"

namespace dht::replica {
namespace {

/// Moves the value out of `stored`.
std::optional<ReadOutcome> outcome_of_read(std::optional<StoredEntry>& stored, const ClusterTime& time) {
  std::optional<ReadOutcome> outcome = ReadOutcome{};
  if (stored) {
    Entry& entry = outcome->entry.emplace(Entry{std::move(stored->value), stored->version});
    if (stored->expires_at_ms != 0) entry.ttl = base::ttl_at(upper_bound_ms(time), stored->expires_at_ms);
  }
  return outcome;
}

}  // namespace

// Reading.

std::optional<ReadOutcome> KeyOperations::get(const ReadRequest& request, const ClusterTime& time, GetHandler& handler,
                                              ReplicaActions& effects) {
  DHT_ASSERT(sequencer_.status().is_serving());
  if (sequencer_.turns().is_free(request.key)) return start_get(request, time, handler, effects);
  sequencer_.turns().wait(
      request.key,
      [this, copy = ReadRequest(request), time, key = std::string(request.key),
       handler = std::move(handler)](ReplicaActions& later) mutable {
        copy.key = key;
        later.answer(handler, start_get(copy, time, handler, later));
      },
      effects);
  return std::nullopt;
}

std::optional<ReadOutcome> KeyOperations::start_get(const ReadRequest& request, const ClusterTime& time,
                                                    GetHandler& handler, ReplicaActions& effects) {
  if (auto read = copy_.storage.get(request.key)) return finish_get(request, time, *read, handler, effects);
  sequencer_.await<StorageReadResult>(
      std::string(request.key), [this, copy = ReadRequest(request), time, key = std::string(request.key),
                                 handler = std::move(handler)](StorageReadResult read, ReplicaActions& later) mutable {
        copy.key = key;
        later.answer(handler, finish_get(copy, time, read, handler, later));
      });
  return std::nullopt;
}

std::optional<ReadOutcome> KeyOperations::finish_get(const ReadRequest& request, const ClusterTime& time,
                                                     StorageReadResult& read, GetHandler& handler,
                                                     ReplicaActions& effects) {
  if (read.error || !sequencer_.may_answer()) return ReadOutcome{Errc::not_applied, std::nullopt};
  if (read.entry) {
    effects.touched_bytes += read.entry->value.size();
    copy_.options.note_value(request.key, read.entry->value.view());
    if (read.entry->expires_at_ms != 0 && expiry_.may_end(request.key, *read.entry, time)) {
      get_as_transaction(request, time, std::move(handler), effects);
      return std::nullopt;
    }
  }
  if (request.changed_from == (read.entry ? read.entry->version : 0)) {
    if (sequencer_.status().is_stopping) return ReadOutcome{Errc::not_applied, std::nullopt};
    sequencer_.waiting_reads().add(request.key, {*request.changed_from, request.until_ms, std::move(handler),
                                                 request.operation, request.takes_head});
    effects.is_due_earlier = true;
    return std::nullopt;
  }
  if (read.entry && base::may_be_head(read.entry->version) && !request.takes_head && base::head_in(*read.entry)) {
    get_as_transaction(request, time, std::move(handler), effects);
    return std::nullopt;
  }
  const Seq seen = sequencer_.pending().last_of(request.key);
  if (seen == 0) return outcome_of_read(read.entry, time);
  sequencer_.pending().hold(seen, ReplicaActions::Read{std::move(handler), *outcome_of_read(read.entry, time)});
  return std::nullopt;
}

/// Reads the key by the general way, which ends an expired entry first, and makes the flat form of a tree.
void KeyOperations::get_as_transaction(const ReadRequest& request, const ClusterTime& time, GetHandler handler,
                                       ReplicaActions& effects) {
  TransactionHandler then = [handler = std::move(handler), changed_from = request.changed_from](
                                std::error_code error, TransactionResult result) mutable {
    // A client that knows that the key is absent waits for the next change: it must ask again.
    if (!error && result.steps.front().version == changed_from) error = Errc::not_applied;
    if (error || !result.steps.front().value) return handler(error, std::nullopt);
    StepResult& read = result.steps.front();
    handler({}, Entry{.value = *std::move(read.value), .version = read.version, .ttl = read.ttl});
  };
  const TransactionStep step = request.takes_head ? base::head_step(request.key) : borrowed::read(request.key);
  transactions_.run_in_turn({&step, 1}, {.cluster = time}, std::move(then), effects);
}

// Writing: read the entry, check the precondition, store the change, then number it.

/// A write in progress. Its key and value refer to the caller's bytes. If the write must wait, `own_bytes` copies them.
struct KeyOperations::WriteJob {
  WriteRequest request;
  Precondition precondition;
  Ttl ttl;
  OperationTime time;
  Shortage shortage;
  wire::WriteAttempt attempt;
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

std::optional<WriteOutcome> KeyOperations::write(const WriteRequest& request, const WriteOptions& options,
                                                 const OperationTime& time, WriteHandler& handler,
                                                 ReplicaActions& effects, Shortage shortage) {
  DHT_ASSERT(sequencer_.status().is_serving());
  DHT_ASSERT(!request.key.empty());
  WriteJob job{request, options.precondition, options.ttl, time, shortage, options.attempt};
  if (sequencer_.turns().is_free(request.key)) return start_write(job, handler, effects);
  job.own_bytes();
  sequencer_.turns().wait(
      request.key,
      [this, job = std::move(job), handler = std::move(handler)](ReplicaActions& later) mutable {
        later.answer(handler, start_write(job, handler, later));
      },
      effects);
  return std::nullopt;
}

std::optional<WriteOutcome> KeyOperations::start_write(WriteJob& job, WriteHandler& handler, ReplicaActions& effects) {
  // A transaction reads the value, too.
  if (job.precondition.kind == Precondition::Kind::value || job.shortage.exists) {
    write_as_transaction(job, std::move(handler), effects);
    return std::nullopt;
  }
  if (const auto read = copy_.storage.get_version(job.key())) return apply_write(job, *read, handler, effects);
  std::string key(job.key());
  job.own_bytes();
  sequencer_.await<StorageReadResult>(
      std::move(key), [this, job = std::move(job), handler = std::move(handler)](const StorageReadResult& read,
                                                                                 ReplicaActions& later) mutable {
        later.answer(handler, apply_write(job, read, handler, later));
      });
  return std::nullopt;
}

std::optional<WriteOutcome> KeyOperations::apply_write(WriteJob& job, const StorageReadResult& read,
                                                       WriteHandler& handler, ReplicaActions& effects) {
  if (read.error || !sequencer_.may_answer()) return WriteOutcome{Errc::not_applied, {}};
  if (const auto refusal = sequencer_.refusal_of(job.attempt)) return WriteOutcome{*refusal, {}};
  const std::uint64_t ends_at_ms = read.entry ? read.entry->expires_at_ms : 0;
  const bool has_expired = ends_at_ms != 0 && expiry_.may_end(job.key(), *read.entry, job.time.cluster);
  job.existed = read.entry && !has_expired;
  if (has_expired || (job.existed && base::may_be_head(read.entry->version))) {
    write_as_transaction(job, std::move(handler), effects);
    return std::nullopt;
  }
  if (!job.precondition.holds(job.existed ? read.entry->version : 0)) {
    return answer_unchanged(job.key(), {Errc::precondition_failed, {0, job.existed}}, handler);
  }
  if (job.request.kind == WriteRequest::Kind::erase && !job.existed) {
    return answer_unchanged(job.key(), {{}, {0, false}}, handler);
  }
  // A transaction reads the old value, which a patch needs.
  if (job.request.value.size() >= base::kLeastPatchedBytes && job.precondition.kind == Precondition::Kind::version &&
      sequencer_.sends_patches()) {
    write_as_transaction(job, std::move(handler), effects);
    return std::nullopt;
  }
  effects.touched_bytes += job.request.value.size();
  copy_.options.note_value(job.key(), job.request.value);
  if (copy_.storage.must_refuse(job.request.value.size())) return WriteOutcome{Errc::overloaded, {}};
  if (job.ttl.kind() != Ttl::Kind::none) {
    expiry_.note_lease(job.time.cluster);
    job.expires_at_ms = base::expiry_after(job.ttl, upper_bound_ms(job.time.cluster), ends_at_ms);
  }
  sequencer_.set_time(job.time.cluster);
  // An erase takes a version, too: a later put must be newer than the erase.
  job.version = copy_.clock.next(job.time.wall_ms);
  StorageChange change = job.change();
  // A change without events is a `set` or a `del`.
  if (change.expires_at_ms != 0 && job.ttl.kind() == Ttl::Kind::after && copy_.is_watched(job.key()))
    change.events = base::event_list<base::KeyEvent::set, base::KeyEvent::expire>();
  sequencer_.note_written(job.key(), job.existed ? read.entry->version : 0, effects);
  const WriteOutcome outcome{{}, {change.version, job.existed}};
  std::array<char, 32> record_bytes;
  wire::FixedWriter record(record_bytes.data(), record_bytes.size());
  if (job.attempt.id != 0) put_record<request::Write>(record, job.attempt.id, outcome.result);
  const auto written = sequencer_.make_change({&change, 1}, ChangeCause::client, effects, {},
                                              {record_bytes.data(), record_bytes.size() - record.left()});
  if (written && written->error) return WriteOutcome{Errc::not_applied, {}};
  if (!sequencer_.may_answer()) return WriteOutcome{Errc::outcome_unknown, {}};
  if (written && !sequencer_.pending().contains(copy_.history.seq())) return outcome;
  sequencer_.pending().hold(copy_.history.seq(),
                            ReplicaActions::Write{std::move(handler), outcome, job.time.cluster.at});
  if (!written) sequencer_.await_change(job.key());
  return std::nullopt;
}

/// Answers a write that changed nothing. The answer depends on the present entry, so it waits for the key's pending
/// writes.
std::optional<WriteOutcome> KeyOperations::answer_unchanged(std::string_view key, const WriteOutcome& outcome,
                                                            WriteHandler& handler) {
  const Seq seen = sequencer_.pending().last_of(key);
  if (seen == 0) return outcome;
  sequencer_.pending().hold(seen, ReplicaActions::Write{std::move(handler), outcome});
  return std::nullopt;
}

/// Carries out the write by the general way, which reads the value and ends an expired entry first.
void KeyOperations::write_as_transaction(const WriteJob& job, WriteHandler handler, ReplicaActions& effects) {
  const bool is_put = job.request.kind == WriteRequest::Kind::put;
  const TransactionStep step{.action = is_put ? TransactionStep::Action::put : TransactionStep::Action::erase,
                             .key = job.request.key,
                             .value = job.request.value,
                             .condition = job.precondition,
                             .ttl = job.ttl};
  TransactionHandler then = [handler = std::move(handler), existed = job.existed](
                                std::error_code error, const TransactionResult& result) mutable {
    handler(error, error ? WriteResult{0, existed && error == Errc::precondition_failed} : as_write_result(result));
  };
  transactions_.run_in_turn({&step, 1}, job.time, std::move(then), effects, job.shortage, job.attempt);
}

// Scanning.

struct KeyOperations::ScanJob {
  ScanCursor from = 0;
  FlatLimits limits;
  bool with_values = true;
  ClusterTime time;
};

std::optional<StorageScanResult> KeyOperations::scan(ScanCursor from, std::size_t max_bytes,
                                                     StorageScanHandler& handler, ReplicaActions& effects,
                                                     const ClusterTime& time, const ScanFilter& filter,
                                                     std::size_t most_flat_bytes) {
  if (sequencer_.status().is_drained) return StorageScanResult{};
  ScanJob job{from, {std::string(filter.prefix), most_flat_bytes, max_bytes}, filter.with_values, time};
  if (sequencer_.turns().is_idle()) return start_scan(job, handler, effects);
  sequencer_.turns().wait(
      kWholePartition,
      [this, job = std::move(job), handler = std::move(handler)](ReplicaActions& later) mutable {
        later.answer(handler, start_scan(job, handler, later));
      },
      effects);
  return std::nullopt;
}

std::optional<StorageScanResult> KeyOperations::start_scan(const ScanJob& job, StorageScanHandler& handler,
                                                           ReplicaActions& effects) {
  if (auto scanned =
          copy_.storage.scan_filtered({job.limits.prefix, job.with_values}, job.from, job.limits.chunk_bytes))
    return flatten_scan(std::move(*scanned), job, handler, effects);
  sequencer_.await<StorageScanResult>(
      {}, [this, job, handler = std::move(handler)](StorageScanResult scanned, ReplicaActions& later) mutable {
        later.answer(handler, flatten_scan(std::move(scanned), job, handler, later));
      });
  return std::nullopt;
}

std::optional<StorageScanResult> KeyOperations::flatten_scan(StorageScanResult scanned, const ScanJob& job,
                                                             StorageScanHandler& handler, ReplicaActions& effects) {
  if (!has_head_to_flatten(scanned, job.limits)) return finish_scan(std::move(scanned), job.time, handler, effects);
  auto finish = [this, time = job.time, handler = std::move(handler)](StorageScanResult flat,
                                                                      ReplicaActions& later) mutable {
    later.answer(handler, finish_scan(std::move(flat), time, handler, later));
  };
  flatten_heads(copy_.storage, sequencer_.turns(), std::move(scanned), job.limits, std::move(finish), effects);
  return std::nullopt;
}

/// Waits for the writes that the scan may have seen: a value that could still be lost must not be shown. Also
/// waits for the erases of expired entries, so that no later primary shows an entry that the scan has left out.
std::optional<StorageScanResult> KeyOperations::finish_scan(StorageScanResult scanned, const ClusterTime& time,
                                                            StorageScanHandler& handler, ReplicaActions& effects) {
  transactions_.erase_expired(scanned, time, effects);
  drop_reserved_keys(scanned.chunk);
  if (sequencer_.pending().empty()) return scanned;
  sequencer_.pending().hold(copy_.history.seq(), ReplicaActions::Scan{std::move(handler), std::move(scanned)});
  return std::nullopt;
}

}  // namespace dht::replica
