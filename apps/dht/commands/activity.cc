// The commands `slow` and `clients`.
#include <algorithm>
#include <cstdint>
#include <ctime>
#include <set>
#include <string>
#include <utility>

#include <fmt/chrono.h>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <dht/units.h>

#include "activity_report.h"
#include "commands/commands.h"
#include "output.h"

namespace dht_tool {
namespace {

Json ask_members(const Invocation& call, const NodeRequest& request) {
  HttpClient client(call.server);
  Json report = fetch_report(client, request);
  std::ranges::for_each(missing_members(report), print_notice);
  return report;
}

std::string milliseconds_cell(const Json& request, const char* name) {
  const double time_ms = request.at(name);
  return time_ms < 0.05 ? "-" : fmt::format("{:.{}f}", time_ms, time_ms < 100 ? 1 : 0);
}

void print_slow_requests(const Json& requests) {
  TableRows rows{{"TIME (UTC)", "MEMBER", "MS", "QUEUE", "FORWARD", "BACKUP", "DISK", "FAILOVER", "WORK", "RESULT",
                  "TOKEN", "ADDRESS", "OPERATION", "KEY"}};
  for (const Json& request : requests) {
    const std::time_t time_s = request.at("time_ms").get<std::int64_t>() / 1000;
    auto& row = rows.emplace_back(
        std::vector{fmt::format("{:%m-%d %H:%M:%S}", fmt::gmtime(time_s)), cell_of(request, "member")});
    for (const char* part :
         {"duration_ms", "queue_ms", "forwarding_ms", "backup_ms", "disk_ms", "failover_ms", "work_ms"})
      row.push_back(milliseconds_cell(request, part));
    row.insert(row.end(),
               {cell_of(request, "result"), cell_of(request, "token"), cell_of(request, "address"),
                cell_of(request, "protocol") + ' ' + cell_of(request, "operation"), key_cell_of(request, "key")});
  }
  print_table("<<>>>>>>><<<<<", std::move(rows));
}

/// Such as "10 ms", or "10 ms or 50 ms" if the members differ.
std::string thresholds_of(const Json& report) {
  std::set<double> all_ms;
  for (const Json& member : report.at("members")) {
    if (member.contains("threshold_ms")) all_ms.insert(member.value("threshold_ms", 0.0));
  }
  return fmt::format("{} ms", fmt::join(all_ms, " ms or "));
}

void print_connections(const Json& report) {
  TableRows rows{
      {"ID", "ADDRESS", "TOKEN", "NAME", "PROTOCOL", "DB", "AGE", "IDLE", "REQUESTS", "BYTES", "CPU", "LAST"}};
  for (const Json& client : report.at("clients")) {
    rows.push_back({cell_of(client, "id"), cell_of(client, "address"), cell_of(client, "token"),
                    shortened(cell_of(client, "name"), 40), cell_of(client, "protocol"), client.at("db").dump(),
                    client.at("age_s").dump() + " s", client.at("idle_s").dump() + " s", client.at("requests").dump(),
                    dht::format_byte_size(client.at("bytes")),
                    fmt::format("{:.2f} s", client.at("cpu_ms").get<double>() / 1000),
                    cell_of(client, "last_operation") + (client.value("blocked", false) ? " (blocked)" : "")});
  }
  print_table("<<<<<>>>>>><", std::move(rows));
}

}  // namespace

void run_slow(const Invocation& call) {
  NodeRequest request{.method = call.threshold ? "POST" : "GET", .target = "/dht/slow"};
  add_parameter(request.target, "threshold", call.threshold);
  add_parameter(request.target, "over", call.over);
  add_parameter(request.target, "limit", call.limit);
  const Json report = ask_members(call, request);
  if (call.json) return print_line(report.dump());
  if (!call.threshold && !report.at("requests").empty()) return print_slow_requests(report.at("requests"));
  if (call.quiet) return;
  print_notice(fmt::format("{}The members keep the requests that take longer than {}.",
                           call.threshold ? "" : "No such request. ", thresholds_of(report)));
}

void run_clients(const Invocation& call) {
  NodeRequest request{.method = call.connection ? "POST" : "GET", .target = "/dht/clients"};
  add_parameter(request.target, "close", call.connection);
  add_parameter(request.target, "match", call.match);
  add_parameter(request.target, "sort", call.order);
  add_parameter(request.target, "limit", call.limit);
  const Json report = ask_members(call, request);
  if (call.json) return print_line(report.dump());
  std::uint64_t connections = 0;
  for (const Json& member : report.at("members")) {
    connections += member.value("connections", std::uint64_t{0});
    if (member.contains("closed") && !call.quiet)
      print_notice("Closed the connection of " + member.value("closed", "") + ".");
  }
  if (call.connection) return;
  print_connections(report);
  if (connections > report.at("clients").size() && !call.quiet)
    print_notice(
        fmt::format("{} of {} connections. See --match and --limit.", report.at("clients").size(), connections));
}

}  // namespace dht_tool
