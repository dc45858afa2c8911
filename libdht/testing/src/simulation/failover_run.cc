#include "failover_run.h"

#include <algorithm>
#include <chrono>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include <dht/collections.h>

#include "busy_key_run.h"
#include "findings.h"
#include "key_partitions.h"
#include "mixed_versions.h"
#include "trace.h"
#include "transactions/transaction_client.h"
#include "transactions/watched_groups.h"
#include "wire/data.h"

namespace dht::testing::simulation {
namespace {

class FailoverRun {
 public:
  explicit FailoverRun(const SimulationOptions& options)
      : dice_(options.seed),
        partitions_(options.partitioner),
        cluster_(draw_cluster(options)),
        trace_(options.trace, cluster_.timeline()) {}

  SimulationReport run() {
    trace_.line("failovers: {} nodes, {}", cluster_.size(), is_single_ ? "one fault" : "many faults");
    const std::size_t relay = dice_.below(cluster_.size());
    for (std::size_t place = 0; place < cluster_.size(); ++place)
      senders_.push_back({&cluster_.table(place), cluster_.address(place)});
    senders_.push_back({&cluster_.add_client(), {"client0", kDefaultPort}});
    senders_.push_back(
        {&cluster_.add_client({.servers = to_string(cluster_.address(relay)), .use_advertised_addresses = false}),
         {"client1", kDefaultPort}});
    if (dice_.percent(50)) groups_.emplace(cluster_, partitions_, cluster_.table(relay), dice_.roll());
    cluster_.run_for(kLease * 10);
    transactions_.emplace(cluster_, findings_,
                          SenderRules{.is_member = [](std::size_t) { return true; },
                                      .remotes = {senders_[cluster_.size()].table, senders_.back().table}},
                          TransactionHabits{.rest = kLease * 20, .deadline = kPatience, .watches_trees = true},
                          dice_.roll());
    transactions_->start();
    write_for(kBurst);
    cluster_.run_for(dice_.any_scale(kBurst, kLease * 4));
    is_single_ ? fail_once((relay + dice_.between(1, cluster_.size() - 1)) % cluster_.size()) : fail_often();
    cluster_.network().heal();
    for (std::size_t place = 0; place < cluster_.size(); ++place)
      bring_back(place);
    transactions_->stop();
    await_answers();
    cluster_.run_for(kLease * 6);
    transactions_->finish();
    for (const Write& write : writes_) {
      if (findings_.empty()) judge(write, read(write.key));
    }
    if (groups_ && findings_.empty()) groups_->judge(findings_);
    transactions_->await_end(storage_watch_);
    transactions_->judge();
    SimulationReport report = findings_.report();
    report.virtual_time = cluster_.timeline().now().since_start;
    report.backup_reads = cluster_.backup_reads();
    report.operations = writes_.size();
    report.fingerprint = fingerprint_;
    transactions_->add_counts(report);
    return report;
  }

 private:
  static constexpr std::chrono::milliseconds kLease{500};
  static constexpr std::chrono::milliseconds kPatience = kLease * 20;
  static constexpr std::chrono::milliseconds kBurst{12};

  /// With so many steps a result has more than 3 kB.
  static constexpr std::size_t kLargeResultSteps = 200;

  /// The pairs increment a second key, too, which is usually in another partition. A `large_pair` has a large vote.
  enum class Kind : std::uint8_t { put, erase, increment, edit, large_result, pair, large_pair };
  /// The last four hit only some links.
  enum class Mishap : std::uint8_t {
    kill,
    power_cut,
    pause,
    isolation,
    reset,
    cut,
    lost_output,
    slow_output,
    slow_input
  };
  struct Sender {
    Table* table = nullptr;
    Address address{};
  };
  struct Write {
    Kind kind{};
    std::string key{};
    std::size_t sender = 0;
    bool is_patient = true;
    std::optional<std::error_code> answer{};
    bool is_first = false;  ///< by its result, no other attempt was applied before
    bool has_wrong_read = false;
    Version version = 0;
    bool is_erased_later = false;
    bool was_absent_after_takeover = false;
  };

