#include "rollout_run.h"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "dice.h"
#include "findings.h"
#include "idle_stop_run.h"
#include "properties/one_owner.h"
#include "trace.h"
#include "transactions/transaction_client.h"

namespace dht::testing::simulation {
namespace {

using namespace std::chrono_literals;

constexpr Duration kRolloutStep = 100ms;
constexpr Duration kLease = 1s;
constexpr Duration kLongestCache = 30s;
constexpr Duration kRolloutPatience = 180s;
constexpr std::size_t kMostPods = 5;
constexpr std::size_t kKeys = 12;

Address name_of(std::size_t pod) { return {fmt::format("pod{}", pod), 9876}; }

class RolloutRun {
 public:
  explicit RolloutRun(const SimulationOptions& options)
      : dice_(options.seed),
        is_durable_(dice_.percent(55)),
        has_one_seed_(!is_durable_ && dice_.percent(50)),
        pods_(is_durable_ ? (dice_.percent(60) ? 3 : dice_.between(4, kMostPods)) : 1),
        waits_for_members_(is_durable_ && dice_.percent(60)),
        cluster_(draw_options(options)),
        trace_(options.trace, cluster_.timeline()),
        transactions_(cluster_, findings_, sender_rules(), transaction_habits(), dice_.roll()) {}

  SimulationReport run() {
    const Duration cache = has_one_seed_ ? 0s : dice_.percent(50) ? kLongestCache : dice_.between(0s, kLongestCache);
    trace_.line("rollouts: {} pods, {}, names cached for {} ms", pods_,
                is_durable_     ? "with disks"
                : has_one_seed_ ? "workers with one seed"
                                : "workers behind one name",
                cache / 1ms);
    while (cluster_.size() < (is_durable_ ? pods_ : kMostPods))
      cluster_.stop(cluster_.add_node());
    for (std::size_t pod = 0; pod < pods_; ++pod)
      start(pod);
    cluster_.network().cache_names(cache);
    if (await("the first pods are not ready", [this] { return ready().size() == pods_; })) {
      home_ = cluster_.node(0).map()->table();
      transactions_.start();
      is_durable_ ? roll_members() : scale_workers();
    }
    transactions_.stop();
    transactions_.judge();
    SimulationReport report = findings_.report();
    report.virtual_time = cluster_.timeline().now().since_start;
    report.backup_reads = cluster_.backup_reads();
    report.operations = operations_;
    report.fingerprint = home_.value ^ static_cast<std::uint64_t>(report.virtual_time.count()) ^ operations_;
    transactions_.add_counts(report);
    for (const std::size_t pod : running())
      cluster_.stop(pod);
    return report;
  }

 private:
  /// Each key has at most one increment in flight, so its result is known.
  struct Counter {
    std::int64_t value = 0;
    std::optional<std::size_t> pod_in_use{};
  };

  ClusterOptions draw_options(const SimulationOptions& options) {
    NodeOptions node{.join = to_string(has_one_seed_ ? name_of(0) : service()),
                     .expect = static_cast<std::uint32_t>(pods_),
                     .partitions = 16};
    if (is_durable_) node.min_copies = 2;
    node.stop_waits_for_members = waits_for_members_;
    node.forward_after_last_leave = true;
    auto hook = [this, sink = options.trace, of_user = options.on_new_process](const NewProcess& process) {
      process.options.advertise = to_string(name_of(process.node));
      process.options.log = [pod = process.node, trace = Trace(sink, process.scheduler.timeline())](
                                LogLevel, std::string_view line) { trace.line("log of node{}: {}", pod, line); };
      auto kept = of_user ? of_user(process) : nullptr;
      storage_watch_.watch(process);
      return kept;
    };
    return {.nodes = 0,
            .seed = dice_.roll(),
            .node = std::move(node),
            .durable = is_durable_,
            .sync_delay = 1ms,
            .sync_delay_max = 5ms,
            .on_new_process = std::move(hook),
            .partitioner = options.partitioner,
            .disk_storage = is_durable_ ? options.disk_storage : DiskStorage{}};
  }

  static Address service() { return {"service", 9876}; }

  // The controller.

  void roll_members() {
    for (std::size_t left = dice_.percent(15) ? 2 : 1; left > 0; --left) {
      const bool has_dead_pod = waits_for_members_ && dice_.percent(40);
      if (has_dead_pod) kill(0);
      for (std::size_t pod = pods_; pod-- > (has_dead_pod ? 1U : 0U) && findings_.empty();)
        replace(pod);
      if (!cluster_.is_running(0)) start(0);
      await("the pods are not ready", [this] { return ready().size() == pods_; });
    }
    finish_transactions();
    if (dice_.percent(30)) kill(0);
    stop_all();
  }

