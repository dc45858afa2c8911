// Renewals: one script renews new locks in several hash slots, while other owners take some of them. The final entries
// must be as scripts.md promises. The TTLs are days, so an entry shows whether it was renewed, and never expires.
#pragma once

#include <deque>
#include <string>
#include <vector>

#include "banks.h"

namespace sim::server {

class Renewals {
 public:
  /// With `has_busy_locks`, a rival writes one lock several times before it takes the next. So a renewal meets a
  /// conflict, and can meet another one while it goes on by slot.
  Renewals(Observations& seen, bool has_busy_locks, std::uint64_t seed)
      : seen_(seen), has_busy_locks_(has_busy_locks), dice_(seed) {}

  /// The clients speak the Redis protocol, and need not differ. `kind` must be static. A script with a `refused_end`
  /// ends with that Lua, and must change nothing.
  void begin_race(std::string_view kind, std::string refused_end, Client& owner, Client& rival);

  Words all_keys() const;
  void check_end(const Entries& entries);

 private:
  struct Lock {
    std::string key;
    bool is_reported_held = false;

    /// KEYS does not name this key.
    std::string reader_key() const { return '{' + key + "}:reader"; }
  };
  struct Race {
    std::string_view kind;
    std::string refused_end{};
    std::vector<Lock> locks{};
    std::size_t missing_keys = 0;  ///< the race begins when all keys are set
    Fate fate = Fate::unknown;
  };

  void renew(Race& race, Client& owner, Client& rival);
  void take_in_turn(const Race& race, std::size_t lock, Client& rival);
  void settle(Race& race, Client& owner, const Reply& reply);
  /// Empty if the race has kept all promises.
  static std::string_view broken_promise(Fate fate, const Lock& lock, const Entries& entries);

  Observations& seen_;
  const bool has_busy_locks_;
  Dice dice_;
  std::deque<Race> races_;
};

}  // namespace sim::server
