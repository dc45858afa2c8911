// QueueRound: a few clients on fresh keys. They take a limited number of steps, and those that are blocked then stay
// blocked through all later faults. The round is concluded at rest.
#pragma once

#include <cstddef>
#include <deque>
#include <functional>
#include <string>

#include "../client.h"
#include "time_span.h"

namespace sim::server {

class QueueRound {
 public:
  struct Parts {
    Fleet& fleet;
    Observations& seen;
    std::string name;  ///< is in each key
    std::uint64_t seed = 0;
  };

  virtual ~QueueRound() = default;

  void start() { plan_step(); }
  void stop() noexcept { steps_left_ = 0; }
  bool has_steps() const noexcept { return steps_left_ > 0; }
  /// Call this again and again at rest, after the last step. Returns what the round waits for, or an empty text when it
  /// is checked and its clients have gone.
  virtual std::string conclude() = 0;
  /// Grows with each reply that brings the end nearer.
  std::size_t progress() const noexcept { return progress_; }

 protected:
  explicit QueueRound(Parts parts);

  virtual void step() = 0;

  Instant now() const { return fleet_.cluster().timeline().now(); }
  /// Many clients get the same node and access token, so that they wait in one line.
  Client& add_client(Protocol protocol);
  /// Zero stands for no timeout.
  std::chrono::milliseconds draw_timeout();
  /// In some rounds, the client soon hangs up if it still waits for a reply.
  void maybe_hang_up(Client& client);
  /// Calls `task` when the server has ended all requests of a closed connection.
  void after_requests_of(const Client::Link& link, std::function<void()> task, Duration pause = 1ms);
  /// True while such a task waits.
  bool has_orphaned_requests() const noexcept { return orphans_ > 0; }
  void disconnect();
  void note_progress() noexcept { ++progress_; }

  Fleet& fleet_;
  Observations& seen_;
  const std::string name_;
  Dice dice_;
  PlannedTasks planned_;

 private:
  static constexpr std::size_t kSteps = 36;

  void plan_step();

  const unsigned hang_up_percent_ = dice_.percent(50) ? 30 : 0;
  const unsigned together_percent_ = dice_.percent(50) ? 100 : 40;
  const std::size_t common_place_ = dice_.roll();
  std::deque<Client> clients_;
  std::size_t steps_left_ = kSteps;
  std::size_t progress_ = 0;
  std::size_t orphans_ = 0;
};

}  // namespace sim::server
