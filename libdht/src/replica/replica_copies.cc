// Replica: marks entries as copies of another cluster's entries, and drops the copies that are still unchanged.
#include <utility>

#include "base/assert.h"
#include "replica/replica.h"

namespace dht::replica {

// Marking entries as copies.

struct Replica::MarkJob {
  std::string key;
  Version version = 0;
  ClusterId cluster;
};

void Replica::mark_copy(std::string_view key, Version version, ClusterId cluster, ReplicaActions& effects) {
  DHT_ASSERT(is_serving());
  MarkJob job{.key = std::string(key), .version = version, .cluster = cluster};
  turns_.wait(
      key, [this, job = std::move(job)](ReplicaActions& later) mutable { start_mark(std::move(job), later); }, effects);
}

void Replica::start_mark(MarkJob job, ReplicaActions& effects) {
  if (auto read = storage_.get(job.key)) {
    apply_mark(std::move(job), *read, effects);
    return;
  }
  turns_.occupy(job.key);
  storage_.await<StorageReadResult>(
      [this, job = std::move(job)](StorageReadResult read, ReplicaActions& later) mutable {
        turns_.continue_with(job.key, later, [&] { apply_mark(std::move(job), read, later); });
      });
}

void Replica::apply_mark(MarkJob job, const StorageReadResult& read, ReplicaActions& effects) {
  if (read.error || !read.entry || read.entry->version != job.version) return;
  StorageChange change = put_of(job.key, *read.entry);
  change.copy_of = job.cluster;
  if (make_change({&change, 1}, std::nullopt, effects)) return;
  turns_.occupy(job.key);
  storage_.await<StorageWriteResult>(
      [this, key = std::move(job.key), ticket = stored_.last()](StorageWriteResult written, ReplicaActions& later) {
        turns_.continue_with(key, later, [&] { end_change(ticket, written, later); });
      });
}

// Dropping copies, chunk by chunk. Waiting operations run between two chunks.

struct Replica::DropJob {
  ClusterId cluster;
  DoneHandler handler;
  ScanCursor cursor = 0;
  std::vector<std::string> keys{};  ///< the keys of the copies in the present chunk

  std::vector<StorageChange> changes() const {
    std::vector<StorageChange> erases;
    erases.reserve(keys.size());
    for (const std::string& key : keys)
      erases.push_back({.kind = StorageChange::Kind::erase, .key = key});
    return erases;
  }
};

void Replica::drop_copies(ClusterId cluster, DoneHandler handler, ReplicaActions& effects) {
  DHT_ASSERT(is_serving() && cluster);
  turns_.wait(
      kWholePartition,
      [this, job = DropJob{cluster, std::move(handler), 0, {}}](ReplicaActions& later) mutable {
        start_drop(std::move(job), later);
      },
      effects);
}

void Replica::start_drop(DropJob job, ReplicaActions& effects) {
  if (const auto scanned = storage_.scan(job.cursor, options_.chunk_bytes)) {
    erase_copies(std::move(job), *scanned, effects);
    return;
  }
  turns_.occupy(kWholePartition);
  storage_.await<StorageScanResult>(
      [this, job = std::move(job)](StorageScanResult scanned, ReplicaActions& later) mutable {
        turns_.continue_with(kWholePartition, later, [&] { erase_copies(std::move(job), scanned, later); });
      });
}

void Replica::erase_copies(DropJob job, const StorageScanResult& scanned, ReplicaActions& effects) {
  if (scanned.error) {
    effects.done.push_back({std::move(job.handler), Errc::not_applied});
    return;
  }
  job.cursor = scanned.chunk.next;
  job.keys.clear();
  for (const ScannedEntry& entry : scanned.chunk.entries) {
    if (entry.entry.copy_of != job.cluster) continue;
    job.keys.push_back(entry.key);
    note_written(entry.key, entry.entry.version, effects);
  }
  const auto written = job.keys.empty() ? StorageWriteResult{} : make_change(job.changes(), ChangeCause::join, effects);
  if (written && written->error) {
    effects.done.push_back({std::move(job.handler), Errc::not_applied});
    return;
  }
  if (written) return go_on_dropping(std::move(job), effects);
  turns_.occupy(kWholePartition);
  storage_.await<StorageWriteResult>([this, job = std::move(job), ticket = stored_.last()](
                                         StorageWriteResult later_written, ReplicaActions& later) mutable {
    turns_.continue_with(kWholePartition, later, [&] {
      end_change(ticket, later_written, later);
      go_on_dropping(std::move(job), later);
    });
  });
}

void Replica::go_on_dropping(DropJob job, ReplicaActions& effects) {
  if (!may_answer()) {
    effects.done.push_back({std::move(job.handler), Errc::not_applied});
    return;
  }
  if (job.cursor == kScanEnd) {
    answer_when_committed(std::move(job.handler), effects);
    return;
  }
  turns_.wait(
      kWholePartition,
      [this, job = std::move(job)](ReplicaActions& later) mutable { start_drop(std::move(job), later); }, effects);
}

}  // namespace dht::replica
