// Encodes the requests and answers about votes and leases as tagged fields. A new field takes the next tag. Never reuse
// a tag.
#include "wire/agreement.h"

#include <cstddef>
#include <memory>
#include <utility>

namespace dht::wire {

namespace {

namespace ballot_tag {
enum : std::uint32_t { counter = 1, node, boot };
}
namespace voter_tag {
enum : std::uint32_t { cluster = 1, voter, ballot, election, known, leader_term, allows_early_election };
}
namespace reply_tag {
enum : std::uint32_t {
  yes = 1,
  promised,
  accepted,
  revision,
  leader_term,
  voter,
  next_voter,
  map,
  confirmed_ms_ago,
};
}
namespace lease_tag {
enum : std::uint32_t { number = 1, echo, boot, claims, holds_lease };
}
namespace address_tag {
enum : std::uint32_t { host = 1, port };
}
namespace gap_tag {
enum : std::uint32_t { after = 1, end };
}
namespace sender_tag {
enum : std::uint32_t { node = 1, cluster, revision, digest, claims, gap, time_ns, is_time_estimate };
}
namespace grant_tag {
enum : std::uint32_t { number = 1, length_ms };
}

/// The limit for the length of a list of voters. A longer list is malformed: no cluster has so many voters.
constexpr std::size_t kMaxVoters = 64;

void append_voter(TaggedReader& r, std::vector<NodeId>& voters) {
  if (voters.size() >= kMaxVoters) return r.fail();
  voters.push_back(r.id<NodeId>());
}

}  // namespace

ClusterMapPtr read_map(TaggedReader& r) {
  auto map = decode_cluster_map(r.bytes());
  if (map) return std::make_shared<const ClusterMap>(*std::move(map));
  r.fail();
  return nullptr;
}

TaggedWriter write_address(const Address& address) {
  TaggedWriter w;
  w.put_bytes(address_tag::host, address.host);
  w.put_u64(address_tag::port, address.port);
  return w;
}

Address read_address(TaggedReader& r) {
  Address address;
  TaggedReader fields = r.message();
  while (fields.next()) {
    if (fields.tag() == address_tag::host) address.host = fields.string();
    if (fields.tag() == address_tag::port) address.port = fields.u16();
  }
  if (!fields.ok()) r.fail();
  return address;
}

TaggedWriter write(const ClaimGap& gap) {
  TaggedWriter w;
  w.put_u64(gap_tag::after, gap.after);
  w.put_u64(gap_tag::end, gap.end);
  return w;
}

bool read(TaggedReader r, ClaimGap& gap) {
  while (r.next()) {
    if (r.tag() == gap_tag::after) gap.after = r.u64();
    if (r.tag() == gap_tag::end) gap.end = r.u64();
  }
  return r.ok();
}

TaggedWriter write(const Sender& sender) {
  TaggedWriter w;
  w.put_id(sender_tag::node, sender.node);
  w.put_id(sender_tag::cluster, sender.cluster);
  w.put_u64(sender_tag::revision, sender.revision);
  w.put_u64(sender_tag::digest, sender.digest);
  if (sender.claims != 0) w.put_u64(sender_tag::claims, sender.claims);
  if (sender.gap != ClaimGap{}) w.put_message(sender_tag::gap, write(sender.gap));
  if (sender.time_ns != 0) w.put_u64(sender_tag::time_ns, sender.time_ns);
  if (sender.is_time_estimate) w.put_bool(sender_tag::is_time_estimate, true);
  return w;
}

bool read(TaggedReader r, Sender& sender) {
  while (r.next()) {
    switch (r.tag()) {
      case sender_tag::node:
        sender.node = r.id<NodeId>();
        break;
      case sender_tag::cluster:
        sender.cluster = r.id<ClusterId>();
        break;
      case sender_tag::revision:
        sender.revision = r.u64();
        break;
      case sender_tag::digest:
        sender.digest = r.u64();
        break;
      case sender_tag::claims:
        sender.claims = r.u64();
        break;
      case sender_tag::gap:
        if (!read(r.message(), sender.gap)) r.fail();
        break;
      case sender_tag::time_ns:
        sender.time_ns = r.u64();
        break;
      case sender_tag::is_time_estimate:
        sender.is_time_estimate = r.boolean();
        break;
    }
  }
  return r.ok();
}

TaggedWriter write(const Ballot& ballot) {
  TaggedWriter w;
  w.put_u64(ballot_tag::counter, ballot.counter);
  w.put_id(ballot_tag::node, ballot.node);
  w.put_u64(ballot_tag::boot, ballot.boot);
  return w;
}

bool read(TaggedReader r, Ballot& ballot) {
  while (r.next()) {
    switch (r.tag()) {
      case ballot_tag::counter:
        ballot.counter = r.u64();
        break;
      case ballot_tag::node:
        ballot.node = r.id<NodeId>();
        break;
      case ballot_tag::boot:
        ballot.boot = r.u64();
        break;
    }
  }
  return r.ok();
}

TaggedWriter write(const VoterRequest& request) {
  TaggedWriter w;
  w.put_id(voter_tag::cluster, request.cluster);
  w.put_id(voter_tag::voter, request.voter);
  w.put_message(voter_tag::ballot, write(request.ballot));
  w.put_bool(voter_tag::election, request.election);
  w.put_u64(voter_tag::known, request.known);
  w.put_u64(voter_tag::leader_term, request.leader_term);
  if (request.allows_early_election) w.put_bool(voter_tag::allows_early_election, true);
  return w;
}

bool read(TaggedReader r, VoterRequest& request) {
  while (r.next()) {
    switch (r.tag()) {
      case voter_tag::cluster:
        request.cluster = r.id<ClusterId>();
        break;
      case voter_tag::voter:
        request.voter = r.id<NodeId>();
        break;
      case voter_tag::ballot:
        if (!read(r.message(), request.ballot)) r.fail();
        break;
      case voter_tag::election:
        request.election = r.boolean();
        break;
      case voter_tag::known:
        request.known = r.u64();
        break;
      case voter_tag::leader_term:
        request.leader_term = r.u64();
        break;
      case voter_tag::allows_early_election:
        request.allows_early_election = r.boolean();
        break;
    }
  }
  return r.ok();
}

TaggedWriter write(const VoterReply& reply) {
  TaggedWriter w;
  w.put_bool(reply_tag::yes, reply.yes);
  w.put_message(reply_tag::promised, write(reply.promised));
  w.put_message(reply_tag::accepted, write(reply.accepted));
  w.put_u64(reply_tag::revision, reply.revision);
  w.put_u64(reply_tag::leader_term, reply.leader_term);
  for (const NodeId voter : reply.voters)
    w.put_id(reply_tag::voter, voter);
  for (const NodeId voter : reply.next_voters)
    w.put_id(reply_tag::next_voter, voter);
  if (reply.map) w.put_bytes(reply_tag::map, encode(*reply.map));
  if (reply.confirmed_ms_ago) w.put_u64(reply_tag::confirmed_ms_ago, *reply.confirmed_ms_ago);
  return w;
}

bool read(TaggedReader r, VoterReply& reply) {
  while (r.next()) {
    switch (r.tag()) {
      case reply_tag::yes:
        reply.yes = r.boolean();
        break;
      case reply_tag::promised:
        if (!read(r.message(), reply.promised)) r.fail();
        break;
      case reply_tag::accepted:
        if (!read(r.message(), reply.accepted)) r.fail();
        break;
      case reply_tag::revision:
        reply.revision = r.u64();
        break;
      case reply_tag::leader_term:
        reply.leader_term = r.u64();
        break;
      case reply_tag::voter:
        append_voter(r, reply.voters);
        break;
      case reply_tag::next_voter:
        append_voter(r, reply.next_voters);
        break;
      case reply_tag::map:
        reply.map = read_map(r);
        break;
      case reply_tag::confirmed_ms_ago:
        reply.confirmed_ms_ago = r.u64();
        break;
    }
  }
  return r.ok();
}

TaggedWriter write(const LeaseRequest& ask) {
  TaggedWriter w;
  w.put_u64(lease_tag::number, ask.number);
  w.put_u64(lease_tag::echo, ask.echo);
  w.put_u64(lease_tag::boot, ask.boot);
  if (ask.claims != 0) w.put_u64(lease_tag::claims, ask.claims);
  if (ask.holds_lease) w.put_u64(lease_tag::holds_lease, 1);
  return w;
}

bool read(TaggedReader r, LeaseRequest& ask) {
  while (r.next()) {
    switch (r.tag()) {
      case lease_tag::number:
        ask.number = r.u64();
        break;
      case lease_tag::echo:
        ask.echo = r.u64();
        break;
      case lease_tag::boot:
        ask.boot = r.u64();
        break;
      case lease_tag::claims:
        ask.claims = r.u64();
        break;
      case lease_tag::holds_lease:
        ask.holds_lease = r.u64() != 0;
        break;
    }
  }
  return r.ok();
}

TaggedWriter write(const LeaseGrant& grant) {
  TaggedWriter w;
  w.put_u64(grant_tag::number, grant.number);
  w.put_u64(grant_tag::length_ms, grant.length_ms);
  return w;
}

bool read(TaggedReader r, LeaseGrant& grant) {
  while (r.next()) {
    switch (r.tag()) {
      case grant_tag::number:
        grant.number = r.u64();
        break;
      case grant_tag::length_ms:
        grant.length_ms = r.u32();
        break;
    }
  }
  return r.ok();
}

}  // namespace dht::wire
