#include "difference_run.h"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "dice.h"
#include "findings.h"
#include "key_partitions.h"
#include "trace.h"

namespace dht::testing::simulation {
namespace {

class DifferenceRun {
 public:
  explicit DifferenceRun(const SimulationOptions& options)
      : dice_(options.seed * 7 + 3),
        partitions_(options.partitioner),
        cluster_(draw_cluster(options)),
        trace_(options.trace, cluster_.timeline()) {}

  SimulationReport run() {
    for (std::size_t i = 0; i < cluster_.size(); ++i)
      members_.push_back(i);
    await_health();
    falsify();
    verify();
    for (std::size_t faults = dice_.between(2, 6); faults > 0 && findings_.empty(); --faults) {
      inject_fault();
      await_health();
      use_for(dice_.any_scale(kLease / 10, kLease * 3));
    }
    if (findings_.empty()) judge_disks();
    if (findings_.empty()) replace_disk();
    SimulationReport report = findings_.report();
    report.virtual_time = cluster_.timeline().now().since_start;
    report.operations = reads_;
    return report;
  }

 private:
  static constexpr std::chrono::milliseconds kLease{500};
  static constexpr int kMostLeases = 200;
  static constexpr std::string_view kRight = "right";
  static constexpr std::string_view kWrong = "wrong";

  ClusterOptions draw_cluster(const SimulationOptions& options) {
    ClusterOptions drawn{.nodes = dice_.between(std::size_t{3}, 5), .seed = dice_.roll(), .durable = true};
    // With many partitions the list in a CopyFault is cut.
    drawn.node = {.partitions = dice_.percent(15) ? 64U : 8U, .replicas = 3};
    drawn.node.lease = kLease;
    drawn.node.min_copies = dice_.percent(50) ? 2 : 1;
    drawn.sync_delay_max = std::chrono::milliseconds(dice_.below(5));
    drawn.partitioner = options.partitioner;
    drawn.on_new_process = [this, sink = options.trace, of_user = options.on_new_process](const NewProcess& process) {
      process.options.log = [place = process.node, trace = Trace(sink, process.scheduler.timeline())](
                                LogLevel, std::string_view line) { trace.line("log of node{}: {}", place, line); };
      const auto kept = of_user ? of_user(process) : nullptr;
      return std::make_shared<std::vector<std::shared_ptr<void>>>(std::vector{kept, partitions_.learn_from(process)});
    };
    return drawn;
  }

  Instant now() { return cluster_.timeline().now(); }
  NodeStatus any_status() { return cluster_.node(dice_.pick(members_)).status(); }

  /// Changes values on the disk of one member, and leaves their versions as they are.
  void falsify() {
    const ClusterMapPtr map = cluster_.node(0).map();
    culprit_ = dice_.pick(members_);
    culprit_id_ = cluster_.node(culprit_).id();
    const std::size_t wanted = dice_.percent(30) ? 1 : map->partitions.size();
    for (int i = 0; keys_.size() < wanted && i < 1000; ++i) {
      const std::string key = fmt::format("{{{}}}", i);
      const PartitionId partition = partitions_.of(key);
      if (map->partitions[partition].is_held_by(culprit_id_) && keys_.emplace(partition, key).second)
        cluster_.table(0).put(key, std::string(kRight));
    }
    trace_.line("fault: node{} gets wrong values in {} partitions; writes: {}", culprit_, keys_.size(), has_writes_);
    findings_.record(Cause::faulty_memory);
    cluster_.stop(culprit_);
    auto entries = cluster_.disk(culprit_).entries();
    ManualScheduler scheduler(cluster_.timeline(), 1);
    const auto storage = cluster_.disk(culprit_).open(scheduler, {});
    for (const auto& [partition, key] : keys_) {
      const auto stored = storage->open({map->table(), partition}, {.scan_seed = map->settings.scan_seed});
      const StorageChange change{
          .key = key, .value = kWrong, .version = entries[{map->table(), partition}][key].version};
      static_cast<void>(stored->apply({&change, 1}, stored->state(), nullptr));
    }
    cluster_.restart(culprit_);
    await_health();
  }

  /// Reads have gone on for a while, so that the wrong copy has grants when the scrub finds it.
  void verify() {
    use_for(kLease);
    const ScrubRequest request = cluster_.node(dice_.pick(members_)).verify();
    await("the scrub", [&](const NodeStatus& status) { return status.scrub.completed >= request; });
    use_for(kLease * 3);
    // The member may have lost a partition in its restart, and the scrub compares no old copies.
    const ClusterMapPtr map = any_status().map;
    std::erase_if(keys_, [&](const auto& item) { return !map->partitions[item.first].is_held_by(culprit_id_); });
    trace_.line("the difference is known");
    is_detected_ = true;
    known_since_ = now();
  }

