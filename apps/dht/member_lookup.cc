#include "member_lookup.h"

#include <algorithm>
#include <optional>
#include <vector>

#include <fmt/format.h>

#include "base/host_word.h"
#include "output.h"

namespace dht_tool {
namespace {

template <typename Predicate>
std::vector<const MemberRow*> members_at(const ClusterStatus& status, Predicate fits) {
  std::vector<const MemberRow*> found;
  for (const MemberRow& member : status.members()) {
    const std::optional<dht::Address> address = dht::base::canonical_address(member.address);
    if (address && fits(*address)) found.push_back(&member);
  }
  // A member that is down may have the same address as its successor.
  const auto is_down = [](const MemberRow* member) { return member->state == "down"; };
  if (!std::ranges::all_of(found, is_down)) std::erase_if(found, is_down);
  return found;
}

}  // namespace

const MemberRow& member_of_host(const ClusterStatus& status, const std::string& word) {
  if (std::ranges::contains(status.members(), word, &MemberRow::name)) return status.only_member(word);
  const std::optional<dht::Address> wanted = dht::base::canonical_address(word);
  const auto is_wanted = [&wanted](const dht::Address& address) { return address == wanted; };
  const auto has_folder = [&word](const dht::Address& address) {
    return word == dht::base::host_folder_name(address, /*with_port=*/true) ||
           word == dht::base::host_folder_name(address, /*with_port=*/false);
  };
  std::vector<const MemberRow*> found = members_at(status, is_wanted);
  if (found.empty()) found = members_at(status, has_folder);
  if (found.size() == 1) return *found.front();
  const char* const cause = found.empty() ? "No member has the name or address" : "Several members run on the host";
  throw CommandError(ExitCode::refused,
                     fmt::format("{} \"{}\". {}", cause, printable(word), status.describe_members()));
}

}  // namespace dht_tool
