#include <fmt/format.h>

#include <dht/symptom.h>

#include "map/node_roles.h"

namespace dht {

std::string_view to_string(Symptom::Kind kind) noexcept {
  switch (kind) {
    case Symptom::Kind::slow_disk:
      return "slow_disk";
    case Symptom::Kind::broken_link:
      return "broken_link";
    case Symptom::Kind::small_frames_only:
      return "small_frames_only";
    case Symptom::Kind::stalled_copies:
      return "stalled_copies";
    case Symptom::Kind::excluded:
      return "excluded";
  }
  return "unknown";
}

std::string describe(const Symptom& symptom, const ClusterMap& map) {
  const std::string node = cluster::name_in(map, symptom.node);
  const std::string peer = cluster::name_in(map, symptom.peer);
  const double duration_s = static_cast<double>(symptom.duration_ms) / 1000;
  switch (symptom.kind) {
    case Symptom::Kind::slow_disk:
      return fmt::format("{}: sync pending for {:.1f} s", node, duration_s);
    case Symptom::Kind::broken_link:
      return fmt::format("{} cannot reach {}", node, peer);
    case Symptom::Kind::small_frames_only:
      return fmt::format("only small frames pass between {} and {} (check the MTU)", node, peer);
    case Symptom::Kind::stalled_copies:
      return fmt::format("{}: no copy has advanced for {:.0f} s", node, duration_s);
    case Symptom::Kind::excluded:
      break;
  }
  if (!symptom.peer) return fmt::format("{} excluded: its disk is slow", node);
  return fmt::format("{} excluded: cannot reach {}", node, peer);
}

}  // namespace dht
