// Trees: three Redis clients edit, read and copy the same large collections, in single commands, in MULTI and in
// scripts. Their replies must fit one serial order of the model in simulation/trees/tree_model.h.
#pragma once

#include <deque>
#include <optional>
#include <string>
#include <vector>

#include "client.h"
#include "simulation/properties/exact_order.h"
#include "simulation/trees/tree_draws.h"

namespace sim::server {

class Trees {
 public:
  /// The cluster must have kSharedKeysProtocol when the clients start.
  Trees(Fleet& fleet, Observations& seen, std::uint64_t seed);

  /// Sends one batch of concurrent requests after the other, until `stop`.
  void start();
  void stop() { planned_.clear(); }
  /// Sends one more batch. Call it only while the clients are idle.
  void send_batch();
  bool is_idle() const noexcept { return in_flight_ == 0; }
  void disconnect();

 private:
  using TreeOperation = dht::testing::simulation::TreeOperation;

  /// After several unknown outcomes the clients go on with new keys, so that the search stays small.
  struct Round {
    dht::testing::simulation::TreeDraws draws;
    Words keys{};
    dht::testing::simulation::ExactOrder<TreeOperation, dht::testing::simulation::TreeState> order{};
  };

  void begin_round();
  void send(Client& client);
  void take(Client& client, const TreeOperation& operation, const Reply& items, bool is_script);

  Observations& seen_;
  Dice dice_;
  std::deque<Client> clients_;
  std::optional<Round> round_;
  std::size_t rounds_ = 0;
  std::vector<dht::testing::simulation::Answered<TreeOperation>> batch_;
  std::size_t in_flight_ = 0;
  PlannedTasks planned_;
};

}  // namespace sim::server
