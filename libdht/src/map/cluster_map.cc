#include <algorithm>
#include <limits>
#include <utility>

#include <fmt/format.h>

#include <dht/cluster_map.h>
#include <dht/partitioner.h>

#include "base/assert.h"
#include "map/copy_rules.h"
#include "map/map_difference.h"
#include "map/node_roles.h"
#include "model/hybrid_clock.h"

namespace dht {

namespace {

/// Finds the first invariant that a map breaks. The effort is linear in the size of the map, even if an attacker has
/// made the map.
class MapChecker {
 public:
  explicit MapChecker(const ClusterMap& map) : map_(map), last_seen_(map.nodes.size(), kNowhere) {}

  std::optional<std::string> run() {
    auto broken = check_settings();
    if (!broken) broken = check_nodes();
    if (!broken) broken = check_leadership();
    for (std::size_t p = 0; p < map_.partitions.size() && !broken; ++p)
      broken = check_partition(p);
    return broken;
  }

  /// Like `run`, but skips what is the same as in `checked_map`.
  std::optional<std::string> run_on_changes(const ClusterMap& checked_map) {
    const auto changed = cluster::changed_nodes(checked_map, map_);
    const auto must_lose_roles = [](const cluster::ChangedNode& node) {
      return node.before != nullptr && (node.after == nullptr || node.after->state == NodeState::joining);
    };
    if (!is_newer(map_, checked_map) || std::ranges::any_of(changed, must_lose_roles)) return run();
    auto broken = check_settings();
    if (!broken && !changed.empty()) broken = check_nodes();
    if (!broken) broken = check_leadership();
    if (broken) return broken;
    for (const std::size_t p : map_.partitions.differing_indices(checked_map.partitions)) {
      if (!broken) broken = check_partition(p);
    }
    return broken;
  }

 private:
  using Violation = std::optional<std::string>;
  static constexpr std::size_t kNowhere = std::numeric_limits<std::size_t>::max();

  Violation check_settings() const {
    if (!map_.cluster) return "the cluster has no id";
    for (const ClusterId id : map_.former) {
      if (!id || id == map_.cluster) return "a former id of the cluster is none";
    }
    if (map_.revision == 0) return "the revision is zero";
    if (!is_valid_partition_count(map_.settings.partitions)) {
      return fmt::format("{} partitions: not a power of two up to {}", map_.settings.partitions, kHashSlots);
    }
    if (map_.settings.replicas == 0) return "no copies are wanted";
    if (map_.settings.replicas > kMostReplicas) {
      return fmt::format("{} copies are wanted: more than {}", map_.settings.replicas, kMostReplicas);
    }
    if (auto broken = check_copies()) return broken;
    if (map_.settings.lease_ms < kShortestLeaseMs || map_.settings.lease_ms > kLongestLeaseMs) {
      return fmt::format("a lease of {} ms: not one of {} to {} ms", map_.settings.lease_ms, kShortestLeaseMs,
                         kLongestLeaseMs);
    }
    if (!is_valid_name(map_.settings.partitioner)) return "the partitioner has no valid name";
    if (map_.partitions.size() != map_.settings.partitions) {
      return fmt::format("{} partition records for {} partitions", map_.partitions.size(), map_.settings.partitions);
    }
    return std::nullopt;
  }

  Violation check_copies() const {
    const CopySettings& copies = map_.copies;
    if (copies == CopySettings{}) return std::nullopt;
    if (map_.least_protocol < kCopiesProtocol) return "the settings of the copies need a newer protocol version";
    if (copies.is_automatic && map_.least_protocol < kAutomaticMinimumProtocol)
      return "an automatic minimum of copies needs a newer protocol version";
    if (copies.minimum == 0 || copies.minimum > copies.wanted_minimum)
      return "the minimum of copies is zero, or above the requested one";
    return cluster::why_impossible(map_.replicas(), copies.wanted_minimum);
  }

  Violation check_nodes() const {
    NodeId before{};
    for (const NodeRecord& node : map_.nodes) {
      if (!node.id) return "a node has no id";
      if (node.id <= before) return fmt::format("node {} is not in ascending order", to_string(node.id));
      if (!is_valid_name(node.name)) return fmt::format("node {} has no valid name", to_string(node.id));
      if (!node.zone.empty() && !is_valid_name(node.zone)) return fmt::format("{} has an invalid zone name", node.name);
      before = node.id;
    }
    return std::nullopt;
  }

