#include <cstdlib>
#include <string>

#include <fmt/format.h>

#include <dht/space.h>
#include <dht/units.h>

#include "map/node_roles.h"

namespace dht {

namespace {

constexpr std::string_view kUsualCure = "Add a member, give the members more room, or delete entries.";

std::string advice_on_slow_disk(const Warning& warning, const ClusterMap& map) {
  if (warning.relief == Warning::Relief::copies)
    return "Other members take its copies, and give them back when the disk has stayed fast. Check the disk.";
  if (cluster::count_members(map) <= map.copies.minimum)
    return "Keep this member running, because the minimum of copies needs it. Check the disk.";
  if (warning.relief == Warning::Relief::none) return "Writes to its copies wait for this disk. Check the disk.";
  return fmt::format(
      "It hands its primaries over where a backup replica can take them, but keeps its copies, so writes still wait "
      "for "
      "this disk. Check the disk. Stopping this member, if it is safe to stop, would make writes fast again. But its "
      "keys would then have {} of {} copies, and one more failure could stop the service.",
      map.replicas() - 1, map.replicas());
}

std::string outcome_of_forget(const Warning& warning, const ClusterMap& map) {
  if (!warning.peer) return "would make these partitions begin empty, because no running member has an old copy.";
  return fmt::format(
      "would continue with the newest old copy on a running member, which \"{0}\" has. That loses no acknowledged "
      "write if \"{0}\" was the last other holder, because a partition below the minimum takes no writes.",
      cluster::name_in(map, warning.peer));
}

std::string describe_replacement(const Warning& warning, const std::string& name) {
  constexpr std::uint64_t kHoursInWeek = 168;
  const std::uint64_t hours = warning.duration_ms / 3'600'000 + 1;
  const std::string text =
      fmt::format("\"{}\" replaced its damaged data directory{}. Check its disk, because the disk may be failing.",
                  name, hours > kHoursInWeek ? "" : fmt::format(" less than {} h ago", hours));
  if (warning.missing_bytes == 0) return text + " This warning ends a week after the replacement.";
  return fmt::format(
      "{} The old files take {} in the folder set-aside or set-aside.kept of its data directory. If they stay although "
      "the cluster is healthy, they may have entries that the cluster lacks: see integrity.md.",
      text, format_byte_size(warning.missing_bytes));
}

std::string cure_for_room(const Warning& warning, const ClusterMap& map, std::string_view cure) {
  if (!warning.peer) return std::string(cure);
  return fmt::format(
      "{} \"{}\" keeps the old files of a replaced directory in the folder set-aside or set-aside.kept of its data "
      "directory. Moving them to another disk makes room.",
      cure, cluster::name_in(map, warning.peer));
}

std::string cure_for_full_member(const Warning& warning, const ClusterMap& map) {
  if (cluster::count_members(map) < map.replicas())
    return "Give the members more room, or delete entries. A new member would not help, because each holds all data.";
  if (warning.outlook == Warning::Outlook::too_large) {
    return "A new member would help little, because a partition cannot be split. Spread the keys over more tags, give "
           "the members more room, or delete entries.";
  }
  if (warning.outlook == Warning::Outlook::exchanging)
    return "The leader tries to move large partitions to emptier members, if all members are healthy and all copies "
           "exist.";
  if (warning.outlook == Warning::Outlook::turned_off)
    return fmt::format("With --balance bytes the leader would move copies to emptier members. {}", kUsualCure);
  return std::string(kUsualCure);
}

std::string describe_largest(const std::vector<PartitionSize>& largest) {
  std::string list;
  for (const PartitionSize& size : largest)
    list += fmt::format("{}{} ({})", list.empty() ? "" : ", ", size.partition, format_byte_size(size.bytes));
  if (list.empty()) return {};
  return fmt::format("Its largest {} {}; 'dht du --tags' lists the hash tags. ",
                     largest.size() == 1 ? "partition is" : "partitions are", list);
}

std::string describe_intent(const Warning& warning, const ClusterMap& map) {
  const NodeId primary = warning.home < map.partitions.size() ? map.partitions[warning.home].primary : NodeId{};
  return fmt::format(
      "A transaction has blocked {0} {1} of partition {2} on \"{3}\" for {4} s. Its intent waits for its home, "
      "partition {5}, whose primary is \"{6}\". If any member is down, start it, because the home may be "
      "waiting for it. Otherwise check the disk of \"{6}\", and its link to \"{3}\".",
      warning.count, warning.count == 1 ? "key" : "keys", warning.partition, cluster::name_in(map, warning.node),
      warning.duration_ms / 1000, warning.home, cluster::name_in(map, primary));
}

}  // namespace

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
    case Warning::Kind::slow_disk:
      return "slow_disk";
    case Warning::Kind::copies_differ:
      return "copies_differ";
    case Warning::Kind::directory_replaced:
      return "directory_replaced";
    case Warning::Kind::no_disk_reserve:
      return "no_disk_reserve";
    case Warning::Kind::last_copy_down:
      return "last_copy_down";
    case Warning::Kind::forked_member:
      return "forked_member";
    case Warning::Kind::blocking_intent:
      return "blocking_intent";
  }
  return "unknown";
}

