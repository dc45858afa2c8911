// The commands that change the cluster: join, leave, forget, recover, raise-protocol and set-copies.
#include <algorithm>
#include <functional>
#include <future>
#include <limits>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <dht/cluster_map.h>

#include "base/refusal_notice.h"
#include "cluster_status.h"
#include "commands/commands.h"
#include "file.h"
#include "interrupt_notice.h"
#include "output.h"
#include "progress_bar.h"
#include "stopwatch.h"

namespace dht_tool {
namespace {

using ShowProgress = std::function<void(const ClusterStatus&)>;

/// A load balancer may pass each request to another node, which then refuses this one.
std::string target_for_node(std::string target, const std::string& node_id) {
  add_parameter(target, "node-id", node_id);
  return target;
}

/// Asks several times, because a load balancer may reach the same node twice by chance.
bool leads_only_to(HttpClient& client, const std::string& node_id) {
  constexpr int kQuestions = 10;
  for (int asked = 0; asked < kQuestions; ++asked) {
    if (ClusterStatus::fetch(client).json().at("id") != node_id) return false;
  }
  return true;
}

/// `sender` is the client that has identified the node: behind a load balancer, a new connection may lead to another
/// node.
std::future<void> post_in_background(HttpClient& sender, const Invocation& call, std::string target,
                                     std::string_view body = {}) {
  const double wait_s = call.server.timeout_s ? 0 : std::numeric_limits<double>::infinity();
  const NodeRequest request{.method = "POST", .target = std::move(target), .body = body, .wait_s = wait_s};
  return std::async(std::launch::async, [&sender, request] { sender.send(request); });
}

void await_with_progress(std::future<void> answer, const ServerOptions& node, const ShowProgress& show) {
  HttpClient client(node);
  while (answer.wait_for(kPollInterval) == std::future_status::timeout) {
    try {
      show(ClusterStatus::fetch(client));
    } catch (const CommandError&) {
      // Only the answer to the request tells whether the command has failed.
    }
  }
  answer.get();
}

void await_join_or_leave(std::future<void> answer, const ServerOptions& node, ProgressBar bar) {
  bar.show(0, 0);
  await_with_progress(std::move(answer), node, [&bar](const ClusterStatus& status) {
    for (const Json& operation : status.json().at("operations")) {
      if (operation.at("node") == status.name())
        bar.show(operation.at("done"), operation.at("total"), status.describe_move());
    }
  });
}

std::uint64_t count_copies(const ClusterStatus& status) {
  std::uint64_t copies = 0;
  for (const MemberRow& member : status.members())
    copies += member.lease ? member.primary + member.backup : 0;
  return copies;
}

std::uint64_t count_wanted_copies(const ClusterStatus& status) {
  const auto members = std::ranges::count_if(
      status.members(), [](const MemberRow& member) { return member.lease && member.state == "active"; });
  return status.partitions("total") *
         std::min(status.json().at("replicas").get<std::uint64_t>(), static_cast<std::uint64_t>(members));
}

/// True if `node` is known to be in the cluster of `status`. Then a join only waits for the share, and may be repeated.
bool is_in_cluster(const ServerOptions& node, const ClusterStatus& status) try {
  // Another process may run at the address of a member that is down.
  const auto is_node = [&](const MemberRow& member) { return member.lease && member.address == node.address; };
  if (std::ranges::any_of(status.members(), is_node)) return true;
  HttpClient client(node);
  return status.json().at("cluster") == fetch_cluster_id(client);
} catch (const CommandError&) {
  return false;
}

/// A wait for copies that have no room ends only after the operator has acted.
void warn_once_of_room(const ClusterStatus& status, bool& has_warned) {
  const std::string no_room = status.why_copies_wait();
  if (!no_room.empty() && !std::exchange(has_warned, true)) print_notice("\nWarning: " + no_room);
}

void wait_for_copies(Invocation call) {
  ProgressBar bar("Copying", "partitions", call.quiet);
  call.quiet = true;  // the bar replaces the notices
  std::uint64_t most_missing = 0;
  bool has_warned = false;
  HttpClient client(call.server);
  wait_for_status(client, call, [&](const ClusterStatus& status) -> std::string {
    const std::uint64_t missing = status.partitions("under_replicated");
    most_missing = std::max(most_missing, missing);
    bar.show(most_missing - missing, most_missing, status.describe_move());
    warn_once_of_room(status, has_warned);
    return missing == 0 && status.json().at("ready") == true
               ? ""
               : "The members are removed, but copies are still missing: see 'dht status'.";
  });
}

struct Leaver {
  MemberRow member;
  ServerOptions node;
  HttpClient sender{node};
  std::future<void> answer{};  ///< its thread uses `sender`
};

/// Throws unless the member runs, and can be reached.
Leaver prepare_leave(const Invocation& call, const MemberRow& member) {
  if (member.state == "down" && member.excluded) {
    throw CommandError(
        ExitCode::refused,
        fmt::format("Nothing was changed: \"{}\" is excluded, and waits for {}. It can leave after its return.",
                    member.name, member.waits_for));
  }
  if (member.state == "down") {
    throw CommandError(
        ExitCode::refused,
        fmt::format("Nothing was changed: \"{0}\" is down. Start it, or remove it with 'dht forget {0}'.",
                    member.name));
  }
  // --server may be a load balancer, so a named member is asked at its own address.
  Leaver leaver{member, call.name ? call.server.at(member.address) : call.server};
  // From this machine an address such as localhost:9876 may lead to another node.
  if (leads_only_to(leaver.sender, member.id)) return leaver;
  throw CommandError(ExitCode::refused, fmt::format("Nothing was changed: the node at {} is not \"{}\". Run 'dht "
                                                    "leave' with the member's own address as --server.",
                                                    leaver.node.address, member.name));
}

/// Each node checks only its own leave, so some would leave before the last one is refused.
void require_enough_staying(const ClusterStatus& status, const std::set<std::string>& names) {
  const auto stays = [&](const MemberRow& member) {
    return !names.contains(member.name) && member.state == "active" && member.lease && !status.is_damaged(member.name);
  };
  const auto staying = static_cast<std::uint64_t>(std::ranges::count_if(status.members(), stays));
  const std::uint64_t needed = status.has_automatic_minimum() ? 1 : status.wanted_min_copies();
  if (staying >= needed) return;
  throw CommandError(
      ExitCode::refused,
      fmt::format("Nothing was changed: {} would stay, and the data needs at least {}. Name fewer members.",
                  counted(staying, "running member", "running members"), needed));
}

void await_leave(const Invocation& call, Leaver& leaver, bool is_alone) {
  await_join_or_leave(std::move(leaver.answer), leaver.node, ProgressBar("Leaving", "partitions", call.quiet));
  if (call.quiet) return;
  if (call.force) print_notice("Copies for which no member had room were dropped, if any: see 'dht status'.");
  print_notice(fmt::format("\"{}\" {}.", leaver.member.name,
                           is_alone ? "is alone in its cluster already, and keeps the entries that it has"
                                    : "has handed its data over and left. Its process can be stopped"));
}

}  // namespace

void run_join(const Invocation& call) {
  InterruptNotice notice("Nothing was changed.");
  HttpClient client(call.server);
  const ClusterStatus status = ClusterStatus::fetch(client);
  const std::string name = status.name();
  if (status.members().size() > 1 && !call.force && !is_in_cluster(call.at_peer(), status)) {
    throw CommandError(
        ExitCode::refused,
        fmt::format("Nothing was changed: \"{0}\" would leave its cluster of {1} members. Give the new node as "
                    "--server, and a member as PEER. To move \"{0}\" into the other cluster, add --force.",
                    name, status.members().size()));
  }
  notice.set(fmt::format("The join of \"{}\" continues. 'dht status' shows its progress.", name));
  std::string target = target_for_node("/dht/join", status.json().at("id"));
  // A node with other members brings only copies, which must not replace the values of its new cluster.
  if (call.force && status.members().size() == 1) add_parameter(target, "force", "true");
  // With the scheme, a node without TLS refuses the join.
  const std::string peer = (call.peer_has_https ? "https://" : "") + call.peer;
  await_join_or_leave(post_in_background(client, call, target, peer), call.server,
                      ProgressBar("Joining", "partitions", call.quiet));
  if (call.peer_has_https && !call.server.uses_tls) {
    print_notice(
        fmt::format("Warning: PEER has https://, but \"{}\" does not require TLS, so it may send its entries "
                    "unencrypted. Its option --tls decides, and not the scheme.",
                    name));
  }
  if (call.quiet) return;
  // PEER may be another name of the node.
  const bool is_own_peer = call.peer == call.server.address || ClusterStatus::fetch(client).members().size() == 1;
  print_notice(is_own_peer
                   ? fmt::format("Nothing was changed, because {} is \"{}\" itself. Give another member as PEER.",
                                 call.peer, name)
                   : fmt::format("\"{}\" is a member of the cluster of {}, and has its share.", name, call.peer));
}

void run_leave(const Invocation& call) {
  InterruptNotice notice("Nothing was changed.");
  HttpClient client(call.server);
  const ClusterStatus status = ClusterStatus::fetch(client);
  std::set<std::string> names(call.names.begin(), call.names.end());
  if (call.name) names.insert(*call.name);
  std::vector<Leaver> leavers;
  if (names.empty()) leavers.push_back(prepare_leave(call, status.own_member()));
  for (const std::string& name : names)
    leavers.push_back(prepare_leave(call, status.only_member(name)));
  if (leavers.size() > 1) require_enough_staying(status, names);

  notice.set("The leave continues. Stop no member before 'dht status' shows that it has left.");
  const char* const target = call.force ? "/dht/leave?force=true" : "/dht/leave";
  for (Leaver& leaver : leavers)
    leaver.answer = post_in_background(leaver.sender, call, target_for_node(target, leaver.member.id));
  std::optional<ExitCode> failure;
  for (Leaver& leaver : leavers) {
    try {
      await_leave(call, leaver, /*is_alone=*/status.members().size() == 1);
    } catch (const CommandError& error) {
      if (leavers.size() == 1) throw;
      print_notice(fmt::format("\"{}\": {}", leaver.member.name, error.what()));
      if (failure != ExitCode::outcome_unknown) failure = error.code();
    }
  }
  if (failure) throw CommandError(*failure, "Not every leave has succeeded. 'dht status' shows the remaining members.");
}

void run_forget(const Invocation& call) {
  const std::string names = fmt::to_string(fmt::join(call.names, ","));
  const std::string target = "/dht/forget?name=" + percent_encode(names) + (call.force ? "&force=true" : "");
  InterruptNotice notice("The members may be removed or not: see 'dht status'.");
  // The answer says what is lost, so --quiet does not hide it.
  write_standard_output(HttpClient(call.server).send({.method = "POST", .target = target}).body);
  notice.set("The members are removed. The cluster continues to restore the copies: see 'dht status'.");
  wait_for_copies(call);
}

void run_recover(const Invocation& call) {
  HttpClient client(call.server);
  const ClusterStatus status = ClusterStatus::fetch(client);
  const bool is_apart = status.members().size() == 1 && !status.json().value("ready", true);
  const bool is_refusing = status.json().value("outage", "").starts_with(dht::base::kRefusalNotice);
  if (status.has_majority() && !is_apart && !is_refusing)
    throw CommandError(ExitCode::refused, "Nothing was changed: the cluster has a majority, and needs no recovery.");
  if (!call.force) {
    const char* const effect =
        status.members().empty() ? "would bootstrap an empty cluster. If the data of all members is lost for good"
        : is_refusing            ? "would serve its entries again, beside the other cluster. If you want that"
        : status.has_majority()
            ? "would serve as a cluster of its own, without the entries of its former one. If you want that"
            : "would decide alone, and writes that it has missed would be lost. If the missing voters can never run "
              "again";
    throw CommandError(ExitCode::refused,
                       fmt::format("Nothing was changed. {} With a recovery, \"{}\" {}, add --force.",
                                   status.why_not_healthy(), status.name(), effect));
  }
  const std::string target = target_for_node("/dht/recover?force=true", status.json().at("id"));
  const InterruptNotice notice("The node may have begun the recovery, and then finishes it: see 'dht status'.");
  write_standard_output(printable(status.name()) + ": " + client.send({.method = "POST", .target = target}).body);
}

void run_raise_protocol(const Invocation& call) {
  const InterruptNotice notice("The protocol version may be raised or not. Repeat the command.");
  HttpClient client(call.server);
  client.send({.method = "POST", .target = "/dht/raise-protocol"});
  const int version = ClusterStatus::fetch(client).json().at("protocol");
  // A node of release 0.8.0 accepts the request, but knows only lower versions.
  if (version < dht::kNewestProtocol) {
    throw CommandError(ExitCode::refused, fmt::format("The cluster uses protocol version {}. For version {}, upgrade "
                                                      "all members and repeat the command.",
                                                      version, dht::kNewestProtocol));
  }
  if (call.quiet) return;
  print_line(fmt::format("The cluster uses protocol version {}. No member can go back to release 0.8.0.", version));
}

void run_set_copies(const Invocation& call) {
  if (!call.replicas && !call.min_copies)
    throw CommandError(ExitCode::bad_usage, "Nothing was changed. Give --replicas, --min or both.");
  InterruptNotice notice("Nothing was changed.");
  HttpClient client(call.server);
  const ClusterStatus before = ClusterStatus::fetch(client);
  std::string target = fmt::format("/dht/set-copies?force={}", call.force);
  if (call.replicas) target += fmt::format("&replicas={}", *call.replicas);
  if (call.min_copies) target += fmt::format("&min={}", *call.min_copies);
  std::optional<ProgressBar> bar;
  const auto show = [&, first = count_copies(before)](const ClusterStatus& status) {
    const std::uint64_t wanted = count_wanted_copies(status);
    if (wanted <= first) return;
    if (!bar) bar.emplace("Copying", "partitions", call.quiet);
    bar->show(std::clamp(count_copies(status), first, wanted) - first, wanted - first, status.describe_move());
  };
  notice.set("The change continues. 'dht status' shows the numbers and the progress.");
  await_with_progress(post_in_background(client, call, target), call.server, show);
  Invocation without_notices = call;
  without_notices.quiet = true;
  bool has_warned = false;
  HttpClient poller(call.server);
  const ClusterStatus after = wait_for_status(poller, without_notices, [&](const ClusterStatus& status) -> std::string {
    show(status);
    warn_once_of_room(status, has_warned);
    // A copy on a member that is down is replaced only after --return-patience.
    const bool is_waiting =
        status.partitions("moving") == 0 && std::ranges::any_of(status.members(), [](const MemberRow& member) {
          return !member.lease && !member.dispensable;
        });
    return is_waiting || count_copies(status) == count_wanted_copies(status)
               ? ""
               : "The numbers are set, but copies are still being made or deleted: see 'dht status'.";
  });
  bar.reset();
  if (call.quiet) return;
  print_line(fmt::format("The cluster keeps {}.", after.describe_copies()));
  if (after.members().size() < after.json().at("replicas"))
    print_notice("A member holds only one copy of an entry, so the further copies need more members.");
}

}  // namespace dht_tool
