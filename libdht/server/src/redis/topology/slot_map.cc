#include "redis/topology/slot_map.h"

#include <algorithm>
#include <charconv>
#include <map>
#include <string_view>
#include <utility>

#include <fmt/format.h>

#include "base/assert.h"

namespace dhtd::redis {
namespace {

// These labels and their order are stored in the map. The port is first, and the host takes the whole rest.
constexpr std::string_view kPortLabel = "redis-cluster-port=";
constexpr std::string_view kHostLabel = " host=";
constexpr std::string_view kRedisLabel = " redis=";
constexpr std::string_view kSentinelLabel = " sentinel=";

/// Empty if the metadata lacks the label.
std::string_view word_after(std::string_view label, std::string_view metadata) {
  const std::size_t start = metadata.find(label);
  if (start == std::string_view::npos) return {};
  const std::string_view rest = metadata.substr(start + label.size());
  return rest.substr(0, rest.find(' '));
}

std::string cluster_host_of(const dht::NodeRecord& node) {
  const std::size_t label = node.metadata.find(kHostLabel);
  const bool has_host = node.metadata.starts_with(kPortLabel) && label != std::string::npos;
  return has_host ? node.metadata.substr(label + kHostLabel.size()) : node.address.host;
}

/// Returns zero if cluster clients cannot use this node.
std::uint16_t cluster_port_of(const dht::NodeRecord& node) noexcept {
  const bool serves = node.state == dht::NodeState::active || node.state == dht::NodeState::leaving;
  const std::string& text = node.metadata;
  std::uint16_t port = 0;
  if (serves && text.starts_with(kPortLabel))
    std::from_chars(text.data() + kPortLabel.size(), text.data() + text.size(), port);
  return port;
}

bool has_other_owner(const dht::ClusterMap& map, dht::NodeId self) {
  return std::ranges::any_of(
      map.nodes, [self](const dht::NodeRecord& node) { return node.id != self && cluster_port_of(node) != 0; });
}

}  // namespace

std::string metadata_for(const dht::Address& cluster_address, std::string_view redis_address,
                         std::string_view sentinel_address) {
  const auto& [host, port] = cluster_address;
  std::string text = port == 0 ? "" : fmt::format("{}{}", kPortLabel, port);
  if (!redis_address.empty()) text.append(kRedisLabel).append(redis_address);
  if (!sentinel_address.empty()) text.append(kSentinelLabel).append(sentinel_address);
  return host.empty() ? text : text.append(kHostLabel).append(host);
}

dht::Address redis_address_of(const dht::NodeRecord& node) {
  return dht::parse_address(word_after(kRedisLabel, node.metadata)).value_or(node.address);
}

std::optional<dht::Address> sentinel_address_of(const dht::NodeRecord& node) {
  const std::string_view text = word_after(kSentinelLabel, node.metadata);
  if (text.find(':') != std::string_view::npos) return dht::parse_address(text);
  std::uint16_t port = 0;
  std::from_chars(text.data(), text.data() + text.size(), port);
  return port == 0 ? std::nullopt : std::optional(dht::Address{redis_address_of(node).host, port});
}

std::string redis_id_of(dht::NodeId id) { return fmt::format("{:016x}{:024}", id.value, 0); }

SlotMap::SlotMap(dht::ClusterMapPtr map, dht::NodeId self, std::uint16_t own_port, const SlotMap* before)
    : map_(std::move(map)), shown_(map_) {
  const bool stands_alone = before != nullptr && map_->nodes.size() == 1 && !map_->is_or_was(before->shown_->cluster);
  if (stands_alone && has_other_owner(*before->shown_, self)) shown_ = before->shown_;
  has_left_ = shown_ != map_ || (map_->find(self) == nullptr && has_other_owner(*map_, self));
  assign_slots(self, own_port);
  find_sample_keys();
  write_slots({resp2_slots_, RespVersion::two});
  write_slots({resp3_slots_, RespVersion::three});
  write_nodes();
}

void SlotMap::assign_slots(dht::NodeId self, std::uint16_t own_port) {
  std::map<dht::NodeId, std::size_t> index_of;
  for (const dht::NodeRecord& node : shown_->nodes) {
    const bool is_self = node.id == self;
    const std::uint16_t port = is_self ? own_port : cluster_port_of(node);
    if (is_self ? has_left_ : port == 0) continue;
    index_of[node.id] = owners_.size();
    owners_.push_back({redis_id_of(node.id), cluster_host_of(node), port, node.address.port, is_self});
  }
  // A client reads an empty host as the host that it is connected to.
  if (owners_.empty()) owners_.push_back({.id = redis_id_of(self), .port = own_port, .is_self = true});
  const std::size_t stand_in = index_of.contains(self) ? index_of[self] : 0;
  const std::uint32_t slots = dht::kHashSlots / shown_->settings.partitions;
  std::uint32_t first = 0;
  for (const dht::PartitionRecord& partition : shown_->partitions) {
    const auto primary = index_of.find(partition.primary);
    owner_of_partition_.push_back(primary == index_of.end() ? stand_in : primary->second);
    std::vector<SlotOwner::Range>& ranges = owners_[owner_of_partition_.back()].ranges;
    if (ranges.empty() || ranges.back().last + 1 != first) ranges.push_back({.first = first});
    first += slots;
    ranges.back().last = first - 1;
  }
  DHT_ASSERT(first == dht::kHashSlots);
}

/// The loop ends, because the keys of two bytes have all 65536 values of the hash function.
void SlotMap::find_sample_keys() {
  auto missing = std::ranges::count_if(owners_, [](const SlotOwner& owner) { return !owner.ranges.empty(); });
  for (unsigned number = 0; missing > 0; ++number) {
    const std::string key{static_cast<char>(number >> 8), static_cast<char>(number)};
    if (std::exchange(owners_[index_of_owner(dht::hash_slot(key))].sample_key, key).empty()) --missing;
  }
}

void SlotMap::write_slots(ReplyWriter out) const {
  std::vector<SlotOwner::Range> ranges;
  for (const SlotOwner& owner : owners_)
    ranges.insert(ranges.end(), owner.ranges.begin(), owner.ranges.end());
  std::ranges::sort(ranges, {}, &SlotOwner::Range::first);
  out.array(ranges.size());
  for (const auto& [first, last] : ranges) {
    const SlotOwner& owner = owner_of(first);
    out.array(3).integer(first).integer(last).array(4).bulk(owner.host).integer(owner.port).bulk(owner.id).map(0);
  }
}

void SlotMap::write_nodes() {
  for (const SlotOwner& owner : owners_) {
    nodes_ += fmt::format("{} {}:{}@{} {}master - 0 0 {} connected", owner.id, owner.host, owner.port, owner.peer_port,
                          owner.is_self ? "myself," : "", shown_->revision);
    for (const auto& [first, last] : owner.ranges)
      nodes_ += first == last ? fmt::format(" {}", first) : fmt::format(" {}-{}", first, last);
    nodes_ += '\n';
  }
}

std::shared_ptr<const SlotMap> SlotMapCache::current() {
  const std::lock_guard lock(mutex_);
  dht::ClusterMapPtr map = admin_.map();
  if (!slot_map_ || slot_map_->map() != map)
    slot_map_ = std::make_shared<const SlotMap>(std::move(map), admin_.id(), own_port_, slot_map_.get());
  return slot_map_;
}

}  // namespace dhtd::redis
