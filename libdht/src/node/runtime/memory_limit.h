// MemoryLimit: decides whether there is memory for a client's put, on this node and on the backups. A durable storage
// itself decides whether its disk has room (`Storage::is_full`). A full disk has the same effect as full memory.
//
// Clients may fill only a part of the limit. The rest is a reserve for repairs, the table of a joining node, and
// writes of primaries that do not know yet that this node is full.
//
// In a cluster that evicts, eviction begins where the reserve begins. Clients' puts are refused only if the node is
// over its limit and the Evictor is behind, or if they could never fit.
//
// Thread rule: call `news` on one thread at a time. All other methods may be called from any thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <mutex>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <dht/cluster_map.h>
#include <dht/log.h>
#include <dht/membership.h>
#include <dht/storage.h>
#include <dht/types.h>

#include "map/space_levels.h"
#include "replica/primary/shortage.h"

namespace dht::node {

class MemoryLimit {
 public:
  /// If `max_bytes` is 0, this node has no memory limit, but other members may. `storage` outlives this object.
  MemoryLimit(std::uint64_t max_bytes, std::uint64_t largest_value, const Storage& storage) noexcept;

  std::uint64_t max_bytes() const noexcept { return max_bytes_; }
  /// The indexes of prefixes count their memory here.
  std::atomic<std::uint64_t>& index_bytes() noexcept { return index_bytes_; }
  std::uint64_t used_bytes() const noexcept {
    return storage_.memory_bytes() + index_bytes_.load(std::memory_order_relaxed);
  }
  /// Call this when the node's cluster is known or changes.
  void set_when_full(WhenFull when_full) noexcept { when_full_ = when_full; }

  /// Returns the bytes that clients may fill: the limit minus the reserve. The reserve is a tenth of the limit, but at
  /// least the size of one largest value, and at most half of the limit.
  static std::uint64_t for_clients(std::uint64_t max_bytes, std::uint64_t largest_value) noexcept;

  /// True if this node or another member may be full, so that a put may be refused. Every write makes this call, so it
  /// must be cheap.
  bool may_refuse() const noexcept { return may_refuse_.load(std::memory_order_relaxed); }
  /// Returns about how many bytes of memory an entry takes.
  static std::uint64_t bytes_of_entry(std::string_view key, std::string_view value) noexcept;
  static std::uint64_t bytes_of_puts(const auto& changes) noexcept {
    std::uint64_t bytes = 0;
    for (const auto& change : changes) {
      if (change.kind == StorageChange::Kind::put) bytes += bytes_of_entry(change.key, change.value);
    }
    return bytes;
  }
  /// True if this node has room for new entries of `added_bytes`. The size of overwritten entries is not subtracted.
  bool fits_here(std::uint64_t added_bytes) noexcept;
  bool has_full_members() const noexcept { return has_full_members_.load(std::memory_order_relaxed); }
  bool is_one_full(std::span<const NodeId> nodes) const;
  bool is_disk_full() const noexcept { return storage_.is_full(); }
  replica::RenewalBudget& renewals() noexcept { return renewals_; }

  /// `members` is the size of the cluster.
  void set_view(const MembershipView& view, std::size_t members = 1);

  // Room for copies.

  /// The memory or the disk, whichever has less room.
  Space space() const noexcept;
  /// The size of this node's entries, which stands in for the used bytes of a storage that does not tell them.
  void set_stored_bytes(std::uint64_t bytes) noexcept { stored_bytes_ = bytes; }
  bool does_leader_plan_room() const noexcept { return does_leader_plan_room_; }
  /// See `MembershipView::draining`.
  bool is_draining(NodeId member) const;
  /// True if this node and its backups have room for `bytes` of a joining node's entries, which then count as taken.
  bool take_room_for_join(std::uint64_t bytes);

  // Eviction. In a cluster that does not evict, nothing must be freed.

