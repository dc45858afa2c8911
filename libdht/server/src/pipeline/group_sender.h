// GroupSender: sends consecutive requests of one connection as one transaction, so that they take effect in their order
// without a round trip for each. It answers them in this order, and goes on if the client disconnects.
//
// After a definite failure nothing was applied, so the requests go in small groups. Those of a small group that fails
// go singly, and each gets its own result. An error at the deadline is the result of all requests in the transaction,
// and nothing is repeated.
//
// Requests for partitions that the map shows as unserved go in transactions of their own, so that the others do not
// fail with them. Only the first such transaction waits until its deadline. After that, the connection's later groups
// do not wait either, until the map changes. A request for a key that is locked for long fails at once, for the same
// reason.
//
// A failed request does not stop the later ones. They may belong to other users of a shared connection, and the node
// cannot know which of them were sent before the client saw the error.
//
// Thread rule: used from the connection's thread.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <system_error>
#include <vector>

#include <dht/function.h>
#include <dht/table.h>

#include "admin/cluster_admin.h"
#include "admin/key_locator.h"
#include "pipeline/group_policy.h"
#include "table/time_budget.h"

namespace dhtd::pipeline {

class GroupSender : public std::enable_shared_from_this<GroupSender> {
 public:
  struct Member {
    std::size_t steps = 0;
    KeyGroup keys{};
  };

  /// `steps` are those of all members, of which there must be at least one. The references must outlive the work.
  GroupSender(dht::Table& table, const ClusterAdmin& admin, GroupPolicy& policy, std::chrono::milliseconds deadline,
              std::span<const dht::TransactionStep> steps, std::vector<Member> members);
  virtual ~GroupSender() = default;

  /// Call this once.
  void start() { send_next(); }

 protected:
  dht::Table& table() const noexcept { return table_; }

 private:
  /// Runs `task` later on the connection's thread. Called from any thread.
  virtual void post(dht::Function<void()> task) = 0;
  /// After an error `results` is empty.
  virtual void answer(std::size_t member, std::error_code error, std::span<dht::StepResult> results) = 0;
  /// May replace the error of a member that was sent singly. The next member waits for `handler`, which may be called
  /// from any thread. Returns false, and leaves `handler` untouched, if the error stays.
  virtual bool explain(std::error_code /*error*/, std::string_view /*first_key*/,
                       dht::Function<void(std::error_code)>& /*handler*/) {
    return false;
  }
  /// The time by which a member's TTLs have shrunk, if they stand for absolute times.
  virtual std::chrono::milliseconds age_of(std::size_t /*member*/) const { return {}; }

  /// Consecutive members whose partitions are all served, or all unserved.
  struct Run {
    std::size_t count = 0;
    bool is_served = true;
    std::optional<dht::base::TimeBudget> time{};  ///< set when several members are sent
  };

  Run next_run() const;
  void send_next();
  void send(Run run);
  void take(Run run, std::error_code error, dht::TransactionResult& result);
  std::size_t member_of(std::size_t sent_step) const noexcept;
  void answer_next(std::size_t count, std::error_code error, std::span<dht::StepResult> results);

  dht::Table& table_;
  const ClusterAdmin& admin_;
  GroupPolicy& policy_;
  const std::chrono::milliseconds deadline_;
  const dht::OwnedSteps steps_;
  const std::vector<Member> members_;
  const bool has_several_slots_;
  std::size_t next_ = 0;  ///< index of the first member without an answer
  std::size_t next_step_ = 0;
  std::size_t most_members_ = SIZE_MAX;                 ///< of one transaction
  std::size_t singly_until_ = 0;                        ///< the members before this index go singly
  std::size_t locked_ = SIZE_MAX;                       ///< index of a later member whose key is locked for long
  std::chrono::milliseconds time_of_next_ = deadline_;  ///< less if the next member has waited for that key
  bool has_timed_out_ = false;
};

}  // namespace dhtd::pipeline
