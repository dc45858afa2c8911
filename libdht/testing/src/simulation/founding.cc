#include "founding.h"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include <fmt/format.h>

#include "dice.h"
#include "findings.h"
#include "majority_loss.h"
#include "properties/one_owner.h"
#include "trace.h"

namespace dht::testing::simulation {
namespace {

constexpr Duration kLongestStart = std::chrono::seconds(15);
constexpr Duration kFaultyTime = std::chrono::seconds(30);
constexpr Duration kStep = std::chrono::milliseconds(100);
constexpr Duration kPatienceAtEnd = std::chrono::seconds(120);
/// A run that loses a majority takes minutes of virtual time, so only one of this many seeds has one.
constexpr std::uint64_t kSeedsPerMajorityLoss = 5;

class FoundingRun {
 public:
  explicit FoundingRun(const SimulationOptions& options)
      : dice_(options.seed * 2 + 1),
        count_(dice_.between(2, 5)),
        is_durable_(dice_.percent(50)),
        has_one_name_(dice_.percent(50)),
        has_two_addresses_(dice_.percent(30)),
        listens_on_both_(dice_.percent(50)),
        has_own_names_(dice_.percent(30)),
        may_cut_(is_durable_ || dice_.percent(50)),
        may_crash_(is_durable_ || !may_cut_),
        cluster_(
            {.nodes = 0,
             .seed = dice_.roll(),
             .network = {.latency_max = dice_.any_scale(std::chrono::milliseconds(1), std::chrono::milliseconds(300))},
             .durable = is_durable_,
             .partitioner = options.partitioner,
             .disk_storage = is_durable_ ? options.disk_storage : DiskStorage{}}),
        trace_(options.trace, cluster_.timeline()) {
    node_.partitions = 8;
    node_.join = "table:9876";
    node_.expect = static_cast<std::uint32_t>(count_ / 2 + 1);
    if (!has_one_name_) {
      node_.join.clear();
      node_.expect = 0;
      for (std::size_t i = 0; i < count_; ++i)
        node_.join += fmt::format("name{}:9876,", i);
    }
  }

  SimulationReport run() {
    trace_.line("founding: {} nodes{}{}{}, {}{}{}", count_, is_durable_ ? " with disks" : "",
                !has_two_addresses_ ? ""
                : listens_on_both_  ? ", two addresses each"
                                    : ", two addresses each, one is silent",
                has_own_names_ ? ", each advertises a name" : "", has_one_name_ ? "one name" : "one list",
                may_cut_ ? ", cuts" : "", may_crash_ ? ", crashes" : "");
    if (node_.expect != 0 && node_.expect < count_) findings_.record(Cause::low_expect);
    plan();
    const Instant end = cluster_.timeline().now() + kFaultyTime;
    while (findings_.empty() && cluster_.timeline().now() < end) {
      take_step();
      if (dice_.percent(3)) inject_fault();
    }
    heal();
    if (findings_.empty() && !keeps_entries()) restart_stranded();
    if (findings_.empty() && !cluster_.run_until([this] { return is_one(); }, kPatienceAtEnd)) {
      findings_.add({Ending::stall, "progress", "the nodes are not in one cluster: " + describe(), {}});
    }
    if (findings_.empty()) read_all();
    SimulationReport report = findings_.report();
    report.virtual_time = cluster_.timeline().now().since_start;
    report.operations = written_.size();
    return report;
  }

 private:
  struct Start {
    Instant starts{};        ///< when the process starts
    Instant resolves{};      ///< when its name, or its addresses, can be looked up
    Instant is_itself{};     ///< when the name that it advertises leads to it; until then to nobody, or to another node
    std::size_t before = 0;  ///< the node to which that name leads until then; this node itself stands for nobody
  };

  void plan() {
    for (std::size_t i = 0; i < count_; ++i) {
      const Instant starts = cluster_.timeline().now() + dice_.between(Duration{0}, kLongestStart);
      plan_.push_back({starts, starts + dice_.between(Duration{0}, kLongestStart)});
    }
    for (std::size_t i = 0; has_own_names_ && i < count_; ++i) {
      plan_[i].before = dice_.below(count_);
      plan_[i].is_itself = plan_[i].starts + dice_.between(Duration{0}, 2 * kLongestStart);
    }
    std::ranges::sort(plan_, {}, &Start::starts);
    // Half of the names are known before their nodes start.
    for (Start& start : plan_) {
      if (dice_.percent(50)) start.resolves = Instant{};
    }
    publish_names();
  }

  std::vector<Address> addresses_of(std::size_t i) {
    const std::string host = fmt::format("node{}", i);
    std::vector<Address> addresses{{host, 9876}};
    if (has_two_addresses_) {
      addresses[0] = {fmt::format("10.0.0.{}", i), 9876};
      addresses.push_back({fmt::format("fd00::{}", i), 9876});
      const Address own{host, 9876};
      cluster_.network().set_name(addresses[0], {own});
      cluster_.network().set_name(addresses[1], listens_on_both_ ? std::vector{own} : std::vector<Address>{});
    }
    return addresses;
  }

