// Checks of entries that expire: the storage keeps their ends, and finds those that end first.
#include <algorithm>
#include <tuple>

#include "storage_tester.h"

namespace dht::testing::checks {
namespace {

constexpr std::uint64_t kNever = PartitionStorage::kNeverExpires;

StorageChange expiring(std::string_view key, std::uint64_t expires_at_ms, Version version = 1, ClusterId copy_of = {}) {
  StorageChange change = put_change(key, "value", version, copy_of);
  change.expires_at_ms = expires_at_ms;
  return change;
}

void end_is_kept(StorageTester& tester) {
  PartitionStorage& partition = tester.partition();
  const std::array changes{expiring("a", 70, 3), expiring("b", 80, 4, ClusterId{9}), put_change("c", "value", 5)};
  tester.apply(partition, changes);
  Model model;
  apply_to_model(model, changes);
  tester.require_shows(partition, model);
  require(tester.get_version(partition, "b").value_or(StoredEntry{}).expires_at_ms == 80,
          "get_version does not give the end of an entry");
}

void earliest_come_first(StorageTester& tester) {
  PartitionStorage& partition = tester.partition();
  require(tester.expired(partition, kNever - 1).empty(), "an empty partition has expired entries");
  const std::array changes{expiring("late", 300), expiring("early", 100), expiring("middle", 200),
                           put_change("never", "value", 1)};
  tester.apply(partition, changes);
  require(partition.next_expiry_ms() <= 100, "an entry ends before the time that the storage names");
  require(tester.expired(partition, 99).empty(), "an entry has expired before its end");
  require(tester.expired(partition, 200) == std::vector<std::string>{"early", "middle"},
          "the expired entries are not those that ended, in the order of their ends");
  require(tester.expired(partition, kNever - 1, 1) == std::vector<std::string>{"early"},
          "a limit for expired entries is not kept");
}

void changed_ends_count(StorageTester& tester) {
  PartitionStorage& partition = tester.partition();
  const std::array changes{expiring("erased", 10), expiring("renewed", 20), expiring("kept for ever", 30)};
  tester.apply(partition, changes);
  const std::array later{erase_change("erased"), expiring("renewed", 500, 2), put_change("kept for ever", "v", 2)};
  tester.apply(partition, later);
  require(tester.expired(partition, 499).empty(), "an entry expires at an end that it no longer has");
  require(tester.expired(partition, 500) == std::vector<std::string>{"renewed"}, "an entry misses its new end");
  tester.drop(partition);
  require(tester.expired(partition, kNever - 1).empty(), "an entry expires after it was dropped");
}

void refused_batch_leaves_ends(StorageTester& tester) {
  PartitionStorage& partition = tester.partition();
  const std::array first{expiring("a", 10), expiring("b", 20)};
  tester.apply(partition, first);
  const std::string long_key(kMaxKeyBytes + 1, 'k');
  const std::array bad{expiring("a", 99, 2), erase_change("b"), expiring("c", 5), put_change(long_key, "", 2)};
  if (!tester.refuses(partition, bad)) return;
  require(tester.expired(partition, 50) == std::vector<std::string>{"a", "b"},
          "a batch that was refused has changed when entries end");
}

void random_ends(StorageTester& tester) {
  PartitionStorage& partition = tester.partition();
  std::mt19937_64 random(99);
  Model model;
  for (Version round = 1; round <= 300; ++round) {
    std::vector<std::string> keys;
    for (std::uint64_t count = 1 + random() % 6; count > 0; --count)
      keys.push_back(numbered_key(random() % 80));
    std::vector<StorageChange> changes;
    for (const std::string& key : keys) {
      const std::uint64_t kind = random() % 4;
      changes.push_back(kind == 0   ? erase_change(key)
                        : kind == 1 ? put_change(key, "value", round)
                                    : expiring(key, 1 + random() % 50, round));
    }
    tester.apply(partition, changes);
    apply_to_model(model, changes);
    const std::uint64_t up_to_ms = random() % 55;
    std::vector<std::string> expected;
    for (const auto& [key, entry] : model) {
      if (entry.expires_at_ms == 0) continue;
      require(partition.next_expiry_ms() <= entry.expires_at_ms,
              "an entry ends before the time that the storage names");
      if (entry.expires_at_ms <= up_to_ms) expected.push_back(key);
    }
    const std::vector<std::string> found = tester.expired(partition, up_to_ms);
    require(std::ranges::is_sorted(found, {}, [&](const std::string& key) { return model.at(key).expires_at_ms; }),
            "the expired entries are not in the order of their ends");
    require(std::ranges::is_permutation(found, expected), "the expired entries are not those that ended");
  }
  tester.require_shows(partition, model);
}

void ends_survive_restart(StorageTester& tester) {
  const std::array changes{expiring("a", 10), expiring("b", 20)};
  tester.apply(tester.partition(), changes);
  tester.sync(tester.partition());
  tester.reopen();
  require(tester.partition().next_expiry_ms() <= 10, "after a restart the storage does not know that an entry ends");
  require(tester.expired(tester.partition(), 15) == std::vector<std::string>{"a"},
          "after a restart an expired entry is not found");
}

}  // namespace

std::span<const StorageCheck> expiry_checks() {
  using enum StorageCheck::Needs;
  static constexpr StorageCheck kChecks[] = {
      {"an entry keeps the time of its end", nothing, run_body<end_is_kept>},
      {"expired entries are found, the earliest first", nothing, run_body<earliest_come_first>},
      {"only the newest end of an entry counts", nothing, run_body<changed_ends_count>},
      {"a batch that is refused changes no end", nothing, run_body<refused_batch_leaves_ends>},
      {"after changes at random the expired entries are exact", nothing, run_body<random_ends>},
      {"expired entries are found after a restart", durable, run_body<ends_survive_restart>},
  };
  return kChecks;
}

}  // namespace dht::testing::checks