  ClusterOptions draw_cluster(const SimulationOptions& options) {
    using std::chrono::microseconds;
    ClusterOptions drawn{.nodes = std::max(options.nodes, dice_.between(3, 4)), .seed = dice_.roll()};
    drawn.node = {.partitions = 4, .replicas = dice_.percent(70) ? 3 : 2};
    drawn.node.lease = kLease;
    if (!is_single_ && dice_.percent(50)) drawn.node.write_record_bytes = dice_.below(1500);
    drawn.network.latency_max = dice_.any_scale(microseconds(200), microseconds(4000));
    drawn.durable = is_durable_;
    drawn.storage_delay_max = dice_.percent(50) ? Duration{0} : dice_.any_scale(microseconds(100), microseconds(2000));
    drawn.sync_delay_max = dice_.any_scale(microseconds(100), microseconds(4000));
    drawn.clock_drift_max = 45'000;
    drawn.partitioner = options.partitioner;
    drawn.disk_storage = options.disk_storage;
    const unsigned old_percent = !is_single_ && dice_.percent(40) ? 30 : 0;
    drawn.on_new_process = [this, options, old_percent](const NewProcess& process) {
      process.options.log = [place = process.node, trace = Trace(options.trace, process.scheduler.timeline())](
                                LogLevel, std::string_view line) { trace.line("log of node{}: {}", place, line); };
      const auto of_user = options.on_new_process ? options.on_new_process(process) : nullptr;
      storage_watch_.watch(process);
      has_own_partitioner_ = process.parts.partitioner != nullptr;
      return std::make_shared<std::vector<std::shared_ptr<void>>>(
          std::vector{of_user, partitions_.learn_from(process), MixedVersions::install(process, old_percent)});
    };
    return drawn;
  }

  // Faults.

  void fail_once(std::size_t victim) {
    victim_ = victim;
    transactions_->burst();
    const ClusterMapPtr before = cluster_.node(victim).map();
    write_for(kBurst);
    inject(victim, Mishap::reset);
    write_for(kBurst);
    write_for(kLease * 4);
    await_answers();
    cluster_.run_for(kLease * 2);
    if (!cluster_.is_running(victim) || !cluster_.is_paused(victim)) return;
    for (Write& write : writes_) {
      const bool was_for_victim = before->partitions[partitions_.of(write.key)].primary == cluster_.node(victim).id();
      if (write.answer == Errc::outcome_unknown && was_for_victim && can_ask(write))
        write.was_absent_after_takeover = !is_applied(write, read(write.key));
    }
  }

  void fail_often() {
    for (std::size_t left = dice_.between(3, 8); left > 0; --left) {
      if (dice_.percent(50)) transactions_->burst();
      write_for(kBurst);
      const std::size_t victim = dice_.below(cluster_.size());
      bring_back(victim);
      inject(victim, Mishap::slow_input);
      write_for(kBurst);
      write_for(dice_.any_scale(kBurst, kLease * 6));
      if (dice_.percent(50)) cluster_.network().heal();
      for (std::size_t place = 0; place < cluster_.size(); ++place) {
        if (dice_.percent(60)) bring_back(place);
      }
      cluster_.run_for(dice_.any_scale(kBurst, kLease * 4));
    }
  }

  /// Draws one of the faults up to `last`.
  void inject(std::size_t victim, Mishap last) {
    const auto fault = static_cast<Mishap>(dice_.below(static_cast<std::size_t>(last) + 1));
    trace_.line("fault {} of node{}", static_cast<int>(fault), victim);
    if (fault < Mishap::pause)
      return cluster_.crash(victim,
                            fault == Mishap::kill ? MemoryNetwork::Crash::process : MemoryNetwork::Crash::machine);
    if (fault == Mishap::pause) return cluster_.pause(victim);
    MemoryNetwork& network = cluster_.network();
    const Address& address = cluster_.address(victim);
    for (const Sender& other : senders_) {
      if (other.address == address || (fault > Mishap::reset && dice_.percent(50))) continue;
      if (fault == Mishap::isolation || fault == Mishap::cut) network.cut(address, other.address);
      if (fault == Mishap::reset) network.break_connections(address, other.address);
      if (fault == Mishap::lost_output) network.cut_one_way(address, other.address);
      if (fault == Mishap::slow_output)
        network.slow_one_way(address, other.address, dice_.between(Duration{0}, kLease * 4));
      if (fault == Mishap::slow_input)
        network.slow_one_way(other.address, address, dice_.between(Duration{0}, kLease * 4));
    }
  }

