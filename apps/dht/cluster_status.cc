#include "cluster_status.h"

#include <algorithm>
#include <thread>
#include <utility>

#include <fmt/format.h>

#include <dht/cluster_map.h>
#include <dht/units.h>

#include "output.h"
#include "stopwatch.h"

namespace dht_tool {
namespace {

std::optional<std::uint64_t> number_if_known(const Json& json, const char* field) {
  if (!json.contains(field) || json.at(field).is_null()) return std::nullopt;
  return json.at(field).get<std::uint64_t>();
}

std::optional<ScrubRow> to_scrub(const Json& json) {
  if (json.is_null()) return std::nullopt;
  return ScrubRow{.requested = json.at("requested"),
                  .completed = json.at("completed"),
                  .running = json.at("running"),
                  .done_bytes = json.at("done_bytes"),
                  .total_bytes = json.at("total_bytes"),
                  .compared_partitions = json.at("compared_partitions")};
}

MemberRow to_member(const Json& json) {
  return {.name = json.at("name"),
          .id = json.at("id"),
          .address = json.at("address"),
          .zone = json.at("zone"),
          .state = json.at("state"),
          .waits_for = json.at("waits_for"),
          .lease = json.at("lease"),
          .excluded = json.at("excluded"),
          .dispensable = json.at("dispensable"),
          .primary = json.at("primary"),
          .backup = json.at("backup"),
          .only_copy = json.at("only_copy"),
          .needed_for_minimum = json.at("needed_for_minimum"),
          .entries = json.at("entries"),
          .bytes = json.at("bytes"),
          .memory_bytes = json.at("memory_bytes"),
          .operations_per_s = json.at("operations_per_s"),
          .uptime_ms = json.at("uptime_ms"),
          .weight = number_if_known(json, "weight"),
          .used_bytes = number_if_known(json, "used_bytes"),
          .free_bytes = number_if_known(json, "free_bytes"),
          .room_bytes = number_if_known(json, "room_bytes"),
          .scrub = to_scrub(json.at("scrub"))};
}

std::string format_time_left(std::uint64_t seconds) {
  const std::uint64_t minutes = seconds / 60;
  const std::uint64_t hours = minutes / 60;
  if (hours >= 24) return fmt::format("{} d {} h", hours / 24, hours % 24);
  if (hours > 0) return fmt::format("{} h {} min", hours, minutes % 60);
  return minutes > 0 ? fmt::format("{} min {} s", minutes, seconds % 60) : fmt::format("{} s", seconds);
}

}  // namespace

ClusterStatus::ClusterStatus(Json json) : json_(std::move(json)) {
  for (const Json& member : json_.at("members"))
    members_.push_back(to_member(member));
  // A member that is down may have the same name as its successor. The successor comes first.
  std::ranges::sort(members_, {},
                    [](const MemberRow& member) { return std::pair(member.name, member.state == "down"); });
}

const MemberRow& ClusterStatus::member(const std::string& name) const {
  if (members_.empty()) throw CommandError(ExitCode::unavailable, why_not_healthy());
  const auto found = std::ranges::find(members_, name, &MemberRow::name);
  if (found != members_.end()) return *found;
  throw CommandError(ExitCode::refused,
                     fmt::format("No member has the name \"{}\". {}", printable(name), describe_members()));
}

const MemberRow& ClusterStatus::only_member(const std::string& name) const {
  const MemberRow& first = member(name);
  for (const MemberRow& other : members_) {
    if (other.name != name || other.id == first.id || other.state == "down") continue;
    throw CommandError(ExitCode::refused,
                       fmt::format("Nothing was changed: the members at {} and {} both have the name \"{}\". Restart "
                                   "one of them with another --name.",
                                   first.address, other.address, name));
  }
  return first;
}

const MemberRow& ClusterStatus::own_member() const {
  const auto found = std::ranges::find(members_, json_.value("id", ""), &MemberRow::id);
  return found != members_.end() ? *found : member(name());
}

bool ClusterStatus::has_majority() const { return std::ranges::any_of(members_, &MemberRow::lease); }

bool ClusterStatus::has_left() const {
  const Json& faults = health().at("faults");
  return !faults.empty() && faults.front().at("kind") == "left_cluster";
}

std::uint64_t ClusterStatus::entries() const {
  std::uint64_t sum = 0;
  for (const MemberRow& member : members_)
    sum += member.entries;
  return sum;
}

std::string ClusterStatus::describe_members() const {
  std::vector<std::string> items;
  for (const MemberRow& member : members_)
    items.push_back(fmt::format("\"{}\" at {}", member.name, member.address));
  return fmt::format("The members are {}.", listed(items));
}

std::string ClusterStatus::describe_copies() const {
  const std::uint64_t wanted = wanted_min_copies();
  std::string remark = has_automatic_minimum() ? " (automatic)" : "";
  if (wanted != min_copies()) remark = fmt::format(" ({} when the copies are made)", wanted);
  return fmt::format("up to {}, at least {}{}", counted(json_.at("replicas"), "copy", "copies"), min_copies(), remark);
}

std::string ClusterStatus::describe_move() const {
  const Json move = json_.value("move", Json::object());
  const auto rate = number_if_known(move, "bytes_per_s");
  if (!rate) return {};
  if (*rate == 0) return "stalled";
  const auto seconds = number_if_known(move, "remaining_seconds");
  return dht::format_byte_size(*rate) + "/s" + (seconds ? ", " + format_time_left(*seconds) + " left" : "");
}

std::string ClusterStatus::describe_protocol_raise() const {
  if (!json_.contains("protocol_raise")) return {};
  const Json& raise = json_.at("protocol_raise");
  const int version = raise.at("to");
  const auto seconds = number_if_known(raise, "in_s");
  if (!seconds)
    return fmt::format("The raise to {} waits until all members run this release without --keep-protocol.", version);
  const std::string when = *seconds == 0 ? "once all are up" : "in " + format_time_left(*seconds);
  return fmt::format("The leader raises it to {} {}, ending the way back to {}.", version, when,
                     version > dht::kTransactionsProtocol ? "0.8.0" : "0.7.0");
}

std::vector<std::string> ClusterStatus::messages_in(const char* list, std::string_view kind) const {
  std::vector<std::string> messages;
  for (const Json& item : json_.at(list)) {
    if (kind.empty() || item.at("kind").get<std::string>() == kind) messages.push_back(item.at("message"));
  }
  return messages;
}

std::vector<CopyFaultRow> ClusterStatus::copy_faults(std::string_view kind) const {
  std::vector<CopyFaultRow> faults;
  for (const Json& fault : json_.at("copy_faults")) {
    if (!kind.empty() && fault.at("kind").get<std::string>() != kind) continue;
    faults.push_back({.kind = fault.at("kind"),
                      .stage = fault.value("stage", ""),
                      .member = fault.at("node"),
                      .message = fault.at("message")});
  }
  return faults;
}

bool ClusterStatus::is_damaged(const std::string& member) const {
  return std::ranges::count(copy_faults("damaged"), member, &CopyFaultRow::member) > 0;
}

std::string ClusterStatus::why_copies_wait() const {
  const std::vector<std::string> messages = warnings("no_room_for_copies");
  return messages.empty() || partitions("unserved") + partitions("under_replicated") == 0 ? "" : messages.front();
}

std::string ClusterStatus::why_not_healthy(std::size_t least_members) const {
  std::string reason;
  for (const CopyFaultRow& fault : copy_faults("damaged"))
    reason += fmt::format("\"{}\" has a damaged file. ", fault.member);
  reason += why_not_healthy_besides_damage(least_members);
  if (reason.ends_with(' ')) reason.pop_back();
  return reason;
}

std::string ClusterStatus::why_not_healthy_besides_damage(std::size_t least_members) const {
  std::string fault = worst_fault();
  const auto needed = static_cast<std::size_t>(std::ranges::count(members_, false, &MemberRow::dispensable));
  if (fault.empty() && needed < least_members)
    fault = fmt::format("The cluster has {} of {} members.", needed, least_members);
  const std::string no_room = why_copies_wait();
  return fault + (no_room.empty() ? "" : " " + no_room);
}

std::string ClusterStatus::worst_fault() const {
  for (const Json& fault : health().at("faults")) {
    if (fault.at("kind") != "damaged_file") return fault.at("message");
  }
  return {};
}

void print_warnings(const std::vector<std::string>& messages) {
  for (const std::string& message : messages)
    print_notice("Warning: " + message);
}

std::string fetch_cluster_id(HttpClient& client) { return client.get_json(kClusterIdTarget).at("cluster"); }

CommandError cluster_changed_error(const ServerOptions& server) {
  return {ExitCode::unavailable,
          fmt::format("The node at {} serves another table now: it has joined or left a cluster, or was restarted "
                      "without its data. Repeat the command with a member as --server.",
                      server.address)};
}

ClusterStatus wait_for_status(HttpClient& client, const Invocation& call,
                              const std::function<std::string(const ClusterStatus&)>& obstacle) {
  constexpr double kSecondsBetweenMoveNotices = 10;
  const Stopwatch waited;
  Stopwatch since_notice;
  std::string last_notice;
  for (;; std::this_thread::sleep_for(kPollInterval)) {
    std::string reason;
    std::string move;
    try {
      ClusterStatus status = ClusterStatus::fetch(client);
      reason = obstacle(status);
      if (reason.empty()) return status;
      move = status.describe_move();
      if (!status.has_majority()) client.give_up_node();
    } catch (const CommandError& error) {
      if (!error.is_temporary()) throw;
      reason = error.what();
    }
    if (call.server.timeout_s && waited.seconds() >= *call.server.timeout_s)
      throw CommandError(ExitCode::unavailable, fmt::format("Gave up after {} s. {}", *call.server.timeout_s, reason));
    if (!call.quiet && !move.empty() && since_notice.seconds() >= kSecondsBetweenMoveNotices) {
      print_notice(fmt::format("Copying: {}.", move));
      since_notice = {};
    }
    if (call.quiet || reason == last_notice || since_notice.seconds() < 1) continue;
    print_notice(reason.starts_with("Waiting ") ? reason : "Waiting: " + reason);
    last_notice = reason;
    since_notice = {};
  }
}

ClusterStatus wait_until_served(HttpClient& client, Invocation call) {
  call.server.timeout_s = call.server.timeout_s.value_or(kDefaultTimeoutS);
  return wait_for_status(client, call, [least = call.least_members](const ClusterStatus& status) -> std::string {
    if (!status.has_majority() || status.partitions("unserved") > 0) return status.why_not_healthy();
    if (status.members().size() >= least) return {};
    return fmt::format("The cluster of \"{}\" has {} of {} members.", status.name(), status.members().size(), least);
  });
}

}  // namespace dht_tool
