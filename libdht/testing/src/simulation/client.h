// Client makes one operation after the other. It remembers the versions that it has seen, for conditional writes, and
// sometimes cancels an operation.
//
// Thread rule: that of the timeline.
#pragma once

#include <chrono>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include <dht/testing/manual_scheduler.h>

#include "dice.h"
#include "operation_recorder.h"

namespace dht::testing::simulation {

/// The longest time to live that a client gives an entry.
inline constexpr Duration kLongestTtl = std::chrono::seconds(1);

struct Target {
  std::size_t place = 0;
  std::string key{};
  bool may_erase = true;
  Table* remote = nullptr;  ///< see Question
};

struct ClientHabits {
  std::string name{};
  Duration rest{0};  ///< between two operations, on average
  std::chrono::milliseconds deadline{0};
  /// The node and the key of the next operation, or nullopt if there is nothing to do now.
  Function<std::optional<Target>()> choose{};
};

class Client {
 public:
  Client(OperationRecorder& recorder, std::uint64_t seed, ClientHabits habits);

  void start();
  /// The operation under way is still answered.
  void stop();
  void set_rest(Duration rest) noexcept { habits_.rest = rest; }
  bool is_idle() const noexcept { return !busy_; }

 private:
  /// What the client knows of an entry.
  struct Seen {
    Version version = 0;
    std::string value{};
  };

  void rest();
  void act();
  Operation draw_operation(const Target& target);
  void draw_condition(Operation& operation, const std::string& key);
  Ttl draw_ttl();
  std::chrono::milliseconds draw_wait();
  void give_up_later(OperationId operation, const Target& target);
  void learn(const std::string& key, const Operation& operation);

  OperationRecorder& recorder_;
  ClientHabits habits_;
  Dice dice_;
  ManualScheduler scheduler_;
  std::unique_ptr<Scheduler::Timer> next_;
  std::unique_ptr<Scheduler::Timer> giving_up_;
  std::map<std::string, Seen> seen_;
  std::uint64_t values_ = 0;
  bool running_ = false;
  bool busy_ = false;
};

}  // namespace dht::testing::simulation
