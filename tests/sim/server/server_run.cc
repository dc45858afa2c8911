#include "server_run.h"

#include <algorithm>

#include "contest.h"
#include "pipelines.h"
#include "queues/queues.h"
#include "script_failover.h"
#include "server.h"
#include "shared_keys.h"
#include "trees.h"
#include "workload.h"

namespace sim::server {
namespace {

constexpr Duration kPatience = 2min;

// The variants of a run. A long read is atomic only with the newest protocol version.
bool keeps_protocol(std::uint64_t seed) { return seed % 4 == 1; }
bool runs_by_slot(std::uint64_t seed) { return seed % 8 == 1; }
bool shares_keys(std::uint64_t seed) { return seed % 4 == 0; }
bool has_trees(std::uint64_t seed) { return !keeps_protocol(seed); }
bool subscribes_to_contest(std::uint64_t seed) { return seed % 8 == 0; }
bool checks_order(std::uint64_t seed) { return seed % 8 >= 5; }
bool has_queues(std::uint64_t seed) { return seed % 4 == 3 || seed % 8 == 6; }
Workload::Options workload_options(std::uint64_t seed) {
  return {.has_long_reads = seed % 8 == 3, .has_busy_locks = seed % 4 == 1};
}

Fleet::Setting draw_server_setting(Dice& dice, const dht::testing::SimulationOptions& options) {
  dht::testing::FaultSet faults = fleet_faults();
  for (const auto& description : dht::testing::fault_descriptions()) {
    if (!options.faults.contains(description.fault)) faults.erase(description.fault);
  }
  Fleet::Setting setting = draw_setting(dice, faults, options.nodes);
  // The server's deadlines are fixed, so a run takes many seconds. Short leases would spend them on heartbeats.
  setting.node.lease = std::max(*setting.node.lease, 300ms);
  setting.pace = std::clamp<Duration>(setting.pace, 100ms, 500ms);
  if (!setting.durable) setting.node.replicas = std::max(*setting.node.replicas, 2U);
  // With a common log, a write that only waits for its sync is ordered already.
  setting.group_commit = setting.durable && checks_order(options.seed) && dice.percent(50);
  setting.node.refuse_after_leave = true;  // as in every server
  setting.node.keep_protocol = keeps_protocol(options.seed);
  if (options.trace) options.trace(describe(setting));
  if (options.trace && runs_by_slot(options.seed)) options.trace("the servers have --redis-exec by-slot");
  return setting;
}

class ServerRun {
 public:
  explicit ServerRun(const dht::testing::SimulationOptions& options)
      : dice_(options.seed),
        setting_(draw_server_setting(dice_, options)),
        fleet_(setting_, runs_by_slot(options.seed), options, seen_, dice_.roll()),
        workload_(fleet_, seen_, workload_options(options.seed), dice_.roll()),
        shares_keys_(shares_keys(options.seed)),
        shared_keys_(fleet_, seen_, dice_.roll()),
        failover_(fleet_, seen_, dice_.roll()),
        subscribes_to_contest_(subscribes_to_contest(options.seed)),
        contest_(fleet_, seen_, dice_.roll()),
        checks_order_(checks_order(options.seed)),
        pipelines_(fleet_, seen_, dice_.roll()),
        has_trees_(has_trees(options.seed)),
        trees_(fleet_, seen_, ~options.seed),
        has_queues_(has_queues(options.seed)),
        queues_(fleet_, seen_, options.seed * 3 + 1) {}
  ~ServerRun() { fleet_.end_all(); }

  Report run() {
    if (shares_keys_ || has_trees_) wait_for_raise();
    if (shares_keys_) shared_keys_.start();
    if (has_trees_) trees_.start();
    if (checks_order_) pipelines_.start();
    if (has_queues_) queues_.start();
    workload_.start();
    fleet_.inject_faults();
    fleet_.cluster().run_until([this] { return !seen_.findings.empty(); }, fleet_.time_of_faults());
    workload_.stop();
    shared_keys_.stop();
    pipelines_.stop();
    trees_.stop();
    queues_.stop();
    fleet_.heal();
    wait_for_replies();
    wait_for_rest();
    conclude_queues();
    if (shares_keys_) fail_over();
    drain();
    seen_.is_healed = true;
    for (const std::size_t place : fleet_.running())
      workload_.try_each_kind(place, [this] { wait_for_replies(); });
    if (shares_keys_) hold_contest();
    if (checks_order_) send_unrelated_pipelines();
    if (has_trees_) edit_trees_at_rest();
    if (has_queues_) queues_.add_two_rounds();
    conclude_queues();
    drain();
    if (seen_.findings.empty()) workload_.check_end();
    fleet_.check_trees();

    Report report = seen_.findings.report();
    report.virtual_time = now().since_start;
    report.operations = seen_.requests;
    report.faults = fleet_.counts();
    report.fingerprint = seen_.fingerprint;
    report.coverage = seen_.coverage;
    for (const char* name : {"deep_trees", "inner_sweeps", "late_page_reads", "paged_intents"})
      report.coverage[name] = report.tree_cases[name];
    return report;
  }

