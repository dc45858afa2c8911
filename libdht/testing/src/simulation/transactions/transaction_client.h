// TransactionClient makes transactions over several partitions, and plain operations on the same keys. They come in
// *bursts* of concurrent operations, because conflicts are what needs testing, and a steady load would cost too much.
// In most runs each burst also begins one of a TreeClient.
//
// Thread rule: that of the timeline. The client may end before its cluster.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <system_error>
#include <utility>

#include <dht/testing/simulation.h>

#include "../planned_tasks.h"
#include "../storage_watch.h"
#include "../trees/tree_client.h"
#include "habits.h"
#include "rounds.h"
#include "senders.h"
#include "step_draws.h"
#include "step_requests.h"

namespace dht::testing::simulation {

class TransactionClient {
 public:
  TransactionClient(Cluster& cluster, Findings& findings, SenderRules rules, TransactionHabits habits,
                    std::uint64_t seed);

  /// Starts bursts at random times.
  void start();
  /// The operations in flight are still answered.
  void stop();
  void set_rest(Duration rest) noexcept { habits_.rest = rest; }
  /// Begins a burst now, unless the client is stopped or has many operations in flight.
  void burst();
  /// Keeps several transactions in flight at one node while it is usable, so that the node holds some of them back.
  void crowd(std::size_t place);
  /// `listener` is called at the start of each burst.
  void on_burst(Function<void(Round&)> listener) { on_burst_ = std::move(listener); }
  Senders& senders() noexcept { return senders_; }
  Rounds& rounds() noexcept { return rounds_; }
  /// The answers from `since` on are not checked in the rounds that have begun by `until`.
  void excuse(Instant since, Instant until);
  /// The same, but only if a key is in this partition.
  void excuse_loss(PartitionId partition, const KeyPartitions& partitions, Instant since, Instant until);

  // Call these at rest, and outside of the timeline's tasks.

  /// Stops, and awaits all answers. Then one transaction for each round must read and erase all its keys.
  void finish();
  /// Runs until no member has an intent or a decision. Adds a finding if that takes too long. Then checks all
  /// trees.
  void await_end(const StorageWatch& storage_watch);

  /// Checks the histories, and adds to the findings.
  void judge();
  void add_counts(SimulationReport& report) const;

 private:
  /// A sequence of operations within a burst.
  struct Worker {
    Theme theme = Theme::mix;
    std::optional<std::size_t> place{};  ///< the node of all workers, which then forms groups
    std::size_t left = 0;
    bool ends_with_place = false;
  };
  /// An operation in flight.
  struct Sent {
    Sender sender{};
    Senders::Call call = 0;
    Round* round = nullptr;
    std::size_t index = 0;  ///< in the round's history
  };

  void rest();
  void work(Worker worker);
  void work_soon(const Worker& worker);
  Round& round_at(const Sender& node);
  void send(const Sender& sender, Round& round, SerialSteps steps, bool may_give_up, Function<void(bool)> then);
  /// Returns true if the operation was applied.
  bool record(const Sent& sent, StepAnswer answer);
  bool is_lawful(const Sent& sent, const StepAnswer& answer);
  void finish(Round& round, const SerialSteps& steps);

  Findings& findings_;
  Senders senders_;
  TransactionHabits habits_;
  Dice dice_;
  Rounds rounds_;
  StepDraws draws_;
  PlannedTasks planned_;
  TreeClient trees_;
  const bool has_trees_;
  Function<void(Round&)> on_burst_;
  bool is_running_ = false;
  TransactionCounts counts_;
  std::size_t undecided_ = 0;
  std::shared_ptr<void> lifetime_ = std::make_shared<bool>();  ///< handlers do nothing once it is destroyed
};

}  // namespace dht::testing::simulation
