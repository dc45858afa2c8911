// FairQueue: orders work by its cost, so that each tenant gets an equal share, however many items it has queued.
//
// Within a tenant's share, light items get one half, in the order of their arrival. Heavy items share the other half by
// cost. So a light item never waits for a whole round of heavy ones. What one side does not use goes to the other.
// A caller may skip whole groups of items, which keep their places. Such passes are fair among themselves,
// and do not change the order of the skipped items. A call takes time for each tenant and group.
// Source: Golestani, "A self-clocked fair queueing scheme for broadband applications".
//
// Thread rule: use an object from one thread at a time.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <tuple>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "base/ring_queue.h"

namespace dht::base {

/// Identifies who shares with whom. It is only compared.
using Tenant = const void*;

template <typename Item>
class FairQueue {
 public:
  using Group = std::uint64_t;

  /// An item is light up to `light_cost`.
  explicit FairQueue(std::int64_t light_cost) noexcept : light_cost_(light_cost) {}

  bool empty() const noexcept { return size_ == 0; }
  std::size_t size() const noexcept { return size_; }
  bool has(auto accepts) const {
    return std::ranges::any_of(shares_, [&accepts](const Share& share) { return share.has(accepts); });
  }

  /// With `is_guess`, the item counts as heavy whatever its cost.
  void push(Item item, Tenant tenant, std::int64_t cost, bool is_guess = false, Group group = 0) {
    Share& share = share_of(tenant);
    Lane& lane = share.lane_of(group);
    ++size_;
    if (cost <= light_cost_ && !is_guess) return lane.light.push_back({std::move(item), cost, 0, ++pushes_});
    lane.heavy.push_back({std::move(item), cost, share.heavy_clock + cost, ++pushes_});
    std::ranges::push_heap(lane.heavy, std::greater());
  }

  Item pop() { return take<&Share::regular>(kAnyGroup, clock_); }
  /// Removes the next item for which `accepts(group)` is true. `has(accepts)` must be true.
  Item pop(auto accepts) { return take<&Share::passes>(accepts, pass_clock_); }

 private:
  static constexpr std::size_t kKeptShares = 4;
  static constexpr auto kAnyGroup = [](Group) { return true; };

  struct Entry {
    Item item;
    std::int64_t cost = 0;
    std::int64_t finish = 0;
    std::uint64_t order = 0;

    bool operator>(const Entry& other) const noexcept {
      return std::tie(finish, order) > std::tie(other.finish, other.order);
    }
  };

  struct Lane {
    Group group = 0;
    RingQueue<Entry> light{};
    std::vector<Entry> heavy{};  ///< a heap

    bool empty() const noexcept { return light.empty() && heavy.empty(); }
  };

  struct Usage {
    std::int64_t served = 0;
    std::int64_t light_credit = 0;  ///< how much more the heavy items have got
  };

  struct Share {
    Tenant tenant = nullptr;
    Usage regular{};
    Usage passes{};
    std::int64_t heavy_clock = 0;
    std::vector<Lane> lanes{};

    bool empty() const noexcept { return !has(kAnyGroup); }
    bool has(auto accepts) const {
      return std::ranges::any_of(lanes, [&accepts](const Lane& lane) { return !lane.empty() && accepts(lane.group); });
    }
    Lane& lane_of(Group group) {
      if (const auto found = std::ranges::find(lanes, group, &Lane::group); found != lanes.end()) return *found;
      std::erase_if(lanes, std::mem_fn(&Lane::empty));
      return lanes.emplace_back(Lane{group});
    }
    Entry pop(auto accepts, std::int64_t& light_credit) {
      RingQueue<Entry>* light = nullptr;
      std::vector<Entry>* heavy = nullptr;
      for (Lane& lane : lanes) {
        if (!accepts(lane.group)) continue;
        if (!lane.light.empty() && (light == nullptr || light->front() > lane.light.front())) light = &lane.light;
        if (!lane.heavy.empty() && (heavy == nullptr || heavy->front() > lane.heavy.front())) heavy = &lane.heavy;
      }
      if (light != nullptr && (light_credit >= 0 || heavy == nullptr)) {
        Entry entry = std::move(light->front());
        light->pop_front();
        light_credit = heavy != nullptr ? light_credit - entry.cost : 0;
        return entry;
      }
      DHT_ASSERT(heavy != nullptr);
      std::ranges::pop_heap(*heavy, std::greater());
      Entry entry = std::move(heavy->back());
      heavy->pop_back();
      heavy_clock = std::max(heavy_clock, entry.finish);
      light_credit = std::min<std::int64_t>(light_credit, 0) + entry.cost;
      return entry;
    }
  };

  template <Usage Share::*Used>
  Item take(auto accepts, std::int64_t& clock) {
    Share* next = nullptr;
    for (Share& share : shares_) {
      if ((next == nullptr || (share.*Used).served < (next->*Used).served) && share.has(accepts)) next = &share;
    }
    DHT_ASSERT(next != nullptr);
    Usage& used = next->*Used;
    Entry entry = next->pop(accepts, used.light_credit);
    clock = std::max(clock, used.served);
    used.served = clock + entry.cost;
    if (--size_ == 0) end_debts();
    return std::move(entry.item);
  }

  /// A tenant that was idle begins at the present time. It gets no credit for the past, but keeps a debt.
  Share& share_of(Tenant tenant) {
    auto found = std::ranges::find(shares_, tenant, &Share::tenant);
    if (found == shares_.end())
      found = std::ranges::find_if(shares_,
                                   [this](const Share& one) { return one.empty() && one.regular.served <= clock_; });
    Share& share = found == shares_.end() ? shares_.emplace_back() : *found;
    share.tenant = tenant;
    share.regular.served = std::max(share.regular.served, clock_);
    return share;
  }

  /// Once nothing waits, all tenants begin level again.
  void end_debts() {
    for (const Share& share : shares_)
      clock_ = std::max(clock_, share.regular.served);
    if (shares_.size() > kKeptShares) shares_.resize(kKeptShares);
  }

  const std::int64_t light_cost_;
  std::vector<Share> shares_;
  std::int64_t clock_ = 0;
  std::int64_t pass_clock_ = 0;
  std::uint64_t pushes_ = 0;
  std::size_t size_ = 0;
};

}  // namespace dht::base
