// Probes: the clients of a liveness run. They use one partition for each pair of a primary and a backup. For each of
// these partitions and each member, one probe puts and another one gets. A probe has one operation in flight, with a
// deadline that hides no stuck request, and repeats it soon after a failure. A publisher sends pub/sub messages in
// the same way.
//
// Thread rule: that of the timeline.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>

#include <dht/cluster_map.h>

#include "dice.h"
#include "operation_recorder.h"
#include "planned_tasks.h"
#include "trace.h"

namespace dht::testing::simulation {

struct Probe {
  PartitionId partition = 0;
  std::size_t place = 0;  ///< of the member through which the probe asks
  bool is_writer = false;
  bool is_publisher = false;  ///< then it has no partition and no key
  std::string tag{};          ///< the hash tag of the partition's keys
  std::uint64_t attempts = 0;

  std::optional<Instant> waits_since{};   ///< the start of the first attempt since the last success
  std::string key{};                      ///< of the last attempt
  Instant asked_at{};                     ///< of the last attempt
  std::optional<NodeId> asked_primary{};  ///< by the member's map at `asked_at`; empty if no attempt is in flight
  bool is_in_flight = false;
  std::uint64_t failures = 0;  ///< since the last success
};

/// The probe and its last attempt, for people.
std::string describe(const Probe& probe);

class Probes {
 public:
  /// With `reads_written_keys` false, gets never meet a pending write to their key.
  Probes(OperationRecorder& recorder, Duration lease, bool reads_written_keys, const Trace& trace, std::uint64_t seed);

  /// Chooses the partitions by `map`, and starts the probes.
  void start(const ClusterMap& map);
  /// Starts a probe that publishes through the member at `place`.
  void add_publisher(std::size_t place);
  /// No further attempt begins.
  void stop();
  /// Gets every key once. Adds a finding for each get that fails.
  void read_all_keys();

  const std::deque<Probe>& all() const noexcept { return probes_; }

 private:
  void ask_after(Duration delay, Probe& probe);
  void ask(Probe& probe);
  void publish(Probe& probe);
  Question next_question(Probe& probe);
  /// `failure` is empty after a success.
  void on_answer(Probe& probe, const std::string& failure);
  std::chrono::milliseconds deadline() const;

  OperationRecorder& recorder_;
  World& world_;
  const Duration lease_;
  const bool reads_written_keys_;
  const Trace& trace_;
  Dice dice_;
  PlannedTasks planned_;
  std::deque<Probe> probes_;  ///< tasks refer to the elements
  bool is_stopped_ = false;
};

}  // namespace dht::testing::simulation
