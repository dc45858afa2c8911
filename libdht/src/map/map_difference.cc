#include "map/map_difference.h"

#include "base/assert.h"
#include "base/sip_hash.h"
#include "codec/fields.h"
#include "map/map_head.h"
#include "map/node_record.h"
#include "map/partition_record.h"

namespace dht::cluster {

namespace {

// A digest is the sum of these hashes. So an update of the digest hashes only the head and the changed records.

std::uint64_t hash_of_head(const ClusterMap& map) { return base::sip_hash(0, 0, wire::write_head(map).view()); }

std::uint64_t hash_of_node(const NodeRecord* node) {
  return node == nullptr ? 0 : base::sip_hash(1, 0, wire::write_fields(*node).view());
}

std::uint64_t hash_of_partition(const ClusterMap& map, std::size_t p, std::string& buffer) {
  buffer.clear();
  wire::append_record(buffer, map.partitions[p], [](NodeId node) { return node.value; });
  return base::sip_hash(2, p, buffer);
}

/// `written` are the new and the changed records. Both lists must be in ascending order of id.
void apply_to_nodes(std::vector<NodeRecord> written, const std::vector<NodeId>& removed, ClusterMap& map) {
  const auto is_listed = [&](const NodeRecord& node) { return map.find(node.id) != nullptr; };
  if (removed.empty() && std::ranges::all_of(written, is_listed)) {
    for (const NodeRecord& node : written)
      map.nodes.edit(map.index_of(node.id)) = node;
    return;
  }
  std::vector<NodeRecord> all;
  all.reserve(map.nodes.size() + written.size());
  std::ranges::set_union(written, map.nodes, std::back_inserter(all), {}, &NodeRecord::id, &NodeRecord::id);
  std::erase_if(all, [&](const NodeRecord& node) { return std::ranges::binary_search(removed, node.id); });
  map.nodes = std::move(all);
}

bool apply_to_partitions(std::string_view roles, ClusterMap& map) {
  while (!roles.empty()) {
    std::uint64_t p = 0;
    if (!wire::take_varint(roles, p) || p >= map.partitions.size()) return false;
    if (!wire::take_record(roles, map.nodes, map.partitions.edit(static_cast<std::size_t>(p)))) return false;
  }
  return true;
}

}  // namespace

std::vector<ChangedNode> changed_nodes(const ClusterMap& before, const ClusterMap& after) {
  std::vector<ChangedNode> changed;
  if (before.nodes == after.nodes) return changed;
  auto old = before.nodes.begin();
  const auto old_end = before.nodes.end();
  for (const NodeRecord& node : after.nodes) {
    for (; old != old_end && old->id < node.id; ++old)
      changed.push_back({.before = &*old});
    const NodeRecord* same = old != old_end && old->id == node.id ? &*old++ : nullptr;
    if (same == nullptr || (same != &node && *same != node)) changed.push_back({same, &node});
  }
  for (; old != old_end; ++old)
    changed.push_back({.before = &*old});
  return changed;
}

std::string encode_difference(const ClusterMap& before, const ClusterMap& after) {
  DHT_ASSERT(before.settings == after.settings);
  wire::TaggedWriter w = wire::write_head(after);
  for (const ChangedNode& node : changed_nodes(before, after)) {
    if (node.after != nullptr) {
      w.put_message(wire::map_tag::node, wire::write_fields(*node.after));
    } else {
      w.put_id(wire::map_tag::removed_node, node.before->id);
    }
  }
  std::string roles;
  for (const std::size_t p : after.partitions.differing_indices(before.partitions)) {
    wire::append_varint(roles, p);
    wire::append_record(roles, after.partitions[p], [&](NodeId node) { return after.index_of(node); });
  }
  // Write this field last, even if it is empty. So the reader recognizes a truncated difference.
  w.put_bytes(wire::map_tag::roles, roles);
  return std::move(w).take();
}

std::optional<ClusterMap> apply_difference(const ClusterMap& before, std::string_view bytes) {
  ClusterMap map{.nodes = before.nodes, .partitions = before.partitions};
  std::vector<NodeRecord> written;
  std::vector<NodeId> removed;
  std::optional<std::string_view> roles;
  wire::TaggedReader r(bytes);
  while (r.next()) {
    if (r.tag() == wire::map_tag::node) wire::append_in_order(r, written);
    if (r.tag() == wire::map_tag::removed_node) wire::PlainForm::read(r, removed);
    if (r.tag() == wire::map_tag::roles) roles = r.bytes();
  }
  if (!r.ok() || !wire::read_head(bytes, map)) return std::nullopt;
  if (!roles || !std::ranges::is_sorted(removed) || !is_newer(map, before)) return std::nullopt;
  apply_to_nodes(std::move(written), removed, map);
  if (!apply_to_partitions(*roles, map) || violation(map, &before)) return std::nullopt;
  return map;
}

std::uint64_t digest_of(const ClusterMap& map) {
  std::uint64_t sum = hash_of_head(map);
  for (const NodeRecord& node : map.nodes)
    sum += hash_of_node(&node);
  std::string buffer;
  for (std::size_t p = 0; p < map.partitions.size(); ++p)
    sum += hash_of_partition(map, p, buffer);
  return sum;
}

std::uint64_t change_of_digest(const ClusterMap& before, const ClusterMap& after) {
  std::uint64_t sum = hash_of_head(after) - hash_of_head(before);
  for (const ChangedNode& node : changed_nodes(before, after))
    sum += hash_of_node(node.after) - hash_of_node(node.before);
  std::string buffer;
  for (const std::size_t p : after.partitions.differing_indices(before.partitions)) {
    sum += hash_of_partition(after, p, buffer);
    sum -= hash_of_partition(before, p, buffer);
  }
  return sum;
}

}  // namespace dht::cluster
