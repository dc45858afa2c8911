#include "staged_run.h"

#include <algorithm>
#include <system_error>
#include <utility>

#include <fmt/format.h>

#include "trees/sound_trees.h"

namespace dht::testing::simulation {

StagedRun::StagedRun(const SimulationOptions& options, std::size_t least_nodes)
    : dice_(options.seed),
      roles_(options.nodes == 0 ? dice_.between(least_nodes, 5) : std::max(options.nodes, least_nodes), Role::moving),
      values_(dice_.percent(35) ? 0 : dice_.between(1, 3)),
      is_durable_(dice_.percent(50)),
      cluster_(draw_options(options)),
      trace_(options.trace, cluster_.timeline()),
      transactions_(cluster_, findings_, sender_rules(), {.rest = kLongestPause}, dice_.roll()),
      has_transactions_(!values_.empty() && dice_.percent(50)) {}

SenderRules StagedRun::sender_rules() {
  return {.is_member = [this](std::size_t place) {
    return (roles_[place] == Role::member || place == busy_leaver_) && is_at_home(place);
  }};
}

void StagedRun::finish_transactions() {
  transactions_.finish();
  transactions_.await_end(storage_watch_);
}

SimulationReport StagedRun::report() {
  transactions_.judge();
  SimulationReport report = findings_.report();
  report.virtual_time = cluster_.timeline().now().since_start;
  report.backup_reads = cluster_.backup_reads();
  report.operations = operations_;
  report.fingerprint = home_.value ^ static_cast<std::uint64_t>(report.virtual_time.count());
  transactions_.add_counts(report);
  return report;
}

ClusterOptions StagedRun::draw_options(const SimulationOptions& options) {
  NodeOptions node;
  node.partitions = 8;
  node.expect = static_cast<std::uint32_t>(roles_.size());
  node.refuse_after_leave = dice_.percent(75);
  if (dice_.percent(40)) node.replicas = 2;
  node.join_step_timeout = std::chrono::seconds(5);
  for (std::size_t place = 0; place < roles_.size(); ++place)
    node.join += fmt::format("node{}:9876,", place);
  auto hook = [this, sink = options.trace, of_user = options.on_new_process](const NewProcess& process) {
    process.options.log = [place = process.node, trace = Trace(sink, process.scheduler.timeline())](
                              LogLevel, std::string_view line) { trace.line("log of node{}: {}", place, line); };
    auto kept = of_user ? of_user(process) : nullptr;
    storage_watch_.watch(process);
    return kept;
  };
  return {.nodes = 0,
          .seed = dice_.roll(),
          .node = std::move(node),
          .durable = is_durable_,
          .on_new_process = std::move(hook),
          .partitioner = options.partitioner,
          .disk_storage = is_durable_ ? options.disk_storage : DiskStorage{}};
}

void StagedRun::start_together() {
  while (cluster_.size() < roles_.size())
    cluster_.add_node();
  await_one_cluster();
}

void StagedRun::await_one_cluster() {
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
  if (has_transactions_) transactions_.start();
}

std::optional<std::size_t> StagedRun::begin_move(Role role, std::size_t least, std::string_view what) {
  const Places places = all(role);
  if (places.size() < least || !findings_.empty()) return std::nullopt;
  const std::size_t place = dice_.pick(places);
  trace_.line("node{} {}", place, what);
  roles_[place] = Role::moving;
  transactions_.burst();
  return place;
}

void StagedRun::end_move(std::size_t place, Role role) {
  const bool belongs_home = role == Role::member;
  await(fmt::format("node{} is not {} the cluster", place, belongs_home ? "in" : "out of"),
        [&] { return is_at_home(place) == belongs_home; });
  roles_[place] = role;
  busy_leaver_.reset();
  await_rest();
  if (findings_.empty()) findings_.add("sound trees", fault_of_trees(cluster_, storage_watch_, place));
}

void StagedRun::cut_from_members(std::size_t place) {
  trace_.line("node{} is cut off from the members", place);
  for (const std::size_t member : all(Role::member)) {
    if (member != place) cluster_.network().cut(cluster_.address(place), cluster_.address(member));
  }
}

void StagedRun::heal() {
  trace_.line("the network is whole");
  cluster_.network().heal();
}

void StagedRun::repeat(std::string_view what, Function<PendingStatus()> request) {
  PendingStatus pending = request();
  await(fmt::format("{} does not succeed", what), [&] {
    if (!pending.is_done()) return false;
    if (!pending.status()) return true;
    trace_.line("{} has failed: {}", what, pending.status().message);
    pending = request();
    return false;
  });
}

void StagedRun::await_rest() {
  await("the members do not serve all partitions with all copies", [this] { return is_at_rest(all(Role::member)); });
}

bool StagedRun::is_at_rest(const Places& members) {
  return std::ranges::all_of(members, [&](std::size_t place) {
    Node& node = cluster_.node(place);
    const ClusterMapPtr map = node.map();
    const auto is_active = [](const NodeRecord& record) { return record.state == NodeState::active; };
    return node.is_ready() && map->nodes.size() == members.size() && std::ranges::all_of(map->nodes, is_active) &&
           map->next_voters.empty() && node.status().healthy == map->partitions.size();
  });
}

bool StagedRun::await(std::string_view otherwise, Function<bool()> is_done) {
  for (Duration left = kPatience; left > Duration{0} && findings_.empty(); left -= kStep) {
    run_for(kStep);
    if (is_done()) return findings_.empty();
  }
  findings_.add({Ending::stall, "progress", std::string(otherwise), {}});
  return false;
}

void StagedRun::run_for(Duration time) {
  for (; time > Duration{0} && findings_.empty(); time -= kStep) {
    cluster_.run_for(std::min(time, kStep));
    look();
  }
}

void StagedRun::look() {
  for (const std::size_t place : all(Role::member)) {
    if (!is_at_home(place)) findings_.add("members stay", fmt::format("node{} has left the cluster unasked", place));
  }
  for (const std::size_t place : all(Role::leaver)) {
    if (cluster_.node(place).map()->nodes.size() > 1)
      findings_.add("leavers stay alone", fmt::format("node{} has left, but is in a cluster with others", place));
  }
  findings_.add("one owner", owners_.look_at(cluster_));
}

bool StagedRun::is_at_home(std::size_t place) { return cluster_.node(place).map()->table() == home_; }

StagedRun::Places StagedRun::all(Role role) const {
  Places places;
  for (std::size_t place = 0; place < roles_.size(); ++place) {
    if (roles_[place] == role) places.push_back(place);
  }
  return places;
}

void StagedRun::change_table() {
  const bool erases = dice_.percent(50);
  for (std::size_t key = 0; key < values_.size() && findings_.empty(); ++key)
    write(dice_.pick(all(Role::member)), key, erases ? std::nullopt : std::optional(std::to_string(operations_)));
}

void StagedRun::write(std::size_t place, std::size_t key, const std::optional<std::string>& value) {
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

void StagedRun::read_table() {
  for (const std::size_t place : all(Role::member)) {
    for (std::size_t key = 0; key < values_.size(); ++key)
      read(place, key_name(key), values_[key].value_or("absent"));
  }
}

void StagedRun::read(std::size_t place, std::string_view key, std::string_view expected) {
  ++operations_;
  std::optional<Entry> entry;
  const bool is_read = await("a read does not succeed", [&] {
    std::error_code error;
    entry = cluster_.table(place).get(key, error);
    return !error;
  });
  const std::string found = entry ? std::string(entry->value) : "absent";
  if (is_read && found != expected)
    findings_.add("linearizable", fmt::format("node{} reads {} as {}, not {}", place, key, found, expected));
}

}  // namespace dht::testing::simulation
