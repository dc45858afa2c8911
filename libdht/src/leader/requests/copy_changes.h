// CopyChanges: changes the cluster's number of copies and their minimum. The planner then makes or deletes copies. A
// higher minimum comes into force only when every partition has as many living holders, so the change refuses no
// request. The wanted minimum is in the map, so that a new leader completes the change.
//
// Thread rule: that of the Leader.
#pragma once

#include <cstdint>
#include <optional>

#include "leader/leader_context.h"
#include "map/map_change.h"
#include "wire/control.h"

namespace dht::cluster {

class CopyChanges {
 public:
  struct Counts {
    std::uint32_t replicas = 0;
    std::uint32_t minimum = 0;  ///< zero keeps an automatic minimum

    bool operator==(const Counts&) const = default;
  };

  /// The answer has the map once the map has these numbers. Until then it says "try later", or names the obstacle. A
  /// number that is zero stays as it is.
  wire::Answer ask(Counts counts, const LeaderContext& context);
  /// Sets the requested numbers, if that is still possible. Call this before `change` adds a node.
  void set_requested(const LeaderContext& context, MapChange& change);
  /// Notes in the map which copies are made. Call this after all changes of roles.
  static void note_progress(const LeaderContext& context, MapChange& change);

 private:
  std::optional<Counts> requested_;
  /// Other numbers wait until the caller of these has its answer. Otherwise repeated calls would undo each other.
  std::optional<Counts> unanswered_;
  Instant unanswered_until_{};
};

}  // namespace dht::cluster
