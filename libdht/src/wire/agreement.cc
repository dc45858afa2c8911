// Encodes the requests and answers about votes and leases as tagged fields. A new field takes the next tag. Never reuse
// a tag.
#include "wire/agreement.h"

#include <cstddef>
#include <memory>
#include <utility>

#include "wire/control_fields.h"

namespace dht::wire {

namespace {

/// The limit for the length of a list of voters. A longer list is malformed: no cluster has so many voters.
constexpr std::size_t kMaxVoters = 64;

/// A boolean for which any number but zero is true.
struct NonZero : PlainForm {
  static void read(TaggedReader& r, bool& member) { member = r.u64() != 0; }
};

}  // namespace

void WholeMap::write(TaggedWriter& w, std::uint32_t tag, const ClusterMapPtr& map) { w.put_bytes(tag, encode(*map)); }

void WholeMap::read(TaggedReader& r, ClusterMapPtr& map) {
  auto decoded = decode_cluster_map(r.bytes());
  if (!decoded) return r.fail();
  map = std::make_shared<const ClusterMap>(*std::move(decoded));
}

void visit_fields(FieldVisitor visit, Address& address) {
  if (visit.is_reading()) address = {};  // a repeated field replaces the whole address
  visit({{1, address.host, kAlways}, {2, address.port, kAlways}});
}

void visit_fields(FieldVisitor visit, ClaimGap& gap) { visit({{1, gap.after, kAlways}, {2, gap.end, kAlways}}); }

void visit_fields(FieldVisitor visit, Sender& sender) {
  visit({
      {1, sender.node, kAlways},
      {2, sender.cluster, kAlways},
      {3, sender.revision, kAlways},
      {4, sender.digest, kAlways},
      {5, sender.claims},
      {6, sender.gap},
      {7, sender.time_ns},
      {8, sender.is_time_estimate},
  });
}

void visit_fields(FieldVisitor visit, Ballot& ballot) {
  visit({{1, ballot.counter, kAlways}, {2, ballot.node, kAlways}, {3, ballot.boot, kAlways}});
}

void visit_fields(FieldVisitor visit, VoterRequest& request) {
  visit({
      {1, request.cluster, kAlways},
      {2, request.voter, kAlways},
      {3, request.ballot, kAlways},
      {4, request.election, kAlways},
      {5, request.known, kAlways},
      {6, request.leader_term, kAlways},
      {7, request.allows_early_election},
  });
}

void visit_fields(FieldVisitor visit, VoterReply& reply) {
  visit({
      {1, reply.yes, kAlways},
      {2, reply.promised, kAlways},
      {3, reply.accepted, kAlways},
      {4, reply.revision, kAlways},
      {5, reply.leader_term, kAlways},
      {6, reply.voters, ListUpTo<kMaxVoters>{}},
      {7, reply.next_voters, ListUpTo<kMaxVoters>{}},
      {8, reply.map, WholeMap{}},
      {9, reply.confirmed_ms_ago},
  });
}

void visit_fields(FieldVisitor visit, LeaseRequest& ask) {
  visit({
      {1, ask.number, kAlways},
      {2, ask.echo, kAlways},
      {3, ask.boot, kAlways},
      {4, ask.claims},
      {5, ask.holds_lease, NonZero{}},
  });
}

void visit_fields(FieldVisitor visit, LeaseGrant& grant) {
  visit({{1, grant.number, kAlways}, {2, grant.length_ms, kAlways}});
}

}  // namespace dht::wire
