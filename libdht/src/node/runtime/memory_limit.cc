#include "node/runtime/memory_limit.h"

#include <algorithm>
#include <cmath>
#include <utility>

#include <fmt/format.h>

namespace dht::node {
namespace {

constexpr double kMillion = 1e6;
constexpr std::uint64_t kMostBacklogWithoutLimit = 8 * 1024 * 1024;
constexpr std::uint64_t kLargestEvictionStep = 8 * 1024;

}  // namespace

MemoryLimit::MemoryLimit(std::uint64_t max_bytes, std::uint64_t largest_value, const Storage& storage) noexcept
    : max_bytes_(max_bytes),
      for_clients_(for_clients(max_bytes, largest_value)),
      storage_(storage),
      can_be_full_(max_bytes != 0 || storage.is_durable()),
      may_refuse_(can_be_full_) {}

std::uint64_t MemoryLimit::for_clients(std::uint64_t max_bytes, std::uint64_t largest_value) noexcept {
  return max_bytes - std::min(std::max(max_bytes / 10, largest_value), max_bytes / 2);
}

std::uint64_t MemoryLimit::bytes_of_entry(std::string_view key, std::string_view value) noexcept {
  return footprint_bytes({1, key.size() + value.size()});
}

Space MemoryLimit::space() const noexcept {
  // A cache makes room by itself.
  Space memory = is_cache()
                     ? Space{.used_bytes = used_bytes(), .total_bytes = max_bytes_, .put_level_bytes = max_bytes_}
                     : cluster::space_in_memory(used_bytes(), for_clients_, max_bytes_);
  if (storage_.memory_bytes() == 0 && stored_bytes_ != 0) memory = {};  // the storage tells nothing, so no limit holds
  // Refused puts never take the node above its level. A rest that was too small for a usual put is not free.
  if (!is_cache() && memory.free_bytes() < std::min<std::uint64_t>(refused_bytes_, for_clients_ / 8))
    memory.put_level_bytes = std::min(memory.put_level_bytes, memory.used_bytes);
  if (!storage_.is_durable() && !storage_.is_full()) return memory;
  const Space disk = disk_space();
  const auto room = [](const Space& space) { return cluster::room_bytes(space, cluster::CopyPurpose::rebalance); };
  return storage_.memory_bytes() != 0 && room(memory) < room(disk) ? memory : disk;
}

Space MemoryLimit::disk_space() const noexcept {
  const bool is_full = storage_.is_full();
  if (std::optional<DiskUsage> usage = storage_.disk_usage()) {
    // A disk can also be full for want of inodes.
    if (is_full) usage->put_level_bytes = std::min(usage->put_level_bytes, usage->used_bytes);
    return cluster::space_on_disk(*usage);
  }
  const std::uint64_t used = stored_bytes_;
  const std::uint64_t free = is_full ? 1 : std::min(storage_.free_disk_bytes(), kUnlimitedRoom - used);
  return free == 0 ? Space{.is_on_disk = true, .used_bytes = used} : cluster::space_on_disk({used, used + free});
}

bool MemoryLimit::is_draining(NodeId member) const {
  const std::lock_guard lock(mutex_);
  return std::ranges::count(draining_, member) != 0;
}

bool MemoryLimit::take_room_for_join(std::uint64_t bytes) {
  if (bytes > cluster::room_bytes(space(), cluster::CopyPurpose::rescue)) return false;
  const std::lock_guard lock(mutex_);
  if (bytes > room_for_joins_) return false;
  room_for_joins_ -= bytes;
  return true;
}

std::uint64_t MemoryLimit::eviction_step_bytes() const noexcept {
  return max_bytes_ == 0 ? kLargestEvictionStep : std::min(kLargestEvictionStep, (max_bytes_ - for_clients_) / 16);
}

bool MemoryLimit::is_eviction_behind() const noexcept {
  const std::uint64_t most_bytes = max_bytes_ == 0 ? kMostBacklogWithoutLimit : (max_bytes_ - for_clients_) / 2;
  return backlog_bytes() > static_cast<std::int64_t>(most_bytes);
}

bool MemoryLimit::fits_here(std::uint64_t added_bytes) noexcept {
  if (storage_.is_full()) return false;
  if (max_bytes_ == 0) return true;
  if (used_bytes() + added_bytes <= limit_for_puts()) {
    if (refused_bytes_.load(std::memory_order_relaxed) != 0) refused_bytes_ = 0;
    return true;
  }
  if (is_cache() && !is_eviction_behind() && added_bytes <= for_clients_) return true;
  refused_bytes_.store(added_bytes, std::memory_order_relaxed);
  has_refused_.store(true, std::memory_order_relaxed);
  return false;
}

bool MemoryLimit::is_one_full(std::span<const NodeId> nodes) const {
  std::lock_guard lock(mutex_);
  return std::any_of(nodes.begin(), nodes.end(), [this](NodeId node) {
    // A put does not make an evicting member grow, as long as this node frees as much.
    if (!is_eviction_behind() && std::ranges::count(evicting_members_, node, &MemberPart::node) != 0) return false;
    return std::find(full_members_.begin(), full_members_.end(), node) != full_members_.end();
  });
}

void MemoryLimit::set_view(const MembershipView& view, std::size_t members) {
  std::vector<NodeId> full;
  std::vector<MemberPart> evicting;
  for (const MemberView& member : view.members) {
    if (member.is_full && member.alive) full.push_back(member.node);
    if (member.eviction_ppm != 0 && member.alive) evicting.push_back({member.node, member.eviction_ppm / kMillion});
  }
  if (evicting.empty() && part_to_free() == 0) backlog_bytes_ = 0;
  const bool has_full = !full.empty();
  // Each member may send its renewals to the same full disk. The reserves of all members are taken to be alike.
  renewals_.set_size(storage_.reserve_bytes() / 4 / std::max<std::size_t>(members, 1));
  if (!has_full && !storage_.is_full()) renewals_.refill();
  std::lock_guard lock(mutex_);
  does_leader_plan_room_ = view.least_room_bytes.has_value();
  draining_ = view.draining;
  // All primaries may send to the same backup.
  room_for_joins_ = members > 1 ? view.least_room_bytes.value_or(kUnlimitedRoom) / members : kUnlimitedRoom;
  evicting_members_ = std::move(evicting);
  full_members_ = std::move(full);
  has_full_members_ = has_full;
  may_refuse_ = can_be_full_ || has_full;
}

double MemoryLimit::part_to_free() noexcept {
  if (max_bytes_ == 0 || !is_cache()) return 0;
  const std::uint64_t used = used_bytes();
  const bool was_evicting = is_evicting_;
  const bool is_evicting = used > (was_evicting ? for_clients_ - max_bytes_ / 20 : for_clients_);
  if (is_evicting != was_evicting) is_evicting_ = is_evicting;
  if (!is_evicting) return 0;
  return std::max(1 - static_cast<double>(for_clients_) / static_cast<double>(used), kPartWithoutExcess);
}

std::vector<MemoryLimit::MemberPart> MemoryLimit::parts_of_members() const {
  std::lock_guard lock(mutex_);
  return evicting_members_;
}

MemoryLimit::Report MemoryLimit::report() noexcept {
  const double part = part_to_free();
  const Report report{.is_full = is_full(), .eviction_ppm = static_cast<std::uint32_t>(std::ceil(part * kMillion))};
  if (can_be_full_) reported_ = report.is_full || report.eviction_ppm != 0;
  return report;
}

bool MemoryLimit::must_report() noexcept {
  return can_be_full_ && !reported_.load(std::memory_order_relaxed) && (is_full() || must_evict()) &&
         !reported_.exchange(true);
}

std::optional<MemoryLimit::LogNotice> MemoryLimit::news() {
  std::optional<LogNotice> news = news_of_disk();
  return news ? std::move(news) : news_of_memory();
}

std::optional<MemoryLimit::LogNotice> MemoryLimit::news_of_disk() {
  const bool full = storage_.is_full();
  if (full == std::exchange(told_full_disk_, full)) return std::nullopt;
  if (!full) return LogNotice{LogLevel::info, "puts are accepted again: the disk has space"};
  return LogNotice{
      LogLevel::warning,
      "the disk has too little space: puts are refused until there is more, and reads and deletes go on; delete "
      "entries, or make space on the disk"};
}

std::optional<MemoryLimit::LogNotice> MemoryLimit::news_of_memory() {
  if (max_bytes_ == 0) return std::nullopt;
  const bool has_refused = has_refused_.exchange(false, std::memory_order_relaxed);
  const std::uint64_t used = used_bytes();
  if (when_full_ == WhenFull::evict) {
    if (has_refused && !std::exchange(told_full_, true)) {
      return LogNotice{LogLevel::warning,
                       fmt::format("puts are refused at times: entries take {} of {} bytes, and new ones come faster "
                                   "than old ones can be evicted; raise the limit, or add members",
                                   used, max_bytes_)};
    }
    if (used <= for_clients_ || std::exchange(told_evicting_, true)) return std::nullopt;
    return LogNotice{LogLevel::info,
                     fmt::format("memory is at its limit: entries take {} of {} bytes; from now on, entries that "
                                 "nobody has used lately are evicted",
                                 used, max_bytes_)};
  }
  if (!told_full_ && (has_refused || used > for_clients_)) {
    told_full_ = true;
    return LogNotice{
        LogLevel::warning,
        fmt::format("memory is at its limit: entries take {} of {} bytes, and {} are kept for copies and moves; "
                    "puts are refused until entries are deleted or move to other members",
                    used, max_bytes_, max_bytes_ - for_clients_)};
  }
  // Report free room only when the memory is 5% below the limit: small changes near the limit must not fill the log.
  if (told_full_ && used < for_clients_ - for_clients_ / 20) {
    told_full_ = false;
    return LogNotice{LogLevel::info,
                     fmt::format("puts are accepted again: entries take {} of {} bytes", used, max_bytes_)};
  }
  return std::nullopt;
}

}  // namespace dht::node
