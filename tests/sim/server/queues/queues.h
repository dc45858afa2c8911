// Queues: the rounds of lists, sorted sets, streams and native queues in one run.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "queue_round.h"

namespace sim::server {

class Queues {
 public:
  /// The cluster must have kSharedKeysProtocol when a round begins.
  Queues(Fleet& fleet, Observations& seen, std::uint64_t seed);

  /// Begins one round after the other, until `stop`.
  void start();
  void stop();
  /// Begins a round of pops and a round of jobs.
  void add_two_rounds();
  /// Call this again and again at rest, until it returns an empty text. Otherwise it says what a round waits for, and
  /// reports a stall if no round has advanced for long.
  std::string conclude();

 private:
  void add_round(bool has_jobs);

  Fleet& fleet_;
  Observations& seen_;
  Dice dice_;
  std::vector<std::unique_ptr<QueueRound>> rounds_;
  std::size_t progress_ = 0;
  Instant last_progress_;
  PlannedTasks planned_;
};

}  // namespace sim::server
