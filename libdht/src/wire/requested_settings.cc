#include "wire/requested_settings.h"

#include <string_view>

#include <fmt/format.h>

#include "map/copy_rules.h"

namespace dht::wire {

std::optional<SettingConflict> find_conflict(const RequestedSettings& requested, const ClusterSettings& founded,
                                             const CopySettings& copies) {
  const auto find = [](std::string_view what, std::string_view option, std::optional<std::uint32_t> own,
                       std::uint32_t founded_with) -> std::optional<SettingConflict> {
    if (!own || *own == founded_with) return std::nullopt;
    return SettingConflict{
        .own = fmt::format("{} {}", *own, what),
        .founded = fmt::to_string(founded_with),
        .cure = fmt::format("Start the node with {} {}, or without this option", option, founded_with)};
  };
  if (auto conflict = find("partitions", "--partitions", requested.partitions, founded.partitions)) return conflict;
  const auto find_count = [&find](std::string_view what, std::string_view option, std::optional<std::uint32_t> own,
                                  std::uint32_t present, std::uint32_t former) {
    auto conflict =
        own && (former & cluster::bit_of_count(*own)) != 0 ? std::nullopt : find(what, option, own, present);
    if (conflict) conflict->is_fixed = false;
    return conflict;
  };
  if (auto conflict = find_count("copies of each entry", "--replicas", requested.replicas,
                                 copies.replicas != 0 ? copies.replicas : founded.replicas, copies.former_replicas))
    return conflict;
  // An automatic minimum is never below 1, but may fall below any other number.
  if (copies.is_automatic && requested.min_copies > 1U) {
    return SettingConflict{.own = fmt::format("{} as the minimum of copies", *requested.min_copies),
                           .founded = "an automatic minimum",
                           .cure = "Start the node without --min-copies",
                           .is_fixed = false};
  }
  if (auto conflict = find_count("as the minimum of copies", "--min-copies", requested.min_copies,
                                 copies.wanted_minimum, copies.former_minimums))
    return conflict;
  if (auto conflict = find("ms as the length of a lease", "--lease", requested.lease_ms, founded.lease_ms))
    return conflict;
  if (requested.when_full && *requested.when_full != founded.when_full) {
    return SettingConflict{.own = fmt::format("--when-full {}", to_string(*requested.when_full)),
                           .founded = fmt::format("--when-full {}", to_string(founded.when_full)),
                           .cure = fmt::format("Start the node with --when-full {}, or without this option",
                                               to_string(founded.when_full))};
  }
  if (requested.partitioner.empty() || requested.partitioner == founded.partitioner) return std::nullopt;
  return SettingConflict{.own = fmt::format("the partitioner \"{}\"", requested.partitioner),
                         .founded = fmt::format("\"{}\"", founded.partitioner),
                         .cure = fmt::format("Start the node with the partitioner \"{}\"", founded.partitioner)};
}

}  // namespace dht::wire
