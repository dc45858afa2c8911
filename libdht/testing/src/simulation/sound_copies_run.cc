#include "sound_copies_run.h"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "../close_keys.h"
#include "dice.h"
#include "findings.h"
#include "trace.h"

namespace dht::testing::simulation {
namespace {

class SoundCopiesRun {
 public:
  explicit SoundCopiesRun(const SimulationOptions& options)
      : dice_((options.seed * 11) + 5), cluster_(draw_cluster(options)), trace_(options.trace, cluster_.timeline()) {}

  SimulationReport run() {
    for (std::size_t i = 0; i < cluster_.size(); ++i)
      members_.push_back(i);
    choose_keys();
    for (std::size_t stages = dice_.between(2, 3); stages > 0 && findings_.empty(); --stages) {
      write();
      move_copies();
      verify();
    }
    SimulationReport report = findings_.report();
    report.virtual_time = cluster_.timeline().now().since_start;
    report.operations = writes_;
    return report;
  }

 private:
  static constexpr std::chrono::milliseconds kLease{500};

  ClusterOptions draw_cluster(const SimulationOptions& options) {
    ClusterOptions drawn{.nodes = dice_.between(std::size_t{2}, 3), .seed = dice_.roll(), .durable = dice_.percent(25)};
    drawn.node = {.partitions = 4, .replicas = dice_.percent(50) ? 2U : 3U};
    drawn.node.lease = kLease;
    drawn.partitioner = options.partitioner;
    drawn.on_new_process = [of_user = options.on_new_process](const NewProcess& process) {
      return of_user ? of_user(process) : nullptr;
    };
    return drawn;
  }

  /// With enough other keys, the index of the memory storage splits and merges its leaves.
  void choose_keys() {
    constexpr std::size_t kCandidates = 4000;
    std::vector<std::string> candidates;
    candidates.reserve(kCandidates);
    for (std::size_t i = 0; i < kCandidates; ++i)
      candidates.push_back(fmt::format("{{close}}{}", i));
    keys_ = close_keys(cluster_.node(0).map()->settings.scan_seed, candidates, 20);
    if (dice_.percent(30)) keys_.insert(keys_.end(), candidates.begin(), candidates.begin() + 400);
  }

  void write() {
    const unsigned put_percent = dice_.percent(70) ? 90 : 20;
    for (std::size_t left = 2 * keys_.size(); left > 0; --left) {
      Table& table = cluster_.table(dice_.pick(members_));
      const std::string& key = dice_.pick(keys_);
      if (dice_.percent(put_percent)) {
        table.put(key, "value");
      } else {
        table.erase(key);
      }
      ++writes_;
    }
  }

  /// A new copy gets its entries in scan order, and the older copies have got them in the order of the writes.
  void move_copies() {
    if (members_.size() > 3) {
      const std::size_t leaver = dice_.pick(members_);
      trace_.line("node{} leaves", leaver);
      std::erase(members_, leaver);
      finish(cluster_.leave_for_good(leaver));
      cluster_.stop(leaver);
    } else {
      const std::size_t joiner = cluster_.add_node();
      trace_.line("node{} joins", joiner);
      finish(cluster_.join(joiner, dice_.pick(members_)));
      members_.push_back(joiner);
    }
    await("health", [](const NodeStatus& status) {
      return status.ready && status.moving == 0 && status.healthy == status.map->partitions.size();
    });
  }

  void verify() {
    const ScrubRequest request = cluster_.node(dice_.pick(members_)).verify();
    await("the scrub", [&](const NodeStatus& status) { return status.scrub.completed >= request; });
    cluster_.run_for(kLease);
    const NodeStatus status = cluster_.node(dice_.pick(members_)).status();
    if (!status.copy_faults.empty())
      findings_.add("sound copies are equal", describe(status.copy_faults.front(), *status.map));
  }

  void finish(const PendingStatus& request) {
    await("a request", [&](const NodeStatus& /*status*/) { return request.is_done(); });
    if (request.is_done() && request.status()) findings_.add({Ending::stall, "progress", request.status().message, {}});
  }

  /// Waits until the condition holds for the status of each member.
  template <typename Condition>
  void await(std::string_view what, const Condition& condition) {
    const auto holds_for = [&](std::size_t member) { return condition(cluster_.node(member).status()); };
    const Instant limit = cluster_.timeline().now() + kLease * 200;
    while (findings_.empty() && !std::ranges::all_of(members_, holds_for)) {
      if (cluster_.timeline().now() > limit)
        findings_.add({Ending::stall, "progress", fmt::format("the wait for {} does not end", what), {}});
      cluster_.run_for(kLease / 4);
    }
  }

  Dice dice_;
  Findings findings_;
  std::vector<std::size_t> members_;
  std::vector<std::string> keys_;
  std::size_t writes_ = 0;
  Cluster cluster_;
  const Trace trace_;
};

}  // namespace

SimulationReport simulate_sound_copies(const SimulationOptions& options) { return SoundCopiesRun(options).run(); }

}  // namespace dht::testing::simulation
