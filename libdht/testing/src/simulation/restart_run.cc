#include "restart_run.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include <fmt/format.h>

#include <dht/collections.h>
#include <dht/testing/cluster.h>

#include "../cluster/memory_member_files.h"
#include "dice.h"
#include "findings.h"
#include "map/node_roles.h"
#include "trace.h"
#include "trees/tiny_pages.h"

namespace dht::testing::simulation {
namespace {

class RestartRun {
 public:
  explicit RestartRun(const SimulationOptions& options)
      : dice_((options.seed * 5) + 3),
        has_disks_(dice_.percent(40)),
        has_seeds_(dice_.percent(50)),
        loses_files_(dice_.percent(25)),
        grows_(has_disks_ && has_seeds_ && dice_.percent(30)),
        grows_in_memory_(grows_ && dice_.percent(40)),
        count_(grows_ || dice_.percent(60) ? 3 : 4),
        cluster_({.nodes = 0,
                  .seed = dice_.roll(),
                  .node = {.partitions = 8},
                  .network = {.latency_max = dice_.any_scale(std::chrono::milliseconds(1), kLease / 50)},
                  .durable = has_disks_,
                  .on_new_process =
                      [this, seed = options.seed](const NewProcess& process) {
                        use_tiny_pages(process, seed);
                        prepare(process);
                        return nullptr;
                      },
                  .partitioner = options.partitioner}),
        trace_(options.trace, cluster_.timeline()) {}

  SimulationReport run() {
    trace_.line("restarts: {} nodes {}, {} seeds{}", count_, has_disks_ ? "with disks" : "in memory",
                has_seeds_ ? "with" : "without", grows_ ? ", which grow from one" : "");
    if (grows_) {
      grow();
    } else {
      form();
    }
    for (std::size_t events = grows_ ? 0 : dice_.between(3, 16); events > 0 && goes_on(); --events) {
      cause_event();
      pass(dice_.any_scale(kLease / 100, 8 * kLease));
    }
    heal();
    if (findings_.empty()) read_all();
    // The nodes log while they end, and the trace is destroyed before them.
    for (std::size_t i = 0; i < cluster_.size(); ++i) {
      if (cluster_.is_running(i)) cluster_.stop(i);
    }
    SimulationReport report = findings_.report();
    report.virtual_time = now().since_start;
    report.operations = writes_.size();
    report.fingerprint = first_.value ^ static_cast<std::uint64_t>(report.virtual_time.count());
    return report;
  }

 private:
  static constexpr Duration kLease = std::chrono::seconds(1);
  static constexpr Duration kWriteInterval = std::chrono::milliseconds(400);
  /// A join that has lost its leader ends only after its timeout.
  static constexpr Duration kHealingTime = std::chrono::minutes(3);
  /// A member looks for other clusters every ten seconds, and each member decides by itself.
  static constexpr Duration kDetectionTime = std::chrono::seconds(40);
  static constexpr std::size_t kSeeds = 3;
  static constexpr std::size_t kWritesPerSet = 5;
  /// With tiny pages these make a tree.
  static constexpr std::array<std::string_view, 12> kMembers{"January",   "February", "March",    "April",
                                                             "May",       "June",     "July",     "August",
                                                             "September", "October",  "November", "December"};

  /// What the run knows about one address.
  struct Place {
    Instant started_at{};
    /// Since when the process, or the disk, has been in the first table. Empty while it is not.
    std::optional<Instant> holds_since{};
    std::set<std::size_t> fellows{};  ///< the addresses that its member file must have
    bool has_lost_file = false;
  };
  struct Write {
    std::string key{};
    ClusterId table{};
    bool may_be_lost = false;
    bool is_set = false;
  };

  Instant now() { return cluster_.timeline().now(); }
  bool goes_on() { return findings_.empty() && !has_ended_ && tables_.size() == 1; }
  bool is_awake(std::size_t i) { return i < cluster_.size() && cluster_.is_running(i) && !cluster_.is_paused(i); }
  bool serves(std::size_t i) { return is_awake(i) && cluster_.node(i).is_ready(); }
  ClusterId table_of(std::size_t i) { return cluster_.node(i).map()->table(); }

