// SlotMap: a cluster map as a client of Redis Cluster sees it. SlotMapCache keeps the newest SlotMap.
//
// Only primaries are shown: here each node is primary and backup at once, but clients expect one fixed role.
// Every slot has an owner. If the primary is down or has no cluster port, another node stands in,
// and passes the commands on.
//
// A node that has left its cluster holds entries of its own. Cluster clients want the cluster's entries instead. So the
// node goes on showing its former cluster, without itself, until it has other members again.
//
// Thread rule: a SlotMap is immutable. All methods may be called from any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include <dht/cluster_map.h>

#include "admin/cluster_admin.h"
#include "redis/protocol/reply_writer.h"

namespace dhtd::redis {

/// Returns the `NodeOptions::metadata` that tells other members this node's cluster port, unless that is zero, and the
/// address that Sentinel names, unless that is empty. An empty host stands for the node's own address.
/// `sentinel_address` is HOST:PORT, only a port, or empty.
std::string metadata_for(const dht::Address& cluster_address, std::string_view redis_address = {},
                         std::string_view sentinel_address = {});
/// Where clients reach a node's Sentinel port, if it has one.
std::optional<dht::Address> sentinel_address_of(const dht::NodeRecord& node);
/// Where plain clients reach a node.
dht::Address redis_address_of(const dht::NodeRecord& node);
/// Returns a node's id in Redis' form: 40 hexadecimal digits.
std::string redis_id_of(dht::NodeId id);

struct SlotOwner {
  struct Range {
    std::uint32_t first = 0;
    std::uint32_t last = 0;
  };
  std::string id{};
  std::string host{};
  std::uint16_t port = 0;  ///< for cluster clients
  std::uint16_t peer_port = 0;
  bool is_self = false;
  std::vector<Range> ranges{};
  std::string sample_key{};  ///< a key in one of these ranges
};

class SlotMap {
 public:
  /// `map` is the map of the node `self`. `before` is the previous SlotMap, or null.
  SlotMap(dht::ClusterMapPtr map, dht::NodeId self, std::uint16_t own_port, const SlotMap* before);

  const dht::ClusterMapPtr& map() const noexcept { return map_; }
  /// True if this SlotMap shows a cluster that this node has left.
  bool has_left() const noexcept { return has_left_; }
  std::span<const SlotOwner> owners() const noexcept { return owners_; }
  const SlotOwner& owner_of(std::uint32_t slot) const noexcept { return owners_[index_of_owner(slot)]; }
  const std::string& slots_reply(RespVersion version) const noexcept {
    return version == RespVersion::two ? resp2_slots_ : resp3_slots_;
  }
  const std::string& nodes_text() const noexcept { return nodes_; }

 private:
  std::size_t index_of_owner(std::uint32_t slot) const noexcept {
    return owner_of_partition_[slot * owner_of_partition_.size() / dht::kHashSlots];
  }
  void assign_slots(dht::NodeId self, std::uint16_t own_port);
  void find_sample_keys();
  void write_slots(ReplyWriter out) const;
  void write_nodes();

  dht::ClusterMapPtr map_;
  dht::ClusterMapPtr shown_;
  bool has_left_ = false;
  std::vector<SlotOwner> owners_;
  std::vector<std::size_t> owner_of_partition_;
  std::string resp2_slots_;
  std::string resp3_slots_;
  std::string nodes_;
};

class SlotMapCache {
 public:
  /// `admin` must outlive this object. `own_port` is this node's port for cluster clients.
  SlotMapCache(const ClusterAdmin& admin, std::uint16_t own_port) noexcept : admin_(admin), own_port_(own_port) {}

  /// Returns the SlotMap of the node's present map. Call this regularly, so that the view knows the cluster before
  /// the node leaves it.
  std::shared_ptr<const SlotMap> current();
  /// Replaces `known` if it is null or old.
  void update(std::shared_ptr<const SlotMap>& known) {
    if (!known || known->map() != admin_.map()) known = current();
  }

 private:
  const ClusterAdmin& admin_;
  const std::uint16_t own_port_;
  std::mutex mutex_;
  std::shared_ptr<const SlotMap> slot_map_;
};

}  // namespace dhtd::redis
