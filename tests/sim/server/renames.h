// Renames: races for a new key. Two clients rename it, each to a target of its own, and a third may overwrite it. The
// final entries must be as redis.md promises.
#pragma once

#include <array>
#include <deque>
#include <string>

#include "banks.h"

namespace sim::server {

class Renames {
 public:
  Renames(Observations& seen, std::uint64_t seed) : seen_(seen), dice_(seed) {}

  /// The clients speak the Redis protocol, and need not differ. `kind` must be static.
  void begin_race(std::string_view kind, bool is_in_one_slot, std::array<Client*, 3> clients);

  Words all_keys() const;
  void check_end(const Entries& entries);

 private:
  struct Rename {
    std::string target{};
    std::string former{};  ///< the target's value before the race
    Fate fate = Fate::unknown;
    bool found_no_source = false;
  };
  struct Race {
    std::string_view kind;
    std::string source;
    std::array<Rename, 2> renames;
    Fate overwrite = Fate::refused;
    bool has_begun = false;
  };

  void set(Client& client, const std::string& key, const std::string& value, std::function<void(Fate)> then);
  void send(const Race& race, Rename& rename, Client& client);
  /// Empty if the race has kept all promises.
  static std::string_view broken_promise(const Race& race, const Entries& entries);

  Observations& seen_;
  Dice dice_;
  std::deque<Race> races_;
};

}  // namespace sim::server
