// The samples of maps and control messages. The numbers differ, so that two swapped fields change the bytes.
#include <memory>
#include <vector>

#include "map/map_difference.h"
#include "samples.h"

namespace dht::wire {
namespace {

constexpr NodeId kA{0xa1a2a3a4a5a6a7a8};
constexpr NodeId kB{0xb1b2b3b4b5b6b7b8};
constexpr NodeId kC{0xc1c2c3c4c5c6c7c8};
constexpr NodeId kD{0xd1d2d3d4d5d6d7d8};

NodeRecord sample_node() {
  return {.id = kA,
          .name = "a",
          .address = {"a.example", 9876},
          .state = NodeState::active,
          .is_durable = true,
          .metadata = "meta",
          .zone = "east"};
}

NodeRecord plain_node(NodeId id, const std::string& name, NodeState state) {
  return {.id = id, .name = name, .address = {"::1", 9877}, .state = state};
}

MapUpdate sample_update() {
  const ClusterMap before = sample_map();
  const ClusterMap after = sample_later_map();
  return {.revision = after.revision,
          .digest = cluster::digest_of(after),
          .differences = {{cluster::digest_of(before), cluster::encode_difference(before, after)}}};
}

NodeReport sample_report() {
  const PartitionReport partition{.partition = 1,
                                  .epoch = 2,
                                  .stopped = true,
                                  .level = {{kB, 3, true}},
                                  .lost = {{kC, 4, false}},
                                  .lost_backups = {kD},
                                  .sealed_at = ReplicaPosition{.term = 5, .seq = 6}};
  return {.statistics = {.entries = 7, .bytes = 8},
          .copies_of = {ClusterId{9}, ClusterId{10}},
          .partitions = {partition},
          .is_full = true,
          .old_copies = {{11, {.term = 12, .seq = 13}}},
          .eviction_ppm = 14,
          .usage = {.operations_per_s = 15, .memory_bytes = 16, .uptime_ms = 17}};
}

ClusterStatistics sample_statistics() {
  return {
      .members = {{.node = kA, .statistics = {.entries = 1, .bytes = 2}, .usage = sample_report().usage}},
      .operations = {{.is_join = true, .node = kD, .name = "d", .done = 3, .total = 4, .age_ms = 5, .bytes_done = 6}}};
}

}  // namespace

ClusterMap sample_map() {
  ClusterMap map{.cluster = ClusterId{0x1112131415161718},
                 .former = {ClusterId{21}, ClusterId{22}},
                 .revision = 300,
                 .settings = {.partitions = 2,
                              .replicas = 3,
                              .lease_ms = 1500,
                              .partitioner = "own-rule",
                              .scan_seed = 0x2122232425262728,
                              .when_full = WhenFull::evict},
                 .leader = kA,
                 .leader_term = 7,
                 .voters = {kA, kB, kC},
                 .next_voters = {kA, kB}};
  map.nodes = std::vector{sample_node(), plain_node(kB, "b", NodeState::leaving), plain_node(kC, "c", NodeState::down),
                          plain_node(kD, "d", NodeState::joining)};
  map.partitions.push_back({.epoch = 200,
                            .primary_term = 150,
                            .empty_from = 4,
                            .floor = 0x3132333435363738,
                            .primary = kA,
                            .backups = {kC},
                            .learners = {{kB, 299, true}}});
  map.partitions.push_back({.epoch = 1, .primary = kB, .backups = {kC, kA}});
  return map;
}

ClusterMap sample_later_map() {
  ClusterMap map = sample_map();
  map.revision = 301;
  // The new node has the lowest id, so the indexes of all other nodes change.
  map.nodes = std::vector{plain_node(NodeId{5}, "e", NodeState::joining), map.nodes[0], map.nodes[1],
                          plain_node(kC, "c", NodeState::active)};
  map.partitions.edit(1) = {.epoch = 2, .primary_term = 2, .primary = kC, .backups = {kA}};
  return map;
}

Call sample_call() {
  return {.id = 101,
          .kind = CallKind::accept,
          .node = sample_node(),
          .from = ClusterId{102},
          .requested = {.partitions = 64,
                        .replicas = 3,
                        .lease_ms = 103,
                        .when_full = WhenFull::evict,
                        .partitioner = "own-rule"},
          .is_trial = true,
          .wall_ms = 1'798'156'800'000,
          .report = sample_report(),
          .hand_overs = {{.partition = 105, .epoch = 106}},
          .map = std::make_shared<const ClusterMap>(sample_map()),
          .voter = VoterRequest{.cluster = ClusterId{107},
                                .voter = kB,
                                .ballot = {108, kA, 109},
                                .election = true,
                                .known = 110,
                                .leader_term = 111},
          .name = "b,c",
          .boot = 116,
          .map_update = sample_update(),
          .known_digest = 117,
          .hello = {.wants_no_map = true},
          .heartbeat = {.revision = 104,
                        .lease_ask = LeaseRequest{.number = 112, .echo = 113, .boot = 114, .claims = 115},
                        .conditions_version = 118}};
}

Answer sample_answer() {
  const VoterReply reply{.yes = true,
                         .promised = {1, kA, 2},
                         .accepted = {3, kB, 4},
                         .revision = 5,
                         .leader_term = 6,
                         .voters = {kA, kB},
                         .next_voters = {kC},
                         .map = std::make_shared<const ClusterMap>(sample_later_map()),
                         .confirmed_ms_ago = 7};
  return {.id = 101,
          .error = Errc::conflict,
          .try_later = true,
          .message = "A sentence.",
          .drop_copies = true,
          .map = std::make_shared<const ClusterMap>(sample_map()),
          .map_update = sample_update(),
          .known_digest = 102,
          .statistics = std::make_shared<const ClusterStatistics>(sample_statistics()),
          .reply = reply,
          .cluster_time_ns = 111,
          .remembered = 114,
          .reopened = 115,
          .begun_empty = 116,
          .hello = {.who = kD,
                    .boot = 112,
                    .claims = 113,
                    .seeker = sample_node(),
                    .holds_lease = true,
                    .has_entries = true,
                    .recovers = true},
          .heartbeat = {
              .conditions = ConditionUpdate{.base = 103, .version = 104, .changes = {{kB, MemberCondition::full}}},
              .eviction_ppm = {{kA, 105}, {kB, 106}},
              .member_claims = {{kC, 107}},
              .entries_elsewhere = 108,
              .grant = LeaseGrant{.number = 109, .length_ms = 110}}};
}

Call sample_call_with_health() {
  return {.node = {.id = kA},
          .requested = {.min_copies = 2},
          .report = {.partitions = {{.partition = 1, .epoch = 3, .backup_ahead = kB}},
                     .usage = {.memory_limit_bytes = 4, .release = 5, .free_disk_bytes = 6, .expiring_entries = 7},
                     .symptoms = {{Symptom::Kind::broken_link, kA, kC, 8}},
                     .sync_pending_ms = 9,
                     .sync_recent_ms = 10,
                     .write_pressure = 11},
          .voter = VoterRequest{.cluster = ClusterId{12}, .voter = kB, .allows_early_election = true},
          .skips_syncs = true,
          .heartbeat = {.lease_ask = LeaseRequest{.number = 13, .holds_lease = true}}};
}

Answer sample_answer_with_health() {
  return {.heartbeat = {.symptoms = {{Symptom::Kind::excluded, kA, kB, 1}},
                        .sync_median_ms = 2,
                        .write_pressure = 3,
                        .expiring_elsewhere = 5}};
}

Call sample_call_with_room() {
  return {.node = {.id = kA},
          .report = {.usage = {.space = Space{true, 1, 2, 3, 4, 5, 6}, .weight = 7},
                     .copies = {8, 9, {{10, 11}}, 12, 13, 14}},
          .checks_room = true};
}

Answer sample_answer_with_room() {
  return {.statistics = std::make_shared<ClusterStatistics>(ClusterStatistics{{{.node = kA, .room_bytes = 1}}}),
          .heartbeat = {
              .warnings = {{Warning::Kind::no_room_for_share, kB, 2, 3}}, .least_room_bytes = 4, .draining = {kC}}};
}

Call sample_call_with_integrity() {
  return {.node = {.id = kA},
          .report = {.partitions = {{.partition = 1, .epoch = 2, .suspect = SuspectCopy{{3, 4}, 5}, .has_hole = true}},
                     .usage = {.scrub = ScrubStatus{6, 7, true, 8, 9, 10, 11, 12}},
                     .damage = "000013.sst",
                     .differences = {{.kind = CopyFault::Kind::different, .node = kA, .peer = kB}},
                     .suspect_for_ms = 14},
          .sender = Sender{kA, ClusterId{15}, 16, 17, 18, {19, 20}, 21, true},
          .fenced = {{"b.example", 22}, {"::1", 23}}};
}

Answer sample_answer_with_integrity() {
  return {.copy_faults = {{CopyFault::Kind::damaged, CopyFault::Stage::last_copy, kA, kC, 2, {3, 4}, "000005.sst"}},
          .sender = Sender{.node = kB},
          .fenced = {{"c.example", 7}},
          .is_forked = true,
          .heartbeat = {.warnings = {{.kind = Warning::Kind::wrong_clock, .node = kB, .clock_ahead_ms = -1}},
                        .scrub_request = 6}};
}

Call sample_call_with_use() { return {.node = {.id = kA}, .report = {.use = TableUse::unused}}; }

Answer sample_answer_with_use() {
  return {.use = TableUse::used,
          .hello = {.has_left = true, .serves_old_copy = true},
          .heartbeat = {.lacks_reports = true}};
}

Call sample_call_with_bad_disk() {
  return {.node = {.id = kA},
          .report = {.partitions =
                         {{.partition = 1, .epoch = 2, .uncompared = SuspectCopy{{3, 4}, 5}, .differing_digest = 6}},
                     .sync_usual_ms = 7,
                     .warnings = {{Warning::Kind::no_disk_reserve, kA, 8, 9}}},
          .hello = {.replacement_obstacle = "no room"}};
}

Call sample_call_with_eligible_copies() {
  return {.node = {.id = kA},
          .report = {.old_copies = {{1, {2, 3}, true}}, .warnings = {{Warning::Kind::forked_member, kB}}},
          .heartbeat = {.eligible_copies = {{4, 5, 6, {kB, kC}}}}};
}

Call sample_call_to_seed() {
  return {
      .node = {.id = kA}, .hello = {.wants_call_back = true, .seeds_digest = 1}, .heartbeat = {.is_returning = true}};
}

Answer sample_answer_with_known_map() { return {.hello = {.knows_map = true}}; }

Call sample_call_to_forget() {
  return {.kind = CallKind::forget, .node = {.id = kA}, .name = "b", .keeps_last_copies = true};
}

Call sample_call_to_restarted() {
  return {.node = {.id = kA}, .hello = {.missed_name = "b", .table = ClusterId{1}, .missed = kB}};
}

Answer sample_answer_with_referral() {
  const Referral referral{.table = ClusterId{1}, .members = {{{"b", 2}, true}, {{"c", 3}, false}}};
  return {.hello = {.referral = referral, .seeds_digest = 2, .is_refusing = true}};
}

Answer sample_answer_with_move() {
  return {.statistics = std::make_shared<ClusterStatistics>(ClusterStatistics{.move = MoveProgress{1, 0, 2}})};
}

Answer sample_answer_with_sizes() {
  return {.statistics = std::make_shared<ClusterStatistics>(ClusterStatistics{.largest = {{1, 2}}}),
          .heartbeat = {.warnings = {{.node = kA, .largest = {{3, 4}}, .outlook = Warning::Outlook::too_large}}}};
}

Answer sample_answer_with_intent() {
  const Warning intent{
      .kind = Warning::Kind::blocking_intent, .node = kA, .count = 1, .duration_ms = 2, .partition = 3, .home = 4};
  return {.heartbeat = {.warnings = {intent}}};
}

Answer sample_answer_with_bad_disk() {
  return {.copy_faults = {{.kind = CopyFault::Kind::different, .node = kA, .outlier = kB, .replacement_obstacle = ""}},
          .hello = {.may_replace = false},
          .heartbeat = {.warnings = {{Warning::Kind::slow_disk, kA, 1, 2, 3, kB, 4, 5, Warning::Relief::copies},
                                     {Warning::Kind::copies_differ, kA},
                                     {Warning::Kind::directory_replaced, kB},
                                     {Warning::Kind::last_copy_down, kC}},
                        .compares_copies = true,
                        .confirmed_copies = {{6, {7, 8}}}}};
}

ClusterMap sample_map_with_copies() {
  ClusterMap map = sample_map();
  map.revision = 301;
  map.least_protocol = kCopiesProtocol;
  map.copies = {
      .replicas = 4, .minimum = 2, .wanted_minimum = 3, .raised_from = 1, .former_replicas = 10, .former_minimums = 6};
  return map;
}

}  // namespace dht::wire