  void scale_workers() {
    for (std::size_t left = dice_.between(2, 5); left > 0 && findings_.empty(); --left) {
      if (pods_ > 1 && dice_.percent(50)) {
        for (std::size_t pod = pods_; pod-- > 0 && findings_.empty();)
          replace(pod);
        continue;
      }
      const std::size_t wanted = dice_.between(1, kMostPods);
      for (; pods_ > wanted && findings_.empty(); --pods_)
        stop(pods_ - 1);
      for (; pods_ < wanted; ++pods_)
        start(pods_);
      await("the workers are not ready", [this] { return ready().size() == pods_; });
      run_for(dice_.any_scale(kRolloutStep, 15s));
    }
    finish_transactions();
  }

  void replace(std::size_t pod) {
    stop(pod);
    run_for(dice_.any_scale(kRolloutStep, 5s));
    if (!findings_.empty()) return;
    start(pod);
    await(fmt::format("node{} is not ready", pod), [&] { return cluster_.node(pod).is_ready(); });
  }

  void start(std::size_t pod) {
    const Address address{has_one_seed_ ? fmt::format("10.0.0.{}", pod) : fmt::format("10.0.{}.{}", pod, ++starts_),
                          9876};
    trace_.line("node{} starts at {}", pod, address.host);
    owners_.note_restart(pod);
    cluster_.network().set_name(name_of(pod), {address});
    addresses_[pod] = address;
    for (const Address& former : silent_)
      cluster_.network().cut(address, former);
    publish_service();
    cluster_.restart_at(pod, address);
  }

  /// A dead pod returns if the stop waits for it.
  void stop(std::size_t pod) {
    take_from_clients(pod);
    trace_.line("node{} is told to stop", pod);
    const auto ask = [&] { return is_durable_ ? cluster_.step_aside(pod) : cluster_.leave_for_good(pod); };
    transactions_.burst();
    PendingStatus pending = ask();
    const Instant repair_at = cluster_.timeline().now() + dice_.any_scale(3s, 90s);
    await(fmt::format("node{} does not stop", pod), [&] {
      if (is_durable_ && !cluster_.is_running(0) && cluster_.timeline().now() >= repair_at) start(0);
      if (pending.is_done() && pending.status()) pending = ask();
      return pending.is_done();
    });
    run_for(kRolloutStep);  // a server answers the last requests of other members
    cluster_.stop(pod);
    withdraw(pod);
  }

  /// Requests in flight may fail in a crash, so the clients pause until the failover is complete.
  void kill(std::size_t pod) {
    await("the cluster is not whole", [this] {
      return std::ranges::all_of(running(), [this](std::size_t one) {
        const NodeStatus status = cluster_.node(one).status();
        return status.ready && status.symptoms.empty() && status.healthy == status.map->partitions.size() &&
               status.map->voters.size() >= 3;
      });
    });
    pause_clients();
    trace_.line("the machine of node{} dies", pod);
    cluster_.crash(pod, MemoryNetwork::Crash::machine);
    withdraw(pod);
    run_for(6 * kLease);
    cluster_.network().probe_idle_connections();
    ending_.clear();
  }

  /// A server ends by itself when it has had no lease for some seconds.
  void stop_all() {
    pause_clients();
    if (!findings_.empty()) return;
    trace_.line("all pods are told to stop");
    std::map<std::size_t, PendingStatus> stops;
    for (const std::size_t pod : running()) {
      stops.emplace(pod, cluster_.step_aside(pod));
      cluster_.run_for(dice_.any_scale(1ms, 1s));
    }
    for (const Instant end = cluster_.timeline().now() + 40s; !stops.empty() && findings_.empty();
         run_for(kRolloutStep)) {
      for (const std::size_t pod : running()) {
        PendingStatus& pending = stops.at(pod);
        if (cluster_.node(pod).status().holds_lease && (!pending.is_done() || pending.status())) {
          if (pending.is_done()) pending = cluster_.step_aside(pod);
        } else if (pending.is_done()) {
          cluster_.stop(pod);
          stops.erase(pod);
        }
      }
      if (cluster_.timeline().now() > end && running().size() > 1)
        findings_.add({Ending::stall, "whole stop", "the pods wait for each other", {}});
      if (running().size() == 1) return;
    }
  }

  /// Packets to a former address get no answer.
  void withdraw(std::size_t pod) {
    if (!has_one_seed_) {
      cluster_.run_for(10ms);  // the peers see the end of an orderly stop's connections
      silence(addresses_.at(pod));
      cluster_.network().set_name(name_of(pod), {});
    }
    addresses_.erase(pod);
    ending_.erase(pod);
    publish_service();
  }

  void silence(const Address& address) {
    silent_.push_back(address);
    for (const auto& [pod, other] : addresses_)
      cluster_.network().cut(address, other);
  }

  void publish_service() {
    std::vector<Address> all;
    for (const auto& [pod, address] : addresses_)
      all.push_back(address);
    cluster_.network().set_name(service(), std::move(all));
  }

  // The clients.

