#include <cstdlib>
#include <string>

#include <fmt/format.h>

#include <dht/space.h>
#include <dht/units.h>

#include "map/node_roles.h"

namespace dht {

std::string_view to_string(Warning::Kind kind) noexcept {
  switch (kind) {
    case Warning::Kind::puts_refused:
      return "puts_refused";
    case Warning::Kind::no_room_for_copies:
      return "no_room_for_copies";
    case Warning::Kind::no_room_for_member_loss:
      return "no_room_for_member_loss";
    case Warning::Kind::no_room_for_zone_loss:
      return "no_room_for_zone_loss";
    case Warning::Kind::no_room_for_share:
      return "no_room_for_share";
    case Warning::Kind::wrong_clock:
      return "wrong_clock";
  }
  return "unknown";
}

std::string describe(const Warning& warning, const ClusterMap& map) {
  constexpr std::string_view kCure = "Add a member, give the members more room, or delete entries.";
  const NodeRecord* const node = map.find(warning.node);
  const std::string name = cluster::name_in(map, warning.node);
  const std::string missing = format_byte_size(warning.missing_bytes);
  const auto loss_of = [&](std::string_view what, std::string_view which) {
    const std::string others =
        warning.count < 2 ? "" : fmt::format(" This is the worst of {} such {}s.", warning.count, what);
    return fmt::format(
        "No room for the loss of {} \"{}\": about {} of copies would not fit on the others, or make them refuse "
        "puts.{} {}",
        what, which, missing, others, kCure);
  };
  switch (warning.kind) {
    case Warning::Kind::puts_refused:
      return fmt::format(
          "Puts are refused for all keys with a copy on \"{}\", because its {} is full. Reads and deletes go on. {}",
          name, map.is_durable(warning.node) ? "disk" : "memory", kCure);
    case Warning::Kind::no_room_for_copies:
      return fmt::format("No member has room for a copy of {} {}, about {}. {} The copies are then made automatically.",
                         warning.count, warning.count == 1 ? "partition" : "partitions", missing, kCure);
    case Warning::Kind::no_room_for_member_loss:
      return loss_of("member", name);
    case Warning::Kind::no_room_for_zone_loss:
      return loss_of("zone", node != nullptr ? node->zone_name() : std::string_view(name));
    case Warning::Kind::no_room_for_share:
      return fmt::format(
          "\"{}\" has no room for about {} of its share, which other members keep. It refuses puts when its own "
          "entries grow. Restart it with a lower --weight, or with more room.",
          name, missing);
    case Warning::Kind::wrong_clock:
      return fmt::format(
          "The wall clock of \"{}\" is {} s {} the other members' clocks. New versions follow that clock, so a join "
          "or an import may keep the older of two values. Set the clock.",
          name, std::abs(warning.clock_ahead_ms / 1000), warning.clock_ahead_ms > 0 ? "ahead of" : "behind");
  }
  return name;
}

}  // namespace dht
