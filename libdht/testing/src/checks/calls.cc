// Checks of calls that are under way together, and of partitions that are closed before their calls complete.
#include <atomic>
#include <chrono>

#include "storage_tester.h"

namespace dht::testing::checks {
namespace {

void many_calls_complete(StorageTester& tester) {
  PartitionStorage& partition = tester.partition();
  for (std::uint64_t i = 0; i < 100; ++i)
    tester.put(partition, numbered_key(i), "old", 1);
  std::vector<AnswerOf<StorageWriteResult>> written;
  std::vector<AnswerOf<StorageReadResult>> read;
  std::vector<AnswerOf<StorageScanResult>> scanned;
  for (std::uint64_t i = 0; i < 100; ++i) {
    const std::string key = numbered_key(i);
    const StorageChange change = put_change(key, "new", 2);
    read.push_back(start_get(partition, key));
    written.push_back(start_apply(partition, {&change, 1}));
    if (i % 10 == 0) scanned.push_back(start_scan(partition, 0, 1000));
    if (i % 10 == 5) written.push_back(start_sync(partition, i % 20 == 5 ? SyncPurpose::answer : SyncPurpose::role));
  }
  for (const auto& answer : written)
    require(!tester.wait(answer).error, "a write has failed");
  for (const auto& answer : scanned)
    require(!tester.wait(answer).error, "a scan has failed");
  for (const auto& answer : read) {
    const StorageReadResult result = tester.wait(answer);
    require(!result.error && result.entry, "a get has failed");
    require(*result.entry == entry_of("old", 1) || *result.entry == entry_of("new", 2), "a get gave what never was");
  }
  for (std::uint64_t i = 0; i < 100; ++i)
    require(tester.get(partition, numbered_key(i)) == entry_of("new", 2), "a write that was complete is not seen");
  for (const auto& answer : written)
    static_cast<void>(answer->result());  // ends the check if a second result has come
}

void writes_keep_their_order(StorageTester& tester) {
  PartitionStorage& partition = tester.partition();
  std::vector<AnswerOf<StorageWriteResult>> written;
  for (Version version = 1; version <= 100; ++version) {
    if (version % 33 == 0) written.push_back(start_drop(partition));
    const std::string own = "from " + std::to_string(version);
    const std::string number = std::to_string(version);
    const std::array changes{put_change("k", number, version), put_change(own, "x", version)};
    written.push_back(start_apply(partition, changes, number));
  }
  for (const auto& answer : written)
    require(!tester.wait(answer).error, "a write has failed");
  require(tester.get(partition, "k") == entry_of("100", 100), "writes under way have changed their order");
  require(!tester.get(partition, "from 98") && tester.get(partition, "from 99"),
          "a drop has changed its place among the writes");
  require(partition.statistics().entries == 3, "after writes under way the statistics are wrong");
  if (partition.is_durable()) require(partition.state() == "100", "the state is not that of the last apply");
}

void syncs_complete(StorageTester& tester) {
  PartitionStorage& partition = tester.partition();
  tester.sync(partition, SyncPurpose::answer);
  tester.sync(partition, SyncPurpose::role);
  for (int round = 0; round < 5; ++round) {
    std::vector<AnswerOf<StorageWriteResult>> synced;
    for (int i = 0; i < 20; ++i) {
      const StorageChange change = put_change("k", "v", 1);
      static_cast<void>(tester.try_apply(partition, {&change, 1}));
      synced.push_back(start_sync(partition, i % 2 == 0 ? SyncPurpose::role : SyncPurpose::answer));
      synced.push_back(start_sync(tester.partition(static_cast<PartitionId>(i % 4))));
    }
    for (const auto& answer : synced)
      require(!tester.wait(answer).error, "a sync has failed");
  }
}

/// Counts handlers and their calls.
struct Trace {
  std::atomic<int> alive = 0;
  std::atomic<int> called = 0;
};

class TracedHandler {
 public:
  explicit TracedHandler(std::shared_ptr<Trace> trace) : trace_(std::move(trace)) { ++trace_->alive; }
  TracedHandler(TracedHandler&& other) noexcept : trace_(other.trace_) { ++trace_->alive; }
  TracedHandler& operator=(TracedHandler&&) = delete;
  ~TracedHandler() { --trace_->alive; }
  template <typename Result>
  void operator()(Result) {
    ++trace_->called;
  }