  Violation check_leadership() {
    if (map_.find(map_.leader) == nullptr) return fmt::format("the leader {} is no member", to_string(map_.leader));
    if (map_.voters.empty()) return "there is no voter";
    auto broken = check_voters(map_.voters, kNowhere - 1);
    if (!broken) broken = check_voters(map_.next_voters, kNowhere - 2);
    if (!broken && !map_.is_voter(map_.leader)) {
      broken = fmt::format("the leader {} is no voter", map_.find(map_.leader)->name);
    }
    return broken;
  }

  Violation check_voters(const std::vector<NodeId>& voters, std::size_t mark) {
    for (const NodeId voter : voters) {
      const NodeRecord* node = map_.find(voter);
      if (node == nullptr) return fmt::format("the voter {} is no member", to_string(voter));
      if (node->state == NodeState::joining) return fmt::format("the voter {} is still joining", node->name);
      if (std::exchange(last_seen_[map_.index_of(voter)], mark) == mark)
        return fmt::format("{} is a voter twice", node->name);
    }
    return std::nullopt;
  }

  Violation check_partition(std::size_t p) {
    const PartitionRecord& partition = map_.partitions[p];
    if (partition.epoch == 0) return fmt::format("partition {} has no epoch", p);
    if (partition.primary_term > partition.epoch) {
      return fmt::format("partition {} has a primary since epoch {}, but is in epoch {}", p, partition.primary_term,
                         partition.epoch);
    }
    if (partition.empty_from == 0 || partition.empty_from > partition.primary_term) {
      return fmt::format("partition {} was begun empty in epoch {}, but has a primary since epoch {}", p,
                         partition.empty_from, partition.primary_term);
    }
    if (partition.floor >= base::HybridClock::kLimit) return fmt::format("partition {} has an impossible floor", p);
    auto broken = check_role(p, partition.primary);
    for (std::size_t i = 0; i < partition.backups.size() && !broken; ++i)
      broken = check_role(p, partition.backups[i]);
    for (std::size_t i = 0; i < partition.learners.size() && !broken; ++i) {
      const LearnerRecord& learner = partition.learners[i];
      broken = check_role(p, learner.node);
      if (!broken && learner.since > map_.revision) {
        broken = fmt::format("partition {}: a learner of revision {}, which is yet to come", p, learner.since);
      }
    }
    return broken;
  }

  Violation check_role(std::size_t p, NodeId id) {
    const std::size_t index = map_.index_of(id);
    if (index == last_seen_.size() || map_.nodes[index].id != id)
      return fmt::format("partition {}: {} is no member", p, to_string(id));
    const NodeRecord& node = map_.nodes[index];
    if (node.state == NodeState::joining) return fmt::format("partition {}: {} is still joining", p, node.name);
    if (std::exchange(last_seen_[index], p) == p) return fmt::format("partition {}: {} has two roles", p, node.name);
    return std::nullopt;
  }

