// Workload: the clients of a simulation. *Clients of the home cluster* use a few hot keys and contested keys through
// any member, or through a dht::Client.
// Each node also has a client with private keys. This client lives for one *stay*: from when the node
// stands alone until it leaves, ends or is given up. The client must not notice that the node joins.
//
// *Kept* private keys are never erased, and keep their names when a join fails. *Fleeting* private keys may be erased.
// They get new names with each attempt to join, since the next attempt does not repeat an erase that came after a
// failed one.
//
// Further clients use keys of their own, which are checked exactly (MemberClient): counters, a token that transactions
// move, a lock, listings, watches, and edits of hashes and sets. One more client publishes and subscribes.
// Transactions over several partitions come from a TransactionClient, and from the nodes that are going to join.
//
// Thread rule: that of the timeline.
#pragma once

#include <cstddef>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "client.h"
#include "counter_client.h"
#include "losses.h"
#include "member_client.h"
#include "remote_clients.h"
#include "setting.h"
#include "token_client.h"
#include "transactions/joiner_transactions.h"
#include "transactions/transaction_client.h"
#include "transactions/transaction_views.h"

namespace dht::testing::simulation {

class Workload {
 public:
  Workload(OperationRecorder& recorder, const Losses& losses, const Setting& setting, std::uint64_t seed);

  void start();
  void stop();
  bool is_idle() const;
  void slow_down();
  /// Call this at rest, outside of the timeline's tasks: checks the keys of each MemberClient.
  void check_at_rest(Table& table);
  /// Call this at rest, too. See `TransactionClient::finish`.
  void finish_transactions();
  TransactionClient& transactions() noexcept { return transactions_; }
  /// A loss may leave half a transaction, also in other partitions. So the present rounds end.
  void excuse(const Losses::Loss& loss);
  /// Adds the findings of each MemberClient and TransactionClient.
  void judge();
  void trace_transactions(const Trace& trace);
  void add_counts(SimulationReport& report);

  /// Whether this is a private key, whose entry goes with a joining node into the cluster.
  static bool is_luggage(std::string_view key);

  void begin_stay(std::size_t place);
  void pause_stay(std::size_t place);
  void resume_stay(std::size_t place);
  /// The node's process has ended, and may come back with its entries.
  void suspend_stay(std::size_t place);
  /// The process has come back. Returns false if the node had no stay, or is in another cluster than before.
  bool take_up_stay(std::size_t place);
  /// The join has failed. Returns false if the node is not back in its former cluster: its stay is over.
  bool fail_attempt(std::size_t place);
  /// The node has joined: its private keys now belong to the home cluster.
  void settle_stay(std::size_t place);
  void end_stay(std::size_t place);

  /// Keys that the home cluster must serve.
  const std::set<std::string>& home_keys() const noexcept { return home_keys_; }
  /// Private keys that joining nodes may be bringing.
  std::set<std::string> arriving_keys() const;
  /// Keys that joining nodes bring, and that clients of the home cluster use, too.
  const std::vector<std::string>& contested_keys() const noexcept { return contested_keys_; }

 private:
  struct NodeClient {
    std::size_t number = 0;
    std::size_t attempt = 1;
    ClusterId outside{};      ///< the node's cluster of one
    bool was_home = false;    ///< the node was in the home cluster, and must stay there
    bool is_settled = false;  ///< its keys belong to the home cluster
    std::unique_ptr<Client> client{};
  };

  void add_client(std::size_t number);
  void add_remote_client(Table& table);
  void add_member_clients(const Losses& losses);
  void put_ballast();
  std::vector<TransactionClient*> transaction_clients();
  std::optional<Target> choose_home();
  std::optional<Target> choose_private(std::size_t place, NodeClient& stay);
  bool is_where_it_was(std::size_t place, NodeClient& stay);
  static std::set<std::string> keys_of(const NodeClient& stay);
  static std::string kept_key(const NodeClient& stay, std::size_t i);
  static std::string fleeting_key(const NodeClient& stay, std::size_t i);

  OperationRecorder& recorder_;
  const Setting setting_;
  Dice dice_;
  RemoteClients remote_;
  std::vector<std::string> hot_keys_;
  std::vector<std::string> contested_keys_;
  std::set<std::string> home_keys_;
  std::set<std::string> departed_keys_;  ///< of stays that never settled, and of failed attempts
  std::vector<std::unique_ptr<Client>> clients_;
  std::vector<Counter> counters_;
  Token token_;
  std::vector<std::unique_ptr<MemberClient>> member_clients_;
  std::map<std::size_t, NodeClient> stays_;       ///< by place
  std::vector<std::unique_ptr<Client>> retired_;  ///< their operations may still be answered
  std::size_t stays_begun_ = 0;
  TransactionClient transactions_;
  std::optional<TransactionViews> views_;
  JoinerTransactions joiners_;
};

}  // namespace dht::testing::simulation
