#include <memory>
#include <stdexcept>
#include <utility>

#include <dht/cluster_membership.h>

#include "base/closable_scheduler.h"
#include "base/random_id.h"
#include "membership/cluster_membership.h"
#include "node/parts/discovering_transport.h"
#include "node/runtime/default_parts.h"
#include "node/runtime/node_setup.h"

namespace dht {
namespace {

/// A base class, because these parts must outlive the membership that uses them.
struct OwnStrand {
  std::unique_ptr<base::ClosableScheduler> strand;
  std::unique_ptr<node::DiscoveringTransport> transport;
};

/// The node can close only its own scheduler. So this membership has one, too, and closes it before it stops.
class ScheduledMembership final : private OwnStrand, public MembershipDecorator {
 public:
  ScheduledMembership(std::unique_ptr<Membership> inner, OwnStrand own) noexcept
      : OwnStrand(std::move(own)), MembershipDecorator(std::move(inner)) {}

  void stop() override {
    transport->close();
    strand->close();
    MembershipDecorator::stop();
  }
};

}  // namespace

MembershipWithId make_cluster_membership(const NodeOptions& options, const NodeParts& parts) {
  if (parts.scheduler == nullptr || parts.transport == nullptr || !parts.storage)
    throw std::invalid_argument("a membership needs the node's scheduler, transport and storage in NodeParts");
  if (options.id) throw std::invalid_argument("NodeOptions::id must be empty, because the membership chooses the id");
  const node::DefaultParts defaults(options, parts);
  const Partitioner& partitioner = *defaults.parts(parts).partitioner;
  const Address address = defaults.advertised(options);
  if (address.port == 0)
    throw std::invalid_argument("other nodes cannot connect to port 0; set NodeOptions::advertise to the real port");
  const NodeOptions checked = node::completed(options, address, partitioner, *parts.storage);
  const auto past = node::recall(*parts.storage, checked, partitioner);
  const NodeId id = past ? past->id : base::random_id<NodeId>(*parts.scheduler);
  OwnStrand own{std::make_unique<base::ClosableScheduler>(*parts.scheduler),
                std::make_unique<node::DiscoveringTransport>(*parts.transport, *parts.scheduler, options)};
  cluster::MemberOptions member = node::member_options(checked, id, address, *parts.storage, partitioner, past);
  member.member_file = defaults.open_member_file(options, parts);
  auto inner = cluster::make_cluster_membership(std::move(member), *own.strand, *own.transport);
  return {id, std::make_unique<ScheduledMembership>(std::move(inner), std::move(own))};
}

}  // namespace dht
