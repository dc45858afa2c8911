#include "leaver_run.h"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "dice.h"
#include "findings.h"
#include "properties/one_owner.h"
#include "trace.h"

namespace dht::testing::simulation {
namespace {

class LeaverRun {
 public:
  explicit LeaverRun(const SimulationOptions& options)
      : dice_(options.seed),
        roles_(options.nodes == 0 ? dice_.between(2, 5) : std::max<std::size_t>(options.nodes, 2), Role::moving),
        values_(dice_.percent(35) ? 0 : dice_.between(1, 3)),
        is_durable_(dice_.percent(50)),
        cluster_(draw_options(options)),
        trace_(options.trace, cluster_.timeline()) {}

  SimulationReport run() {
    trace_.line("leavers: {} nodes{}, {} keys", roles_.size(), is_durable_ ? " with disks" : "", values_.size());
    dice_.percent(30) ? start_side_by_side() : start_together();
    const std::vector stages{&LeaverRun::leave,         &LeaverRun::leave,  &LeaverRun::restart_member,
                             &LeaverRun::force_remove,  &LeaverRun::rejoin, &LeaverRun::fail_to_step_aside,
                             &LeaverRun::restart_leaver};
    for (std::size_t left = dice_.between(3, 6); left > 0 && findings_.empty(); --left) {
      change_table();
      (this->*dice_.pick(stages))();
      change_table();
      run_for(dice_.between(Duration{0}, kLongestPause));
      read_table();
    }
    while (findings_.empty() && !all(Role::leaver).empty())
      rejoin();
    read_table();
    SimulationReport report = findings_.report();
    report.virtual_time = cluster_.timeline().now().since_start;
    report.operations = operations_;
    report.fingerprint = home_.value ^ static_cast<std::uint64_t>(report.virtual_time.count());
    return report;
  }

 private:
  /// A moving node may be inside or outside of the home cluster.
  enum class Role : std::uint8_t { member, leaver, moving };
  using Places = std::vector<std::size_t>;

  static constexpr Duration kStep = std::chrono::milliseconds(250);
  static constexpr Duration kLongestPause = std::chrono::seconds(30);
  static constexpr Duration kPatience = std::chrono::seconds(120);

  ClusterOptions draw_options(const SimulationOptions& options) {
    NodeOptions node;
    node.partitions = 8;
    node.expect = static_cast<std::uint32_t>(roles_.size());
    node.refuse_after_leave = dice_.percent(50);
    node.join_step_timeout = std::chrono::seconds(5);
    for (std::size_t place = 0; place < roles_.size(); ++place)
      node.join += fmt::format("node{}:9876,", place);
    auto hook = [sink = options.trace, of_user = options.on_new_process](const NewProcess& process) {
      process.options.log = [place = process.node, trace = Trace(sink, process.scheduler.timeline())](
                                LogLevel, std::string_view line) { trace.line("log of node{}: {}", place, line); };
      return of_user ? of_user(process) : nullptr;
    };
    return {.nodes = 0,
            .seed = dice_.roll(),
            .node = std::move(node),
            .durable = is_durable_,
            .on_new_process = std::move(hook),
            .partitioner = options.partitioner,
            .disk_storage = is_durable_ ? options.disk_storage : DiskStorage{}};
  }

  void start_together() {
    while (cluster_.size() < roles_.size())
      cluster_.add_node();
    await_one_cluster();
  }

  /// Two or three groups bootstrap a cluster each. If one of these was used, the others must join that one.
  void start_side_by_side() {
    const std::size_t groups = std::min(roles_.size(), dice_.between(2, 3));
    Places group_of;
    for (std::size_t place = 0; place < roles_.size(); ++place) {
      cluster_.add_node();
      group_of.push_back(place < groups ? place : dice_.below(groups));
      for (std::size_t other = 0; other < place; ++other) {
        if (group_of[other] != group_of[place])
          cluster_.network().cut(cluster_.address(place), cluster_.address(other));
      }
    }
    for (std::size_t place = 0; place < groups; ++place)
      repeat(fmt::format("the bootstrap of node{}", place), [&] { return cluster_.recover(place); });
    run_for(dice_.between(kLongestPause / 3, kLongestPause));
    if (!values_.empty()) {
      write(0, 0, "first");
      write(0, 0, std::nullopt);
      home_ = cluster_.node(0).map()->table();
      run_for(kLongestPause / 10);
    }
    heal();
    await_one_cluster();
  }

