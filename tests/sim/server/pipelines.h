// Pipelines: further Redis and HTTP clients, which send one PipelineRound after the other, and sometimes hang up.
#pragma once

#include <cstddef>
#include <deque>
#include <optional>
#include <vector>

#include "pipeline_round.h"

namespace sim::server {

class Pipelines {
 public:
  Pipelines(Fleet& fleet, Observations& seen, std::uint64_t seed);

  /// The clients use any server, and read each other's keys, until `stop`.
  void start();
  /// New clients of one server send a few rounds in which they share no key. The server must keep running.
  void start_unrelated(std::size_t place);
  /// The present round goes on.
  void stop() { rounds_left_ = 0; }
  bool is_idle() const noexcept { return rounds_left_ == 0 && !round_; }
  void disconnect();

 private:
  void add_clients(std::optional<std::size_t> home);
  PipelineRound::Shape draw_shape();
  void begin_round();
  void send_parts(std::size_t count);
  void when_answered(dht::Function<void()> task);
  void end_round();

  Fleet& fleet_;
  Observations& seen_;
  Dice dice_;
  std::deque<Client> all_clients_;
  std::vector<Client*> clients_;  ///< the present ones; the first speaks the Redis protocol
  bool shares_keys_ = true;
  std::size_t rounds_ = 0;
  std::size_t rounds_left_ = 0;
  std::optional<PipelineRound> round_;
  Words locks_;  ///< for the next round
  PlannedTasks planned_;
};

}  // namespace sim::server
