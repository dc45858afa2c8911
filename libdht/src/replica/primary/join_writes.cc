#include "replica/primary/join_writes.h"

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "replica/merge.h"

namespace dht::replica {

// Merging. Each change of a batch is decided on its own.

struct JoinWrites::MergeJob {
  MergeResolver decision;
  OperationTime time;
  DoneHandler handler;
  std::map<std::string, StoredEntry, std::less<>> heads{};  ///< the stored ones, also if they have expired
};

void JoinWrites::merge(wire::MergeBatch batch, const OperationTime& time, DoneHandler handler,
                       ReplicaActions& effects) {
  DHT_ASSERT(sequencer_.status().takes_joins());
  sequencer_.turns().wait(
      kWholePartition,
      [this, job = MergeJob{MergeResolver(std::move(batch)), time, std::move(handler)}](ReplicaActions& later) mutable {
        start_merge(std::move(job), later);
      },
      effects);
}

void JoinWrites::start_merge(MergeJob job, ReplicaActions& effects) {
  const wire::MergeBatch& batch = job.decision.batch();
  const auto mark = copy_.merges.find(batch.joiner);
  const std::uint64_t reached = mark == copy_.merges.end() ? 0 : mark->second.number;
  if (batch.mode == wire::MergeMode::check && batch.number == 0 && is_sound(batch)) {
    decide_merge(std::move(job), effects);
  } else if (batch.number != 0 && batch.number <= reached) {
    sequencer_.answer_join(std::move(job.handler), effects);  // a repeated batch
  } else if (batch.number != reached + 1 || !is_sound(batch)) {
    effects.done.push_back({std::move(job.handler), Errc::invalid_argument});
  } else {
    decide_merge(std::move(job), effects);
  }
}

void JoinWrites::decide_merge(MergeJob job, ReplicaActions& effects) {
  while (const auto key = job.decision.next_key()) {
    auto read = copy_.storage.get(*key);
    if (!read) {
      return sequencer_.await<StorageReadResult>(
          {}, [this, job = std::move(job)](StorageReadResult late, ReplicaActions& later) mutable {
            if (late.error) return later.done.push_back({std::move(job.handler), Errc::not_applied});
            decide_entry(job, std::move(late.entry), later);
            decide_merge(std::move(job), later);
          });
    }
    if (read->error) return effects.done.push_back({std::move(job.handler), Errc::not_applied});
    decide_entry(job, std::move(read->entry), effects);
  }
  const wire::MergeBatch& batch = job.decision.batch();
  if (job.decision.has_conflict()) return effects.done.push_back({std::move(job.handler), Errc::conflict});
  if (batch.number == 0) return effects.done.push_back({std::move(job.handler), {}});
  apply_merge(std::move(job), effects);
}

/// For a put, an entry that has expired counts as absent, so that it does not win against the joining node's entry. For
/// an erase it does not: the entry is still stored, and a later primary could show it again.
void JoinWrites::decide_entry(MergeJob& job, std::optional<StoredEntry> entry, ReplicaActions& effects) {
  if (entry) sequencer_.note_written(*job.decision.next_key(), entry->version, effects);
  if (entry && base::head_in(*entry)) job.heads.emplace(*job.decision.next_key(), *entry);
  if (entry && job.decision.is_next_put() && expiry_.may_end(*job.decision.next_key(), *entry, job.time.cluster))
    entry.reset();
  job.decision.decide(std::move(entry), copy_.clock.wrong_versions(job.time.wall_ms));
}

void JoinWrites::apply_merge(MergeJob job, ReplicaActions& effects) {
  const wire::MergeBatch& batch = job.decision.batch();
  const base::ImplausibleVersions wrong = copy_.clock.wrong_versions(job.time.wall_ms);
  for (const wire::Change& change : batch.changes) {
    // A node without entries may join with a wrong clock, which must not spread to the cluster.
    const bool is_wrong_clock = change.key == wire::kMergeClockKey && change.version > wrong.above;
    if (!is_wrong_clock) copy_.clock.observe(change.version);
  }
  std::vector<StorageChange> changes = job.decision.effective();
  base::PageNote note;
  for (StorageChange& change : changes) {
    const bool is_renewed = change.kind == StorageChange::Kind::put && change.version == 0;
    const auto head = job.heads.find(change.key);
    const bool keeps_head = head != job.heads.end() && is_renewed && head->second.value == change.value;
    if (head != job.heads.end() && !keeps_head) note.end_entry(change.key, head->second);
    if (is_renewed) change.version = copy_.clock.next(job.time.wall_ms, keeps_head);
  }
  note.append_to(changes);
  const wire::LastMergedBatch mark{batch.joiner, batch.number, batch.by};
  sequencer_.set_time(job.time.cluster);
  const auto written = sequencer_.make_change(changes, ChangeCause::join, effects, {mark});
  if (written && written->error) return effects.done.push_back({std::move(job.handler), Errc::not_applied});
  copy_.note_merge(mark);
  effects.doubts += job.decision.doubts();
  sequencer_.answer_join(std::move(job.handler), effects);
  if (!written) sequencer_.await_change(kWholePartition);
}

// Marking entries as copies.

struct JoinWrites::MarkJob {
  std::string key;
  Version version = 0;
  ClusterId cluster;
};

void JoinWrites::mark_copy(std::string_view key, Version version, ClusterId cluster, ReplicaActions& effects) {
  DHT_ASSERT(sequencer_.status().takes_joins());
  MarkJob job{.key = std::string(key), .version = version, .cluster = cluster};
  sequencer_.turns().wait(
      key, [this, job = std::move(job)](ReplicaActions& later) mutable { start_mark(std::move(job), later); }, effects);
}

void JoinWrites::start_mark(MarkJob job, ReplicaActions& effects) {
  if (const auto read = copy_.storage.get(job.key)) return apply_mark(job, *read, effects);
  sequencer_.await<StorageReadResult>(
      job.key, [this, job](const StorageReadResult& read, ReplicaActions& later) { apply_mark(job, read, later); });
}

void JoinWrites::apply_mark(const MarkJob& job, const StorageReadResult& read, ReplicaActions& effects) {
  if (read.error || !read.entry || read.entry->version != job.version) return;
  StorageChange change = put_of(job.key, *read.entry);
  change.copy_of = job.cluster;
  if (!sequencer_.make_change({&change, 1}, std::nullopt, effects)) sequencer_.await_change(job.key);
}

// Dropping copies, chunk by chunk. Waiting operations run between two chunks.

struct JoinWrites::DropJob {
  ClusterId cluster;
  DoneHandler handler;
  ScanCursor cursor = 0;
};

void JoinWrites::drop_copies(ClusterId cluster, DoneHandler handler, ReplicaActions& effects) {
  DHT_ASSERT(sequencer_.status().takes_joins() && cluster);
  queue_drop({cluster, std::move(handler)}, effects);
}

void JoinWrites::queue_drop(DropJob job, ReplicaActions& effects) {
  sequencer_.turns().wait(
      kWholePartition,
      [this, job = std::move(job)](ReplicaActions& later) mutable { start_drop(std::move(job), later); }, effects);
}

void JoinWrites::start_drop(DropJob job, ReplicaActions& effects) {
  auto result = copy_.storage.scan(job.cursor, copy_.options.chunk_bytes);
  sequencer_.when_done(std::move(result), effects,
                       [this, job = std::move(job)](const StorageScanResult& scanned, ReplicaActions& later) mutable {
                         erase_copies(std::move(job), scanned, later);
                       });
}

void JoinWrites::erase_copies(DropJob job, const StorageScanResult& scanned, ReplicaActions& effects) {
  if (scanned.error) return effects.done.push_back({std::move(job.handler), Errc::not_applied});
  // A vote may depend on a copy. The joining node repeats its request.
  const auto is_promised = [&](const ScannedEntry& found) {
    return found.entry.copy_of == job.cluster && intents_.is_promised(found.key);
  };
  if (std::ranges::any_of(scanned.chunk.entries, is_promised))
    return effects.done.push_back({std::move(job.handler), Errc::not_applied});
  job.cursor = scanned.chunk.next;
  std::vector<StorageChange> erases;
  base::PageNote note;
  for (const ScannedEntry& entry : scanned.chunk.entries) {
    if (entry.entry.copy_of != job.cluster) continue;
    erases.push_back({.kind = StorageChange::Kind::erase, .key = entry.key});
    sequencer_.note_written(entry.key, entry.entry.version, effects);
    note.end_entry(entry.key, entry.entry);
  }
  note.append_to(erases);
  const auto written =
      erases.empty() ? StorageWriteResult{} : sequencer_.make_change(erases, ChangeCause::join, effects);
  if (written && written->error) return effects.done.push_back({std::move(job.handler), Errc::not_applied});
  if (written) return go_on_dropping(std::move(job), effects);
  sequencer_.await_change(kWholePartition, [this, job = std::move(job)](ReplicaActions& later) mutable {
    go_on_dropping(std::move(job), later);
  });
}

void JoinWrites::go_on_dropping(DropJob job, ReplicaActions& effects) {
  if (sequencer_.status().is_deposed) return effects.done.push_back({std::move(job.handler), Errc::not_applied});
  if (job.cursor == kScanEnd) return sequencer_.answer_join(std::move(job.handler), effects);
  queue_drop(std::move(job), effects);
}

}  // namespace dht::replica
