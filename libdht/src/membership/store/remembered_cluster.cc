#include "membership/store/remembered_cluster.h"

#include <algorithm>
#include <charconv>
#include <map>
#include <ranges>
#include <set>
#include <utility>

#include <fmt/format.h>

#include "base/split.h"

namespace dht::cluster {
namespace {

void parse_member_line(std::string_view word, std::string_view value, RememberedCluster& remembered) {
  constexpr int kHexadecimal = 16;
  // A part of an id would make the cluster seem another one.
  if (word == "table" && value.size() == to_string(ClusterId{}).size())
    std::from_chars(value.data(), value.data() + value.size(), remembered.table.value, kHexadecimal);
  if (word == "name") remembered.owner.name = value;
  if (word == "directory") remembered.owner.directory = value;
  const std::optional<Address> address = parse_address(value);
  if (!address) return;
  if (word == "on-disk") remembered.members.push_back({.address = *address, .has_disk = true});
  if (word == "in-memory") remembered.members.push_back({.address = *address, .may_return = true});
  if (word == "stopped") remembered.former.push_back(*address);
}

/// The directory as a line of the file has it.
std::string directory_line(std::string directory) {
  std::ranges::replace(directory, '\n', '?');
  return std::string(base::trim(directory, " \t\r"));
}

}  // namespace

FileClaim claim_of(const FileOwner& writer, const FileOwner& reader, bool has_seeds) {
  if (!writer.name.empty() && writer.name != reader.name) return FileClaim::none;
  if (!writer.directory) return reader.directory ? FileClaim::other_directory : FileClaim::in_memory;
  if (!reader.directory) return has_seeds ? FileClaim::other_directory : FileClaim::stranger;
  const bool is_unknown = writer.directory->empty() || reader.directory->empty();
  const bool is_same = directory_line(*writer.directory) == directory_line(*reader.directory);
  return is_unknown || is_same ? FileClaim::same_directory : FileClaim::other_directory;
}

void RememberedCluster::follow(const ClusterMap& map, const Address& own) {
  if (std::exchange(table, map.table()) != table) {
    members.clear();
    former.clear();
  }
  std::set<Address> expected(former.begin(), former.end());
  for (const Member& member : members) {
    if (member.may_return) expected.insert(member.address);
  }
  // A member and its predecessor may have the same address.
  std::map<Address, Member> listed;
  for (const NodeRecord& node : map.nodes) {
    if (node.address == own) continue;
    Member& member = listed[node.address];
    member.address = node.address;
    if (node.is_durable) member.has_disk = true;
    // A member that is down vanishes only if it is force-removed or replaced.
    const bool stays_expected = node.state != NodeState::down && expected.contains(node.address);
    if (!node.is_durable && (node.state == NodeState::active || stays_expected)) member.may_return = true;
  }
  for (const Member& member : members) {
    if (member.may_return && !listed.contains(member.address)) former.push_back(member.address);
  }
  std::erase_if(former, [&listed](const Address& address) { return listed.contains(address); });
  if (former.size() > kMostFormer) former.erase(former.begin(), former.end() - kMostFormer);
  members = std::ranges::to<std::vector>(std::views::values(listed));
}

void RememberedCluster::note_leave(const Address& address) {
  std::erase(former, address);
  const auto member = std::ranges::find(members, address, &Member::address);
  if (member != members.end()) member->may_return = false;
}

wire::Referral RememberedCluster::referral() const {
  wire::Referral referral{.table = table};
  for (const Member& member : members)
    referral.members.push_back({.address = member.address, .has_disk = member.has_disk});
  for (const Address& address : std::views::reverse(former))
    referral.members.push_back({.address = address});
  return referral;
}

std::string to_text(const RememberedCluster& remembered) {
  std::string text = fmt::format(
      "# This node has been a member of a cluster. It begins no empty table while that cluster may exist.\n"
      "table {}\nname {}\n",
      to_string(remembered.table), remembered.owner.name);
  if (remembered.owner.directory) text += fmt::format("directory {}\n", directory_line(*remembered.owner.directory));
  for (const RememberedCluster::Member& member : remembered.members)
    text += fmt::format("{} {}\n", member.has_disk ? "on-disk" : "in-memory", to_string(member.address));
  for (const Address& address : remembered.former)
    text += fmt::format("stopped {}\n", to_string(address));
  return text;
}

std::optional<RememberedCluster> parse_member_file(std::string_view text) {
  if (text.contains("so it bootstraps no new one")) return RememberedCluster{.owner = {.directory = ""}};
  RememberedCluster remembered;
  for (const auto part : std::views::split(text, '\n')) {
    const std::string_view line = base::trim(std::string_view(part), " \t\r");
    const std::string_view word = line.substr(0, line.find(' '));
    parse_member_line(word, base::trim(line.substr(word.size())), remembered);
  }
  if (!remembered.table) return std::nullopt;
  return remembered;
}

}  // namespace dht::cluster
