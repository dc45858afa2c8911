// MemberClient makes operations through the members of the home cluster that serve, and rests when all are answered.
// Its operations are in no key's history: the derived classes check them exactly.
//
// Thread rule: that of the timeline.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <system_error>
#include <vector>

#include <dht/testing/manual_scheduler.h>

#include "dice.h"
#include "losses.h"
#include "operation_recorder.h"
#include "setting.h"

namespace dht::testing::simulation {

class MemberClient {
 public:
  virtual ~MemberClient() = default;
  MemberClient(const MemberClient&) = delete;
  MemberClient& operator=(const MemberClient&) = delete;

  void start();
  /// The operation under way is still answered.
  void stop();
  void set_rest(Duration rest) noexcept { rest_ = rest; }

  /// Call this at rest, without operations under way: checks what the table has in the end.
  virtual void check_at_rest(Table& table) = 0;
  /// Call this at the end of the run: adds what was wrong to the findings, unless an operator has caused it.
  void judge();

 protected:
  MemberClient(OperationRecorder& recorder, const Losses& losses, const Setting& setting, std::uint64_t seed);

  /// Begins any number of operations. The node at `place` is one of the `serving_members`.
  virtual void act(std::size_t place) = 0;
  std::vector<std::size_t> serving_members() const;

  /// An operation under way.
  struct Call {
    std::size_t place = 0;
    HandlerCalls::Ticket ticket = 0;
  };
  /// `place` may be kRemote.
  Call begin(std::size_t place, std::string_view what);
  /// Returns true if the home cluster has carried out the operation. Otherwise `error` may leave that open.
  bool end(const Call& call, std::error_code error);
  /// Something is wrong with the entry of `key`, unless an operator has made the cluster lose entries. This is known
  /// only later, when the map that says so is seen. An empty `key` stands for all keys.
  void suspect(std::string_view property, const std::string& key, std::string reason);

  OperationRecorder& recorder_;
  Dice dice_;
  const std::chrono::milliseconds deadline_;
  const Losses& losses_;

 private:
  struct Suspicion {
    std::string property{};
    std::optional<PartitionId> partition{};
    std::string reason{};
  };

  void rest();

  Duration rest_;
  ManualScheduler scheduler_;
  std::unique_ptr<Scheduler::Timer> next_;
  bool running_ = false;
  std::size_t open_calls_ = 0;
  /// A node that was given up has carried out an operation in a cluster of its own, and may bring the result back.
  bool is_spoiled_ = false;
  std::vector<Suspicion> suspicions_;
};

}  // namespace dht::testing::simulation
