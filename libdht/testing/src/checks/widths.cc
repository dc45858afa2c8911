// Checks that a storage cuts nothing off: numbers need 64 bits, and a state can be large.
#include <algorithm>

#include "storage_tester.h"

namespace dht::testing::checks {
namespace {

/// Neither a double nor a signed integer holds this number.
constexpr std::uint64_t kWideNumber = 0xfedc'ba98'7654'3211U;

void wide_fields_are_kept(StorageTester& tester) {
  // Rounding, or a cut to 32 bits, changes the order of these times.
  constexpr std::uint64_t kLateMs = std::uint64_t{1} << 60U;
  const StoredEntry early{Value("1"), kWideNumber, ClusterId{kWideNumber + 2}, kLateMs - 1};
  const StoredEntry late{Value("2"), kWideNumber / 2 + 1, ClusterId{~std::uint64_t{0}}, kLateMs + 1};
  const auto verify = [&] {
    PartitionStorage& partition = tester.partition();
    for (const std::optional<StoredEntry>& found :
         {tester.get(partition, "early"), tester.get_version(partition, "early")}) {
      require(found.has_value(), "an entry with large numbers is missing");
      require(found->version == early.version, "`version` has lost some of its 64 bits");
      require(found->copy_of == early.copy_of, "`copy_of` has lost some of its 64 bits");
      require(found->expires_at_ms == early.expires_at_ms, "`expires_at_ms` has lost some of its 64 bits");
    }
    tester.require_shows(partition, {{"early", early}, {"late", late}});
    require(partition.next_expiry_ms() <= early.expires_at_ms, "`next_expiry_ms` is after the earliest expiry");
    require(tester.expired(partition, kLateMs) == std::vector<std::string>{"early"},
            "`scan_expired` does not compare all 64 bits of an expiry");
  };
  tester.apply(tester.partition(), std::array{put_of("late", late), put_of("early", early)});
  verify();
  if (!tester.storage().is_durable()) return;
  tester.sync(tester.partition());
  tester.reopen();
  verify();
}

void wide_cluster_ids_are_kept(StorageTester& tester) {
  const std::vector<StoredPartitionId> ids{{ClusterId{kWideNumber & 0xffff'ffffU}, 16'383},
                                           {ClusterId{kWideNumber << 1U >> 1U}, 16'383},
                                           {ClusterId{kWideNumber}, 16'383},
                                           {ClusterId{kWideNumber + 1}, 16'383}};
  for (const auto& [cluster, id] : ids) {
    PartitionStorage& partition = tester.partition(id, cluster);
    require(!tester.get(partition, "k"), "two clusters whose ids differ in a few of their 64 bits share a partition");
    tester.put(partition, "k", "v");
    tester.sync(partition);
    tester.close(id, cluster);
  }
  if (!tester.storage().is_durable()) return;
  tester.reopen();
  require(std::ranges::is_permutation(tester.storage().stored(), ids),
          "`stored` does not return all 64 bits of each cluster id");
}

void large_states_are_kept(StorageTester& tester) {
  std::string state(std::size_t{1} << 20U, '\0');
  for (std::size_t at = 0; at < state.size(); at += 97)
    state[at] = static_cast<char>(at);
  for (const ClusterId cluster : {kNodeRecord.cluster, kCluster}) {
    tester.apply(tester.partition(0, cluster), {}, state);
    require(tester.partition(0, cluster).state() == state, "a state of 1 MiB is cut off or changed");
    tester.sync(tester.partition(0, cluster));
    tester.reopen();
    require(tester.partition(0, cluster).state() == state, "a state of 1 MiB is cut off or changed by a restart");
  }
}

}  // namespace

std::span<const StorageCheck> width_checks() {
  using enum StorageCheck::Needs;
  static constexpr StorageCheck kChecks[] = {
      {"the numbers of an entry keep 64 bits", nothing, run_body<wide_fields_are_kept>},
      {"a cluster id keeps 64 bits", nothing, run_body<wide_cluster_ids_are_kept>},
      {"a state of 1 MiB is kept", durable, run_body<large_states_are_kept>},
  };
  return kChecks;
}

}  // namespace dht::testing::checks