  void await_one_cluster() {
    const auto is_one = [this] {
      const ClusterMapPtr map = cluster_.node(0).map();
      return map->nodes.size() == roles_.size() && std::ranges::all_of(all(Role::moving), [&](std::size_t place) {
               return cluster_.node(place).is_ready() && cluster_.node(place).map()->table() == map->table();
             });
    };
    if (!await("the nodes are not in one cluster", is_one)) return;
    const ClusterId used = std::exchange(home_, cluster_.node(0).map()->table());
    if (used && used != home_) findings_.add("members stay", "a used cluster has joined an unused one");
    std::ranges::fill(roles_, Role::member);
    await_rest();
  }

  // The stages.

  /// A cut may hide from the node that its leave has succeeded.
  void leave() {
    const std::optional<std::size_t> place = begin_move(Role::member, 2, "leaves");
    if (!place) return;
    if (dice_.percent(40)) {
      const PendingStatus first = cluster_.leave(*place);
      cluster_.run_for(dice_.any_scale(std::chrono::microseconds(100), std::chrono::milliseconds(100)));
      cut_from_members(*place);
      await("a leave has not ended", [&] { return first.is_done(); });
      heal();
      run_for(kLongestPause / 6);
    }
    if (is_at_home(*place)) repeat("a leave", [&] { return cluster_.leave(*place); });
    end_move(*place, Role::leaver);
  }

  /// A node in memory comes back as a new node. For a while it may reach only the nodes that have left.
  void restart_member() {
    const std::optional<std::size_t> place = begin_move(Role::member, is_durable_ ? 1 : 2, "restarts");
    if (!place) return;
    if (!is_durable_) repeat("a last leave", [&] { return cluster_.leave_for_good(*place); });
    restart(*place);
  }

  void restart_leaver() {
    if (const std::optional<std::size_t> place = begin_move(Role::leaver, 1, "restarts, and so joins again"))
      restart(*place);
  }

  void restart(std::size_t place) {
    cluster_.stop(place);
    owners_.note_restart(place);
    cluster_.restart(place);
    if (dice_.percent(50)) {
      cut_from_members(place);
      run_for(dice_.between(Duration{0}, kLongestPause / 2));
      heal();
    }
    end_move(place, Role::member);
  }

  void force_remove() {
    const std::optional<std::size_t> place = begin_move(Role::member, 3, "is cut off, and force-removed");
    if (!place) return;
    cut_from_members(*place);
    const std::size_t member = dice_.pick(all(Role::member));
    run_for(kLongestPause / 3);
    repeat("a forced removal", [&] { return cluster_.forget(member, fmt::format("node{}", *place)); });
    heal();
    end_move(*place, Role::leaver);
  }

  void rejoin() {
    const std::optional<std::size_t> place = begin_move(Role::leaver, 1, "is told to join again");
    if (!place) return;
    repeat("a join", [&] { return cluster_.join(*place, dice_.pick(all(Role::member))); });
    end_move(*place, Role::member);
  }

  /// All members are cut off from each other, so the member keeps its role. Later joins must succeed.
  void fail_to_step_aside() {
    const Places members = all(Role::member);
    if (!is_durable_ || members.size() < 3) return;
    for (const std::size_t member : members)
      cut_from_members(member);
    run_for(kLongestPause / 6);
    const std::size_t place = dice_.pick(members);
    trace_.line("node{} steps aside without a majority", place);
    const PendingStatus pending = cluster_.step_aside(place);
    await("a step-aside has not ended", [&] { return pending.is_done(); });
    heal();
    await_rest();
  }

  // Their parts.

  /// Picks a node with this role, if there are at least `least` such nodes.
  std::optional<std::size_t> begin_move(Role role, std::size_t least, std::string_view what) {
    const Places places = all(role);
    if (places.size() < least || !findings_.empty()) return std::nullopt;
    const std::size_t place = dice_.pick(places);
    trace_.line("node{} {}", place, what);
    roles_[place] = Role::moving;
    return place;
  }

  void end_move(std::size_t place, Role role) {
    const bool belongs_home = role == Role::member;
    await(fmt::format("node{} is not {} the cluster", place, belongs_home ? "in" : "out of"),
          [&] { return is_at_home(place) == belongs_home; });
    roles_[place] = role;
    await_rest();
  }

  void cut_from_members(std::size_t place) {
    trace_.line("node{} is cut off from the members", place);
    for (const std::size_t member : all(Role::member)) {
      if (member != place) cluster_.network().cut(cluster_.address(place), cluster_.address(member));
    }
  }

