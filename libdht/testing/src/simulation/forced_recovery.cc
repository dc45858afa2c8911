#include "forced_recovery.h"

#include <algorithm>
#include <optional>

#include "agreement/quorum.h"

namespace dht::testing::simulation {
namespace {

using namespace std::chrono_literals;

constexpr Duration kBetweenAttempts = 200ms;
constexpr int kTries = 200;
constexpr unsigned kGivenUpPercent = 25;
/// Many missing members come back in groups, so that runs of large clusters stay short.
constexpr std::size_t kMostGroups = 12;

}  // namespace

bool ForcedRecovery::run() {
  run_for(dice_.any_scale(1ms, 5s));
  std::vector<std::size_t> missing = draw_missing();
  if (missing.empty() || !findings_.empty()) return false;
  trace_.line("fault: {} members are missing, and the others no majority", missing.size());
  for (const std::size_t place : missing)
    lifecycle_.crash(place, dice_.percent(50) ? MemoryNetwork::Crash::process : MemoryNetwork::Crash::machine);
  run_for(dice_.any_scale(1ms, 3s));
  for (int attempt = 0; attempt < kTries && !has_quorum() && findings_.empty(); ++attempt) {
    operator_.guide_lost();
    operator_.recover_if_lost();
    run_for(kBetweenAttempts);
  }
  const std::size_t group_size = 1 + missing.size() / kMostGroups;
  while (!missing.empty() && findings_.empty()) {
    if (missing.size() % group_size == 0) {
      run_for(dice_.any_scale(1ms, 3s));
      if (dice_.percent(kGivenUpPercent)) operator_.give_up_dead();
    }
    const std::size_t at = dice_.below(missing.size());
    // A supervisor may have started the process already.
    if (!world_.is_running(missing[at])) {
      trace_.line("{} comes back", world_.name(missing[at]));
      lifecycle_.restart(missing[at]);
      // Tell the node where the recovered cluster is: otherwise a majority of such nodes goes on as the old cluster.
      const std::optional<std::size_t> recovered = world_.leader();
      if (recovered && world_.standing(missing[at]) == Standing::member) lifecycle_.guide(missing[at], *recovered);
    }
    missing.erase(missing.begin() + static_cast<std::ptrdiff_t>(at));
  }
  return true;
}

std::vector<std::size_t> ForcedRecovery::draw_missing() {
  const ClusterMapPtr map = world_.newest_map();
  std::vector<std::size_t> members = world_.running();
  std::erase_if(members, [&](std::size_t place) { return !map || !world_.is_at_home(place); });
  // Only the other nodes know what an old directory lacks, so they must not crash.
  const auto has_forgotten = [this](std::size_t place) { return world_.has_old_directory(place); };
  if (members.size() < 2 || std::any_of(members.begin(), members.end(), has_forgotten) || !are_known(*map)) return {};
  std::set<NodeId> survivors;
  while (!members.empty()) {
    const std::size_t at = dice_.below(members.size());
    std::set<NodeId> more = survivors;
    more.insert(world_.id(members[at]));
    if (agreement::is_quorum(*map, more)) break;
    survivors = std::move(more);
    members.erase(members.begin() + static_cast<std::ptrdiff_t>(at));
    if (dice_.percent(50)) break;
  }
  const bool is_known =
      std::any_of(survivors.begin(), survivors.end(), [&](NodeId id) { return map->find(id) != nullptr; });
  return is_known ? members : std::vector<std::size_t>{};
}

bool ForcedRecovery::are_known(const ClusterMap& map) {
  for (std::size_t place = 0; place < world_.size(); ++place) {
    const NodeRecord* const record = map.find(world_.id(place));
    if (record != nullptr && record->address != world_.cluster().address(place)) return false;
  }
  return true;
}

bool ForcedRecovery::has_quorum() {
  const ClusterMapPtr map = world_.newest_map();
  return !map || agreement::is_quorum(*map, world_.running_ids());
}

void ForcedRecovery::run_for(Duration time) {
  world_.cluster().run_until([this] { return !findings_.empty(); }, time);
}

}  // namespace dht::testing::simulation