  void publish_names() {
    std::vector<Address> table;
    for (std::size_t i = 0; i < count_; ++i) {
      std::vector<Address> addresses;
      if (cluster_.timeline().now() >= plan_[i].resolves) addresses = addresses_of(i);
      table.insert(table.end(), addresses.begin(), addresses.end());
      cluster_.network().set_name({fmt::format("name{}", i), 9876}, addresses);
      if (has_own_names_) publish_own_name(i);
    }
    cluster_.network().set_name({"table", 9876}, table);
  }

  bool leads_to_itself(std::size_t i) { return cluster_.timeline().now() >= plan_[i].is_itself; }

  void publish_own_name(std::size_t i) {
    const std::size_t before = plan_[i].before;
    std::vector<Address> addresses;
    if (leads_to_itself(i)) {
      addresses = {{fmt::format("node{}", i), 9876}};
    } else if (before != i) {
      addresses = {{fmt::format("node{}", before), 9876}};
    }
    cluster_.network().set_name({fmt::format("own{}", i), 9876}, addresses);
  }

  void start_next() {
    NodeOptions options = node_;
    if (has_own_names_) options.advertise = fmt::format("own{}:9876", cluster_.size());
    options.log = [trace = trace_, i = cluster_.size()](LogLevel, std::string_view line) {
      trace.line("node{}: {}", i, line);
    };
    cluster_.add_node(options);
  }

  void take_step() {
    while (cluster_.size() < count_ && cluster_.timeline().now() >= plan_[cluster_.size()].starts) {
      trace_.line("node{} starts", cluster_.size());
      start_next();
    }
    publish_names();
    cluster_.run_for(kStep);
    const std::set<ClusterId> now = clusters();
    if (now != last_) trace_.line("clusters: {}", describe());
    if (last_.empty() && !now.empty() && keeps_entries()) check_founders();
    last_ = now;
    // With a low `expect`, a restarted majority in memory founds another cluster if it does not find the survivors.
    if (now.size() > 1 && !keeps_entries() && node_.expect != 0) {
      findings_.excuse(Excuse::second_cluster);
    } else if (now.size() > 1) {
      findings_.add({Ending::wrong_answer, "one cluster", "there are two clusters: " + describe(), {}});
    }
    findings_.add("one owner", owners_.look_at(cluster_));
    write();
  }

  std::set<ClusterId> clusters() {
    std::set<ClusterId> found;
    for (std::size_t i = 0; i < cluster_.size(); ++i) {
      if (!cluster_.is_running(i) || !cluster_.node(i).has_cluster()) continue;
      // In memory a founder may enter a cluster whose other voters have been restarted. It serves nothing there.
      if (is_durable_ || cluster_.node(i).is_ready()) found.insert(cluster_.node(i).map()->table());
    }
    return found;
  }

  /// More than half of the nodes must found the first cluster, and each must answer at the address that it advertises.
  void check_founders() {
    for (std::size_t i = 0; i < cluster_.size(); ++i) {
      if (!cluster_.is_running(i) || !cluster_.node(i).has_cluster()) continue;
      const ClusterMapPtr map = cluster_.node(i).map();
      for (std::size_t founder = 0; founder < cluster_.size(); ++founder) {
        const std::string name = fmt::format("node{}", founder);
        if (map->find_name(name) == nullptr || leads_to_itself(founder)) continue;
        findings_.add({Ending::wrong_answer, "one cluster", name + " is a founder that nobody can connect to", {}});
      }
      const std::size_t founders = map->nodes.size();
      if (2 * founders > count_) return;
      findings_.add({Ending::wrong_answer,
                     "one cluster",
                     fmt::format("only {} of {} nodes have founded a cluster", founders, count_),
                     {}});
    }
  }

  std::string describe() {
    std::string text;
    for (std::size_t i = 0; i < cluster_.size(); ++i) {
      const bool is_up = cluster_.is_running(i);
      text += fmt::format("{}node{} {}", text.empty() ? "" : ", ", i,
                          !is_up                            ? "down"
                          : !cluster_.node(i).has_cluster() ? "none"
                                                            : to_string(cluster_.node(i).map()->cluster));
      if (is_up && cluster_.node(i).is_ready()) text += " ready";
    }
    return text;
  }