std::string describe(const Warning& warning, const ClusterMap& map) {
  const std::string cure = cure_for_room(warning, map, kUsualCure);
  const NodeRecord* const node = map.find(warning.node);
  const std::string name = cluster::name_in(map, warning.node);
  const std::string missing = format_byte_size(warning.missing_bytes);
  const auto loss_of = [&](std::string_view what, std::string_view which) {
    const std::string others =
        warning.count < 2 ? "" : fmt::format(" This is the worst of {} such {}s.", warning.count, what);
    return fmt::format(
        "No room for the loss of {} \"{}\": about {} of copies would not fit on the others, or make them refuse "
        "puts.{} {}",
        what, which, missing, others, cure);
  };
  switch (warning.kind) {
    case Warning::Kind::puts_refused:
      return fmt::format(
          "Puts are refused for all keys with a copy on \"{}\", because its {} is full. Reads and deletes go on. {}{}",
          name, map.is_durable(warning.node) ? "disk" : "memory", describe_largest(warning.largest),
          cure_for_room(warning, map, cure_for_full_member(warning, map)));
    case Warning::Kind::no_room_for_copies:
      return fmt::format("No member has room for a copy of {} {}, about {}. {} The copies are then made automatically.",
                         warning.count, warning.count == 1 ? "partition" : "partitions", missing, cure);
    case Warning::Kind::no_room_for_member_loss:
      return loss_of("member", name);
    case Warning::Kind::no_room_for_zone_loss:
      return loss_of("zone", node != nullptr ? node->zone_name() : std::string_view(name));
    case Warning::Kind::no_room_for_share:
      return fmt::format(
          "\"{}\" has no room for about {} of its share, which other members keep. It refuses puts when its own "
          "entries grow. {}",
          name, missing, cure_for_room(warning, map, "Restart it with a lower --weight, or with more room."));
    case Warning::Kind::wrong_clock:
      return fmt::format(
          "The wall clock of \"{}\" is {} s {} the other members' clocks. New versions follow that clock, so a join "
          "or an import may keep the older of two values. Set the clock.",
          name, std::abs(warning.clock_ahead_ms / 1000), warning.clock_ahead_ms > 0 ? "ahead of" : "behind");
    case Warning::Kind::slow_disk:
      if (warning.duration_ms == 0)
        return fmt::format("The disk of \"{}\" was slow. This member gets its work back when the disk has stayed fast.",
                           name);
      return fmt::format("The disk of \"{}\" is slow: this member waits {} ms for a sync, and the others {} ms. {}",
                         name, warning.duration_ms, warning.others_ms, advice_on_slow_disk(warning, map));
    case Warning::Kind::copies_differ:
      return fmt::format(
          "{}, so a failover may change what clients read. 'dht verify' names the partitions, and says what to do.",
          warning.node ? fmt::format("Copies on \"{}\" differ from the other copies", name) : "Copies differ");
    case Warning::Kind::directory_replaced:
      return describe_replacement(warning, name);
    case Warning::Kind::no_disk_reserve:
      return fmt::format(
          "The disk reserve of \"{}\" lacks {}, although the disk has room. This member stops if another program fills "
          "its disk. Check the files reserve.* in its data directory, or give it a disk of its own.",
          name, missing);
    case Warning::Kind::last_copy_down:
      return fmt::format(
          "\"{0}\" is down, and has the only current copy of {1} {2}. Start it. If it is lost for good, 'dht forget "
          "{0}' {3}",
          name, warning.count, warning.count == 1 ? "partition" : "partitions", outcome_of_forget(warning, map));
    case Warning::Kind::forked_member:
      return fmt::format(
          "\"{0}\" belongs to another copy of this cluster, because a data directory was copied or has returned to an "
          "earlier state. The directory of \"{0}\" may have the only copy of acknowledged writes, so keep it. A "
          "restart "
          "does not help: see \"A member has another history\" in data_directories.md.",
          name);
    case Warning::Kind::blocking_intent:
      return describe_intent(warning, map);
  }
  return name;
}

}  // namespace dht