  void heal() {
    trace_.line("the network is whole");
    cluster_.network().heal();
  }

  /// Repeats a request until it succeeds.
  void repeat(std::string_view what, Function<PendingStatus()> request) {
    PendingStatus pending = request();
    await(fmt::format("{} does not succeed", what), [&] {
      if (!pending.is_done()) return false;
      if (!pending.status()) return true;
      trace_.line("{} has failed: {}", what, pending.status().message);
      pending = request();
      return false;
    });
  }

  void await_rest() {
    const Places members = all(Role::member);
    await("the members do not serve all partitions with all copies", [&] {
      return std::ranges::all_of(members, [&](std::size_t place) {
        Node& node = cluster_.node(place);
        const ClusterMapPtr map = node.map();
        const auto is_active = [](const NodeRecord& record) { return record.state == NodeState::active; };
        return node.is_ready() && map->nodes.size() == members.size() && std::ranges::all_of(map->nodes, is_active) &&
               map->next_voters.empty() && node.status().healthy == map->partitions.size();
      });
    });
  }

  bool await(std::string_view otherwise, Function<bool()> is_done) {
    for (Duration left = kPatience; left > Duration{0} && findings_.empty(); left -= kStep) {
      run_for(kStep);
      if (is_done()) return findings_.empty();
    }
    findings_.add({Ending::stall, "progress", std::string(otherwise), {}});
    return false;
  }

  void run_for(Duration time) {
    for (; time > Duration{0} && findings_.empty(); time -= kStep) {
      cluster_.run_for(std::min(time, kStep));
      look();
    }
  }

  void look() {
    for (const std::size_t place : all(Role::member)) {
      if (!is_at_home(place)) findings_.add("members stay", fmt::format("node{} has left the cluster unasked", place));
    }
    for (const std::size_t place : all(Role::leaver)) {
      if (cluster_.node(place).map()->nodes.size() > 1)
        findings_.add("leavers stay alone", fmt::format("node{} has left, but is in a cluster with others", place));
    }
    findings_.add("one owner", owners_.look_at(cluster_));
  }

  bool is_at_home(std::size_t place) { return cluster_.node(place).map()->table() == home_; }

  Places all(Role role) const {
    Places places;
    for (std::size_t place = 0; place < roles_.size(); ++place) {
      if (roles_[place] == role) places.push_back(place);
    }
    return places;
  }

  // The table. Its one client repeats each operation until it succeeds, so the table must equal `values_`.

  static std::string key_name(std::size_t key) { return fmt::format("key{}", key); }

  void change_table() {
    const bool erases = dice_.percent(50);
    for (std::size_t key = 0; key < values_.size() && findings_.empty(); ++key)
      write(dice_.pick(all(Role::member)), key, erases ? std::nullopt : std::optional(std::to_string(operations_)));
  }

  void write(std::size_t place, std::size_t key, const std::optional<std::string>& value) {
    ++operations_;
    trace_.line("{} becomes {}", key_name(key), value.value_or("absent"));
    values_[key] = value;
    await("a write does not succeed", [&] {
      std::error_code error;
      if (value) {
        cluster_.table(place).put(key_name(key), *value, error);
      } else {
        cluster_.table(place).erase(key_name(key), error);
      }
      return !error;
    });
  }

  void read_table() {
    for (const std::size_t place : all(Role::member)) {
      for (std::size_t key = 0; key < values_.size(); ++key)
        read(place, key);
    }
  }

  void read(std::size_t place, std::size_t key) {
    ++operations_;
    std::optional<Entry> entry;
    const bool is_read = await("a read does not succeed", [&] {
      std::error_code error;
      entry = cluster_.table(place).get(key_name(key), error);
      return !error;
    });
    const std::string found = entry ? std::string(entry->value) : "absent";
    const std::string expected = values_[key].value_or("absent");
    if (is_read && found != expected)
      findings_.add("linearizable",
                    fmt::format("node{} reads {} as {}, not {}", place, key_name(key), found, expected));
  }

  Dice dice_;
  std::vector<Role> roles_;                         ///< by place
  std::vector<std::optional<std::string>> values_;  ///< by key; without keys the table is never used
  const bool is_durable_;
  Cluster cluster_;
  const Trace trace_;
  Findings findings_;
  Owners owners_;
  ClusterId home_{};  ///< the table of the members
  std::size_t operations_ = 0;
};

}  // namespace

SimulationReport simulate_leavers(const SimulationOptions& options) { return LeaverRun(options).run(); }

}  // namespace dht::testing::simulation