  void inject_fault() {
    if (cluster_.size() == 0) return;
    const std::size_t a = dice_.below(cluster_.size());
    const std::size_t b = dice_.below(cluster_.size());
    if (may_crash_ && dice_.percent(50)) {
      if (!cluster_.is_running(a)) {
        trace_.line("node{} starts again", a);
        owners_.note_restart(a);
        return cluster_.restart(a);
      }
      trace_.line("node{} crashes", a);
      has_crashed_ = true;
      return cluster_.crash(a, dice_.percent(50) ? MemoryNetwork::Crash::process : MemoryNetwork::Crash::machine);
    }
    if (!may_cut_ || a == b) return;
    if (dice_.percent(30)) {
      trace_.line("the network is whole");
      return cluster_.network().heal();
    }
    if (dice_.percent(50)) return split();
    trace_.line("node{} and node{} are cut off from each other", a, b);
    cluster_.network().cut(cluster_.address(a), cluster_.address(b));
  }

  /// Divides the network in two, also for nodes that start later.
  void split() {
    std::vector<Address> sides[2];
    std::string first;
    for (std::size_t i = 0; i < count_; ++i) {
      const std::size_t side = dice_.below(2);
      sides[side].push_back({fmt::format("node{}", i), 9876});
      if (side == 0) first += fmt::format(" node{}", i);
    }
    trace_.line("cut off from the others:{}", first);
    for (const Address& a : sides[0]) {
      for (const Address& b : sides[1])
        cluster_.network().cut(a, b);
    }
  }

  /// Entries in memory may be lost with the nodes that crash.
  bool keeps_entries() const { return is_durable_ || !has_crashed_; }

  void write() {
    if (cluster_.size() == 0) return;
    const std::size_t i = dice_.below(cluster_.size());
    if (!cluster_.is_running(i) || !cluster_.node(i).is_ready()) return;
    const std::string key = fmt::format("key{}", ++keys_);
    cluster_.node(i).put(key, "v", [this, key](std::error_code error, WriteResult) {
      if (!error) written_.push_back(key);
    });
  }

  void heal() {
    trace_.line("everything is healed");
    cluster_.network().heal();
    for (Start& start : plan_)
      start.resolves = start.is_itself = Instant{};
    publish_names();
    while (cluster_.size() < count_)
      start_next();
    for (std::size_t i = 0; i < count_; ++i) {
      if (!cluster_.is_running(i)) cluster_.restart(i);
    }
  }

  /// The operator's part after a restarted majority has founded another cluster: restarts the survivors of the first.
  void restart_stranded() {
    if (cluster_.run_until([this] { return is_one(); }, kFaultyTime)) return;
    const std::set<ClusterId> serving = clusters();
    if (serving.empty()) return;
    for (std::size_t i = 0; i < count_; ++i) {
      if (!cluster_.node(i).has_cluster() || cluster_.node(i).map()->table() == *serving.begin()) continue;
      trace_.line("an operator restarts node{}", i);
      cluster_.stop(i);
      cluster_.restart(i);
    }
  }

  bool is_one() {
    if (clusters().size() != 1) return false;
    for (std::size_t i = 0; i < count_; ++i) {
      const ClusterMapPtr map = cluster_.node(i).map();
      const bool is_ready = cluster_.node(i).is_ready();
      if (!is_ready || map->cluster != cluster_.node(0).map()->cluster) return false;
    }
    return true;
  }

  void read_all() {
    if (!keeps_entries()) return;
    for (std::size_t n = 0; n < written_.size(); ++n) {
      std::error_code error;
      const Instant give_up = cluster_.timeline().now() + kPatienceAtEnd;
      auto entry = cluster_.table(n % count_).get(written_[n], error);
      // A refusal is no loss: with a short lease a node may have none at the moment.
      while (error && cluster_.timeline().now() < give_up) {
        cluster_.run_for(kStep);
        entry = cluster_.table(n % count_).get(written_[n], error);
      }
      if (!error && entry) continue;
      findings_.add({Ending::wrong_answer,
                     "linearizable",
                     fmt::format("{} was acknowledged, but is {}", written_[n], error ? error.message() : "absent"),
                     {}});
    }
  }

  Dice dice_;
  const std::size_t count_;
  const bool is_durable_;
  const bool has_one_name_;
  const bool has_two_addresses_;
  const bool listens_on_both_;  ///< otherwise only on the first address of each node
  const bool has_own_names_;
  const bool may_cut_;
  const bool may_crash_;
  std::vector<std::string> written_;  ///< the keys of acknowledged writes; used by handlers in `cluster_`
  Cluster cluster_;
  const Trace trace_;
  NodeOptions node_;
  Findings findings_;
  Owners owners_;
  std::vector<Start> plan_;
  std::set<ClusterId> last_;
  std::size_t keys_ = 0;
  bool has_crashed_ = false;
};

}  // namespace

SimulationReport simulate_founding(const SimulationOptions& options) {
  const SimulationReport report = FoundingRun(options).run();
  const bool goes_on = report.ending == Ending::clean && options.seed % kSeedsPerMajorityLoss == 0;
  if (!goes_on) return report;
  SimulationReport later = simulate_majority_loss(options);
  later.excuses.insert(report.excuses.begin(), report.excuses.end());
  return later;
}

}  // namespace dht::testing::simulation