  void inject_fault() {
    const std::size_t victim = dice_.percent(30) ? culprit_ : dice_.pick(members_);
    const Duration duration = dice_.any_scale(kLease / 10, kLease * 8);
    failed_.clear();
    switch (dice_.below(8)) {
      case 0:
        return restart({victim}, duration);
      case 1:
        return restart(members_, duration);
      case 2:
        return pause(victim, duration);
      case 3:
        return drain(victim, duration);
      case 4:
        return join(cluster_.add_node());
      case 5:
        return leave(victim);
      case 6:
        return drain_several(duration);
      default:
        if (has_writes_) cluster_.node(victim).verify();
    }
  }

  void note_failure(std::size_t victim) {
    findings_.record(Cause::absent_copies);
    failed_.insert(cluster_.node(victim).id());
  }

  void restart(const std::vector<std::size_t>& victims, Duration downtime) {
    for (const std::size_t victim : victims) {
      trace_.line("fault: node{} crashes", victim);
      note_failure(victim);
      cluster_.crash(victim, dice_.percent(50) ? MemoryNetwork::Crash::process : MemoryNetwork::Crash::machine);
    }
    use_for(downtime);
    for (const std::size_t victim : victims)
      cluster_.restart(victim);
  }

  void pause(std::size_t victim, Duration duration) {
    trace_.line("fault: node{} pauses", victim);
    note_failure(victim);
    cluster_.pause(victim);
    use_for(duration);
    cluster_.resume(victim);
  }

  void drain(std::size_t victim, Duration downtime) {
    trace_.line("node{} drains", victim);
    finish(cluster_.step_aside(victim));
    restart({victim}, downtime);
  }

  /// The wrong copy may be the only one that runs, so clients may read it. But no other copy may inherit its values.
  void drain_several(Duration downtime) {
    std::vector<std::size_t> victims = members_;
    if (dice_.percent(50)) std::erase_if(victims, [this](std::size_t) { return dice_.percent(50); });
    findings_.record(Cause::absent_copies);
    known_since_.reset();
    std::vector<std::pair<std::size_t, PendingStatus>> drains;
    for (const std::size_t victim : victims) {
      trace_.line("node{} drains", victim);
      drains.emplace_back(victim, cluster_.step_aside(victim));
      use_for(dice_.any_scale(kLease / 100, kLease / 2));
      for (const auto& [member, request] : drains) {
        if (request.is_done() && cluster_.is_running(member)) cluster_.stop(member);
      }
    }
    use_for(kLease / 4);
    for (const std::size_t victim : victims) {
      if (cluster_.is_running(victim)) cluster_.stop(victim);
    }
    use_for(downtime);
    for (const std::size_t victim : victims) {
      trace_.line("node{} starts", victim);
      cluster_.restart(victim);
      use_for(dice_.any_scale(kLease / 100, kLease * 2));
    }
    await_health();
    use_for(kLease);
    known_since_ = now();
  }

  void join(std::size_t place) {
    trace_.line("node{} joins", place);
    finish(cluster_.join(place, dice_.pick(members_)));
    members_.push_back(place);
  }

  void leave(std::size_t victim) {
    if (victim == culprit_ || members_.size() == 3) return;
    trace_.line("node{} leaves", victim);
    std::erase(members_, victim);
    finish(cluster_.leave_for_good(victim));
    cluster_.stop(victim);
  }

  void finish(const PendingStatus& request) {
    await("a request", [&](const NodeStatus&) { return request.is_done(); });
    if (request.is_done() && request.status())
      findings_.add({Ending::stall, "differences block nothing", request.status().message, {}});
  }

  void await_health() {
    await("health", [this](const NodeStatus& status) {
      return status.ready && status.members.size() == members_.size() && status.moving == 0 &&
             status.healthy == status.map->partitions.size();
    });
  }

  /// Waits until the condition holds for the status of each member.
  template <typename Condition>
  void await(std::string_view what, const Condition& condition) {
    const auto holds_for = [&](std::size_t member) { return condition(cluster_.node(member).status()); };
    for (int steps = 0; findings_.empty() && !std::ranges::all_of(members_, holds_for); ++steps) {
      if (steps == kMostLeases * 4)
        findings_.add({Ending::stall, "differences block nothing", fmt::format("the wait for {} is in vain", what),
                       to_string(*any_status().map)});
      use_for(kLease / 4);
    }
  }

  void use_for(Duration duration) {
    const auto observe = [this] {
      note_failovers();
      if (trace_.is_on()) trace_faults();
      return false;
    };
    for (const Instant end = now() + duration; now() < end && findings_.empty();) {
      for (const std::size_t member : members_) {
        if (cluster_.is_running(member) && !cluster_.is_paused(member) && !keys_.empty()) use(member);
      }
      cluster_.run_until(observe, dice_.between(Duration(kLease / 50), kLease / 10));
    }
  }

