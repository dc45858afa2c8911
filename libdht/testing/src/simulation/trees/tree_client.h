// TreeClient edits, reads, replaces and lists a hash, a set and a sorted set, alone and in transactions over several
// partitions. A *burst* has a few batches of concurrent operations, and ExactOrder judges their answers. After several
// unknown outcomes a new *round* begins, with keys of its own.
//
// Thread rule: that of the timeline. The client may end before its cluster.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "../key_partitions.h"
#include "../planned_tasks.h"
#include "../properties/exact_order.h"
#include "../transactions/habits.h"
#include "tree_draws.h"
#include "tree_requests.h"
#include "tree_watch.h"

namespace dht::testing::simulation {

inline constexpr std::string_view kTreeKeyPrefix = "tree/";

class TreeClient {
 public:
  /// `senders` and `habits` must outlive the client.
  TreeClient(Senders& senders, Findings& findings, TransactionHabits& habits, std::uint64_t seed);

  /// Does nothing while the last burst goes on.
  void burst();
  /// Ends the burst. The operations in flight are still answered.
  void stop();

  /// The answers from `since` on are not checked in the rounds that have begun by `until`.
  void excuse(Instant since, Instant until);
  bool uses(PartitionId partition, const KeyPartitions& partitions) const;

  /// Call this at rest, outside of the timeline's tasks, and when all operations are answered. Reads all keys, and
  /// erases those that may have a TTL. The other trees stay, for `check_trees_at_rest`.
  void finish();
  /// Adds the findings that no loss excuses.
  void judge() const;
  void add_counts(SimulationReport& report) const;

 private:
  struct TreeRound {
    TreeKeyNames keys{};
    TreeDraws draws;
    Instant began{};
    Instant checked_until = Operation::kNever;
    ExactOrder<TreeOperation, TreeState> order{};
    std::map<std::pair<std::string, Version>, TreeSight> sights{};
    std::array<Version, kTreeKeys> last_versions{};  ///< by the answers; they may be outdated
    std::optional<Finding> finding{};
    Instant found_at{};
  };

  TreeRound& current_round();
  void change_watch();
  TreeOperation draw_operation(TreeRound& round);
  void send_batch();
  /// Returns true if the operation has an answer.
  bool take(TreeRound& round, const Sender& sender, const TreeOperation& operation, Instant sent_at,
            const TreeAnswer& answer);
  void end_batch(TreeRound& round);
  void note_sight(const TreeSight& sight);
  void suspect(TreeRound& round, std::string property, std::string reason);
  std::optional<TreeAnswer> send_at_rest(TreeRound& round, const TreeOperation& operation, bool uses_copies);
  void await_watch(const std::vector<TreeSight>& last_sights);

  Senders& senders_;
  Findings& findings_;
  TransactionHabits& habits_;
  Dice dice_;
  const std::string prefix_;
  const bool watches_;
  PlannedTasks planned_;
  std::deque<TreeRound> rounds_;
  std::vector<Answered<TreeOperation>> batch_;
  std::size_t batches_left_ = 0;
  std::size_t in_flight_ = 0;
  std::size_t operations_ = 0;
  std::uint64_t fingerprint_ = 0;
  std::optional<TreeWatch> watch_;
  std::shared_ptr<void> lifetime_ = std::make_shared<bool>();  ///< handlers do nothing once it is destroyed
};

}  // namespace dht::testing::simulation
