// Checks of `scan_unread`, which finds the entries that a full cluster may evict. A storage may note reads or ignore
// them. In both cases an entry that nobody reads must be found.
#include <memory>
#include <set>
#include <string>

#include "storage_tester.h"

namespace dht::testing::checks {
namespace {

constexpr std::uint64_t kKeys = 200;

std::unique_ptr<PartitionStorage> open_noting(StorageTester& tester) {
  auto partition = tester.storage().open({kCluster, 0}, {.scan_seed = 7, .notes_reads = true});
  for (std::uint64_t i = 0; i < kKeys; ++i)
    tester.put(*partition, numbered_key(i), "value");
  return partition;
}

/// Makes so many passes that no earlier use counts.
void forget_uses(StorageTester& tester, PartitionStorage& partition) {
  for (unsigned pass = 1; pass < PartitionStorage::kMostPassesWithoutUse; ++pass)
    tester.unread(partition);
}

void unread_are_found(StorageTester& tester) {
  const auto partition = open_noting(tester);
  std::set<std::string> all;
  for (std::uint64_t i = 0; i < kKeys; ++i)
    all.insert(numbered_key(i));
  for (int i = 0; i < 100; ++i)
    tester.get(*partition, numbered_key(0));
  forget_uses(tester, *partition);
  require(tester.unread(*partition) == all, "entries that nobody has used are missing");
  require(tester.unread(*partition) == all, "entries that nobody has used are missing in the next pass");
}

void reads_count_once(StorageTester& tester) {
  const auto partition = open_noting(tester);
  forget_uses(tester, *partition);
  for (std::uint64_t i = 0; i < kKeys; i += 2)
    tester.get(*partition, numbered_key(i));
  tester.put(*partition, numbered_key(0), "a longer value, which needs another block of memory", 2);
  const std::set<std::string> first = tester.unread(*partition);
  const bool notes_reads = !first.contains(numbered_key(2));
  for (std::uint64_t i = 0; i < kKeys; ++i) {
    require(first.contains(numbered_key(i)) == (i % 2 == 1 || !notes_reads),
            "an entry is unread although it was read, or the reverse");
  }
  require(tester.unread(*partition).size() >= kKeys - 1, "one read protects an entry for more than one pass");
}

void other_calls_do_not_count(StorageTester& tester) {
  const auto partition = open_noting(tester);
  forget_uses(tester, *partition);
  tester.contents(*partition);
  tester.get_version(*partition, numbered_key(1));
  require(tester.unread(*partition).size() == kKeys, "a scan or a read of a version counts as a read");
}

}  // namespace

std::span<const StorageCheck> eviction_checks() {
  using enum StorageCheck::Needs;
  static constexpr StorageCheck kChecks[] = {
      {"entries that nobody has read are found in every pass", nothing, run_body<unread_are_found>},
      {"a read protects an entry for one pass, also if its value changes", nothing, run_body<reads_count_once>},
      {"scans and reads of versions protect no entry", nothing, run_body<other_calls_do_not_count>},
  };
  return kChecks;
}

}  // namespace dht::testing::checks
