// Slow disks: no call blocks until the disk is ready, and waiting calls keep their order.
#include <array>
#include <atomic>
#include <mutex>
#include <thread>
#include <vector>

#include "damaged_files.h"
#include "trial.h"

namespace dht::testing {
namespace {

using Action = FaultFileSystem::Action;

/// Writes entries to a file and opens the storage again, so that none of them is in memory.
void fill_and_forget(Trial& trial, int entries) {
  trial.open();
  {
    const auto partition = trial.partition();
    for (int i = 0; i < entries; ++i)
      REQUIRE_FALSE(put(*partition, "key " + std::to_string(i), std::string(100, 'v')));
    REQUIRE(trial.rocks().Flush({}).ok());
  }
  trial.close();
  trial.open();
}

TEST_CASE("a get from memory completes inline, and a get from disk later") {
  Trial trial;
  fill_and_forget(trial, 1000);
  const auto partition = trial.partition();
  trial.files().hold(Action::read, ".sst");
  std::promise<StorageReadResult> later;
  CHECK_FALSE(partition->get("key 7", [&](StorageReadResult read) { later.set_value(std::move(read)); }));
  trial.files().release();
  const StorageReadResult read = later.get_future().get();
  REQUIRE(read.entry);
  CHECK(read.entry->value.view() == std::string(100, 'v'));
  CHECK(partition->get("key 7", nullptr)->entry);
  REQUIRE_FALSE(put(*partition, "new", "w"));
  CHECK(partition->get("new", nullptr)->entry->value.view() == "w");
}

TEST_CASE("replaced entries are read in parallel, and a crash leaves a prefix with all that was synced") {
  constexpr PartitionId kPartitions = 4;
  constexpr unsigned kWrites = 200;
  const auto key_of = [](unsigned write, unsigned part) { return std::to_string(write % 70 * 2 + part); };
  for (unsigned crash_after = 10; crash_after <= kWrites; crash_after += 38) {
    std::array<std::atomic<unsigned>, kPartitions> synced{};
    Trial trial;
    trial.open();
    for (PartitionId id = 0; id < kPartitions; ++id) {
      const auto partition = trial.partition(id);
      for (int key = 0; key < 140; ++key)
        REQUIRE_FALSE(put(*partition, std::to_string(key), std::string(2000, 'v'), "0"));
    }
    REQUIRE(trial.rocks().Flush({}).ok());
    trial.close();
    trial.open();
    std::vector<std::unique_ptr<PartitionStorage>> partitions;
    for (PartitionId id = 0; id < kPartitions; ++id)
      partitions.push_back(trial.partition(id));
    trial.files().hold(Action::read, ".sst");
    for (unsigned write = 1; write <= kWrites; ++write) {
      const std::string value = std::to_string(write), first = key_of(write, 0), second = key_of(write, 1);
      const std::array<StorageChange, 2> changes{
          {{.key = first, .value = value, .version = 2}, {.key = second, .value = value, .version = 2}}};
      for (PartitionId id = 0; id < kPartitions; ++id) {
        partitions[id]->apply(changes, value, [](StorageWriteResult) {});
        partitions[id]->sync(SyncPurpose::answer, [&most = synced[id], write](StorageWriteResult result) {
          for (unsigned seen = most; !result.error && seen < write && !most.compare_exchange_weak(seen, write);) {
          }
        });
      }
    }
    require_eventually([&] { return trial.files().is_holding(kPartitions + 1); });
    trial.files().release();
    require_eventually([&] { return synced[0] >= crash_after; });
    trial.files().freeze();
    partitions.clear();
    trial.crash(true);

    trial.open();
    for (PartitionId id = 0; id < kPartitions; ++id) {
      const auto partition = trial.partition(id);
      const auto kept = std::stoul(std::string(partition->state()));
      CHECK(kept >= synced[id]);
      std::map<std::string, std::string> expected;
      for (unsigned write = 1; write <= kept; ++write)
        expected[key_of(write, 0)] = expected[key_of(write, 1)] = std::to_string(write);
      for (int key = 0; key < 140; ++key) {
        const auto& [name, value] = *expected.try_emplace(std::to_string(key), 2000, 'v').first;
        REQUIRE(get(*partition, name).entry->value.view() == value);
      }
      CHECK(partition->statistics().entries == 140);
    }
  }
}

TEST_CASE("writes that wait for the disk keep their order, and syncs come after them") {
  Trial trial;
  fill_and_forget(trial, 1000);
  const auto partition = trial.partition();
  trial.files().hold(Action::read, ".sst");
  std::vector<int> order;
  std::mutex mutex;
  const auto note = [&](int number) {
    return [&, number](StorageWriteResult written) {
      const std::lock_guard lock(mutex);
      order.push_back(written.error ? -1 : number);
    };
  };
  const auto put_later = [&](int number, std::string_view key, std::string_view value) {
    const StorageChange change{StorageChange::Kind::put, key, value, 1, {}};
    CHECK_FALSE(partition->apply({&change, 1}, std::to_string(number), note(number)));
  };
  put_later(1, "key 5", "1");
  put_later(2, "key 5", "2");
  CHECK_FALSE(partition->sync(SyncPurpose::role, note(3)));
  CHECK(partition->statistics().entries == 1000);
  CHECK(partition->state().empty());
  put_later(4, "quite new", "4");
  CHECK_FALSE(partition->drop(note(5)));
  put_later(6, "last", "6");
  trial.files().release();
  REQUIRE_FALSE(sync(*partition));
  const std::lock_guard lock(mutex);
  std::erase(order, 3);  // the sync runs in another thread, and may complete after later writes
  CHECK(order == std::vector<int>{1, 2, 4, 5, 6});
  CHECK(partition->statistics() == StorageStatistics{1, 5});
  CHECK(partition->state() == "6");
}

TEST_CASE("destroying a partition does not wait for its calls that wait for the disk") {
  Trial trial;
  fill_and_forget(trial, 1000);
  auto partition = trial.partition();
  trial.files().hold(Action::read, ".sst");
  const StorageChange change{StorageChange::Kind::put, "key 5", "new", 1, {}};
  const auto never = [](auto) { CHECK(false); };
  CHECK_FALSE(partition->get("key 7", never));
  CHECK_FALSE(partition->scan(0, 100, never));
  CHECK_FALSE(partition->apply({&change, 1}, {}, never));
  CHECK_FALSE(partition->sync(SyncPurpose::role, never));
  partition.reset();
  partition = trial.partition();
  CHECK(partition->statistics().entries == 1000);
  trial.files().release();
  const StorageReadResult read = get(*partition, "key 5");
  REQUIRE(read.entry);
  CHECK(read.entry->value.view() == std::string(100, 'v'));
}

TEST_CASE("a write whose version was read before by get_version() need not read the disk") {
  Trial trial;
  fill_and_forget(trial, 1000);
  const auto partition = trial.partition();
  const StorageStatistics before = partition->statistics();
  const StorageReadResult read = await<StorageReadResult>(
      [&](StorageReadHandler later) { return partition->get_version("key 5", std::move(later)); });
  REQUIRE(read.entry);
  CHECK(read.entry->value.size() == 0);
  const StorageChange change{StorageChange::Kind::put, "key 5", "new", 1, {}};
  CHECK(partition->apply({&change, 1}, {}, nullptr));
  CHECK(partition->statistics() == StorageStatistics{1000, before.bytes - 97});
}

TEST_CASE("a version that was read before the partition was dropped is not used afterwards") {
  Trial trial;
  fill_and_forget(trial, 1000);
  const auto partition = trial.partition();
  trial.files().hold(Action::read, ".sst");
  std::promise<StorageReadResult> later;
  CHECK_FALSE(partition->get_version("key 5", [&](StorageReadResult read) { later.set_value(std::move(read)); }));
  while (!trial.files().is_holding())
    std::this_thread::yield();
  CHECK(partition->drop(nullptr));
  trial.files().release();
  CHECK(later.get_future().get().entry);  // from before the drop
  REQUIRE_FALSE(put(*partition, "key 5", "new"));
  CHECK(partition->statistics() == StorageStatistics{1, 8});
}

TEST_CASE("writes that wait for a flush complete later and in order, and do not delay syncs of other partitions") {
  Trial trial;
  trial.tuning.write_buffer_bytes = std::size_t{64} << 10;
  trial.open();
  const auto partition = trial.partition();
  const auto other = trial.partition(1);
  trial.files().hold(Action::write, ".sst");
  // A write may also complete later because another thread is writing a batch. So any of them may be inline or not.
  std::atomic<int> done = 0;
  std::atomic<int> last_later = -1;
  std::atomic<int> wrong = 0;
  for (int i = 0; i < 600; ++i) {
    const std::string key = "key " + std::to_string(i);
    const std::string value(1000, 'v');
    const StorageChange change{StorageChange::Kind::put, key, value, 1, {}};
    const auto written = partition->apply({&change, 1}, std::to_string(i), [&, number = i](StorageWriteResult result) {
      if (result.error || last_later.exchange(number) >= number) ++wrong;
      ++done;
    });
    if (written) ++(written->error ? wrong : done);
  }
  while (done < 20)
    std::this_thread::yield();
  CHECK_FALSE(sync(*other));  // no write of this partition waits
  CHECK(done < 600);
  trial.files().release();
  REQUIRE_FALSE(sync(*partition));
  CHECK(wrong == 0);
  CHECK(done == 600);
  CHECK(partition->statistics().entries == 600);
  CHECK(partition->state() == "599");
}

TEST_CASE("one sync of the log serves all waiting calls") {
  Trial trial;
  trial.open();
  const auto partition = trial.partition();
  REQUIRE_FALSE(put(*partition, "k", "v"));
  trial.files().hold(Action::sync, ".log");
  std::atomic<int> done = 0;
  const auto count = [&](StorageWriteResult) { ++done; };
  CHECK_FALSE(partition->sync(SyncPurpose::role, count));
  while (!trial.files().is_holding())
    std::this_thread::yield();
  const std::uint64_t before = trial.files().syncs();
  for (int i = 0; i < 50; ++i) {
    REQUIRE_FALSE(put(*partition, "k", "v"));
    CHECK_FALSE(partition->sync(SyncPurpose::answer, count));
  }
  CHECK(done == 0);
  trial.files().release();
  while (done < 51)
    std::this_thread::yield();
  CHECK(trial.files().syncs() <= before + 2);
  // Nothing was written since, so there is nothing to wait for.
  CHECK(partition->sync(SyncPurpose::role, nullptr));
}

TEST_CASE("without syncs for answers, a sync for an answer completes inline, and a sync for a role does not") {
  Trial trial;
  trial.options.sync_answers = false;
  trial.open();
  const auto partition = trial.partition();
  REQUIRE_FALSE(put(*partition, "k", "v"));
  CHECK(partition->sync(SyncPurpose::answer, nullptr));
  trial.files().hold(Action::sync, ".log");
  std::promise<void> done;
  CHECK_FALSE(partition->sync(SyncPurpose::role, [&](StorageWriteResult) { done.set_value(); }));
  trial.files().release();
  done.get_future().get();
}

}  // namespace
}  // namespace dht::testing