  bool is_cache() const noexcept { return when_full_.load(std::memory_order_relaxed) == WhenFull::evict; }
  /// True if this node has only its reserve left, so that entries must be evicted. Every put makes this call.
  bool must_evict() const noexcept { return max_bytes_ != 0 && is_cache() && used_bytes() > for_clients_; }
  /// The bytes above half of the reserve. This node must free them at once, without waiting for other primaries.
  std::uint64_t urgent_bytes() const noexcept {
    if (max_bytes_ == 0 || !is_cache()) return 0;
    const std::uint64_t used = used_bytes();
    return used - std::min(used, for_clients_ + (max_bytes_ - for_clients_) / 2);
  }
  /// Returns which part of this node's memory is in the reserve. A node that has begun to evict returns at least
  /// kPartWithoutExcess, until it has a twentieth of its limit free again. Otherwise each report of room would let the
  /// other primaries flood it.
  double part_to_free() noexcept;
  static constexpr double kPartWithoutExcess = 1e-6;
  /// The bytes that the Evictor has yet to free. Negative if it has freed too many.
  std::int64_t backlog_bytes() const noexcept { return backlog_bytes_; }
  void add_backlog(std::int64_t bytes) noexcept { backlog_bytes_ += bytes; }
  /// True if the backlog is so large that puts over the limit are refused.
  bool is_eviction_behind() const noexcept;
  /// Writes that add fewer bytes need not evict yet.
  std::uint64_t eviction_step_bytes() const noexcept;
  struct MemberPart {
    NodeId node{};
    double part = 0;
  };
  /// The same for the other members, as they have reported it; only those that must evict.
  std::vector<MemberPart> parts_of_members() const;

  struct Report {
    bool is_full = false;  ///< true if this node refuses puts
    std::uint32_t eviction_ppm = 0;
  };
  /// Call this for each report to the leader: `must_report` uses the last result.
  Report report() noexcept;
  /// True if this node has become full, or has begun to evict, since its last report. Only the first call
  /// returns true.
  bool must_report() noexcept;

  struct LogNotice {
    LogLevel level = LogLevel::info;
    std::string line{};
  };
  /// Returns a line for the log when this node begins to refuse puts or to evict, and one when there is room again.
  /// Each is returned once.
  std::optional<LogNotice> news();

 private:
  /// Above these bytes puts are refused.
  std::uint64_t limit_for_puts() const noexcept { return when_full_ == WhenFull::evict ? max_bytes_ : for_clients_; }
  bool is_full() const noexcept { return storage_.is_full() || (max_bytes_ != 0 && used_bytes() > limit_for_puts()); }
  Space disk_space() const noexcept;
  std::optional<LogNotice> news_of_disk();
  std::optional<LogNotice> news_of_memory();

  const std::uint64_t max_bytes_;
  const std::uint64_t for_clients_;
  const Storage& storage_;
  std::atomic<std::uint64_t> index_bytes_ = 0;
  const bool can_be_full_;
  std::atomic<bool> may_refuse_;
  std::atomic<bool> has_full_members_ = false;
  std::atomic<bool> has_refused_ = false;  ///< a put was refused since the last `news`
  std::atomic<bool> reported_ = false;     ///< the last report said that this node is full or evicts
  std::atomic<WhenFull> when_full_ = WhenFull::refuse;
  std::atomic<bool> is_evicting_ = false;
  std::atomic<std::int64_t> backlog_bytes_ = 0;
  std::atomic<std::uint64_t> refused_bytes_ = 0;  ///< of the last put, if it did not fit
  std::atomic<std::uint64_t> stored_bytes_ = 0;
  std::atomic<bool> does_leader_plan_room_ = false;
  replica::RenewalBudget renewals_;
  bool told_evicting_ = false;
  bool told_full_ = false;
  bool told_full_disk_ = false;

  mutable std::mutex mutex_;
  std::uint64_t room_for_joins_ = kUnlimitedRoom;  ///< until the next view
  std::vector<NodeId> full_members_;
  std::vector<NodeId> draining_;
  std::vector<MemberPart> evicting_members_;
};

}  // namespace dht::node
