// Callers makes transactions over several partitions, each with keys of its own, and judges their answers. Some callers
// give up or must fail. A node may merge the transactions, but no caller may notice the others.
//
// Thread rule: that of the timeline. It may end before its cluster.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <system_error>
#include <vector>

#include <dht/testing/cluster.h>

#include "../dice.h"
#include "../findings.h"
#include "../planned_tasks.h"
#include "../trace.h"
#include "base/accounting/flow.h"

namespace dht::testing::simulation {

class Callers {
 public:
  static constexpr std::chrono::milliseconds kPatience{30'000};

  struct Habits {
    bool has_large_calls = false;  ///< three of them do not fit into one group
    bool has_shared_key = false;   ///< half of the calls also write one key
  };
  struct Call {
    enum class Kind : std::uint8_t { plain, adds, guarded, skips, fails, wrong_type, is_cancelled, hangs_up, is_hasty };

    /// False if the caller gives up.
    bool is_patient() const { return kind != Kind::is_cancelled && kind != Kind::hangs_up && kind != Kind::is_hasty; }

    std::size_t number = 0;  ///< also the value of each of its keys
    Kind kind = Kind::plain;
    std::size_t place = 0;
    std::vector<PartitionId> partitions{};
    std::vector<std::string> keys{};  ///< one for each of `partitions`
    std::vector<Version> versions{};  ///< of `keys`, after a success
    std::size_t steps = 0;
    std::shared_ptr<base::Flow> flow{};
    std::chrono::milliseconds deadline = kPatience;
    Instant began{};
    std::optional<Instant> answered{};
    std::error_code error{};
    std::size_t present_keys = 0;  ///< in the last read
    bool must_stay_absent = false;
    bool is_at_home = false;          ///< its node is the primary of its first key
    bool may_have_lost_home = false;  ///< its node has stood still as a home, and was replaced
  };

  Callers(Cluster& cluster, Findings& findings, const Trace& trace, Habits habits, std::uint64_t seed);

  /// Makes a call through the node at `place`. `then` is called after the answer.
  void call(std::size_t place, Function<void()> then);
  const std::deque<Call>& calls() const noexcept { return calls_; }
  bool is_idle() const noexcept { return open_ == 0; }
  static std::string name_of(const Call& call);

  // Call these outside of the timeline's tasks.

  /// Some callers give up on the node at `place`, which has been paused for `stall`. They read their keys through
  /// `other`, and a write that is absent then must stay absent.
  void abandon(std::size_t place, Duration stall, Table& other);
  /// Compares the entries with the answers. All calls must be answered.
  void check_entries(Table& table);

 private:
  std::string key_in(PartitionId partition, std::string_view name) const;
  std::vector<PartitionId> draw_partitions();
  std::vector<TransactionStep> draw_steps(Call& call);
  void check_answer(Call& call, const TransactionResult& result);
  void check_results(Call& call, const TransactionResult& result);
  void check_entry(Call& call, std::size_t key, const Entry& entry);
  void read_keys(const std::vector<Call*>& calls, Table& table);

  Cluster& cluster_;
  Findings& findings_;
  const Trace& trace_;
  const Habits habits_;
  Dice dice_;
  std::vector<std::string> tags_;  ///< by partition
  /// Most calls use one of these sets, because a node merges only transactions that need the same members.
  std::vector<std::vector<PartitionId>> usual_partitions_;
  std::deque<Call> calls_;
  std::size_t open_ = 0;  ///< calls without an answer
  std::size_t open_reads_ = 0;
  PlannedTasks planned_;
  std::shared_ptr<void> lifetime_ = std::make_shared<bool>();  ///< handlers do nothing once it is destroyed
};

}  // namespace dht::testing::simulation