  void prepare(const NewProcess& process) {
    files_.give_to(process);
    places_[process.node].started_at = now();
    if (has_seeds_ && (!grows_ || first_)) process.options.join = "node0:9876,node1:9876,node2:9876";
    if (grows_in_memory_ && process.node != 0) process.parts.storage = make_memory_storage();
    process.options.log = [this, i = process.node](LogLevel, std::string_view line) {
      trace_.line("node{}: {}", i, line);
    };
  }

  // The first table

  void form() {
    for (std::size_t i = 0; i < kSeeds; ++i) {
      cluster_.add_node();
      if (!has_seeds_ && i != 0) join(i, 0);
    }
    if (!cluster_.run_until([this] { return is_healthy(kSeeds); }, kHealingTime)) return stall("no cluster forms");
    first_ = table_of(0);
    pass(kLease);
  }

  void join(std::size_t i, std::size_t host) {
    trace_.line("node{} is told to join node{}", i, host);
    if (const Status status = cluster_.join_and_wait(i, host)) stall("a join fails: " + status.message);
  }

  /// A single node on disk is restarted with seed addresses, and two new nodes start before or after it.
  void grow() {
    cluster_.add_node();
    first_ = table_of(0);
    pass(2 * kLease);
    end(0, MemoryNetwork::Crash::process);
    const bool is_late = dice_.percent(70);
    if (!is_late) start(0);
    if (is_late && grows_in_memory_) findings_.record(Cause::lone_disk);
    cluster_.add_node();
    cluster_.add_node();
    pass(dice_.between(kLease, 25 * kLease));
  }

  // Events

  void cause_event() {
    const std::size_t i = dice_.below(count_);
    if (i == cluster_.size()) return add_spare();
    if (!cluster_.is_running(i)) {
      if (loses_files_ && dice_.percent(40)) lose_file(i);
      if (has_disks_ && dice_.percent(25)) wipe(i);
      return start(i);
    }
    if (cluster_.is_paused(i) && dice_.percent(70)) {
      trace_.line("node{} wakes", i);
      return cluster_.resume(i);
    }
    if (is_awake(i) && dice_.percent(20)) {
      trace_.line("node{} pauses", i);
      return cluster_.pause(i);
    }
    if (is_awake(i) && dice_.percent(50)) return terminate(i);
    end(i, dice_.percent(75) ? MemoryNetwork::Crash::process : MemoryNetwork::Crash::machine);
  }

  /// The fourth node comes later, so that a stopped member may not know it.
  void add_spare() {
    const auto is_host = [this](std::size_t i) { return serves(i) && table_of(i) == first_; };
    std::size_t host = 0;
    while (host < kSeeds && !is_host(host))
      ++host;
    if (host == kSeeds) return;
    trace_.line("node{} starts for the first time", kSeeds);
    cluster_.add_node();
    if (has_seeds_) return;
    // Until its join it is a table of its own, which no client uses.
    const Status status = cluster_.join_and_wait(kSeeds, host);
    if (table_of(kSeeds) == first_) return;
    trace_.line("node{} has not joined: {}", kSeeds, status.message);
    cluster_.stop(kSeeds);
    count_ = kSeeds;
  }

  void start(std::size_t i) {
    trace_.line("node{} starts", i);
    cluster_.restart(i);
  }

  /// As SIGTERM does. An impatient service manager kills the process.
  void terminate(std::size_t i) {
    trace_.line("node{} gets SIGTERM", i);
    const PendingStatus asked = has_disks_ ? cluster_.step_aside(i) : cluster_.leave_for_good(i);
    run_until([&] { return asked.is_done(); }, 10 * kLease);
    const bool has_handed_over = asked.is_done() && !asked.status() && asked.status().message.empty();
    if (!has_handed_over) return end(i, MemoryNetwork::Crash::process);
    cluster_.stop(i);
    note_end(i);
  }