  std::vector<std::size_t> running() const {
    std::vector<std::size_t> pods;
    for (std::size_t pod = 0; pod < cluster_.size(); ++pod) {
      if (cluster_.is_running(pod)) pods.push_back(pod);
    }
    return pods;
  }

  std::vector<std::size_t> ready() {
    std::vector<std::size_t> pods = running();
    std::erase_if(pods, [this](std::size_t pod) { return ending_.contains(pod) || !cluster_.node(pod).is_ready(); });
    return pods;
  }

  void take_from_clients(std::size_t pod) {
    ending_.insert(pod);
    await("a request is not answered", [&] {
      return !transactions_.senders().has_call_at(pod) &&
             std::ranges::none_of(counters_, [pod](const Counter& counter) { return counter.pod_in_use == pod; });
    });
  }

  void pause_clients() {
    for (const std::size_t pod : running())
      take_from_clients(pod);
  }

  SenderRules sender_rules() {
    return {.is_member = [this](std::size_t pod) { return !ending_.contains(pod); }};
  }

  TransactionHabits transaction_habits() {
    const auto judge = [this](const Sender& sender, std::error_code error, Duration wait) {
      if ((!error || error == Errc::precondition_failed) && wait <= 2 * kLease) return;
      findings_.add("unnoticed rollout", fmt::format("node{} answers a transaction after {} ms with: {}", sender.place,
                                                     wait / 1ms, error.message()));
    };
    return {.rest = 12s, .gives_up = false, .on_answer = judge};
  }

  void finish_transactions() {
    transactions_.finish();
    transactions_.await_end(storage_watch_);
  }

  void send_request() {
    const std::size_t key = dice_.below(kKeys);
    const std::vector<std::size_t> pods = ready();
    if (pods.empty() && ending_.empty()) findings_.add("unnoticed rollout", "no pod is ready");
    if (pods.empty() || counters_[key].pod_in_use) return;
    const std::size_t pod = dice_.pick(pods);
    counters_[key].pod_in_use = pod;
    ++operations_;
    const bool writes = dice_.percent(60);
    const auto judge = [this, key, pod, writes, sent = cluster_.timeline().now()](std::error_code error,
                                                                                  std::int64_t sum) {
      Counter& counter = counters_[key];
      counter.pod_in_use.reset();
      const Duration wait = cluster_.timeline().now() - sent;
      if (error || wait > 2 * kLease) {
        findings_.add("unnoticed rollout",
                      fmt::format("node{} answers key{} after {} ms with: {}", pod, key, wait / 1ms, error.message()));
      } else if (sum != (counter.value += writes ? 1 : 0)) {
        findings_.add("linearizable",
                      fmt::format("node{} counts key{} to {}, not to {}", pod, key, sum, counter.value));
      }
    };
    const auto judge_read = [judge](std::error_code error, const std::optional<Entry>& entry) {
      judge(error, entry ? std::stoll(std::string(entry->value.view())) : 0);
    };
    const std::string name = fmt::format("key{}", key);
    writes ? cluster_.table(pod).increment(name, 1, {}, judge) : cluster_.table(pod).get(name, {}, judge_read);
  }

  // Time.

  void run_for(Duration time) {
    for (; time > Duration{0} && findings_.empty(); time -= kRolloutStep) {
      if (home_) send_request();
      cluster_.run_for(kRolloutStep);
      findings_.add("one cluster", owners_.look_at(cluster_));
      for (const std::size_t pod : ready()) {
        if (home_ && cluster_.node(pod).map()->table() != home_)
          findings_.add("one cluster", fmt::format("node{} is ready in a second cluster", pod));
      }
    }
  }

  bool await(std::string_view otherwise, Function<bool()> is_done) {
    for (Duration left = kRolloutPatience; left > Duration{0} && findings_.empty(); left -= kRolloutStep) {
      if (is_done()) return true;
      run_for(kRolloutStep);
    }
    findings_.add({Ending::stall, "progress", std::string(otherwise), {}});
    return false;
  }

  Dice dice_;
  const bool is_durable_;
  const bool has_one_seed_;  ///< then the workers keep their addresses
  std::size_t pods_;
  const bool waits_for_members_;
  // The handlers of requests use these, so they outlive the cluster.
  Findings findings_;
  std::vector<Counter> counters_{kKeys};
  StorageWatch storage_watch_{findings_.trees()};
  Cluster cluster_;
  const Trace trace_;
  TransactionClient transactions_;
  Owners owners_;
  ClusterId home_{};
  std::map<std::size_t, Address> addresses_;  ///< by pod
  std::vector<Address> silent_;
  std::set<std::size_t> ending_;  ///< these pods get no requests
  std::size_t starts_ = 0;
  std::size_t operations_ = 0;
};

}  // namespace

SimulationReport simulate_rollouts(const SimulationOptions& options) {
  if (options.seed % 8 == 7) return simulate_idle_stop(options);
  return RolloutRun(options).run();
}

}  // namespace dht::testing::simulation
