// WatchService: answers the calls of `Table::read_changes` on a node. It owns a PageReader for each call, and a
// PrefixBuffer for each prefix that was asked for lately.
//
// Thread rule: `read` from any thread; all else runs on the strand.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "base/accounting/memory_budgets.h"
#include "base/ring_queue.h"
#include "node/watch/page_reader.h"
#include "node/watch/prefix_buffer.h"

namespace dht::node {

class WatchService {
 public:
  WatchService(const WatchParts& parts, const base::WatchBudgets& budgets)
      : parts_(parts), most_feed_bytes_(budgets.feed_bytes), budget_{budgets.buffer_bytes} {}

  /// If `refusal` is set, the call only fails with it.
  OperationId read(const ChangeQuery& query, ChangePageHandler handler, Status refusal);

 private:
  struct Call {
    OperationId id = 0;
    ClusterId cluster{};  ///< in which the call began
    PageReader page;
    Instant wait_until{};
    Instant fail_at{};
    std::shared_ptr<ChangePageHandler> handler{};  ///< shared with the operation; called by whoever takes that
    bool has_prefix = false;                       ///< counted in `Prefix::calls`
    bool is_polling = false;                       ///< counted in `polling_calls_`
    std::unique_ptr<Scheduler::Timer> timer{};
  };
  struct Prefix {
    std::unique_ptr<PrefixBuffer> buffer{};  ///< null until a call needs it
    std::size_t calls = 0;
    std::set<OperationId> waiting{};
    Instant used_at{};
  };
  struct SharedGroup {
    std::shared_ptr<PollGroup> polls{};
    Instant used_at{};  ///< when it last had a buffer, about
  };

  void begin(std::unique_ptr<Call> call);
  /// Returns a task that runs `step` for the call, unless the call has ended by then.
  Function<void()> later(OperationId id, void (WatchService::*step)(Call&));
  void advance(Call& call);
  void poll(Call& call, const PrefixBuffer& buffer);
  void wait(Call& call, Prefix& prefix, Instant until);
  void time_out(Call& call);
  void finish(Call& call, const Status& status = {});
  void forget(Call& call);

  /// Gives the prefix a buffer, unless it has one that works. Fails if there are too many.
  Status open(const std::string& text, Prefix& prefix, ClusterSession& session);
  std::shared_ptr<PollGroup> group_for(const PollGroup::Range& range);
  void close(Prefix& prefix);
  void wake(Prefix& prefix);
  void advance_woken();
  void close_unused();
  void close_unused_groups(Instant now);
  std::uint64_t now_ms() const;

  const WatchParts& parts_;
  const std::uint64_t most_feed_bytes_;
  BufferBudget budget_;
  std::map<PollGroup::Range, SharedGroup> groups_;
  std::size_t feeds_ = 0;  ///< one for each partition of each buffer
  std::uint64_t feed_bytes_ = 0;
  std::size_t polling_calls_ = 0;
  std::map<OperationId, std::unique_ptr<Call>> calls_;
  std::map<std::string, Prefix> prefixes_;
  base::RingQueue<OperationId> woken_;
  std::size_t given_bytes_ = 0;  ///< in the pages since `advance_woken` began
  std::unique_ptr<Scheduler::Timer> close_timer_;
};

}  // namespace dht::node
