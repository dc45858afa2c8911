// WatchService: answers the calls of `Table::read_changes` on a node. It owns a PageReader for each call, and a
// PrefixReader for each prefix that was asked for lately.
//
// Thread rule: `read` from any thread; all else runs on the strand.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "base/ring_queue.h"
#include "node/watch/page_reader.h"
#include "node/watch/prefix_reader.h"

namespace dht::node {

class WatchService {
 public:
  /// The buffers of all prefixes share `buffer_bytes`.
  WatchService(const WatchParts& parts, std::uint64_t buffer_bytes) : parts_(parts), all_buffer_bytes_(buffer_bytes) {}

  /// If `refusal` is set, the call only fails with it.
  OperationId read(const ChangeQuery& query, ChangePageHandler handler, Status refusal);

 private:
  struct Call {
    OperationId id = 0;
    ClusterId cluster{};  ///< in which the call began
    PageReader page;
    bool may_raise_protocol = false;
    Instant wait_until{};
    Instant fail_at{};
    std::shared_ptr<ChangePageHandler> handler{};  ///< shared with the operation; called by whoever takes that
    bool has_prefix = false;                       ///< counted in `Prefix::calls`
    std::unique_ptr<Scheduler::Timer> timer{};
  };
  struct Prefix {
    std::shared_ptr<PrefixReader> reader{};
    std::size_t calls = 0;
    std::set<OperationId> waiting{};
    Instant used_at{};
  };

  void begin(std::unique_ptr<Call> call);
  /// Returns a task that runs `step` for the call, unless the call has ended by then.
  Function<void()> later(OperationId id, void (WatchService::*step)(Call&));
  void raise_protocol(Call& call);
  void advance(Call& call);
  void poll(Call& call, const PrefixReader& reader);
  void wait(Call& call, Prefix& prefix, Instant until);
  void time_out(Call& call);
  void finish(Call& call, const Status& status = {});
  void forget(Call& call);

  /// Returns null if there are too many prefixes.
  Prefix* find_or_open(Call& call, ClusterSession& session);
  void wake(const std::string& prefix);
  void advance_woken();
  void close_unused();
  std::uint64_t now_ms() const;

  const WatchParts& parts_;
  const std::uint64_t all_buffer_bytes_;
  std::uint64_t buffer_bytes_ = 0;  ///< of each prefix
  std::map<OperationId, std::unique_ptr<Call>> calls_;
  std::map<std::string, Prefix> prefixes_;
  base::RingQueue<OperationId> woken_;
  std::size_t given_bytes_ = 0;  ///< in the pages since `advance_woken` began
  std::unique_ptr<Scheduler::Timer> close_timer_;
};

}  // namespace dht::node