  void end(std::size_t i, MemoryNetwork::Crash kind) {
    trace_.line("node{} is killed{}", i, kind == MemoryNetwork::Crash::machine ? " with its machine" : "");
    if (!has_disks_ && places_[i].holds_since && !is_healthy(kSeeds)) allow_losses();
    has_killed_ = true;
    cluster_.crash(i, kind);
    note_end(i);
  }

  void note_end(std::size_t i) {
    if (has_disks_) return;
    places_[i].holds_since.reset();
    has_ended_ = std::ranges::none_of(places_, [](const auto& item) { return item.second.holds_since.has_value(); });
    if (has_ended_) allow_losses();
  }

  void lose_file(std::size_t i) {
    trace_.line("node{} loses its member file", i);
    files_.text_of(i).reset();
    places_[i].fellows.clear();
    places_[i].has_lost_file = true;
  }

  /// One disk of a run, because the loss of a second one may need an operator's force.
  void wipe(std::size_t i) {
    if (has_wiped_ || !has_minimum_of_two_) return;
    has_wiped_ = true;
    trace_.line("node{} loses its disk", i);
    cluster_.disk(i).wipe();
    places_[i].holds_since.reset();
  }

  void allow_losses() {
    findings_.record(Cause::lost_copies);
    for (Write& write : writes_)
      write.may_be_lost = true;
    ++loss_count_;
  }

  // Observations

  /// True if at least `least` members serve the same table, which has all its copies and no other member.
  bool is_healthy(std::size_t least) {
    std::size_t members = 0;
    for (std::size_t i = 0; i < cluster_.size(); ++i) {
      if (!cluster_.is_running(i) || (first_ && table_of(i) != first_)) continue;
      if (!serves(i)) return false;
      const ClusterMapPtr map = cluster_.node(i).map();
      const auto is_whole = [](const PartitionRecord& record) { return record.holders() == kDefaultReplicas; };
      const auto runs = [this](const NodeRecord& node) { return serves(place_of(node)) && is_current(node); };
      if (!std::ranges::all_of(map->partitions, is_whole) || !std::ranges::all_of(map->nodes, runs)) return false;
      ++members;
    }
    return members >= least;
  }

  std::size_t place_of(const NodeRecord& node) {
    std::size_t i = 0;
    while (cluster_.address(i) != node.address)
      ++i;
    return i;
  }
  bool is_current(const NodeRecord& node) { return cluster_.node(place_of(node)).id() == node.id; }

  /// Runs after every task.
  void observe() {
    for (std::size_t i = 0; first_ && i < cluster_.size(); ++i) {
      if (!is_awake(i)) continue;
      const ClusterMapPtr map = cluster_.node(i).map();
      if (map->table() == first_) note_member(i, *map);
      if (serves(i) && tables_.insert(map->table()).second && map->table() != first_) judge_new_table(i, *map);
    }
  }

  void note_member(std::size_t i, const ClusterMap& map) {
    Place& place = places_[i];
    if (!cluster::has_joined(map, cluster_.node(i).id())) return;
    if (!place.holds_since) place.holds_since = now();
    place.has_lost_file = false;
    if (map.copies.minimum > 1) has_minimum_of_two_ = true;
    for (const NodeRecord& node : map.nodes) {
      // A member that is down may be force-removed, and is then forgotten.
      if (node.state == NodeState::down) place.fellows.erase(place_of(node));
    }
    for (const NodeRecord& node : map.nodes) {
      if (node.state == NodeState::active) place.fellows.insert(place_of(node));
    }
  }

