#include "membership/recovery/directory_replacement.h"

#include <algorithm>
#include <chrono>
#include <functional>
#include <utility>

#include <fmt/format.h>

#include <dht/units.h>

#include "lease/rules.h"
#include "map/map_change.h"
#include "map/node_roles.h"
#include "membership/recovery/old_files.h"

namespace dht::cluster {

namespace {

constexpr Duration kReplacementInterval = std::chrono::milliseconds(500);
/// The leader logs each final refusal of a join, and forgets a request for a replacement after five seconds.
constexpr Duration kPauseAfterRefusal = std::chrono::seconds(3);
constexpr Duration kUntilLeaderIsMissing = std::chrono::seconds(10);
/// The cause may have passed, as after an outage of a network disk that has hit all members.
constexpr Duration kUntilReopening = std::chrono::minutes(1);
/// A member that has just crashed still counts as sound, and a new leader does not know the members' faults yet.
constexpr int kSettlingLeases = 3;

/// For a storage that keeps no origin: a higher floor shows that a loss was accepted after the replacement.
bool has_floor_after(std::uint64_t wall_ms, const ClusterMap& map) {
  return std::ranges::max(map.partitions, {}, &PartitionRecord::floor).floor > floor_above({}, wall_ms);
}

}  // namespace

void DirectoryReplacement::on_tick(bool holds_lease, bool is_settled) {
  const Instant now = member_.scheduler().now();
  if (!holds_lease) removable_since_.reset();
  if (now < next_look_ || is_trying_join_ || survey_.is_greeting()) return;
  const ReplacementStatus status = member_.replacement();
  const ClusterMapPtr map = member_.map();
  // The join of a new member lasts until it has its copies, which may need the room of the old files.
  const bool is_in_cluster = holds_lease && (is_settled || map->nodes.size() > 1);
  if (!is_in_cluster && !status.is_unreadable) return;
  next_look_ = now + kReplacementInterval;
  if (status.is_unreadable) return look_for_leader();
  if (status.keeps_origin) storage().note_origin(origin_of(*map));
  if (status.has_old_files) remove_old_files_if_due(status);
  if (is_settled && status.is_allowed && map->leader != member_.id() && !storage().damage().empty()) try_join(map);
}

void DirectoryReplacement::remove_old_files_if_due(const ReplacementStatus& status) {
  const ClusterMapPtr map = member_.map();
  const MembershipView view = member_.view();
  if (!status.keeps_origin) {
    if (are_all_copies_back(*map, view) && !has_floor_after(status.last_wall_ms, *map)) storage().remove_old_files();
    return;
  }
  if (!why_files_must_stay(status.old_origin, *map, view).empty()) return removable_since_.reset();
  const Instant now = member_.scheduler().now();
  removable_since_ = removable_since_.value_or(now);
  if (now - *removable_since_ < kSettlingLeases * member_.lease()) return;
  if (are_all_copies_back(*map, view) || lacks_room(member_.id(), storage(), *map, view)) storage().remove_old_files();
}

void DirectoryReplacement::look_for_leader() {
  if (member_.scheduler().now() - waiting_since_ >= kUntilReopening) {
    return member_.later(
        {}, [this] { restart_("this node starts again, to see whether its data directory can be opened now"); });
  }
  const std::optional<FoundMember> host = seeds_.host();
  if (!host) return tell_wait({});
  const std::string obstacle = seed_obstacle(member_.replacement().origin.table);
  if (obstacle.empty()) return try_join(host->second->map);
  tell_wait(
      fmt::format("It is not replaced, because {}. Keep it, because it may have the only copy of its data. Check "
                  "--join, or move the directory aside and start the node with an empty one.",
                  obstacle));
}

std::string DirectoryReplacement::seed_obstacle(ClusterId table) const {
  if (member_.options().join.empty()) return "the member has no seed addresses (--join)";
  const std::optional<FoundMember> host = seeds_.host();
  if (!host) return "no seed address (--join) leads to another running member, so the member could not join again";
  if (!table || host->second->map->table() == table) return {};
  return fmt::format("the seed address {} (--join) leads to another cluster", to_string(host->first));
}

void DirectoryReplacement::try_join(const ClusterMapPtr& map) {
  join_obstacle_ = seed_obstacle(map->table());
  if (!join_obstacle_->empty()) return ask(map);
  // The leader refuses the join of a primary, and does not let a primary replace its directory either.
  if (primaries_of(*map, member_.id()) != 0) {
    join_obstacle_.reset();
    return ask(map);
  }
  wire::Call call = member_.make_join_call(/*brings_entries=*/false);
  call.is_trial = true;
  is_trying_join_ = true;
  auto on_tried = [this, map](std::error_code error, const wire::Answer& answer) {
    if (error == Errc::stopped) return;
    is_trying_join_ = false;
    if (error || answer.error)
      join_obstacle_ = fmt::format("the member could not join again ({})", error ? error.message() : answer.message);
    if (answer.error && !answer.try_later) next_look_ = next_look_ + kPauseAfterRefusal;
    ask(map);
  };
  // The leader needs a quarter of a step to find that this node's address is wrong.
  member_.calls().call(*map, map->leader, std::move(call), member_.options().step_timeout / 2, std::move(on_tried));
}

std::string DirectoryReplacement::obstacle(const ClusterMap& map) const {
  const ReplacementStatus status = member_.replacement();
  if (join_obstacle_ && !join_obstacle_->empty()) return *join_obstacle_;
  if (was_replaced_recently(status, member_.scheduler().wall_ms()))
    return "the directory was replaced less than a week ago";
  if (status.has_old_files && !status.keeps_origin)
    return "the folder set-aside still has the old files of the last replacement";
  if (status.missing_bytes != 0) {
    const MembershipView view = status.is_unreadable ? MembershipView{.copy_faults = faults_} : member_.view();
    if (const std::string reason = why_files_must_stay(status.origin, map, view); !reason.empty()) {
      return fmt::format("the disk lacks {} for new copies beside the old files, which must stay ({})",
                         format_byte_size(status.missing_bytes), reason);
    }
  }
  return failure_ ? "the files cannot be set aside: " + failure_.message() : "";
}

void DirectoryReplacement::ask(const ClusterMapPtr& map) {
  wire::Call call = member_.make_call(wire::CallKind::hello);
  call.report.damage = storage().damage().substr(0, wire::kLongestDamageText);
  call.hello.replacement_obstacle = obstacle(*map);
  survey_.greet(member_.addresses().peer_of(*map, map->leader).address,
                std::max<Duration>(member_.lease(), std::chrono::seconds(1)),
                std::bind_front(&DirectoryReplacement::on_answer, this, map), std::move(call));
}

void DirectoryReplacement::on_answer(const ClusterMapPtr& map, const Greeting& greeting) {
  const wire::Answer& answer = greeting.answer;
  const bool is_from_leader = !greeting.error && answer.hello.may_replace.has_value();
  const bool is_unreadable = member_.replacement().is_unreadable;
  if (is_from_leader) faults_ = answer.copy_faults;
  const bool is_removed = is_from_leader && is_unreadable && is_removed_from(*map);
  const std::string waits_for = obstacle(*map);
  if (((is_from_leader && answer.hello.may_replace == true) || is_removed) && join_obstacle_ && waits_for.empty()) {
    failure_ = storage().request_set_aside();
    if (failure_) return;
    return restart_(fmt::format(
        "this node replaces its damaged data directory, because {}: {}. It joins as a new member, and keeps the old "
        "files in the folder set-aside while the cluster may need them. Check the disk",
        is_removed ? "the cluster has removed this member" : "the other copies are verified", storage().damage()));
  }
  if (!is_unreadable) return;
  if (!is_from_leader) return tell_wait({});
  leader_heard_ = member_.scheduler().now();
  if (std::ranges::contains(faults_, CopyFault::Stage::verifying, &CopyFault::stage)) waiting_since_ = leader_heard_;
  if (is_removed) return tell_wait(fmt::format("--replace-damaged waits, because {}. See integrity.md.", waits_for));
  tell_wait(answer.message, /*names_damage=*/!faults_.empty());
}

/// The leader knows no such member, so it cannot agree. A member that is down, or is about to be marked down, may be
/// this node under another name. Without an origin, the seed addresses may have led to another cluster.
bool DirectoryReplacement::is_removed_from(const ClusterMap& map) const {
  const Duration patience = std::min<Duration>(kSettlingLeases * lease::length_of(map.settings), kUntilReopening / 2);
  return member_.replacement().origin.table == map.table() && member_.scheduler().now() - waiting_since_ >= patience &&
         map.find_name(member_.options().name) == nullptr &&
         !std::ranges::contains(map.nodes, NodeState::down, &NodeRecord::state);
}

/// An empty `state` means that no leader has answered.
void DirectoryReplacement::tell_wait(const std::string& state, bool names_damage) {
  constexpr const char* kLeaderIsMissing =
      "No leader confirms that the directory may be replaced. Keep it, start the members that are down, and check "
      "--join.";
  const bool is_missing = member_.scheduler().now() - leader_heard_ > kUntilLeaderIsMissing;
  const char* const otherwise = is_missing ? kLeaderIsMissing : "It looks for the leader.";
  on_wait_(fmt::format("This node cannot open its data directory{}. {}", names_damage ? "" : ": " + storage().damage(),
                       state.empty() ? otherwise : state));
}

}  // namespace dht::cluster
