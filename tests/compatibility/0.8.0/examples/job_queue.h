// JobQueue: jobs that several workers share. A worker locks the job that it takes. If the worker dies, its lock ends,
// and another worker does the job.
//
//   while (is_running) {
//     if (const auto job = queue.take()) {
//       work(job->task);
//       queue.finish(*job);
//     }
//   }
//
// Jobs are taken in no particular order. A job may be done twice: its worker may be slow instead of dead.
//
// Errors of the table are thrown, as std::system_error. After `outcome_unknown` the call may have taken effect, or may
// still do so. A repeated call then means:
//
//   add     False may mean that the first call added the job. If a worker finishes the job between the two writes,
//           the job is added and done twice.
//   take    The first call may have locked a job, which then waits until that lock expires.
//   keep    False may mean that the first call renewed the lock. Stop anyway: the job is done again after the expiry.
//   finish  False may mean that the first call removed the job.
//
// Thread rule: as for dht::Table.
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <string_view>

#include <dht/table.h>

struct Job {
  std::string id{};
  std::string task{};
  dht::Version lock = 0;  ///< the version of the lock's entry, which no other lock has
};

class JobQueue {
 public:
  /// A lock lasts for `lock_time`. A job that takes longer needs `keep`.
  JobQueue(dht::Table& table, std::string_view queue, std::string_view worker,
           std::chrono::milliseconds lock_time = std::chrono::minutes(1))
      : table_(table), tag_("{" + std::string(queue) + "}"), worker_(worker), lock_time_(lock_time) {}

  /// Returns false if the queue already has a job with this id.
  bool add(std::string_view id, std::string_view task) {
    const auto added = table_.try_transact({dht::TransactionStep::put(job_key(id), task, dht::Precondition::absent()),
                                            dht::TransactionStep::add(count_key(), 1)});
    return added.has_value();
  }

  /// Takes a job that no worker has. If there is none, waits until a job is added, for at most `lock_time`, and returns
  /// nullopt. Then call it again: meanwhile the lock of a dead worker may have ended, too.
  std::optional<Job> take() {
    const dht::Version known = dht::version_of(table_.get(count_key()));
    const std::string prefix = job_key("");
    for (const auto& [key, entry] : table_.entries(prefix, false)) {
      const std::string id = key.substr(prefix.size());
      const auto taken = table_.try_transact(
          {dht::TransactionStep::read(key, dht::Precondition::present()),
           dht::TransactionStep::put(lock_key(id), worker_, dht::Precondition::absent(), lock_time_)});
      if (taken) return Job{.id = id, .task = *taken->steps[0].value, .lock = taken->steps[1].version};
    }
    table_.wait_for_change(count_key(), known, lock_time_);
    return std::nullopt;
  }

  /// Keeps the job for another `lock_time`. Returns false if the lock has ended: stop, another worker may have the job.
  bool keep(Job& job) {
    const dht::Version lock = table_.compare_and_set(lock_key(job.id), job.lock, worker_, lock_time_);
    if (lock != 0) job.lock = lock;
    return lock != 0;
  }

  /// Removes a job that is done. Returns false if the lock has ended: another worker may do the job again.
  bool finish(const Job& job) {
    const auto finished =
        table_.try_transact({dht::TransactionStep::erase(lock_key(job.id), dht::Precondition::matches(job.lock)),
                             dht::TransactionStep::erase(job_key(job.id))});
    return finished.has_value();
  }

 private:
  // The tag is for speed: it puts all keys of a queue into one partition, so `take` lists only that one.
  std::string job_key(std::string_view id) const { return tag_ + "job:" + std::string(id); }
  std::string lock_key(std::string_view id) const { return tag_ + "lock:" + std::string(id); }
  /// Counts the jobs that were added. A worker without a job waits until this entry changes.
  std::string count_key() const { return tag_ + "added"; }

  dht::Table& table_;
  const std::string tag_;
  const std::string worker_;
  const std::chrono::milliseconds lock_time_;
};
