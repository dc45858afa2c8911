// StaticMembership: a cluster whose nodes and partitions never change. The node adds all that needs its storage or
// transport (node/runtime/static_member.h).

#include <algorithm>
#include <cstdint>
#include <stdexcept>
#include <system_error>
#include <utility>

#include <dht/error.h>
#include <dht/membership.h>

namespace dht {
namespace {

ClusterMap even_map(ClusterId cluster, const ClusterSettings& settings, std::vector<NodeRecord> nodes,
                    std::uint16_t least_protocol) {
  if (nodes.empty()) throw std::invalid_argument("make_static_membership needs at least one node");
  // The version is part of the list's digest, which peers of release 0.8.0 compare. A list needs no later feature.
  if (least_protocol == kNewestProtocol) least_protocol = kTransactionsProtocol;
  if (least_protocol != kCopiesProtocol && least_protocol != kTransactionsProtocol)
    throw std::invalid_argument("the protocol of a static membership must be kCopiesProtocol or kTransactionsProtocol");
  std::sort(nodes.begin(), nodes.end(), [](const NodeRecord& a, const NodeRecord& b) { return a.id < b.id; });
  for (NodeRecord& node : nodes)
    node.state = NodeState::active;
  const NodeId first = nodes.front().id;
  ClusterMap map{
      .cluster = cluster, .revision = 1, .settings = settings, .leader = first, .leader_term = 1, .voters = {first}};
  map.nodes = std::move(nodes);
  map.least_protocol = least_protocol;
  // Assign partitions in turn: the nodes' shares differ by one at most.
  std::vector<PartitionRecord> partitions;
  for (PartitionId partition = 0; partition < std::min(settings.partitions, kHashSlots); ++partition)
    partitions.push_back({.epoch = 1, .primary = map.nodes[partition % map.nodes.size()].id});
  map.partitions = std::move(partitions);
  if (const auto broken = violation(map))
    throw std::invalid_argument("make_static_membership cannot use these arguments: " + *broken);
  return map;
}

class StaticMembership final : public Membership {
 public:
  explicit StaticMembership(ClusterMap map) : map_(std::make_shared<const ClusterMap>(std::move(map))) {}

  void start(MembershipCallbacks&) override {}
  void stop() override {}
  ClusterMapPtr map() const override { return map_; }
  MembershipView view() const override { return {}; }
  MembershipOrigin origin() const override { return {.is_static = true}; }
  bool may_serve(Instant) const override { return true; }
  Instant lease_until(Instant) const override { return {Duration::max()}; }
  void report_within(Duration) override {}
  void heard_of(ClusterId, Revision) override {}
  void join(std::vector<NamedAddress>, JoinGoal, StatusHandler handler) override { handler(fixed()); }
  void leave(StatusHandler handler) override { handler(fixed()); }
  void leave_for_good(StatusHandler handler) override { handler(fixed()); }
  /// Succeeds at once: no other node can take over partitions, so there is nothing to wait for.
  void step_aside(StatusHandler handler) override { handler({}); }
  void fall_silent() override {}
  void forget(std::string, StatusHandler handler) override { handler(fixed()); }
  void recover(StatusHandler handler) override { handler(fixed()); }
  void raise_protocol(StatusHandler handler) override {
    handler({std::make_error_code(std::errc::operation_not_supported),
             "a static membership gets its protocol version at the start; nothing was changed. Restart all nodes with "
             "make_static_membership_with_protocol and kTransactionsProtocol"});
  }
  void on_request(const LinkInfo&, std::uint16_t, std::string) override {}
  void on_reply(const Peer&, std::uint16_t, std::string) override {}
  void on_broken(const Peer&, ConnectionId, std::error_code) override {}

 private:
  static Status fixed() {
    return {Errc::conflict, "the members of this cluster are fixed: no node can join or leave; nothing was changed"};
  }

  const ClusterMapPtr map_;
};

}  // namespace

std::unique_ptr<Membership> make_static_membership(ClusterId cluster, const ClusterSettings& settings,
                                                   std::vector<NodeRecord> nodes) {
  return make_static_membership_with_protocol(cluster, settings, std::move(nodes), kCopiesProtocol);
}

std::unique_ptr<Membership> make_static_membership_with_protocol(ClusterId cluster, const ClusterSettings& settings,
                                                                 std::vector<NodeRecord> nodes,
                                                                 std::uint16_t least_protocol) {
  return std::make_unique<StaticMembership>(even_map(cluster, settings, std::move(nodes), least_protocol));
}

}  // namespace dht
