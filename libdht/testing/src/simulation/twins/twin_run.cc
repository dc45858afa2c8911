#include "twin_run.h"

#include <algorithm>
#include <chrono>
#include <optional>
#include <string>
#include <utility>

#include <fmt/format.h>

#include "../ledger.h"
#include "../verdict.h"
#include "twin_site.h"
#include "twin_watch.h"

namespace dht::testing::simulation {
namespace {

class TwinRun {
 public:
  explicit TwinRun(const SimulationOptions& options) : dice_(options.seed), site_(options, dice_, findings_.trees()) {}

  SimulationReport run() {
    transactions_.start();
    run_for(kLease * 3);
    const auto stages = std::vector{&TwinRun::drill, &TwinRun::take_over, &TwinRun::clone, &TwinRun::jump_clock};
    (this->*dice_.pick(stages))();
    if (!is_history_closed_) {
      transactions_.finish();
      transactions_.await_end(site_.storage_watch());
    }
    transactions_.stop();
    for (const std::size_t place : site_.all())
      site_.crash(place);
    cluster_.run_for(kStep);
    const std::size_t undecided = judge_histories(ledger_, findings_);
    transactions_.judge();
    SimulationReport report = findings_.report();
    report.virtual_time = cluster_.timeline().now().since_start;
    report.backup_reads = cluster_.backup_reads();
    report.operations = operations_;
    report.undecided = undecided;
    report.fingerprint = ledger_.fingerprint();
    transactions_.add_counts(report);
    return report;
  }

 private:
  using Places = TwinSite::Places;
  static constexpr Duration kLease = TwinSite::kLease;
  static constexpr Duration kStep = kLease / 20;
  static constexpr std::size_t kKeys = 12;

  /// Copies with seeds of their own, which must not touch the originals.
  void drill() {
    watch_.expect_drill();
    Places copies = copy_some();
    if (dice_.percent(30)) copies.push_back(site_.add());
    const Places seeds = dice_.percent(70) ? copies : Places{copies.front()};
    for (const std::size_t copy : copies)
      site_.set_seeds(copy, seeds, dice_.percent(30));
    start_among_faults(copies);
    if (cluster_.is_running(copies.front()) && dice_.percent(50)) cluster_.recover(copies.front());
    inject_faults(copies);
    start_all(site_.originals());
    await_service(site_.originals());
    run_for(kLease * 2);
    if (!site_.refused().empty() && *site_.refused().begin() < site_.originals().size())
      findings_.add("confined drills", fmt::format("node{} has refused its directory", *site_.refused().begin()));
  }

  /// A copy replaces a silent original, which then returns. No write may be lost.
  void take_over() {
    const std::size_t original = dice_.pick(site_.originals());
    const std::size_t copy = site_.add();
    site_.silence(original);
    run_for_a_while();
    site_.copy(original, copy);
    if (dice_.percent(50)) site_.set_seeds(copy, site_.originals(), dice_.percent(50));
    run_for_a_while();
    checked_.push_back(copy);
    site_.start(copy);
    await_service({copy});
    run_for_a_while();
    if (dice_.percent(30)) site_.crash(original);
    start_all({original});
    run_for(kLease * 4);
    Places members = checked_;
    std::erase(members, original);
    await_service(members);
  }

  /// Copies that look like moves, at any moment. They may lack writes, or form a second cluster.
  void clone() {
    const Places copies = copy_some();
    findings_.record(Cause::cloned_directory);
    findings_.excuse(Excuse::answers_beside_clones);
    checked_.clear();
    is_history_closed_ = true;
    transactions_.excuse(cluster_.timeline().now(), Operation::kNever);
    for (const std::size_t copy : copies) {
      if (dice_.percent(60)) site_.set_seeds(copy, dice_.percent(70) ? site_.originals() : site_.all());
    }
    start_among_faults(copies);
    start_all(site_.originals());
    run_for(kLease * 6);
  }

  void jump_clock() {
    await_service(site_.originals());
    if (!findings_.empty()) return;
    cluster_.table(0).put("lasting", "stays", {.ttl = std::chrono::minutes(30)});
    const std::size_t wrong = dice_.pick(site_.originals());
    const auto set_clock = [&] {
      site_.set_wall_clock(wrong, std::chrono::hours(dice_.pick(std::vector{-24, 0, 1, 24})));
    };
    for (int round = 0; round < 2 && findings_.empty(); ++round) {
      if (dice_.percent(50)) set_clock();
      run_for_a_while();
      Places stopped = site_.originals();
      std::swap(stopped.back(), stopped[dice_.below(stopped.size())]);
      if (dice_.percent(30)) stopped.pop_back();
      for (const std::size_t place : stopped)
        site_.crash(place);
      set_clock();
      for (const std::size_t place : stopped) {
        if (dice_.percent(30)) run_for_a_while();
        site_.start(place);
      }
      await_service(site_.originals());
      std::error_code error;
      const auto entry = cluster_.table(wrong).get("lasting", error);
      if (!error && !entry) findings_.add("one wrong clock", "an entry has expired half an hour early");
      if (entry && entry->ttl > std::chrono::minutes(35)) findings_.add("one wrong clock", "the time has gone back");
    }
  }