  void bring_back(std::size_t place) {
    if (cluster_.is_running(place) && cluster_.is_paused(place)) cluster_.resume(place);
    if (!cluster_.is_running(place) && is_durable_) cluster_.restart(place);
  }

  // Writes.

  void write_for(Duration time) {
    constexpr int kWrites = 30;
    for (int i = 0; i < kWrites; ++i) {
      const std::size_t sender = dice_.below(senders_.size());
      if (sender != victim_) begin(plan_write(sender));
      if (groups_ && sender < cluster_.size() && sender != victim_ && dice_.percent(5))
        groups_->burst(*senders_[sender].table, kPatience);
      cluster_.run_for(time / kWrites);
    }
  }

  Write& plan_write(std::size_t sender) {
    Write& write = writes_.emplace_back(
        Write{static_cast<Kind>(dice_.below(7)), fmt::format("write{}", writes_.size()), sender, dice_.percent(85)});
    if (write.kind != Kind::erase) return write;
    const auto put = std::ranges::find_if(writes_, [](const Write& one) {
      return one.kind == Kind::put && one.answer == std::error_code() && !one.is_erased_later;
    });
    if (put == writes_.end()) {
      write.kind = Kind::put;
    } else {
      put->is_erased_later = true;
      write.key = put->key;
    }
    return write;
  }

  void begin(Write& write) {
    const bool is_cancelled = !write.is_patient && dice_.percent(50);
    const auto short_time = std::chrono::ceil<std::chrono::milliseconds>(dice_.any_scale(kBurst, kLease * 4));
    Table& table = *senders_[write.sender].table;
    const OperationId id = send(table, write, write.is_patient || is_cancelled ? kPatience : short_time);
    if (is_cancelled)
      cancellations_.push_back(timers_.call_later(short_time, [&table, &write, id] {
        if (!write.answer) table.cancel(id);
      }));
  }

  static std::string second_key(const Write& write) { return write.key + "-second"; }

  static OperationId send(Table& table, Write& write, std::chrono::milliseconds deadline) {
    const auto on_written = [&write](std::error_code error, WriteResult result) {
      write.answer = error;
      write.is_first = result.existed == (write.kind == Kind::erase);
      write.version = result.version;
    };
    if (write.kind == Kind::put) return table.put(write.key, "1", {deadline, Precondition::absent()}, on_written);
    if (write.kind == Kind::erase) return table.erase(write.key, {deadline}, on_written);
    const Edit edit(Edit::Kind::put_fields, {"field", "1"});
    std::vector steps{write.kind == Kind::edit ? edit.on(write.key) : TransactionStep::add(write.key, 1)};
    const std::string second = second_key(write);
    if (write.kind >= Kind::pair) steps.push_back(TransactionStep::add(second, 1));
    const bool is_large = write.kind == Kind::large_result || write.kind == Kind::large_pair;
    if (is_large) steps.resize(kLargeResultSteps, TransactionStep::read(steps.back().key));
    return table.transact(
        steps, {deadline}, [&write, is_large, on_written](std::error_code error, const TransactionResult& result) {
          const auto is_one = [](const StepResult& step) { return step.value == "1"; };
          write.has_wrong_read = is_large && !error && std::ranges::count_if(result.steps, is_one) != kLargeResultSteps;
          on_written(error,
                     error ? WriteResult{} : WriteResult{result.steps.front().version, result.steps.front().existed});
        });
  }

  void await_answers() {
    const auto is_answered = [this](const Write& one) { return one.answer || one.sender == victim_; };
    for (Duration waited{0}; !std::ranges::all_of(writes_, is_answered) && waited < kPatience * 2; waited += kLease)
      cluster_.run_for(kLease);
  }

