// StagedRun: the base of leaver runs and request runs. It has a small cluster whose nodes share their seed addresses,
// and a table of at most three keys. A stage moves nodes into or out of the cluster, and all other nodes must stay
// where they are. After the first finding, no method waits any more.
//
// Thread rule: one object, one thread.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <dht/testing/simulation.h>

#include "dice.h"
#include "findings.h"
#include "properties/one_owner.h"
#include "trace.h"
#include "transactions/transaction_client.h"

namespace dht::testing::simulation {

class StagedRun {
 protected:
  /// A moving node may be inside or outside of the home cluster.
  enum class Role : std::uint8_t { member, leaver, moving };
  using Places = std::vector<std::size_t>;

  static constexpr Duration kStep = std::chrono::milliseconds(250);
  static constexpr Duration kLongestPause = std::chrono::seconds(30);
  static constexpr Duration kPatience = std::chrono::seconds(120);

  StagedRun(const SimulationOptions& options, std::size_t least_nodes);

  SimulationReport report();

  void start_together();
  void await_one_cluster();

  /// Picks a node with this role, if there are at least `least` such nodes.
  std::optional<std::size_t> begin_move(Role role, std::size_t least, std::string_view what);
  void end_move(std::size_t place, Role role);
  void cut_from_members(std::size_t place);
  void heal();

  /// Repeats a request until it succeeds.
  void repeat(std::string_view what, Function<PendingStatus()> request);
  void await_rest();
  bool await(std::string_view otherwise, Function<bool()> is_done);
  void run_for(Duration time);

  bool is_at_rest(const Places& members);
  bool is_at_home(std::size_t place);
  Places all(Role role) const;

  // The table. Its one client repeats each operation until it succeeds, so the table must equal `values_`.

  void change_table();
  void write(std::size_t place, std::size_t key, const std::optional<std::string>& value);
  void read_table();
  /// Call this at rest, when the last stage is over.
  void finish_transactions();
  void read(std::size_t place, std::string_view key, std::string_view expected);

  Dice dice_;
  std::vector<Role> roles_;                         ///< by place
  std::vector<std::optional<std::string>> values_;  ///< by key; without keys the table is never used
  const bool is_durable_;
  Findings findings_;
  StorageWatch storage_watch_{findings_.trees()};
  Cluster cluster_;
  const Trace trace_;
  Owners owners_;
  ClusterId home_{};                        ///< the table of the members
  std::optional<std::size_t> busy_leaver_;  ///< a moving node that gets transactions until it has left
  /// It runs only in half of the runs with keys, so that the table is often empty.
  TransactionClient transactions_;

 private:
  static std::string key_name(std::size_t key) { return "key" + std::to_string(key); }

  ClusterOptions draw_options(const SimulationOptions& options);
  SenderRules sender_rules();
  void look();

  const bool has_transactions_;
  std::size_t operations_ = 0;
};

}  // namespace dht::testing::simulation
