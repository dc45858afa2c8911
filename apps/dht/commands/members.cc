// The commands that change the members: join, leave and forget.
#include <algorithm>
#include <future>
#include <limits>
#include <string>

#include <fmt/format.h>

#include "cluster_status.h"
#include "commands/commands.h"
#include "file.h"
#include "output.h"
#include "progress_bar.h"
#include "stopwatch.h"

namespace dht_tool {
namespace {

/// Sends a join or leave to `node`, and shows its progress until the node answers. `sender` is the client that has
/// identified the node: behind a load balancer, a new connection may lead to another node.
void post_with_progress(HttpClient& sender, const ServerOptions& node, const char* target, std::string_view body,
                        ProgressBar bar) {
  const double wait_s = node.timeout_s ? 0 : std::numeric_limits<double>::infinity();
  auto answer = std::async(std::launch::async,
                           [&] { sender.send({.method = "POST", .target = target, .body = body, .wait_s = wait_s}); });
  HttpClient client(node);
  bar.show(0, 0);
  while (answer.wait_for(kPollInterval) == std::future_status::timeout) {
    try {
      const ClusterStatus status = ClusterStatus::fetch(client);
      for (const Json& operation : status.json().at("operations")) {
        if (operation.at("node") == status.name()) bar.show(operation.at("done"), operation.at("total"));
      }
    } catch (const CommandError&) {
      // Only the answer to the request tells whether the command has failed.
    }
  }
  answer.get();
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

void wait_for_copies(Invocation call) {
  ProgressBar bar("Copying", "partitions", call.quiet);
  call.quiet = true;  // the bar replaces the notices
  std::uint64_t most_missing = 0;
  wait_for_status(call, [&](const ClusterStatus& status) -> std::string {
    const std::uint64_t missing = status.partitions("under_replicated");
    most_missing = std::max(most_missing, missing);
    bar.show(most_missing - missing, most_missing);
    return missing == 0 && status.json().at("ready") == true
               ? ""
               : "The members are removed, but copies are still missing: see 'dht status'.";
  });
}

}  // namespace

void run_join(const Invocation& call) {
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
  if (call.peer_has_https && !call.server.uses_tls) {
    print_notice(
        fmt::format("Warning: PEER has https://, but \"{}\" does not require TLS, so it may send its entries "
                    "unencrypted. Its option --tls decides, and not the scheme.",
                    name));
  }
  post_with_progress(client, call.server, "/dht/join", call.peer, ProgressBar("Joining", "partitions", call.quiet));
  if (!call.quiet)
    print_notice(fmt::format("\"{}\" is a member of the cluster of {}, and has its share.", name, call.peer));
}

void run_leave(const Invocation& call) {
  HttpClient client(call.server);
  const ClusterStatus status = ClusterStatus::fetch(client);
  const MemberRow& member = status.member(call.name.value_or(status.name()));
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
  const ServerOptions node = call.name ? call.server.at(member.address) : call.server;
  // From this machine an address such as localhost:9876 may lead to another node.
  HttpClient sender(node);
  if (ClusterStatus::fetch(sender).json().at("id") != member.id) {
    throw CommandError(ExitCode::refused, fmt::format("Nothing was changed: the node at {} is not \"{}\". Run 'dht "
                                                      "leave' with the member's own address as --server.",
                                                      node.address, member.name));
  }
  post_with_progress(sender, node, "/dht/leave", {}, ProgressBar("Leaving", "partitions", call.quiet));
  if (call.quiet) return;
  print_notice(status.members().size() == 1
                   ? fmt::format("\"{}\" is the only member, and keeps all entries.", member.name)
                   : fmt::format("\"{}\" has handed its data over and left. Its process can be stopped.", member.name));
}

void run_forget(const Invocation& call) {
  const std::string names = comma_separated(call.names);
  // The answer says what is lost, so --quiet does not hide it.
  write_standard_output(
      HttpClient(call.server).send({.method = "POST", .target = "/dht/forget?name=" + percent_encode(names)}).body);
  wait_for_copies(call);
}

void run_raise_protocol(const Invocation& call) {
  HttpClient client(call.server);
  client.send({.method = "POST", .target = "/dht/raise-protocol"});
  const int version = ClusterStatus::fetch(client).json().at("protocol");
  if (!call.quiet)
    write_standard_output(
        fmt::format("The cluster uses protocol version {}. No member can go back to release 0.2.0.\n", version));
}

}  // namespace dht_tool