  // Verdicts.

  std::optional<Entry> read(const std::string& key) {
    return cluster_.table(victim_ == 0U ? 1 : 0).get(key, {std::chrono::minutes(2)});
  }
  bool is_whole_pair(const Write& write, bool has_first) {
    const std::optional<Entry> second = read(second_key(write));
    return second ? has_first && second->value.view() == "1" : !has_first;
  }
  static bool is_applied(const Write& write, const std::optional<Entry>& entry) {
    return entry.has_value() != (write.kind == Kind::erase);
  }
  /// A Client that does not know the partitioner names no attempts.
  bool can_ask(const Write& write) const {
    return write.sender != victim_ && (write.sender < cluster_.size() || !has_own_partitioner_);
  }

  void judge(const Write& write, const std::optional<Entry>& entry) {
    const auto blame = [&](const char* property, const std::string& what) {
      findings_.add(property, fmt::format("{} (kind {}) of {} {}", write.key, static_cast<int>(write.kind),
                                          senders_[write.sender].address.host, what));
    };
    if (!write.answer) return blame("answered once", "has no answer");
    const std::error_code error = *write.answer;
    fingerprint_ = fingerprint_ * 31 + write.version + static_cast<std::uint64_t>(error.value());
    const bool counts_twice = entry && write.kind != Kind::edit && entry->value.view() != "1";
    if (counts_twice || (!error && !write.is_first) || error == Errc::precondition_failed)
      return blame("true outcomes", "was applied twice");
    if (write.has_wrong_read) return blame("true outcomes", "has a wrong result");
    if (write.kind >= Kind::pair && !is_whole_pair(write, entry.has_value()))
      return blame("true outcomes", "has different effects on its two keys");
    if (write.is_erased_later) return;
    if (!error && (!is_applied(write, entry) || (entry && entry->version != write.version)))
      blame("true outcomes", "has a result that the table lacks");
    if (error && error != Errc::outcome_unknown && is_applied(write, entry))
      blame("true outcomes", "was applied after the answer: " + error.message());
    if (error == wire::kWrongTerm || error == Errc::incompatible)
      blame("lawful answers", "ends with: " + error.message());
    if (write.was_absent_after_takeover && is_applied(write, entry))
      blame("no late write", "was applied after the pause");
    if (is_single_ && error == Errc::outcome_unknown && write.is_patient && can_ask(write))
      blame("known outcomes", "has an unknown outcome");
  }

  Dice dice_;
  const bool is_single_ = dice_.percent(50);  ///< one fault in a healthy cluster
  const bool is_durable_ = !is_single_ || dice_.percent(50);
  bool has_own_partitioner_ = false;
  KeyPartitions partitions_;
  std::deque<Write> writes_;  ///< must outlive the cluster, whose handlers refer to them
  Findings findings_;
  StorageWatch storage_watch_{findings_.trees()};
  Cluster cluster_;
  Trace trace_;
  ManualScheduler timers_{cluster_.timeline(), 1};
  std::vector<std::unique_ptr<Scheduler::Timer>> cancellations_;
  std::vector<Sender> senders_;  ///< the members, and then the clients
  std::optional<std::size_t> victim_;
  std::uint64_t fingerprint_ = 0;
  std::optional<TransactionClient> transactions_;
  std::optional<WatchedGroups> groups_;
};

}  // namespace

SimulationReport simulate_failovers(const SimulationOptions& options) {
  constexpr std::uint64_t kSeedsPerBusyKey = 8;
  SimulationReport report = FailoverRun(options).run();
  if (report.ending != Ending::clean || options.seed % kSeedsPerBusyKey != 0) return report;
  SimulationReport busy = simulate_busy_key(options);
  busy.virtual_time += report.virtual_time;
  busy.operations += report.operations;
  busy.undecided += report.undecided;
  busy.transactions = report.transactions;
  busy.backup_reads += report.backup_reads;
  busy.fingerprint = report.fingerprint ^ static_cast<std::uint64_t>(busy.virtual_time.count());
  return busy;
}

}  // namespace dht::testing::simulation