  const ClusterMap& map_;
  std::vector<std::size_t> last_seen_;  ///< for each node: the last partition or voter list that named it
};

using cluster::name_in;

std::string describe(const ClusterMap& map, const PartitionRecord& partition) {
  std::string text = fmt::format("epoch {}, primary {}", partition.epoch, name_in(map, partition.primary));
  if (partition.primary_term < partition.epoch) text += fmt::format(" since epoch {}", partition.primary_term);
  if (partition.empty_from > 1) text += fmt::format(", begun empty in epoch {}", partition.empty_from);
  for (const NodeId backup : partition.backups)
    text += fmt::format(", backup {}", name_in(map, backup));
  for (const LearnerRecord& learner : partition.learners) {
    text += fmt::format(", learner {} since {}", name_in(map, learner.node), learner.since);
  }
  return text;
}

}  // namespace

std::string_view to_string(WhenFull when_full) noexcept { return when_full == WhenFull::evict ? "evict" : "refuse"; }

std::string_view to_string(NodeState state) noexcept {
  switch (state) {
    case NodeState::joining:
      return "joining";
    case NodeState::active:
      return "active";
    case NodeState::leaving:
      return "leaving";
    case NodeState::down:
      return "down";
  }
  return "unknown";
}

const NodeRecord* ClusterMap::find(NodeId id) const noexcept {
  constexpr std::size_t kFewNodes = 8;  // a linear search is faster for them
  const std::size_t size = nodes.size();
  for (std::size_t index = size <= kFewNodes ? 0 : index_of(id); index < size; ++index) {
    if (const NodeRecord& node = nodes[index]; node.id.value >= id.value) return node.id == id ? &node : nullptr;
  }
  return nullptr;
}

std::size_t ClusterMap::index_of(NodeId id) const noexcept {
  // Ids are random and sorted. So estimate the index from the id, and search nearby before a binary search.
  constexpr std::size_t kMostSteps = 48;
  const std::size_t size = nodes.size();
  auto index = static_cast<std::size_t>((id.value >> 32) * size >> 32);
  for (std::size_t step = 0; step < kMostSteps; ++step) {
    if (index < size && nodes[index].id < id) {
      ++index;
    } else if (index > 0 && nodes[index - 1].id >= id) {
      --index;
    } else {
      return index;
    }
  }
  return static_cast<std::size_t>(std::ranges::lower_bound(nodes, id, {}, &NodeRecord::id) - nodes.begin());
}

const NodeRecord* ClusterMap::find_name(std::string_view name) const noexcept {
  const NodeRecord* found = nullptr;
  for (const NodeRecord& node : nodes) {
    if (node.name != name) continue;
    if (node.state != NodeState::down) return &node;
    found = &node;
  }
  return found;
}

bool ClusterMap::is_voter(NodeId id) const noexcept {
  const auto names = [id](const std::vector<NodeId>& list) {
    return std::find(list.begin(), list.end(), id) != list.end();
  };
  return names(voters) || names(next_voters);
}

bool ClusterMap::is_durable(NodeId id) const noexcept {
  const NodeRecord* node = find(id);
  return node != nullptr && node->is_durable;
}

std::optional<std::string> violation(const ClusterMap& map, const ClusterMap* checked_map) {
  return checked_map != nullptr ? MapChecker(map).run_on_changes(*checked_map) : MapChecker(map).run();
}

bool is_newer(const ClusterMap& map, const ClusterMap& than) noexcept {
  return map.cluster == than.cluster && map.settings == than.settings && map.former == than.former &&
         map.revision > than.revision;
}

ClusterMap found_cluster(ClusterId cluster, const ClusterSettings& settings, NodeId founder, std::string name,
                         Address address, bool is_durable) {
  ClusterMap map{.cluster = cluster,
                 .revision = 1,
                 .settings = settings,
                 .leader = founder,
                 .leader_term = 1,
                 .voters = {founder},
                 .nodes = {{founder, std::move(name), std::move(address), NodeState::active, is_durable}}};
  map.partitions = std::vector<PartitionRecord>(settings.partitions,
                                                {.epoch = 1, .primary_term = 1, .empty_from = 1, .primary = founder});
  DHT_ASSERT(!violation(map));
  return map;
}

std::string to_string(const ClusterMap& map) {
  std::string text = fmt::format(
      "cluster {}, revision {}, {} partitions, {} copies, leader {} (leader term {}), voters", to_string(map.cluster),
      map.revision, map.settings.partitions, map.replicas(), name_in(map, map.leader), map.leader_term);
  for (const NodeId voter : map.voters)
    text += ' ' + name_in(map, voter);
  if (!map.next_voters.empty()) text += ", to be";
  for (const NodeId voter : map.next_voters)
    text += ' ' + name_in(map, voter);
  text += '\n';
  for (const NodeRecord& node : map.nodes) {
    text += fmt::format("node {}: {}, {}, {}{}{}\n", node.name, to_string(node.id), to_string(node.address),
                        to_string(node.state), node.is_durable ? ", durable" : "",
                        node.zone.empty() ? "" : ", zone " + node.zone);
  }
  for (std::size_t first = 0, last = 0; first < map.partitions.size(); first = last + 1) {
    last = first;
    while (last + 1 < map.partitions.size() && map.partitions[last + 1] == map.partitions[first])
      ++last;
    text += first == last ? fmt::format("partition {}: ", first) : fmt::format("partitions {}-{}: ", first, last);
    text += describe(map, map.partitions[first]) + '\n';
  }
  return text;
}

}  // namespace dht