  /// The founders of `map` have begun an empty table. Only a case that no node can decide excuses that.
  void judge_new_table(std::size_t first_ready, const ClusterMap& map) {
    trace_.line("node{} serves a new table", first_ready);
    if (has_ended_) return;
    bool could_know = false;
    bool have_lost_files = true;
    for (const NodeRecord& founder : map.nodes) {
      const Place& own = places_[place_of(founder)];
      if (!own.has_lost_file) have_lost_files = false;
      for (const auto& [other, holder] : places_) {
        const bool is_known = own.fellows.contains(other) || (has_seeds_ && other < kSeeds);
        if (is_known && holder.holds_since && *holder.holds_since <= own.started_at) could_know = true;
      }
    }
    if (!could_know && have_lost_files) findings_.record(Cause::lost_member_file);
    if (!could_know && !has_disks_) findings_.record(Cause::moved_cluster);
    if (could_know && !findings_.has(Cause::lone_disk)) {
      return findings_.add("no empty table", fmt::format("node{} serves an empty table, although it knows a member: {}",
                                                         first_ready, describe()));
    }
    findings_.excuse(findings_.has(Cause::lone_disk) ? Excuse::empty_beside_lone_disk
                     : have_lost_files               ? Excuse::empty_without_file
                                                     : Excuse::empty_after_move);
  }

  std::string describe() {
    std::string text;
    for (std::size_t i = 0; i < cluster_.size(); ++i) {
      text += fmt::format("{}node{} ", i == 0 ? "" : ", ", i);
      if (!cluster_.is_running(i)) {
        text += "is off";
      } else {
        text += fmt::format("{}{}", to_string(table_of(i)), serves(i) ? " ready" : "");
      }
    }
    return text;
  }

  void stall(std::string_view what) {
    findings_.add({Ending::stall, "progress", fmt::format("{}: {}", what, describe()), {}});
  }

  // Time and clients

  /// Runs and writes until `is_done` holds or there is a finding. Returns false if `limit` passes first.
  template <typename Predicate>
  bool run_until(const Predicate& is_done, Duration limit) {
    const Instant end = now() + limit;
    const auto ends = [&] {
      observe();
      return !findings_.empty() || is_done();
    };
    while (now() < end) {
      if (cluster_.run_until(ends, std::min(kWriteInterval, end - now()))) return true;
      write();
    }
    return false;
  }

  void pass(Duration time) {
    run_until([] { return false; }, time);
  }

  /// Also through nodes that are not ready, because their requests may wait for a table.
  void write() {
    const std::size_t i = dice_.below(cluster_.size());
    if (!is_awake(i)) return;
    ++key_count_;
    const std::string key = fmt::format("key{}", key_count_);
    const bool is_set = key_count_ % kWritesPerSet == 0;
    const auto note = [this, i, key, is_set, losses = loss_count_](std::error_code error, const auto& /*result*/) {
      if (!error) writes_.push_back({key, table_of(i), losses != loss_count_, is_set});
    };
    if (is_set) {
      cluster_.node(i).transact({Edit(Edit::Kind::add_members, kMembers).on(key)}, {}, note);
    } else {
      cluster_.node(i).put(key, "v", note);
    }
  }

  void heal() {
    trace_.line("all nodes run from now on");
    for (std::size_t i = 0; i < std::min(count_, cluster_.size()) && findings_.empty(); ++i) {
      if (cluster_.is_paused(i)) cluster_.resume(i);
      if (!cluster_.is_running(i)) start(i);
    }
    const auto all_serve = [this] {
      for (std::size_t i = 0; i < std::min(count_, cluster_.size()); ++i) {
        if (!serves(i) || (!has_ended_ && table_of(i) != first_)) return false;
      }
      return true;
    };
    const auto is_split = [this] { return !has_ended_ && tables_.size() > 1; };
    // A node may serve by the last lease of a cluster that has lost its majority.
    for (int round = 0; round < 2; ++round) {
      if (!run_until([&] { return all_serve() || is_split(); }, kHealingTime)) stall("not all nodes serve");
      pass(is_split() ? kDetectionTime / 2 : 2 * kLease);
    }
  }