  void trace_faults() {
    if (!cluster_.is_running(members_.front())) return;
    const NodeStatus status = cluster_.node(members_.front()).status();
    std::string text = "primaries:";
    for (const PartitionRecord& record : status.map->partitions)
      text += " " + status.map->find(record.primary)->name;
    for (const CopyFault& fault : status.copy_faults)
      text += "\n" + describe(fault, *status.map);
    if (std::exchange(traced_, text) != text) trace_.line("{}", text);
  }

  void use(std::size_t member) {
    const auto& [partition, key] = *std::next(keys_.begin(), static_cast<std::ptrdiff_t>(dice_.below(keys_.size())));
    if (has_writes_ && dice_.percent(50))
      return static_cast<void>(cluster_.table(member).put(key + "neighbour", "", [](std::error_code, const auto&) {}));
    ++reads_;
    cluster_.table(member).get(key, [this, member, partition = partition, began = now(), was_detected = is_detected_](
                                        std::error_code error, const std::optional<Entry>& entry) {
      if (error || (entry && entry->value.view() == kRight)) return;
      if (!was_detected) return findings_.excuse(Excuse::undetected_wrong_value);
      const auto takeover = took_over_at_.find(partition);
      const bool follows_takeover = takeover != took_over_at_.end() && began < takeover->second + kLease;
      if (!known_since_ || began < *known_since_ || follows_takeover)
        return findings_.excuse(Excuse::known_wrong_value);
      findings_.add("no wrong value", fmt::format("node{} reads a wrong value of partition {}", member, partition));
    });
  }

  /// The wrong copy takes over from a failed primary if it is ahead. Without writes, only the end of the scrub can
  /// cause that, if all members lose what they have not synced.
  void note_failovers() {
    if (!cluster_.is_running(culprit_)) return;
    const ClusterMapPtr map = cluster_.node(culprit_).map();
    const ClusterMapPtr before = std::exchange(culprit_map_, map);
    if (!before || before == map || before->table() != map->table()) return;
    if (!has_writes_ && failed_.size() < 2) return;
    for (const auto& [partition, key] : keys_) {
      const bool has_failed = failed_.contains(before->partitions[partition].primary);
      if (has_failed && map->partitions[partition].primary == culprit_id_) took_over_at_[partition] = now();
    }
  }

  void judge_disks() {
    use_for(kLease * 3);
    const NodeStatus status = any_status();
    bool has_wrong_copy = false;
    for (const std::size_t member : members_) {
      auto entries = cluster_.disk(member).entries();
      for (const auto& [partition, key] : keys_) {
        if (!status.map->partitions[partition].is_held_by(cluster_.node(member).id())) continue;
        if (entries[{status.map->table(), partition}][key].value.view() == kRight) continue;
        has_wrong_copy = true;
        if (member != culprit_)
          findings_.add("no wrong value", fmt::format("node{} has copied the wrong partition {}", member, partition));
      }
    }
    if (has_wrong_copy && !std::ranges::contains(status.copy_faults, culprit_id_, &CopyFault::outlier))
      findings_.add("a difference stays listed", fmt::format("the status does not name node{}", culprit_));
  }

  void replace_disk() {
    trace_.line("node{} gets a new disk", culprit_);
    std::erase(members_, culprit_);
    cluster_.stop(culprit_);
    cluster_.disk(culprit_).wipe();
    use_for(kLease * 4);
    cluster_.restart(culprit_);
    join(culprit_);
    await_health();
    await("an empty list of faults", [](const NodeStatus& status) { return status.copy_faults.empty(); });
    if (keys_.empty()) return;
    const std::uint64_t before = cluster_.backup_reads();
    await("a read at a backup", [&](const NodeStatus&) { return cluster_.backup_reads() > before; });
  }

  Dice dice_;
  const bool has_writes_ = dice_.percent(50);
  // Handlers in `cluster_` use the next three.
  Findings findings_;
  std::optional<Instant> known_since_;
  std::map<PartitionId, Instant> took_over_at_;
  std::map<PartitionId, std::string> keys_;  ///< the keys with a wrong value
  std::vector<std::size_t> members_;
  std::set<NodeId> failed_;   ///< the members that the present fault has hit
  bool is_detected_ = false;  ///< the first scrub has found the difference
  std::size_t culprit_ = 0;
  NodeId culprit_id_;
  ClusterMapPtr culprit_map_;
  std::size_t reads_ = 0;
  std::string traced_;
  KeyPartitions partitions_;
  Cluster cluster_;
  const Trace trace_;
};

}  // namespace

SimulationReport simulate_difference(const SimulationOptions& options) { return DifferenceRun(options).run(); }

}  // namespace dht::testing::simulation