 private:
  Instant now() { return fleet_.cluster().timeline().now(); }

  /// Runs until `obstacle` returns an empty text, or until there is a finding.
  void wait(const char* property, Duration interval, const std::function<std::string()>& obstacle) {
    for (const Instant end = now() + kPatience; seen_.findings.empty(); fleet_.cluster().run_for(interval)) {
      const std::string reason = obstacle();
      if (reason.empty()) return;
      if (now() >= end) seen_.stall(property, reason);
    }
  }

  void wait_for_replies() {
    wait("answered in time", 5ms, [this] {
      const bool is_idle = workload_.is_idle() && shared_keys_.is_idle() && failover_.is_idle() &&
                           pipelines_.is_idle() && trees_.is_idle();
      return is_idle ? "" : "a request has no reply";
    });
  }

  /// A new cluster raises its protocol version when all members have reported theirs.
  void wait_for_raise() {
    wait("progress", 10ms, [this] {
      const auto is_raised = [this](std::size_t place) {
        return fleet_.cluster().node(place).map()->least_protocol >= dht::kSharedKeysProtocol;
      };
      return std::ranges::all_of(fleet_.running(), is_raised) ? "" : "the protocol version is not raised";
    });
  }

  void edit_trees_at_rest() {
    constexpr int kBatches = 8;
    for (int batch = 0; batch < kBatches && seen_.findings.empty(); ++batch) {
      trees_.send_batch();
      wait_for_replies();
    }
  }

  void conclude_queues() {
    wait("no idle waiter", 40ms, [this] { return queues_.conclude(); });
  }

  /// The races go on beside this single crash, which ends only the subscriptions and watches of one node.
  void fail_over() {
    if (!seen_.findings.empty()) return;
    shared_keys_.start();
    failover_.start();
    wait("answered in time", 5ms, [this] { return failover_.is_idle() ? "" : "a script has no reply"; });
    shared_keys_.stop();
    wait_for_replies();
    wait_for_rest();
    if (seen_.findings.empty()) failover_.check_counters();
    wait_for_replies();
    wait("own notifications", 100ms, [this] { return shared_keys_.notifications().missing(); });
    if (seen_.findings.empty()) shared_keys_.notifications().check_end();
  }

  void hold_contest() {
    if (seen_.findings.empty()) contest_.start(subscribes_to_contest_);
    wait("no starvation", 5ms, [this] { return contest_.is_over() ? "" : "the contest does not end"; });
  }

  void send_unrelated_pipelines() {
    if (!seen_.findings.empty()) return;
    const std::size_t place = dice_.pick(fleet_.running());
    const auto& grouped = fleet_.cluster().node(place).metrics().transactions.grouped;
    const std::uint64_t before = grouped;
    pipelines_.start_unrelated(place);
    wait_for_replies();
    seen_.coverage["unrelated_merged"] = grouped - before;
  }

  /// A connection to a crashed machine would break only at its next request, whose outcome would be unknown.
  void wait_for_rest() {
    Instant last_unrest = now();
    wait("progress", 100ms, [&] {
      fleet_.cluster().network().probe_idle_connections();
      const std::optional<std::string> unrest = fleet_.unrest();
      if (unrest) last_unrest = now();
      return unrest.value_or(now() - last_unrest < 2 * *setting_.node.lease ? "the rest does not last" : "");
    });
  }

  void drain() {
    if (!seen_.findings.empty()) return;
    workload_.disconnect();
    shared_keys_.disconnect();
    failover_.disconnect();
    contest_.disconnect();
    pipelines_.disconnect();
    trees_.disconnect();
    wait("nothing in flight", 100ms, [this] {
      for (const std::size_t place : fleet_.running()) {
        const std::string remains = fleet_.server(place).remains();
        if (!remains.empty()) return fmt::format("node{} still has {}", place, remains);
      }
      return std::string();
    });
  }

  Observations seen_;
  Dice dice_;
  const Fleet::Setting setting_;
  Fleet fleet_;
  Workload workload_;
  const bool shares_keys_;
  SharedKeys shared_keys_;
  ScriptFailover failover_;
  const bool subscribes_to_contest_;
  Contest contest_;
  const bool checks_order_;
  Pipelines pipelines_;
  const bool has_trees_;
  Trees trees_;
  const bool has_queues_;
  Queues queues_;
};

}  // namespace

Report simulate(const dht::testing::SimulationOptions& options) { return ServerRun(options).run(); }

}  // namespace sim::server
