#include <algorithm>

#include "../close_keys.h"
#include "storage_tester.h"

namespace dht::testing::checks {
namespace {

/// Puts the entries numbered `first` to `last` - 1.
void fill(StorageTester& tester, PartitionStorage& partition, std::uint64_t first, std::uint64_t last,
          Model* model = nullptr) {
  while (first < last) {
    std::vector<std::string> keys;
    std::vector<StorageChange> changes;
    const std::uint64_t end = std::min(last, first + 100);
    for (std::uint64_t i = first; i < end; ++i)
      keys.push_back(numbered_key(i));
    for (std::uint64_t i = first; i < end; ++i)
      changes.push_back(put_change(keys[i - first], "12345678", i + 1));
    tester.apply(partition, changes);
    if (model != nullptr) apply_to_model(*model, changes);
    first = end;
  }
}

void erase_numbers(StorageTester& tester, PartitionStorage& partition, std::uint64_t first, std::uint64_t last) {
  for (; first < last; ++first)
    tester.erase(partition, numbered_key(first));
}

void scan_gives_all(StorageTester& tester) {
  PartitionStorage& partition = tester.partition();
  Model model;
  fill(tester, partition, 0, 1000, &model);
  for (const std::size_t max_bytes : {std::size_t{300}, std::size_t{5000}, std::size_t{10'000'000}})
    require(tester.contents(partition, max_bytes) == model, "a scan does not give all entries");
}

void filtered_scan_gives_all(StorageTester& tester) {
  PartitionStorage& partition = tester.partition();
  fill(tester, partition, 0, 500);
  for (int i = 0; i < 20; ++i)
    tester.put(partition, "wanted/" + std::to_string(i), "value");
  for (const ScanFilter filter : {ScanFilter{"wanted/", true}, ScanFilter{"wanted/", false}}) {
    std::set<std::string> keys;
    for (ScanCursor at = 0; at != kScanEnd;) {
      const StorageScanResult scanned = tester.wait(start<StorageScanResult>(
          [&](StorageScanHandler later) { return partition.scan_filtered(at, 300, filter, std::move(later)); }));
      require(!scanned.error && scanned.chunk.next > at, "a filtered scan fails, or makes no progress");
      for (const ScannedEntry& found : scanned.chunk.entries) {
        if (!found.key.starts_with(filter.prefix)) continue;
        require(!filter.with_values || found.entry.value == "value", "a filtered scan lacks a value that it needs");
        keys.insert(found.key);
      }
      at = scanned.chunk.next;
    }
    require(keys.size() == 20, "a filtered scan does not give all entries with its prefix");
  }
}

void chunk_keeps_its_size(StorageTester& tester) {
  PartitionStorage& partition = tester.partition();
  fill(tester, partition, 0, 500);
  require(tester.scan(partition, 0, 1'000'000).entries.size() == 500, "a chunk with room for all is not of all");
  require(tester.scan(partition, 0, 1'000'000).next == kScanEnd, "a chunk of all does not say that it is the last");
  for (ScanCursor at = 0; at != kScanEnd;) {
    const ScanChunk chunk = tester.scan(partition, at, 1000);
    std::size_t bytes = 0;
    for (const ScannedEntry& scanned : chunk.entries)
      bytes += scanned.key.size() + scanned.entry.value.size();
    require(bytes < 3000, "a chunk is much larger than it was to be");
    at = chunk.next;
  }
}

void chunk_has_an_entry(StorageTester& tester) {
  PartitionStorage& partition = tester.partition();
  Model model;
  fill(tester, partition, 0, 60, &model);
  Model seen;
  for (ScanCursor at = 0; at != kScanEnd;) {
    ScanChunk chunk = tester.scan(partition, at, 0);
    require(!chunk.entries.empty() || chunk.next == kScanEnd, "a chunk has no entry, though some are left");
    at = chunk.next;
    for (ScannedEntry& scanned : chunk.entries)
      seen[scanned.key] = scanned.entry;
  }
  require(seen == model, "a scan in chunks of one entry does not give all");
}

void empty_partition_ends_scan(StorageTester& tester) {
  PartitionStorage& partition = tester.partition();
  const ScanChunk chunk = tester.scan(partition, 0, 1000);
  require(chunk.entries.empty() && chunk.next == kScanEnd, "a scan of nothing gives something");
  fill(tester, partition, 0, 10);
  require(tester.scan(partition, kScanEnd, 1000).entries.empty(), "a scan from the end gives entries");
}

/// Scans while other entries are added or erased. Entries 0 to 599 stay, so the scan must find them.
void scan_under_changes(StorageTester& tester, bool grows) {
  PartitionStorage& partition = tester.partition();
  Model steady;
  fill(tester, partition, 0, 600, &steady);
  if (!grows) fill(tester, partition, 10'000, 14'000);
  std::uint64_t step = 0;
  Model seen;
  for (ScanCursor at = 0; at != kScanEnd; ++step) {
    ScanChunk chunk = tester.scan(partition, at, 1500);
    at = chunk.next;
    for (ScannedEntry& scanned : chunk.entries)
      seen[scanned.key] = scanned.entry;
    if (step >= 80) continue;
    if (grows) {
      fill(tester, partition, 10'000 + step * 50, 10'000 + step * 50 + 50);
    } else {
      erase_numbers(tester, partition, 10'000 + step * 50, 10'000 + step * 50 + 50);
    }
  }
  for (const auto& [key, entry] : steady) {
    const auto found = seen.find(key);
    require(found != seen.end(), "a scan has left out an entry that was there all the time");
    require(found->second == entry, "a scan gave another version than there was");
  }
}

void scan_while_it_grows(StorageTester& tester) { scan_under_changes(tester, true); }
void scan_while_it_shrinks(StorageTester& tester) { scan_under_changes(tester, false); }

void scan_while_entries_change(StorageTester& tester) {
  PartitionStorage& partition = tester.partition();
  Model model;
  fill(tester, partition, 0, 300, &model);
  std::map<std::string, Version> seen;
  std::mt19937_64 random(5);
  for (ScanCursor at = 0; at != kScanEnd;) {
    // The change is made while the scan is under way.
    const auto scanned = start_scan(partition, at, 1000);
    const std::string key = numbered_key(random() % 300);
    const StorageChange change = put_change(key, "changed", 1000);
    const auto written = start_apply(partition, {&change, 1});
    const StorageScanResult chunk = tester.wait(scanned);
    require(!chunk.error && !tester.wait(written).error, "a scan or an apply has failed");
    at = chunk.chunk.next;
    for (const ScannedEntry& entry : chunk.chunk.entries) {
      require(entry.entry.version == 1000 || entry.entry.version == model.at(entry.key).version,
              "a scan gave a version that never was");
      seen[entry.key] = entry.entry.version;
    }
  }
  require(seen.size() == 300, "a scan has left out an entry that was changed meanwhile");
}

void kept_cursors_stay_good(StorageTester& tester) {
  PartitionStorage& partition = tester.partition();
  Model model;
  fill(tester, partition, 0, 500, &model);
  std::vector<ScanCursor> cursors;
  std::vector<Model> rests;  // the entries from each cursor to the end
  for (ScanCursor at = 0; at != kScanEnd;) {
    cursors.push_back(at);
    rests.emplace_back();
    const ScanChunk chunk = tester.scan(partition, at, 2000);
    for (Model& rest : rests) {
      for (const ScannedEntry& scanned : chunk.entries)
        rest[scanned.key] = scanned.entry;
    }
    at = chunk.next;
  }
  fill(tester, partition, 20'000, 23'000);
  erase_numbers(tester, partition, 20'000, 23'000);
  for (std::size_t i = 0; i < cursors.size(); ++i) {
    Model rest;
    for (ScanCursor at = cursors[i]; at != kScanEnd;) {
      const ScanChunk chunk = tester.scan(partition, at, 2000);
      for (const ScannedEntry& scanned : chunk.entries)
        rest[scanned.key] = scanned.entry;
      at = chunk.next;
    }
    for (const auto& [key, entry] : rests[i])
      require(rest.contains(key), "from an old cursor an entry is missing that is still there");
  }
}

/// A partition with a seed of its own gives its entries in the order of their positions, also after a restart.
void scan_follows_positions(StorageTester& tester) {
  constexpr std::uint64_t kSeed = 0xfedc'ba98'7654'3211U;
  const auto open = [&tester] { return tester.storage().open({kCluster, 7}, {.scan_seed = kSeed}); };
  const auto check_order = [&tester](PartitionStorage& of, ScanCursor from) {
    std::size_t count = 0;
    for (ScanCursor at = from; at != kScanEnd;) {
      const ScanChunk chunk = tester.scan(of, at, 500);
      require(std::ranges::is_sorted(chunk.entries, {}, &ScannedEntry::at), "a chunk is not sorted by position");
      for (const ScannedEntry& scanned : chunk.entries) {
        require(scanned.at == scan_position(kSeed, scanned.key), "an entry is not at its position");
        require(at <= scanned.at && scanned.at < chunk.next,
                "an entry is not in the chunk that its position belongs to");
        ++count;
      }
      at = chunk.next;
    }
    return count;
  };
  std::unique_ptr<PartitionStorage> partition = open();
  fill(tester, *partition, 0, 300);
  require(check_order(*partition, 0) == 300, "a scan does not give all entries");
  const ScanCursor middle = scan_position(kSeed, numbered_key(17));
  const std::size_t rest = check_order(*partition, middle);
  if (!partition->is_durable()) return;
  tester.sync(*partition);
  partition.reset();
  tester.reopen();
  partition = open();
  require(check_order(*partition, middle) == rest, "a cursor means something else after a restart");
}

/// Two copies are compared by a digest of their entries in scan order, so that order must not depend on their past.
void scan_ignores_order_of_insertion(StorageTester& tester) {
  constexpr std::uint64_t kSeed = 0x1234'5678'9abc'def1U;
  std::vector<std::string> candidates;
  for (int i = 0; i < 20'000; ++i)
    candidates.push_back("close/" + std::to_string(i));
  std::vector<std::string> keys = close_keys(kSeed, candidates, 20);
  const auto open_with_keys = [&](PartitionId id) {
    std::unique_ptr<PartitionStorage> partition = tester.storage().open({kCluster, id}, {.scan_seed = kSeed});
    for (const std::string& key : keys)
      tester.put(*partition, key, "value");
    return partition;
  };
  const std::unique_ptr<PartitionStorage> forwards = open_with_keys(7);
  std::ranges::reverse(keys);
  const std::unique_ptr<PartitionStorage> backwards = open_with_keys(8);

  const auto scanned_keys = [&tester](PartitionStorage& partition) {
    std::vector<std::string> scanned;
    for (ScanCursor at = 0; at != kScanEnd;) {
      const ScanChunk chunk = tester.scan(partition, at, 5000);
      require(std::ranges::is_sorted(chunk.entries, {}, &ScannedEntry::at),
              "keys with close positions are not sorted by position");
      for (const ScannedEntry& found : chunk.entries)
        scanned.push_back(found.key);
      at = chunk.next;
    }
    return scanned;
  };
  const auto compare = [&] {
    require(scanned_keys(*forwards) == scanned_keys(*backwards), "a scan depends on the order of insertion");
  };
  compare();
  fill(tester, *forwards, 0, 400);
  fill(tester, *backwards, 200, 400);
  fill(tester, *backwards, 0, 200);
  compare();
}

}  // namespace

std::span<const StorageCheck> scan_checks() {
  using enum StorageCheck::Needs;
  static constexpr StorageCheck kChecks[] = {
      {"a scan gives all entries, whatever the size of its chunks", nothing, run_body<scan_gives_all>},
      {"a filtered scan gives all entries that it asks for", nothing, run_body<filtered_scan_gives_all>},
      {"a chunk of a scan ends soon after max_bytes", nothing, run_body<chunk_keeps_its_size>},
      {"a chunk of a scan has at least one entry where one is left", nothing, run_body<chunk_has_an_entry>},
      {"a scan of nothing, or from the end, gives nothing", nothing, run_body<empty_partition_ends_scan>},
      {"a scan gives what stays while entries are added", nothing, run_body<scan_while_it_grows>},
      {"a scan gives what stays while entries are erased", nothing, run_body<scan_while_it_shrinks>},
      {"a scan gives every entry while some are changed", nothing, run_body<scan_while_entries_change>},
      {"a cursor stays good while the partition grows and shrinks", nothing, run_body<kept_cursors_stay_good>},
      {"entries come in the order of scan_position", nothing, run_body<scan_follows_positions>},
      {"a scan does not depend on the order of insertion", nothing, run_body<scan_ignores_order_of_insertion>},
  };
  return kChecks;
}

}  // namespace dht::testing::checks
