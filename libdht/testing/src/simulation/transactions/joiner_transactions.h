// JoinerTransactions: the transactions of nodes outside of the home cluster, in their own tables. They go on while the
// node joins, and the home cluster must then have each of them whole. See Workload for the *stays*.
//
// A failed join may leave entries in the cluster, so the keys of that attempt are not checked any further.
//
// Thread rule: that of the timeline.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <vector>

#include "../setting.h"
#include "transaction_client.h"

namespace dht::testing::simulation {

class JoinerTransactions {
 public:
  JoinerTransactions(OperationRecorder& recorder, const Setting& setting, std::uint64_t seed)
      : recorder_(recorder), setting_(setting), dice_(seed) {}

  void begin_stay(std::size_t place);
  void pause(std::size_t place);
  /// Also begins a burst, because the join follows.
  void resume(std::size_t place);
  void fail_attempt(std::size_t place);
  /// The keys belong to the home cluster from now on.
  void settle(std::size_t place);
  void end_stay(std::size_t place);
  void stop();

  /// Call this at rest: finishes the clients of the nodes that have joined.
  void finish();
  std::vector<TransactionClient*> clients();

 private:
  struct Stay {
    bool is_settled = false;
    std::optional<TransactionClient> client{};
  };

  /// Null if the node has no stay with transactions, or has joined.
  TransactionClient* client_at(std::size_t place);

  OperationRecorder& recorder_;
  const Setting setting_;
  Dice dice_;
  std::deque<Stay> stays_;
  std::map<std::size_t, Stay*> unsettled_;  ///< by place
};

}  // namespace dht::testing::simulation