  /// Each write must be in the table that has acknowledged it, and in no other one.
  void read_all() {
    std::map<ClusterId, std::size_t> readers;
    for (std::size_t i = 0; i < cluster_.size(); ++i) {
      if (!cluster_.is_running(i)) continue;
      readers.try_emplace(table_of(i), i);
      if (serves(i)) readers[table_of(i)] = i;
    }
    for (const auto& [table, reader] : readers) {
      if (!cluster_.node(reader).status().outage.contains("All entries are kept")) continue;
      trace_.line("an operator lets node{} serve again", reader);
      const PendingStatus recover = cluster_.recover(reader);
      cluster_.run_until([&] { return recover.is_done(); }, kHealingTime);
    }
    if (has_wiped_ && has_killed_ && readers.contains(first_)) forget_lost_disk(readers.at(first_));
    for (const Write& write : std::vector(writes_)) {
      if (!readers.contains(write.table) && !write.may_be_lost)
        findings_.add("no entry is dropped", "no node has the table of " + write.key + ": " + describe());
      for (const auto& [table, reader] : readers) {
        if (findings_.empty() && serves(reader)) read(write, reader);
      }
    }
  }

  /// The lost disk may have been the only holder of a short partition. The old copy of a killed member is in doubt, so
  /// it takes over only on request. It has every acknowledged write, so nothing is excused.
  void forget_lost_disk(std::size_t asked) {
    const ClusterMapPtr map = cluster_.node(asked).map();
    const auto is_stranded = [&map](const PartitionRecord& record) {
      return record.backups.empty() && cluster::is_down(*map, record.primary);
    };
    const auto stranded = std::ranges::find_if(map->partitions, is_stranded);
    if (stranded == map->partitions.end()) return;
    const std::string name = map->find(stranded->primary)->name;
    trace_.line("an operator force-removes {}", name);
    const PendingStatus forget = cluster_.force_forget(asked, name);
    cluster_.run_until([&] { return forget.is_done(); }, kHealingTime);
  }

  void read(const Write& write, std::size_t reader) {
    std::error_code error;
    const std::optional<Entry> entry = cluster_.table(reader).get(write.key, error);
    const bool is_present = entry.has_value();
    const bool is_whole =
        !entry || !write.is_set ||
        dht::members_of(entry->value.view()) == std::set<std::string>(kMembers.begin(), kMembers.end());
    if (!is_whole || error == Errc::corrupt) findings_.add("exact collections", write.key + " has lost members");
    if (table_of(reader) != write.table) {
      if (is_present) findings_.add("no entry is dropped", write.key + " was merged into another table unasked");
    } else if (!is_present && write.may_be_lost) {
      findings_.excuse(Excuse::loss_in_memory);
    } else if (!is_present && !error) {
      findings_.add("no entry is dropped", write.key + " was acknowledged, but is absent");
    } else if (error && loss_count_ == 0 && tables_.size() == 1) {
      stall(fmt::format("{} is not served ({})", write.key, error.message()));
    }
  }

  Dice dice_;
  const bool has_disks_;
  const bool has_seeds_;
  const bool loses_files_;
  const bool grows_;
  const bool grows_in_memory_;  ///< the two new nodes have no disks
  std::size_t count_;
  MemoryMemberFiles files_;
  std::map<std::size_t, Place> places_;
  std::vector<Write> writes_;
  ClusterId first_;
  std::set<ClusterId> tables_;  ///< those that a node has served
  std::size_t key_count_ = 0;
  std::size_t loss_count_ = 0;
  bool has_ended_ = false;  ///< no process has the first table any more, so a new one may begin
  bool has_wiped_ = false;
  bool has_killed_ = false;
  bool has_minimum_of_two_ = false;
  Findings findings_;
  Cluster cluster_;
  Trace trace_;
};

}  // namespace

SimulationReport simulate_restarts(const SimulationOptions& options) { return RestartRun(options).run(); }

}  // namespace dht::testing::simulation
