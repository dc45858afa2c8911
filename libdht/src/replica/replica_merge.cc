// Replica: merges the table of a joining node. Each change of a batch is decided on its own. A repeated batch changes
// nothing.
#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "replica/merge.h"
#include "replica/replica.h"

namespace dht::replica {

struct Replica::MergeJob {
  MergeResolver decision;
  OperationTime time;
  DoneHandler handler;
};

void Replica::merge(wire::MergeBatch batch, const OperationTime& time, DoneHandler handler, ReplicaActions& effects) {
  DHT_ASSERT(is_serving());
  turns_.wait(
      kWholePartition,
      [this, job = MergeJob{MergeResolver(std::move(batch)), time, std::move(handler)}](ReplicaActions& later) mutable {
        start_merge(std::move(job), later);
      },
      effects);
}

void Replica::start_merge(MergeJob job, ReplicaActions& effects) {
  const wire::MergeBatch& batch = job.decision.batch();
  const auto mark = merges_.find(batch.joiner);
  const std::uint64_t reached = mark == merges_.end() ? 0 : mark->second.number;
  if (batch.number != 0 && batch.number <= reached) {
    answer_when_committed(std::move(job.handler), effects);  // a repeated batch
  } else if (batch.number != reached + 1 || !is_sound(batch)) {
    effects.done.push_back({std::move(job.handler), Errc::invalid_argument});
  } else {
    decide_merge(std::move(job), effects);
  }
}

void Replica::decide_merge(MergeJob job, ReplicaActions& effects) {
  while (const auto key = job.decision.next_key()) {
    auto read = storage_.get(*key);
    if (!read) {
      turns_.occupy(kWholePartition);
      storage_.await<StorageReadResult>(
          [this, job = std::move(job)](StorageReadResult later_read, ReplicaActions& later) mutable {
            turns_.continue_with(kWholePartition, later, [&] {
              if (later_read.error) {
                later.done.push_back({std::move(job.handler), Errc::not_applied});
              } else {
                decide_entry(job, std::move(later_read.entry), later);
                decide_merge(std::move(job), later);
              }
            });
          });
      return;
    }
    if (read->error) {
      effects.done.push_back({std::move(job.handler), Errc::not_applied});
      return;
    }
    decide_entry(job, std::move(read->entry), effects);
  }
  apply_merge(std::move(job), effects);
}

/// For a put, an entry that has expired counts as absent, so that it does not win against the joining node's entry. For
/// an erase it does not: the entry is still stored, and a later primary could show it again.
void Replica::decide_entry(MergeJob& job, std::optional<StoredEntry> entry, ReplicaActions& effects) {
  if (entry) note_written(*job.decision.next_key(), entry->version, effects);
  if (entry && job.decision.is_next_put() && may_end(*entry, job.time.cluster)) entry.reset();
  job.decision.decide(std::move(entry), clock_.wrong_versions(job.time.wall_ms));
}

void Replica::apply_merge(MergeJob job, ReplicaActions& effects) {
  const wire::MergeBatch& batch = job.decision.batch();
  for (const wire::Change& change : batch.changes)
    clock_.observe(change.version);
  std::vector<StorageChange> changes = job.decision.effective();
  for (StorageChange& change : changes) {
    const bool is_renewed = change.kind == StorageChange::Kind::put && change.version == 0;
    if (is_renewed) change.version = clock_.next(job.time.wall_ms);
  }
  const wire::LastMergedBatch mark{batch.joiner, batch.number, batch.by};
  now_ms_ = upper_bound_ms(job.time.cluster);
  const auto written = make_change(changes, ChangeCause::join, effects, {mark});
  if (written && written->error) {
    effects.done.push_back({std::move(job.handler), Errc::not_applied});
    return;
  }
  note_merge(mark);
  effects.doubts += job.decision.doubts();
  answer_when_committed(std::move(job.handler), effects);
  if (written) return;
  turns_.occupy(kWholePartition);
  storage_.await<StorageWriteResult>(
      [this, ticket = stored_.last()](StorageWriteResult later_written, ReplicaActions& later) {
        turns_.continue_with(kWholePartition, later, [&] { end_change(ticket, later_written, later); });
      });
}

void Replica::note_merge(const wire::LastMergedBatch& mark) {
  MergeProgress& progress = merges_[mark.joiner];
  progress.number = std::max(progress.number, mark.number);
  progress.by = std::max(progress.by, mark.by);
}

/// Reports success when all changes that are numbered so far are committed.
void Replica::answer_when_committed(DoneHandler handler, ReplicaActions& effects) {
  if (!may_answer()) {
    effects.done.push_back({std::move(handler), Errc::not_applied});
  } else if (pending_.empty()) {
    effects.done.push_back({std::move(handler), {}});
  } else {
    pending_.hold(history_.seq(), ReplicaActions::Done{std::move(handler), {}});
  }
}

}  // namespace dht::replica
