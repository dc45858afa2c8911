#include "map/map_head.h"

namespace dht::wire {

TaggedWriter write_head(const ClusterMap& map) {
  TaggedWriter w;
  w.put_id(map_tag::cluster, map.cluster);
  w.put_u64(map_tag::revision, map.revision);
  w.put_u64(map_tag::partitions, map.settings.partitions);
  w.put_u64(map_tag::replicas, map.settings.replicas);
  w.put_id(map_tag::leader, map.leader);
  w.put_u64(map_tag::leader_term, map.leader_term);
  for (const NodeId voter : map.voters)
    w.put_id(map_tag::voter, voter);
  for (const NodeId voter : map.next_voters)
    w.put_id(map_tag::next_voter, voter);
  w.put_u64(map_tag::lease_ms, map.settings.lease_ms);
  w.put_bytes(map_tag::partitioner, map.settings.partitioner);
  w.put_u64(map_tag::scan_seed, map.settings.scan_seed);
  w.put_enum(map_tag::when_full, map.settings.when_full);
  for (const ClusterId id : map.former)
    w.put_id(map_tag::former, id);
  if (map.least_protocol != kBaseProtocol) w.put_u64(map_tag::least_protocol, map.least_protocol);
  if (map.copies == CopySettings{}) return w;
  w.put_u64(map_tag::present_replicas, map.copies.replicas);
  w.put_u64(map_tag::min_copies, map.copies.minimum);
  w.put_u64(map_tag::wanted_min_copies, map.copies.wanted_minimum);
  w.put_u64(map_tag::raised_from, map.copies.raised_from);
  w.put_u64(map_tag::former_replicas, map.copies.former_replicas);
  w.put_u64(map_tag::former_min_copies, map.copies.former_minimums);
  return w;
}

void read_head_field(TaggedReader& r, ClusterMap& map) {
  switch (r.tag()) {
    case map_tag::cluster:
      map.cluster = r.id<ClusterId>();
      break;
    case map_tag::revision:
      map.revision = r.u64();
      break;
    case map_tag::partitions:
      map.settings.partitions = r.u32();
      break;
    case map_tag::replicas:
      map.settings.replicas = r.u32();
      break;
    case map_tag::leader:
      map.leader = r.id<NodeId>();
      break;
    case map_tag::leader_term:
      map.leader_term = r.u64();
      break;
    case map_tag::voter:
      map.voters.push_back(r.id<NodeId>());
      break;
    case map_tag::next_voter:
      map.next_voters.push_back(r.id<NodeId>());
      break;
    case map_tag::lease_ms:
      map.settings.lease_ms = r.u32();
      break;
    case map_tag::partitioner:
      map.settings.partitioner = r.string();
      break;
    case map_tag::scan_seed:
      map.settings.scan_seed = r.u64();
      break;
    case map_tag::when_full:
      map.settings.when_full = r.enumeration(WhenFull::evict);
      break;
    case map_tag::former:
      map.former.push_back(r.id<ClusterId>());
      break;
    case map_tag::least_protocol:
      map.least_protocol = r.u16();
      break;
    case map_tag::present_replicas:
      map.copies.replicas = r.u32();
      break;
    case map_tag::min_copies:
      map.copies.minimum = r.u32();
      break;
    case map_tag::wanted_min_copies:
      map.copies.wanted_minimum = r.u32();
      break;
    case map_tag::raised_from:
      map.copies.raised_from = r.u32();
      break;
    case map_tag::former_replicas:
      map.copies.former_replicas = r.u32();
      break;
    case map_tag::former_min_copies:
      map.copies.former_minimums = r.u32();
      break;
  }
}

}  // namespace dht::wire
