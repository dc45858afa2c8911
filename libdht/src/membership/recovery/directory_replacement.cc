#include "membership/recovery/directory_replacement.h"

#include <algorithm>
#include <chrono>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "dht/units.h"
#include "map/copy_rules.h"
#include "map/map_change.h"
#include "map/node_roles.h"

namespace dht::cluster {

namespace {

constexpr Duration kReplacementInterval = std::chrono::milliseconds(500);
constexpr Duration kUntilLeaderIsMissing = std::chrono::seconds(10);
/// The cause may have passed, as after an outage of a network disk that has hit all members.
constexpr Duration kUntilReopening = std::chrono::minutes(1);

}  // namespace

std::optional<std::uint64_t> recent_replacement_age_ms(const ReplacementStatus& status, std::uint64_t wall_ms) {
  constexpr std::uint64_t kWeekMs = std::chrono::weeks(1) / std::chrono::milliseconds(1);
  // The wall clock may have been set back.
  const std::uint64_t age_ms = std::max(wall_ms, status.last_wall_ms) - std::min(wall_ms, status.last_wall_ms);
  return status.last_wall_ms != 0 && age_ms < kWeekMs ? std::optional(age_ms) : std::nullopt;
}

void DirectoryReplacement::on_tick(bool is_serving) {
  const Instant now = member_.scheduler().now();
  if (now < next_look_ || survey_.is_greeting()) return;
  next_look_ = now + kReplacementInterval;
  const ReplacementStatus status = member_.replacement();
  if (status.is_unreadable) return ask_through_seeds();
  if (!is_serving) return;
  if (status.has_old_files && are_all_copies_back()) storage().remove_old_files();
  const ClusterMapPtr map = member_.map();
  if (status.is_allowed && map->leader != member_.id() && !storage().damage().empty())
    ask(member_.addresses().peer_of(*map, map->leader).address);
}

bool DirectoryReplacement::are_all_copies_back() const {
  const ClusterMapPtr map = member_.map();
  const std::size_t wanted = std::min<std::size_t>(map->replicas(), map->nodes.size());
  // A higher floor shows that a loss was accepted after the replacement. The old files may have the lost entries.
  const Version floor = floor_above({}, member_.replacement().last_wall_ms);
  const auto is_complete = [&](const PartitionRecord& record) {
    return record.floor <= floor && count_holders(record, [&](NodeId node) { return is_active(*map, node); }) >= wanted;
  };
  const bool has_damage =
      std::ranges::count(member_.view().copy_faults, CopyFault::Kind::damaged, &CopyFault::kind) != 0;
  return map->nodes.size() > 1 && !has_damage && std::ranges::all_of(map->partitions, is_complete);
}

std::string DirectoryReplacement::obstacle() const {
  const ReplacementStatus status = member_.replacement();
  if (member_.options().join.empty()) return "the member has no seed addresses (--join)";
  if (recent_replacement_age_ms(status, member_.scheduler().wall_ms()))
    return "the directory was replaced less than a week ago";
  if (status.has_old_files) return "the folder set-aside still has the old files of the last replacement";
  if (status.missing_bytes != 0)
    return fmt::format("the disk lacks {} for new copies beside the old files", format_byte_size(status.missing_bytes));
  return failure_ ? "the files cannot be set aside: " + failure_.message() : "";
}

void DirectoryReplacement::ask_through_seeds() {
  if (member_.scheduler().now() - waiting_since_ >= kUntilReopening) {
    return member_.later(
        {}, [this] { restart_("this node starts again, to see whether its data directory can be opened now"); });
  }
  const std::vector<Address> seeds = member_.addresses().seeds();
  if (!seeds.empty()) ask(leader_.value_or(seeds[member_.scheduler().random() % seeds.size()]));
}

void DirectoryReplacement::ask(const Address& address) {
  wire::Call call = member_.make_call(wire::CallKind::hello);
  call.report.damage = storage().damage().substr(0, wire::kLongestDamageText);
  call.replacement_obstacle = obstacle();
  survey_.greet(address, std::max<Duration>(member_.lease(), std::chrono::seconds(1)),
                std::bind_front(&DirectoryReplacement::on_answer, this), std::move(call));
}

void DirectoryReplacement::on_answer(const Greeting& greeting) {
  const wire::Answer& answer = greeting.answer;
  const bool is_from_leader = !greeting.error && answer.may_replace.has_value();
  if (is_from_leader && answer.may_replace == true && obstacle().empty()) {
    failure_ = storage().request_set_aside();
    if (failure_) return;
    return restart_(
        fmt::format("this node replaces its damaged data directory, because the other copies are verified: {}. It "
                    "joins as a new member, and keeps the old files until all copies are back. Check the disk",
                    storage().damage()));
  }
  if (!member_.replacement().is_unreadable) return;
  leader_.reset();
  if (is_from_leader) leader_ = greeting.address;
  if (const ClusterMapPtr map = greeting.map(); map && answer.holds_lease) leader_ = map->find(map->leader)->address;
  if (std::ranges::count(answer.copy_faults, CopyFault::Stage::verifying, &CopyFault::stage) != 0)
    waiting_since_ = member_.scheduler().now();
  if (is_from_leader) leader_heard_ = member_.scheduler().now();
  std::string_view state = is_from_leader ? std::string_view(answer.message) : "It looks for the leader.";
  if (member_.scheduler().now() - leader_heard_ > kUntilLeaderIsMissing) {
    state =
        "No leader confirms that the directory may be replaced. Keep it, start the members that are down, and upgrade "
        "a leader of release 0.5.0.";
  }
  on_wait_(fmt::format("This node cannot open its data directory{}. {}",
                       answer.copy_faults.empty() ? ": " + storage().damage() : "", state));
}

}  // namespace dht::cluster
