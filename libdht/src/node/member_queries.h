// MemberQueries: carries a server's question to the servers of all members, and collects their answers. The node does
// not read either. A query needs no leader, no lease and no protocol version, because operators ask during incidents.
//
// Thread rule: all methods may be called from any thread. The work is done, and the handlers are called, on the strand.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <dht/cluster_map.h>
#include <dht/detail/node_hooks.h>
#include <dht/node.h>
#include <dht/scheduler.h>
#include <dht/transport.h>

#include "base/accounting/large_values.h"
#include "base/member_answer.h"
#include "base/old_intent.h"

namespace dht::node {

class MemberQueries final : public base::MemberCalls {
 public:
  /// May be called from any thread, as long as the node exists. An empty answer refuses the question.
  using Reply = Function<void(std::string answer)>;
  using Answerer = std::function<void(std::string question, Reply)>;

  MemberQueries(NodeId self, Scheduler& strand, Transport& transport) noexcept
      : self_(self), strand_(strand), transport_(transport) {}

  /// Until this call the node says that it has no server.
  void set_answerer(Answerer answerer);
  void ask(ClusterMapPtr map, std::string question, std::optional<std::string> only,
           base::MemberAnswersHandler handler) override;
  void call(ClusterMapPtr map, NodeId member, std::string question, Function<bool()> keeps_waiting,
            CallHandler handler) override;
  /// Drops the handlers. Call this after the strand is closed.
  void stop() noexcept { open_.clear(); }

  /// True for the frames that the next two methods take.
  static bool takes(Lane lane, Frame frame) noexcept;
  void on_request(const LinkInfo& from, Frame frame);
  void on_reply(const Peer& peer, Frame frame);
  void on_broken(ConnectionId connection, std::error_code reason);

 private:
  struct Asked {
    Peer peer;
    ConnectionId connection = 0;
    base::MemberAnswer answer{};
    bool may_have_arrived = false;

    bool is_awaited() const noexcept { return answer.body.empty() && answer.failure.empty(); }
  };
  struct Query {
    std::vector<Asked> asked;
    Function<void(std::vector<Asked>)> handler;
    std::unique_ptr<Scheduler::Timer> timer{};
  };

  void send(std::uint64_t id, const std::string& question, const NodeRecord& node, Asked& asked);
  void check_later(std::uint64_t id, Function<bool()> keeps_waiting);
  void answer(std::string question, Reply reply) const;
  void take(std::uint64_t id, NodeId member, std::string answer);
  void end_if_complete(std::uint64_t id);
  void end(std::uint64_t id);

  const NodeId self_;
  Scheduler& strand_;
  Transport& transport_;
  Answerer answerer_;
  std::map<std::uint64_t, Query> open_;
  std::uint64_t last_id_ = 0;
  std::atomic<bool> has_asked_ = false;
};

}  // namespace dht::node

/// What `NodeHooks::inspection` gives to a server.
struct dht::detail::Inspection {
  node::MemberQueries queries;
  base::LargeValues large_values{};
  std::atomic<std::chrono::milliseconds> lease{};  ///< of the cluster; cheaper to read than the map
  std::atomic<bool> keeps_table = false;           ///< see OwnTable
  std::atomic<bool> has_storage_failed = false;    ///< tells this cause of `NodeOptions::on_failure` from the others
  /// The sum of the long pauses in which the node's clock stood still. Shared, because a listener outlives its node.
  const std::shared_ptr<std::atomic<Duration>> missed_time = std::make_shared<std::atomic<Duration>>();
  /// Returns the old intents of this node's primaries. Cheap if there are none.
  std::function<std::vector<base::OldIntent>()> old_intents{};
};