  /// Copies one directory, some or all, at one moment or one after the other.
  Places copy_some() {
    const unsigned percent = dice_.pick(std::vector{0U, 60U, 100U});
    const std::size_t certain = dice_.pick(site_.originals());
    const bool is_one_moment = dice_.percent(70);
    Places copies;
    for (const std::size_t original : site_.originals()) {
      if (original != certain && !dice_.percent(percent)) continue;
      if (!is_one_moment) run_for_a_while();
      copies.push_back(site_.add());
      site_.copy(original, copies.back());
    }
    return copies;
  }

  void start_among_faults(const Places& copies) {
    const unsigned percent = dice_.pick(std::vector{0U, 50U, 100U});
    for (const std::size_t original : site_.originals()) {
      if (dice_.percent(percent)) site_.silence(original);
    }
    for (const std::size_t copy : copies) {
      if (dice_.percent(30)) run_for_a_while();
      site_.start(copy);
    }
    inject_faults(site_.all());
  }

  void inject_faults(const Places& places) {
    run_for_a_while();
    for (std::size_t faults = dice_.below(6); faults > 0; --faults) {
      const std::size_t place = dice_.pick(places);
      if (dice_.percent(30)) site_.cut(place, dice_.pick(places));
      if (dice_.percent(40)) site_.silence(place);
      if (dice_.percent(70)) site_.start(place);
      if (dice_.percent(20)) site_.heal();
      run_for_a_while();
    }
  }

  void start_all(const Places& places) {
    site_.heal();
    for (const std::size_t place : places)
      site_.start(place);
  }

  void await_service(const Places& places) {
    const auto serves = [this](std::size_t place) {
      return site_.is_ready(place) &&
             cluster_.node(place).status().healthy == cluster_.node(place).map()->partitions.size();
    };
    for (int leases = 0; leases < 60 && findings_.empty(); ++leases) {
      run_for(kLease);
      if (std::ranges::all_of(places, serves)) return;
    }
    findings_.add({Ending::stall, "progress", "the members do not serve all partitions with all copies", {}});
  }

  void run_for_a_while() {
    run_for(dice_.percent(50) ? dice_.any_scale(kLease / 100, kLease) : dice_.between(kLease, kLease * 3));
  }

  void run_for(Duration time) {
    for (; time > Duration{0} && findings_.empty(); time -= kStep) {
      operate(dice_.below(cluster_.size()));
      cluster_.run_for(std::min(time, kStep));
      site_.supervise();
      watch_.look();
    }
  }

  bool is_checked(std::size_t place) {
    return std::ranges::contains(checked_, place) && !cluster_.node(place).has_left();
  }

  void operate(std::size_t place) {
    if (!site_.is_ready(place) || cluster_.node(place).has_left()) return;
    ++operations_;
    const std::string key = fmt::format("key{}", dice_.below(kKeys));
    Operation operation{.kind = dice_.percent(50) ? Operation::Kind::get : Operation::Kind::put,
                        .invoked = cluster_.timeline().now(),
                        .by = fmt::format("a client on node{}", place)};
    if (operation.kind == Operation::Kind::put) operation.value = std::to_string(operations_);
    auto record = [this, key, operation, is_checked = is_checked(place)](std::error_code error,
                                                                         std::optional<Entry> entry) mutable {
      if (!is_checked) return;
      operation.outcome = outcome_of(operation.kind, is_history_closed_ ? Errc::outcome_unknown : error);
      if (operation.outcome != Operation::Outcome::unknown) operation.returned = cluster_.timeline().now();
      operation.entry = std::move(entry);
      ledger_.write(key, std::move(operation));
    };
    Table& table = cluster_.table(place);
    if (operation.kind == Operation::Kind::get) {
      table.get(key, {}, std::move(record));
    } else {
      table.put(key, operation.value, {},
                [record](std::error_code error, const WriteResult&) mutable { record(error, {}); });
    }
  }

  Dice dice_;
  Findings findings_;
  Ledger ledger_;
  bool is_history_closed_ = false;  ///< later answers may come from any cluster
  std::size_t operations_ = 0;
  TwinSite site_;
  Cluster& cluster_ = site_.cluster();
  TwinWatch watch_{site_, findings_};
  Places checked_ = site_.originals();  ///< the operations through these places must be linearizable
  TransactionClient transactions_{cluster_,
                                  findings_,
                                  {.is_member = [this](std::size_t place) { return is_checked(place); }},
                                  {.rest = kLease * 3},
                                  dice_.roll()};
};

}  // namespace

SimulationReport simulate_twins(const SimulationOptions& options) { return TwinRun(options).run(); }

}  // namespace dht::testing::simulation
