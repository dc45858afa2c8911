// The check that a crash never leaves a part of a batch, even if the crash comes inside `apply`.
#include <algorithm>
#include <atomic>
#include <chrono>

#include "storage_tester.h"

namespace dht::testing::checks {
namespace {

constexpr std::size_t kBatchKeys = 1200;

/// Every batch writes the same keys. Its number is their version, and the state.
AnswerOf<StorageWriteResult> start_batch(PartitionStorage& partition, Version number) {
  std::vector<std::string> keys(kBatchKeys);
  std::vector<StorageChange> changes;
  for (std::string& key : keys) {
    key = std::to_string(changes.size());
    changes.push_back(put_change(key, "value", number));
  }
  return start_apply(partition, changes, std::to_string(number));
}

/// Returns false if the partition is empty.
bool require_whole_batch(StorageTester& tester, std::string_view sentence) {
  const Model found = tester.contents(tester.partition());
  const std::string state = tester.partition().state();
  if (found.empty() && state.empty()) return false;
  const auto fits_state = [&state](const auto& entry) { return std::to_string(entry.second.version) == state; };
  require(found.size() == kBatchKeys && std::ranges::all_of(found, fits_state), sentence);
  return true;
}

/// Applies batches on its own thread without a pause, so that nearly every moment is inside `apply`.
class BatchWriter {
 public:
  BatchWriter(PartitionStorage& partition, Version& last_number)
      : thread_([this, &partition, &last_number] {
          failure_of([&] { write(partition, last_number); });  // after a crash, a call may fail in any way
          must_stop_ = true;
        }) {}
  ~BatchWriter() {
    must_stop_ = true;
    thread_.join();
  }

  /// Returns during the last batch. Without an end, the writer could starve a `crash` that waits for a lock.
  void await_last_batch() {
    require(poll_until([&] { return begun_ >= 2 || must_stop_; }), "a call has not completed");
    must_stop_ = true;
  }

 private:
  void write(PartitionStorage& partition, Version& last_number) {
    while (!must_stop_) {
      ++begun_;
      const auto written = start_batch(partition, ++last_number);
      if (!written->was_inline() || written->result().error) return;
    }
  }

  std::atomic<int> begun_ = 0;
  std::atomic<bool> must_stop_ = false;
  std::thread thread_;
};

void crash_tears_no_batch(StorageTester& tester) {
  using Clock = std::chrono::steady_clock;
  Version number = 1;
  PartitionStorage& partition = tester.partition();
  const Clock::time_point began = Clock::now();
  const auto written = start_batch(partition, number);
  require(!tester.wait(written).error, "an apply has failed");
  const Clock::duration batch_time = Clock::now() - began;
  tester.crash();
  const bool has_survived = require_whole_batch(tester, "a crash after `apply` has left a part of the batch");
  // If `apply` writes nothing before a sync, a crash inside the call cannot show more.
  if (!has_survived || !tester.subject().can_crash_during_calls()) return;

  constexpr int kCrashes = 8;
  for (int crash = 0; crash < kCrashes; ++crash) {
    {
      BatchWriter writer(tester.partition(), number);
      writer.await_last_batch();
      std::this_thread::sleep_for(batch_time * crash / kCrashes);  // spreads the crashes; any moment must be safe
      require(tester.subject().crash(), "the subject has no crashes");
    }
    tester.reopen();
    require_whole_batch(tester,
                        "a crash inside `apply` has left a part of the batch. Write the changes and the state in one "
                        "transaction. If the subject's `crash` is not atomic, `can_crash_during_calls` must be false");
  }
}

}  // namespace

std::span<const StorageCheck> torn_batch_checks() {
  static constexpr StorageCheck kChecks[] = {
      {"a crash inside or after apply leaves a whole batch or none", StorageCheck::Needs::crashes,
       run_body<crash_tears_no_batch>},
  };
  return kChecks;
}

}  // namespace dht::testing::checks
