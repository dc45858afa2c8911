// The commands of dht that inspect and change a cluster.
#include <dht/cluster_map.h>

#include "tool_parser.h"

namespace dht_tool {

void ToolParser::add_health_commands() {
  command("status", run_status, "Show the cluster and its members");
  choice("--wait", call_.wait, "healthy",
         "First wait until all members are active, all copies exist, and\nrebalancing is done");
  add_least_members()->needs("--wait");
  json("Print the answer of /dht/status");

  command("doctor", run_doctor, "Name what is unsafe in the cluster, and the cure",
          "Changes nothing. Needs the role operate, without a prefix. The exit code is 1 if something is unsafe, and "
          "otherwise 3 if a member could not be checked.");
  json("Print the answer of /dht/doctor");

  command("verify", run_verify, "Let all members read their files and compare their copies",
          "Needs the role operate. The exit code is 1 if a file is damaged or copies differ, and otherwise 3 if a part "
          "of the cluster could not be verified. The members continue if dht is interrupted.");
  json("Print the result as JSON");
}

void ToolParser::add_cluster_commands() {
  command("join", run_join, "Let the node at --server join the cluster of PEER",
          "The node's entries are merged into that cluster, unless a key has two values. The join continues if dht is "
          "interrupted.");
  option("PEER", call_.peer, "", "HOST:PORT of any member of the cluster")->required()->check(check_address);
  flag("--force", call_.force,
       "Also if the node must first leave a cluster with other members. If it is alone:\nalso if a key has two values, "
       "of which the older one is lost");

  command("leave", run_leave, "Let members hand their data over and leave",
          "Several members leave together, so that none gets the copies of another. A member's process keeps running, "
          "and refuses clients. The leave continues if dht is interrupted.");
  // In a list CLI11 reads [] as no name, which would mean the node at --server.
  option("NAME", call_.name, "", "The member (default: the node at --server)");
  option("OTHERS", call_.names, "", "The names of further members");
  flag("--force", call_.force, "Also if the other members have no room for all copies");

  command("forget", run_forget, "Force-remove members that will never return",
          "The command returns when the missing copies are restored.");
  option("NAME", call_.names, "", "The members")->required()->check(check_not_empty);
  flag("--force", call_.force, "Also if a member has the last copy of entries, or another history. Its data is lost");

  command("recover", run_recover, "Go on without a lost majority, from the node at --server",
          "If the missing voters still run, there are two clusters afterwards. Read recovery.md in the manual first.");
  flag("--force", call_.force, "Do it. Without this flag the command only says what would happen");

  const std::string summary =
      "Finish an upgrade: raise the protocol version to " + std::to_string(dht::kNewestProtocol);
  command("raise-protocol", run_raise_protocol, summary.c_str(),
          "From then on no member can go back to the previous release. All members must be up, and run this release "
          "without "
          "--keep-protocol. Without this command the leader raises the version one day after the last member was "
          "upgraded. 'dht status' shows when.");

  command("set-copies", run_set_copies, "Change the number of copies, and their minimum",
          "The command returns when the copies are made. The change continues if dht is interrupted.");
  option("--replicas", call_.replicas, "N", "Copies of each entry (default: as before)")
      ->check(up_to(dht::kMostReplicas));
  option("--min,--min-copies", call_.min_copies, "N",
         "Serve no key that has fewer copies: 1, or less than --replicas (default: as before)")
      ->check(up_to(dht::kMostReplicas));
  flag("--force", call_.force, "Also if only one copy is left");

  command("stop-next", run_stop_next, "Wait until a member may be stopped, and print its name",
          "The member is the one that has run longest. The command stops nothing. To restart all members:\n"
          "  begin=$(date +%s)\n"
          "  while true; do\n"
          "    name=$(dht stop-next --members 3 --started-before $begin)\n"
          "    case $? in 0) ;; 1) break ;; *) exit 1 ;; esac\n"
          "    ssh $name systemctl restart dhtd || exit 1\n"
          "  done");
  option("--started-before", call_.started_before_s, "TIME",
         "Exit with 1 if all members started after this time, in seconds\nsince 1970")
      ->check(check_seconds);
  add_least_members();
  json("Print name, address and zone as JSON");
}

void ToolParser::add_activity_commands() {
  command(
      "top", run_top, "Show the hottest keys, the largest values and the busiest clients",
      "Rates are those of the whole cluster in the last five seconds. Those of keys and prefixes are estimated from "
      "samples. Needs the role observe. Ctrl-C ends the command.");
  flag("--once", call_.once, "Print one report and exit; the default for a table in a pipe");
  order("The order of tokens and clients (default: requests)");
  option("--limit", call_.limit, "N", "Rows of each table, up to 100 (default: 10; fewer on a small terminal)");
  json("Print each report as a line of JSON");

  command("slow", run_slow, "Show the last slow requests of all members, and where the time went",
          "Needs the role observe, and operate for --set-threshold.\n"
          "The parts of the time, in milliseconds:\n"
          "  QUEUE     waiting for its turn on the client's node\n"
          "  FORWARD   the way to the key's primary and back\n"
          "  BACKUP    waiting for the backups\n"
          "  DISK      waiting for the primary's disk\n"
          "  FAILOVER  no primary served the key\n"
          "  WORK      computing a large answer");
  option("--over", call_.over, "TIME", "Only requests that took at least this long, such as 100ms")->check(check_time);
  option("--limit", call_.limit, "N", "Show the last N requests, up to 1000 (default: 20)");
  option("--set-threshold", call_.threshold, "TIME",
         "From now on keep the requests that take longer, until a member restarts\n(at the start: 10ms)")
      ->check(check_time)
      ->excludes("--over", "--limit");
  json("Print the answer of /dht/slow");

  command("clients", run_clients, "List the connections of all members, or close one",
          "Needs the role operate. The column LAST has the last operation, and (blocked) if the client waits in it, as "
          "in BRPOP.");
  option("--match", call_.match, "TEXT", "Only connections with this text in their address, token or name");
  order("The order of the connections (default: requests)");
  option("--limit", call_.limit, "N", "Show the first N connections, up to 1000 (default: 100)");
  option("--kill", call_.connection, "ID", "Close this connection. Its client can connect again")
      ->excludes("--match", "--sort", "--limit");
  json("Print the answer of /dht/clients");
}

void ToolParser::add_plan_commands() {
  command("plan", nullptr, "Show what a join or leave would move; changes nothing");
  parent_ = last_->require_subcommand(1);

  heading_ = "Commands";
  command("join", run_plan_join, "Show what would move to a new member");
  option("PEER", call_.peer, "", "As for dht join (default: a new node joins the cluster of --server)")
      ->check(check_address);
  option("--count", call_.count, "N", "The number of new nodes (default: 1)")->check(up_to(1000))->excludes("PEER");
  option(
      "--zone", call_.zone, "NAME",
      "The zone of the new nodes (default: the cluster's zone if it has\nonly one, otherwise a new zone for each node)")
      ->excludes("PEER");
  option("--weight", call_.weight, "N", "The --weight of the new nodes (default: 100)")
      ->check(up_to(dht::kMostWeight))
      ->excludes("PEER");
  json("Print the plan as JSON");

  command("leave", run_plan_leave, "Show what would move away from members");
  option("NAME", call_.names, "",
         "The members, by name or as dhtd remove-host takes them: HOST,\nHOST:PORT or the folder (default: the node at "
         "--server)");
  json("Print the plan as JSON");
  parent_ = &app_;
}

}  // namespace dht_tool
