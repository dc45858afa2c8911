// DeadlineWheel: finds operations whose deadline has passed. Adding and removing take constant time. This is important,
// because nearly all operations end before their deadline.
//
// Time is divided into ticks, and the wheel has 256 lists, one for each of the next 256 ticks. A list also has the
// deadlines that are whole turns of the wheel later. When a tick has come, its list is searched.
//
// Thread rule: none of its own; `OperationTable` guards it.
#pragma once

#include <array>
#include <chrono>
#include <cstdint>

#include <dht/scheduler.h>

#include "base/assert.h"

namespace dht::node {

class DeadlineWheel {
 public:
  /// The base class of the operations in the wheel. A link is in one list of the wheel, or in none.
  struct Link {
    Link* previous = nullptr;
    Link* next = nullptr;
    Instant deadline{};
  };

  DeadlineWheel() noexcept {
    for (Link& list : lists_)
      list.previous = list.next = &list;
  }
  DeadlineWheel(const DeadlineWheel&) = delete;
  DeadlineWheel& operator=(const DeadlineWheel&) = delete;

  /// Adds the link. `link.deadline` must be set, and must not change until `remove`.
  void add(Link& link) noexcept {
    const std::int64_t tick = tick_of(link.deadline);
    // If this tick was already searched, the next search must begin with it.
    if (tick < looked_at_) looked_at_ = tick;
    Link& list = list_of(tick);
    link.previous = list.previous;
    link.next = &list;
    list.previous->next = &link;
    list.previous = &link;
  }
  void remove(Link& link) noexcept {
    DHT_ASSERT(link.next != nullptr);
    link.previous->next = link.next;
    link.next->previous = link.previous;
    link.previous = link.next = nullptr;
  }

  /// Calls `expire(link)` for each link whose deadline has passed. `expire` must remove the link.
  template <typename Expire>
  void take_expired(Instant now, Expire expire) {
    const std::int64_t last = tick_of(now);
    const std::int64_t first = last - looked_at_ < kLists ? looked_at_ : last - kLists + 1;
    for (std::int64_t tick = first; tick <= last; ++tick) {
      Link& list = list_of(tick);
      for (Link* at = list.next; at != &list;) {
        Link& link = *at;
        at = at->next;
        if (link.deadline <= now) expire(link);
      }
    }
    looked_at_ = last;  // search this tick again next time: it may have later deadlines
  }

 private:
  static constexpr std::int64_t kLists = 256;
  /// The length of a tick. A turn of the wheel takes 8 s, which is longer than most operations may take.
  static constexpr Duration kTick = std::chrono::milliseconds(32);

  static std::int64_t tick_of(Instant instant) noexcept { return instant.since_start / kTick; }
  Link& list_of(std::int64_t tick) noexcept { return lists_[static_cast<std::uint64_t>(tick) % kLists]; }

  std::array<Link, kLists> lists_;
  std::int64_t looked_at_ = 0;  ///< all ticks before this one have been searched
};

}  // namespace dht::node
