// One owner: the promises of dht/placement.h. No two nodes own a partition at one instant, each new owner has a higher
// term, and a node without a cluster, or a removed one, owns nothing.
//
// Thread rule: one thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include <dht/testing/cluster.h>

namespace dht::testing::simulation {

class Owners {
 public:
  /// The following calls of `look_at` are at one instant.
  void begin_look() noexcept { ++looks_; }
  /// Returns the broken promise. `incarnation` counts the processes at the place.
  std::optional<std::string> look_at(Node& node, std::size_t place, unsigned incarnation);
  /// One look at all running nodes. Call `note_restart` for each new process.
  std::optional<std::string> look_at(Cluster& cluster);
  void note_restart(std::size_t place) { ++restarts_[place]; }

 private:
  struct Owner {
    std::size_t place = 0;
    unsigned incarnation = 0;
    Epoch term = 0;
    std::uint64_t look = 0;
  };

  std::map<std::size_t, unsigned> restarts_;
  std::uint64_t looks_ = 0;
  std::map<ClusterId, std::vector<Owner>> last_owners_;  ///< by partition
};

}  // namespace dht::testing::simulation
