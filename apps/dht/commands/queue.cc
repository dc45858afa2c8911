// The command `queue`.
#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "commands/commands.h"
#include "entry_request.h"
#include "interrupt_notice.h"
#include "large_collection.h"
#include "line_splitter.h"
#include "output.h"
#include "paged_table.h"

namespace dht_tool {
namespace {

constexpr std::uint64_t kDeadLettersPerRequest = 1000;

NodeRequest queue_request(const char* method, const Invocation& call) {
  NodeRequest request{.method = method, .target = "/queue/"};
  add_database(request.target, call);
  return request;
}

/// Throws if the response is no JSON object with `field`.
Json ask_queue(HttpClient& client, const Invocation& call, const NodeRequest& request, const char* field) {
  const NodeAnswer answer = send_for_key(client, call.key, request);
  Json result = parse_json(answer.body);
  if (!result.contains(field)) throw to_command_error(answer.status, "");
  return result;
}

Json fetch_queue_counts(HttpClient& client, const Invocation& call) {
  return ask_queue(client, call, queue_request("GET", call), "dead");
}

void print_queue_counts(HttpClient& client, const Invocation& call) {
  const Json counts = fetch_queue_counts(client, call);
  if (call.json) return print_line(counts.dump());
  const auto count = [&counts](const char* name) { return counts.at(name).dump(); };
  const std::string oldest = counts.at("ready") == 0 ? "-" : fmt::format("{:.1f} s", counts.at("oldest").get<double>());
  print_table(">>>>>>", {{"READY", "DELAYED", "LEASED", "DEAD", "OLDEST", "WAITING"},
                         {count("ready"), count("delayed"), count("leased"), count("dead"), oldest, count("waiting")}});
}

/// Lowers `limit` until the dead letters fit into one response.
std::vector<Json> fetch_dead_letters(HttpClient& client, const Invocation& call, std::uint64_t offset,
                                     std::uint64_t& limit) {
  for (;; limit /= 2) {
    NodeRequest request = queue_request("GET", call);
    add_parameter(request.target, "dead", "true");
    add_parameter(request.target, "offset", std::to_string(offset));
    add_parameter(request.target, "limit", std::to_string(limit));
    try {
      std::vector<Json> letters;
      LineSplitter().feed(send_for_key(client, call.key, request).body, [&letters](std::string_view line) {
        if (!letters.emplace_back(parse_json(line)).contains("receipt")) throw to_command_error(200, "");
      });
      return letters;
    } catch (const CommandError& error) {
      if (error.http_status() != 413 || limit == 1) throw;
    }
  }
}

void print_dead_letters(HttpClient& client, const Invocation& call) {
  const std::uint64_t wanted = call.count ? *call.count : UINT64_MAX;
  PagedTable table({"RECEIPT", "ATTEMPTS", "VALUE"});
  std::uint64_t limit = kDeadLettersPerRequest;
  for (std::uint64_t printed = 0; printed < wanted; printed += limit) {
    limit = std::min(limit, wanted - printed);
    const std::vector<Json> letters = fetch_dead_letters(client, call, printed, limit);
    TableRows rows;
    for (const Json& letter : letters) {
      if (call.json) {
        print_line(letter.dump());
      } else {
        rows.push_back({printable(bytes_in(letter, "receipt")), letter.at("attempts").dump(),
                        printable(bytes_in(letter, "value"))});
      }
    }
    if (!call.json) table.print(std::move(rows));
    if (letters.size() < limit) break;
  }
}

void report_revived(const Invocation& call, std::uint64_t revived) {
  if (call.json) return print_line(Json{{"revived", revived}}.dump());
  if (!call.quiet) print_notice(fmt::format("Revived {}.", counted(revived, "dead letter", "dead letters")));
}

void revive_dead_letter(HttpClient& client, const Invocation& call) {
  NodeRequest request = queue_request("POST", call);
  add_parameter(request.target, "revive", "true");
  add_parameter(request.target, "receipt", call.receipt);
  try {
    const NodeAnswer answer = send_for_key(client, call.key, request);
    if (answer.status != 204) throw to_command_error(answer.status, "");
  } catch (const CommandError& error) {
    if (error.http_status() != 412 || error.is_of_proxy()) throw;
    throw CommandError(ExitCode::negative_answer,
                       "Nothing was changed: no dead letter has this receipt. 'dht queue KEY --dead' lists them.");
  }
  report_revived(call, 1);
}

/// Revived jobs may die again, so this ends with the batch that reaches the number of dead letters at the start.
void revive_dead_letters(HttpClient& client, const Invocation& call) {
  const InterruptNotice notice("Revived jobs stay revived. Repeat the command for the remaining dead letters.");
  const auto count_dead = [&] { return fetch_queue_counts(client, call).at("dead").get<std::uint64_t>(); };
  NodeRequest request = queue_request("POST", call);
  add_parameter(request.target, "revive", "true");
  std::uint64_t revived = 0;
  std::uint64_t remaining = 0;
  try {
    for (const std::uint64_t dead = count_dead(); revived < dead;) {
      const auto batch = ask_queue(client, call, request, "revived").at("revived").get<std::uint64_t>();
      if (batch == 0) break;
      revived += batch;
    }
    remaining = count_dead();
  } catch (const CommandError& error) {
    if (revived == 0) throw;
    throw CommandError(error.code(), fmt::format("Revived {}, but the next request has failed. {}",
                                                 counted(revived, "dead letter", "dead letters"), error.what()));
  }
  report_revived(call, revived);
  if (remaining > 0 && !call.quiet) {
    print_notice(fmt::format("The queue still has {}, because jobs have died meanwhile.",
                             counted(remaining, "dead letter", "dead letters")));
  }
}

}  // namespace

void run_queue(const Invocation& call) {
  HttpClient client(call.server);
  if (call.receipt) return revive_dead_letter(client, call);
  if (call.revives_all) return revive_dead_letters(client, call);
  if (call.lists_dead_letters) return print_dead_letters(client, call);
  print_queue_counts(client, call);
}

}  // namespace dht_tool