 private:
  std::shared_ptr<Trace> trace_;
};

void destroyed_partition_drops_calls(StorageTester& tester) {
  for (PartitionId round = 0; round < 20; ++round) {
    PartitionStorage& partition = tester.partition(round);
    for (std::uint64_t i = 0; i < 50; ++i)
      tester.put(partition, numbered_key(i), "value", 1);
    const auto trace = std::make_shared<Trace>();
    for (std::uint64_t i = 0; i < 10; ++i) {
      const std::string key = numbered_key(i);
      const StorageChange change = put_change(key, "new", 2);
      static_cast<void>(partition.get(key, TracedHandler(trace)));
      static_cast<void>(partition.scan(0, 100, TracedHandler(trace)));
      static_cast<void>(partition.apply({&change, 1}, "state", TracedHandler(trace)));
      static_cast<void>(partition.sync(SyncPurpose::role, TracedHandler(trace)));
    }
    static_cast<void>(partition.drop(TracedHandler(trace)));
    tester.close(round);
    const int called = trace->called;
    require(trace->alive == 0, "a destroyed partition has kept a handler");
    // These calls take time, in which a wrongly kept handler would be called.
    tester.put(tester.partition(round + 100), "k", "v");
    tester.sync(tester.partition(round + 100));
    require(trace->called == called, "a destroyed partition has called a handler");
  }
}

/// A handler that is running when its partition is destroyed.
struct Visit {
  std::atomic<bool> has_begun = false;
  std::atomic<bool> may_end = false;
  std::atomic<bool> has_ended = false;
};

void destroyed_partition_waits_for_a_running_handler(StorageTester& tester) {
  // A destructor that does not wait returns within this time, and the check fails.
  constexpr std::chrono::milliseconds kVisit{20};
  PartitionStorage& partition = tester.partition();
  tester.put(partition, "k", "v");
  const auto visit = std::make_shared<Visit>();
  const auto synced = partition.sync(SyncPurpose::role, [visit, kVisit](StorageWriteResult) {
    visit->has_begun = true;
    while (!visit->may_end)
      std::this_thread::yield();
    std::this_thread::sleep_for(kVisit);
    visit->has_ended = true;
  });
  if (synced) return;  // this storage syncs inline and calls no handler
  require(tester.subject().run_until([&] { return visit->has_begun.load(); }), "a sync has not completed");
  visit->may_end = true;
  tester.close();
  require(visit->has_ended, "a partition was destroyed while one of its handlers was running");
}

void reopened_while_calls_were_under_way(StorageTester& tester) {
  Model model;
  for (int round = 0; round < 30; ++round) {
    PartitionStorage& partition = tester.partition();
    const Model before = tester.contents(partition);
    const std::string key = numbered_key(static_cast<std::uint64_t>(round));
    const StorageChange change = put_change(key, "value", 1);
    const auto written = start_apply(partition, {&change, 1});
    const bool was_complete = written->is_there();
    static_cast<void>(start_get(partition, key));
    tester.close();
    if (!tester.storage().is_durable()) continue;
    const Model after = tester.contents(tester.partition());
    model = before;
    apply_to_model(model, {&change, 1});
    require(after == model || (!was_complete && after == before), "a partition is not as it was left");
    tester.require_shows(tester.partition(), after);
  }
}

void threads_use_partitions_in_parallel(StorageTester& tester) {
  constexpr PartitionId kThreads = 4;
  std::array<std::optional<std::string>, kThreads> wrong;
  for (PartitionId id = 0; id < kThreads; ++id)
    static_cast<void>(tester.partition(id));
  std::vector<std::thread> threads;
  for (PartitionId id = 0; id < kThreads; ++id) {
    threads.emplace_back([&tester, &wrong, id] {
      wrong[id] = failure_of([&] {
        StorageTester own(tester.subject());
        PartitionStorage& partition = own.partition(id + kThreads);
        Model model;
        std::mt19937_64 random(id);
        for (Version round = 1; round < 300; ++round) {
          const std::string key = numbered_key(random() % 50);
          const StorageChange change = random() % 4 == 0 ? erase_change(key) : put_change(key, key, round);
          own.apply(partition, {&change, 1});
          apply_to_model(model, {&change, 1});
          if (round % 50 == 0) own.sync(partition);
          if (round % 100 == 0) own.require_shows(partition, model);
        }
      });
    });
  }
  for (std::thread& thread : threads)
    thread.join();
  for (const std::optional<std::string>& sentence : wrong)
    require(!sentence, "while other threads use their partitions, " + sentence.value_or(""));
}

}  // namespace

std::span<const StorageCheck> call_checks() {
  using enum StorageCheck::Needs;
  static constexpr StorageCheck kChecks[] = {
      {"many calls under way complete, each once", nothing, run_body<many_calls_complete>},
      {"writes under way keep their order", nothing, run_body<writes_keep_their_order>},
      {"several syncs under way complete, each once", nothing, run_body<syncs_complete>},
      {"a destroyed partition drops the calls under way uncalled", nothing, run_body<destroyed_partition_drops_calls>},
      {"a partition opened again is as it was left, or empty", nothing, run_body<reopened_while_calls_were_under_way>},
      {"several threads use partitions in parallel", threads, run_body<threads_use_partitions_in_parallel>},
      {"a destroyed partition waits for a handler that is running", threads,
       run_body<destroyed_partition_waits_for_a_running_handler>},
  };
  return kChecks;
}

}  // namespace dht::testing::checks
