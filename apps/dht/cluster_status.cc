#include "cluster_status.h"

#include <algorithm>
#include <thread>
#include <utility>

#include <fmt/format.h>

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
  // A server of version 0.4.0 tells only what members in memory use.
  const bool uses_memory_bytes =
      !json.contains("used_bytes") && !json.value("durable", true) && json.at("uptime_ms") != 0;
  return {.name = json.at("name"),
          .id = json.at("id"),
          .address = json.at("address"),
          .zone = json.at("zone"),
          .state = json.at("state"),
          .waits_for = json.at("waits_for"),
          .lease = json.at("lease"),
          .excluded = json.value("excluded", false),
          .dispensable = json.value("dispensable", false),
          .primary = json.at("primary"),
          .backup = json.at("backup"),
          .only_copy = json.at("only_copy"),
          .needed_for_minimum = json.value("needed_for_minimum", std::uint64_t{0}),
          .entries = json.at("entries"),
          .bytes = json.at("bytes"),
          .memory_bytes = json.at("memory_bytes"),
          .operations_per_s = json.at("operations_per_s"),
          .uptime_ms = json.at("uptime_ms"),
          .weight = number_if_known(json, "weight"),
          .used_bytes = number_if_known(json, uses_memory_bytes ? "memory_bytes" : "used_bytes"),
          .free_bytes = number_if_known(json, "free_bytes"),
          .room_bytes = number_if_known(json, "room_bytes"),
          .scrub = to_scrub(json.value("scrub", Json()))};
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
                     fmt::format("No member has the name \"{}\". 'dht status' lists the members.", name));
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

std::uint64_t ClusterStatus::entries() const {
  std::uint64_t sum = 0;
  for (const MemberRow& member : members_)
    sum += member.entries;
  return sum;
}

std::string ClusterStatus::describe_copies() const {
  const std::uint64_t wanted = json_.value("wanted_min_copies", min_copies());
  return fmt::format("up to {}, at least {}{}", counted(json_.at("replicas"), "copy", "copies"), min_copies(),
                     wanted == min_copies() ? "" : fmt::format(" ({} when the copies are made)", wanted));
}

std::string ClusterStatus::describe_move() const {
  const Json move = json_.value("move", Json::object());
  const auto rate = number_if_known(move, "bytes_per_s");
  if (!rate) return {};
  if (*rate == 0) return "stalled";
  const auto seconds = number_if_known(move, "remaining_seconds");
  return dht::format_byte_size(*rate) + "/s" + (seconds ? ", " + format_time_left(*seconds) + " left" : "");
}

std::vector<std::string> ClusterStatus::messages_in(const char* list, std::string_view kind) const {
  std::vector<std::string> messages;
  for (const Json& item : json_.value(list, Json::array())) {
    if (kind.empty() || item.at("kind").get<std::string>() == kind) messages.push_back(item.at("message"));
  }
  return messages;
}

std::vector<CopyFaultRow> ClusterStatus::copy_faults(std::string_view kind) const {
  std::vector<CopyFaultRow> faults;
  for (const Json& fault : json_.value("copy_faults", Json::array())) {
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
  const std::string no_room = why_copies_wait();
  return worst_fault(least_members) + (no_room.empty() ? "" : " " + no_room);
}

std::string ClusterStatus::worst_fault(std::size_t least_members) const {
  if (std::string cause = refusal_cause(); !cause.empty()) return cause;
  if (json_.contains("search")) return json_.at("search").at("summary");
  if (!has_majority()) return fmt::format("\"{}\" has no contact with a majority of the voters.", name());
  if (const auto suspect = copy_faults("suspect"); !suspect.empty()) return suspect.front().message;
  const std::vector<std::string> messages = symptoms();
  if (const auto count = partitions("unserved")) {
    const std::uint64_t below = json_.at("partitions").value("below_minimum", std::uint64_t{0});
    return counted(count, "partition is", "partitions are") + " not served." +
           (below == 0 ? "" : fmt::format(" Below the minimum of {} copies: {}.", min_copies(), below)) +
           (messages.empty() ? "" : " " + messages.front() + ".");
  }
  if (!messages.empty()) return messages.front() + ".";
  std::vector<MemberRow> needed = members_;
  std::erase_if(needed, [](const MemberRow& member) { return member.dispensable; });
  if (const auto down = std::ranges::count(needed, "down", &MemberRow::state); down > 1)
    return fmt::format("{} members are down.", down);
  for (const MemberRow& member : needed) {
    if (member.state != "active") return fmt::format("\"{}\" is {}.", member.name, member.state);
    if (!member.lease) return fmt::format("\"{}\" does not answer.", member.name);
  }
  if (json_.at("ready") != true) return fmt::format("\"{}\" is not ready.", name());
  if (const auto count = partitions("under_replicated"))
    return counted(count, "partition lacks", "partitions lack") + " a copy.";
  if (partitions("moving") > 0 || !json_.at("operations").empty()) return "Partitions are moving.";
  if (json_.at("has_statistics") != true) return "The leader does not answer.";
  if (json_.contains("other_cluster")) return json_.at("other_cluster");
  if (needed.size() < least_members)
    return fmt::format("The cluster has {} of {} members.", needed.size(), least_members);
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

}  // namespace dht_tool
