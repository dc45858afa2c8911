// RoomClients: the clients of a room run. One uses a few small keys all the time. The other one writes the *ballast*:
// large entries that are put once, and erased at most once. A third one makes transactions.
//
// Thread rule: that of the timeline.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "../operation_recorder.h"
#include "../planned_tasks.h"
#include "../transactions/transaction_client.h"
#include "room_plan.h"

namespace dht::testing::simulation {

class RoomClients {
 public:
  struct BallastEntry {
    PartitionId partition = 0;
    bool is_initial = false;  ///< put before `start`, so even an old copy has the entry
  };
  using Ballast = std::map<std::string, BallastEntry, std::less<>>;

  RoomClients(OperationRecorder& recorder, const RoomPlan& plan, std::uint64_t seed);

  /// Starts the clients of the small keys and of the transactions.
  void start();
  void stop();
  TransactionClient& transactions() noexcept { return transactions_; }
  /// The acknowledged entries that no client has tried to erase.
  const Ballast& ballast() const noexcept { return ballast_; }
  /// A tag with its braces. Heavy ones are likelier.
  std::string draw_tag();

  // These methods run virtual time.

  /// Tries `count` puts, by default with the tags of the plan. Ends early at a partition that is not served.
  void add_ballast(std::size_t count, std::string_view tag = {});
  /// Erases about `percent` of the acknowledged entries with the tag. Ends early if an erase fails.
  void erase_tag(std::string_view tag, unsigned percent);
  /// Returns false if an erase fails.
  bool erase_ballast();
  /// Adds a finding if a get fails, or if the transactions do not end.
  void read_all_keys(const StorageWatch& storage_watch);

 private:
  void use_small_key();
  Question question(Operation::Kind kind, std::string key);
  bool succeeds(const Question& question);

  OperationRecorder& recorder_;
  World& world_;
  const RoomPlan& plan_;
  Dice dice_;
  PlannedTasks planned_;
  TransactionClient transactions_;
  Ballast ballast_;
  bool has_started_ = false;
};

}  // namespace dht::testing::simulation
