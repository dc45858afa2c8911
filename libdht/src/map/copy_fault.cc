#include <string>

#include <fmt/format.h>

#include <dht/integrity.h>

#include "map/node_roles.h"

namespace dht {
namespace {

using cluster::name_in;

std::string counted_partitions(const CopyFault& fault) {
  return fmt::format("{} {}", fault.count, fault.count == 1 ? "partition" : "partitions");
}

std::string listed_partitions(const CopyFault& fault) {
  std::string list;
  for (const PartitionId partition : fault.partitions)
    list += (list.empty() ? "" : ", ") + std::to_string(partition);
  return fmt::format("{} ({}{})", counted_partitions(fault), list,
                     fault.partitions.size() < fault.count ? " and more" : "");
}

std::string way_out_of_last_copy(NodeId id, const ClusterMap& map) {
  const std::string salvage = fmt::format(
      "the clients' writes, {}and save what can be read into a new file: 'dht export --salvage FILE --server {}'",
      map.copies.minimum > 1 ? "run 'dht set-copies --min 1', " : "",
      map.find(id) != nullptr ? to_string(map.find(id)->address) : "ADDRESS");
  if (map.nodes.size() == 1)
    return fmt::format("Stop {}. Then start the member with an empty directory, and run 'dht import FILE'.", salvage);
  return fmt::format(
      "Start the members that are down, because they may have a copy. If none has, stop {0}. When the other voters are "
      "a majority, stop \"{1}\", "
      "and run 'dht forget {1}'. When no damaged last copy is left, run 'dht import FILE', and start \"{1}\" with an "
      "empty directory and --join. Deleted keys may return.",
      salvage, name_in(map, id));
}

std::string advice_on_damage(const CopyFault& fault, const ClusterMap& map) {
  constexpr std::string_view kKeep = "Keep this member running, and keep its data directory";
  switch (fault.stage) {
    case CopyFault::Stage::unmanaged:
      return fmt::format("{}. No leader moves its copies away yet. If that lasts, check that a majority runs.", kKeep);
    case CopyFault::Stage::draining:
      return fmt::format("{}: other members must first take over {}.", kKeep, counted_partitions(fault));
    case CopyFault::Stage::verifying:
      return fmt::format("{}: the other copies of {} are being verified, among them those on \"{}\".", kKeep,
                         counted_partitions(fault), name_in(map, fault.peer));
    case CopyFault::Stage::needs_member:
      return fmt::format("{}: too few other members can take its copies. Start or add a member.", kKeep);
    case CopyFault::Stage::needs_voters:
      return fmt::format(
          "{}: the cluster needs its vote. Start the voters that are down, and replace damaged members one at a time.",
          kKeep);
    case CopyFault::Stage::last_copy:
      if (cluster::is_down(map, fault.node)) {
        return fmt::format(
            "No running member has a current copy of {}. {}, and start the other members that are down. If none has a "
            "copy, restore this directory, or accept the loss with 'dht forget {}'.",
            listed_partitions(fault), kKeep, name_in(map, fault.node));
      }
      return fmt::format("No running member has a whole copy of {}, so requests for the unreadable keys fail. {}. {}",
                         listed_partitions(fault), kKeep, way_out_of_last_copy(fault.node, map));
    case CopyFault::Stage::replaceable:
      break;
  }
  if (fault.replacement_obstacle == "")
    return "The other copies are verified, and this member replaces its data directory by itself when no other member "
           "is away or gets copies.";
  return "Its data directory may be replaced now, because the other copies are verified. Stop this member, check its "
         "disk, move the directory aside, and start the member with an empty one and with --join.";
}

}  // namespace

std::string_view to_string(CopyFault::Kind kind) noexcept {
  switch (kind) {
    case CopyFault::Kind::damaged:
      return "damaged";
    case CopyFault::Kind::different:
      return "different";
    case CopyFault::Kind::suspect:
      return "suspect";
  }
  return "unknown";
}

std::string_view to_string(CopyFault::Stage stage) noexcept {
  switch (stage) {
    case CopyFault::Stage::unmanaged:
      return "unmanaged";
    case CopyFault::Stage::draining:
      return "draining";
    case CopyFault::Stage::verifying:
      return "verifying";
    case CopyFault::Stage::needs_member:
      return "needs_member";
    case CopyFault::Stage::needs_voters:
      return "needs_voters";
    case CopyFault::Stage::last_copy:
      return "last_copy";
    case CopyFault::Stage::replaceable:
      return "replaceable";
  }
  return "unknown";
}

std::string describe(const CopyFault& fault, const ClusterMap& map) {
  const std::string node = name_in(map, fault.node);
  if (fault.kind == CopyFault::Kind::damaged) {
    const std::string obstacle = fault.replacement_obstacle.value_or("");
    return fmt::format(
        "\"{}\" has a damaged file: {}. {}{}", node, fault.cause,
        obstacle.empty()
            ? ""
            : fmt::format("--replace-damaged waits, because {}. See integrity.md for the cure, or act by hand. ",
                          obstacle),
        advice_on_damage(fault, map));
  }
  if (fault.outlier) {
    return fmt::format(
        "The copy of {0} on \"{1}\" differs from two equal copies, one of which is on \"{2}\". No file is damaged, and "
        "nothing was overwritten. Check the hardware of \"{1}\". When it is safe to stop, stop it, move its data "
        "directory aside, and start it with an empty one and with --join.",
        listed_partitions(fault), name_in(map, fault.outlier),
        name_in(map, fault.outlier == fault.node ? fault.peer : fault.node));
  }
  if (fault.kind == CopyFault::Kind::different) {
    return fmt::format(
        "The copies of {} differ between \"{}\" and \"{}\", although neither reports a damaged file. Nothing was "
        "overwritten, and a failover may change what clients read. Take an export, and check the hardware of both "
        "members. Replace the data directory of the faulty one only when it is safe to stop. With three copies, 'dht "
        "verify' names a copy that differs from two equal ones.",
        listed_partitions(fault), node, name_in(map, fault.peer));
  }
  return fmt::format(
      "The keys of {0} wait, because \"{1}\" did not stop cleanly, and may have lost writes that \"{2}\" still has. "
      "Start \"{2}\", or repair its network. After --return-patience the keys are served without it. If the copy on "
      "\"{1}\" is damaged, they wait until you forget \"{2}\".",
      counted_partitions(fault), node, name_in(map, fault.peer));
}

}  // namespace dht
