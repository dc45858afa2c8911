// PopHistory: the pushes, pops and moves on a few lists or sorted sets, and the check that they add up.
//
// Each element is pushed once, so the check needs no search. It follows each element through the keys, and derives the
// time in which the element was certainly in a key. No pop may have passed it over in that time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>
#include <vector>

#include "../client.h"
#include "time_span.h"

namespace sim::server {

struct PopHistory {
  /// Keys are numbers. Only moves push to this one.
  static constexpr std::size_t kTarget = 2;
  static constexpr std::size_t kKeys = 3;

  struct Element {
    std::size_t key = 0;
    std::string name{};

    auto operator<=>(const Element&) const = default;  // NOLINT(modernize-use-nullptr): a false positive
  };

  struct Push {
    TimeSpan time{};
    std::vector<Element> elements{};  ///< in the order in which pops must get them
    Fate fate = Fate::unknown;
  };

  struct Pop {
    enum class Outcome : std::uint8_t {
      no_reply,  ///< or an error
      empty,
      found,
    };

    std::string text{};
    TimeSpan time{};
    std::vector<std::size_t> keys{};  ///< by priority
    bool is_move = false;
    Outcome outcome = Outcome::no_reply;
    Element element{};
    bool may_have_taken = false;  ///< an element, without telling which
    bool may_restore = false;     ///< its client has gone, so it may hold an element for a while
  };

  /// Call this when all requests have ended, and the remainder is in `pops`, too.
  void check(Observations& seen) const;

  bool is_sorted = false;  ///< the elements leave in the order of their names
  std::deque<Push> pushes{};
  std::deque<Pop> pops{};
};

}  // namespace sim::server
