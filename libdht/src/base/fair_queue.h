// FairQueue: orders work by its cost, so that each tenant gets an equal share, however many items it has queued.
//
// Within a tenant's share, light items get one half, in the order of their arrival. Heavy items share the other half by
// cost. So a light item never waits for a whole round of heavy ones. What one side does not use goes to the other.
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
  /// An item is light up to `light_cost`.
  explicit FairQueue(std::int64_t light_cost) noexcept : light_cost_(light_cost) {}

  bool empty() const noexcept { return size_ == 0; }
  std::size_t size() const noexcept { return size_; }

  /// With `is_guess`, the item counts as heavy whatever its cost.
  void push(Item item, Tenant tenant, std::int64_t cost, bool is_guess = false) {
    Share& share = share_of(tenant);
    ++size_;
    if (cost <= light_cost_ && !is_guess) return share.light.push_back({std::move(item), cost});
    share.heavy.push_back({std::move(item), cost, share.heavy_clock + cost, ++pushes_});
    std::ranges::push_heap(share.heavy, std::greater());
  }

  Item pop() {
    DHT_ASSERT(!empty());
    Share* next = nullptr;
    for (Share& share : shares_) {
      if (!share.empty() && (next == nullptr || share.served < next->served)) next = &share;
    }
    Entry entry = next->pop();
    clock_ = next->served;
    next->served += entry.cost;
    if (--size_ == 0) end_debts();
    return std::move(entry.item);
  }

  /// Removes an item that is queued once, at no cost to its tenant. Takes linear time.
  void erase(const Item& item) {
    for (Share& share : shares_) {
      if (std::erase_if(share.heavy, [&item](const Entry& entry) { return entry.item == item; }) != 0)
        std::ranges::make_heap(share.heavy, std::greater());
      for (std::size_t left = share.light.size(); left > 0; --left) {
        Entry entry = std::move(share.light.front());
        share.light.pop_front();
        if (entry.item != item) share.light.push_back(std::move(entry));
      }
    }
    if (--size_ == 0) end_debts();
  }

 private:
  static constexpr std::size_t kKeptShares = 4;

  struct Entry {
    Item item;
    std::int64_t cost = 0;
    std::int64_t finish = 0;
    std::uint64_t order = 0;

    bool operator>(const Entry& other) const noexcept {
      return std::tie(finish, order) > std::tie(other.finish, other.order);
    }
  };

  struct Share {
    Tenant tenant = nullptr;
    std::int64_t served = 0;
    std::int64_t heavy_clock = 0;
    std::int64_t light_credit = 0;  ///< how much more the heavy items have got
    RingQueue<Entry> light{};
    std::vector<Entry> heavy{};  ///< a heap

    bool empty() const noexcept { return light.empty() && heavy.empty(); }
    Entry pop() {
      if (!light.empty() && (light_credit >= 0 || heavy.empty())) {
        Entry entry = std::move(light.front());
        light.pop_front();
        light_credit = heavy.empty() ? 0 : light_credit - entry.cost;
        return entry;
      }
      std::ranges::pop_heap(heavy, std::greater());
      Entry entry = std::move(heavy.back());
      heavy.pop_back();
      heavy_clock = entry.finish;
      light_credit = std::min<std::int64_t>(light_credit, 0) + entry.cost;
      return entry;
    }
  };

  /// A tenant that was idle begins at the present time. It gets no credit for the past, but keeps a debt.
  Share& share_of(Tenant tenant) {
    auto found = std::ranges::find(shares_, tenant, &Share::tenant);
    if (found == shares_.end())
      found = std::ranges::find_if(shares_, [this](const Share& one) { return one.empty() && one.served <= clock_; });
    Share& share = found == shares_.end() ? shares_.emplace_back() : *found;
    share.tenant = tenant;
    share.served = std::max(share.served, clock_);
    return share;
  }

  /// Once nothing waits, all tenants begin level again.
  void end_debts() {
    for (const Share& share : shares_)
      clock_ = std::max(clock_, share.served);
    if (shares_.size() > kKeptShares) shares_.resize(kKeptShares);
  }

  const std::int64_t light_cost_;
  std::vector<Share> shares_;
  std::int64_t clock_ = 0;
  std::uint64_t pushes_ = 0;
  std::size_t size_ = 0;
};

}  // namespace dht::base
