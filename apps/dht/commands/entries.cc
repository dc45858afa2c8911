// The commands for entries: get, put, del, expire, add, ls and watch.
#include <limits>
#include <string>
#include <thread>
#include <utility>

#include <fmt/format.h>
#include <unistd.h>

#include <dht/entry.h>
#include <dht/export_format.h>
#include <dht/text.h>

#include "cluster_status.h"
#include "commands/commands.h"
#include "entry_request.h"
#include "file.h"
#include "interrupt_notice.h"
#include "json_line.h"
#include "large_collection.h"
#include "listing.h"
#include "output.h"
#include "stopwatch.h"
#include "value_text.h"

namespace dht_tool {
namespace {

/// Short, because only the end of a wait shows that the node is still there.
constexpr int kWatchSeconds = 5;
constexpr std::uint32_t kElementsOnTerminal = 100;

std::string entry_to_json(const std::string& key, const NodeAnswer& answer, bool with_value) {
  std::string json = "{";
  dht::append_bytes_field(json, "key", key);
  dht::append_text_field(json.append(","), "version", answer.version);
  if (!answer.ttl.empty()) json += ",\"ttl\":" + answer.ttl;
  if (with_value && answer.is_json) return json + ",\"summary\":" + parse_json(answer.body).dump() + "}";
  if (with_value) dht::append_bytes_field(json.append(","), "value", answer.body);
  return json + "}";
}

void print_result_of_write(std::string line) try { print_line(std::move(line)); } catch (const CommandError& error) {
  throw CommandError(error.code(),
                     fmt::format("The entry was changed, so do not repeat the command. {}", error.what()));
}

/// Waits until the entry's version differs from `known`. An absent entry has the version "0". If `known` is empty,
/// returns the first answer.
NodeAnswer wait_for_change(HttpClient& client, const Invocation& call, const std::string& cluster,
                           const std::string& known) {
  Stopwatch unavailable;
  // After a failure the next request does not wait, so that its answer shows that the node is back.
  for (bool has_failed = false;;) {
    NodeRequest request = entry_request("GET", call);
    if (!known.empty() && !has_failed) wait_while_version_is(request, known, kWatchSeconds);
    NodeAnswer answer;
    std::string answering_cluster;
    try {
      const auto ask = [&](const NodeRequest& asked) { return ask_for_entry_or_absence(client, call, asked); };
      answer = call.json ? ask(request) : send_with_flag(request, "summary", ask);
      answering_cluster = fetch_cluster_id(client);
    } catch (const CommandError& error) {
      if (!std::exchange(has_failed, true)) unavailable = {};
      if (known.empty() || !error.is_temporary() ||
          unavailable.seconds() >= call.server.timeout_s.value_or(kDefaultTimeoutS))
        throw;
      std::this_thread::sleep_for(kPollInterval);
      continue;
    }
    if (answering_cluster != cluster) {
      if (client.give_up_node()) continue;
      throw cluster_changed_error(call.server);
    }
    if (answer.status != 304 && answer.version != known) return answer;
    has_failed = false;
  }
}

void delete_prefix(const Invocation& call) {
  const InterruptNotice notice(
      "The deletion stops, and deleted entries stay deleted. Repeat the command for the rest.");
  NodeRequest request{.method = "DELETE", .target = "/kv"};
  add_parameter(request.target, "prefix", call.prefix);
  add_database(request.target, call);
  // The node is silent until it has deleted the last entry.
  if (!call.server.timeout_s) request.wait_s = std::numeric_limits<double>::infinity();
  const Json result = parse_json(HttpClient(call.server).send(request).body);
  const auto deleted = result.at("deleted").get<std::uint64_t>();
  if (deleted == 0 && call.prefix.ends_with('*')) print_notice("A prefix is no pattern, so its * matches only a *.");
  if (call.json) return print_line(result.dump());
  if (!call.quiet)
    print_notice(
        fmt::format("Deleted {} in database {}.", counted(deleted, "entry", "entries"), call.database.value_or(0)));
}

}  // namespace

void run_get(const Invocation& call) {
  HttpClient client(call.server);
  const bool wants_table =
      !call.json && (call.as_table || call.count || !call.from.empty() || ::isatty(STDOUT_FILENO) == 1);
  const auto ask = [&](const NodeRequest& asked) { return ask_for_entry(client, call, asked); };
  const NodeRequest request = entry_request("GET", call);
  const NodeAnswer answer = wants_table ? send_with_flag(request, "summary", ask) : ask(request);
  if (call.json) return print_line(entry_to_json(call.key, answer, /*with_value=*/true));
  if (wants_table && answer.is_json) {
    Invocation paged = call;
    if (!call.as_table && !call.count) paged.count = kElementsOnTerminal;
    return print_by_pages(client, paged, parse_json(answer.body));
  }
  if (wants_table && print_as_table(answer.body)) return;
  write_standard_output(answer.body);
  if (::isatty(STDOUT_FILENO) == 1 && !answer.body.ends_with('\n')) print_line("");
}

void run_put(const Invocation& call) {
  if (!call.value && ::isatty(STDIN_FILENO) == 1) print_notice("Type the value, and end it with Ctrl-D.");
  const std::string value = call.value ? *call.value : File::open("-").read_all(dht::kMaxValueBytes);
  // An option may have been meant as the value, and the command before a pipe may have failed.
  if (!call.value && value.empty()) {
    throw CommandError(ExitCode::bad_usage,
                       "Nothing was changed: there is no VALUE, and the standard input is empty. Write -- before a "
                       "value that begins with -, or '' for an empty value.");
  }
  NodeRequest request = entry_request("PUT", call);
  request.body = value;
  HttpClient client(call.server);
  const NodeAnswer answer = ask_for_entry(client, call, request);
  if (call.json) print_result_of_write(entry_to_json(call.key, answer, /*with_value=*/false));
}

void run_del(const Invocation& call) {
  if (!call.prefix.empty()) return delete_prefix(call);
  if (call.key.empty()) throw CommandError(ExitCode::bad_usage, "KEY is required, or --prefix. See 'dht del --help'.");
  HttpClient client(call.server);
  const NodeAnswer answer = send_for_key(client, call.key, entry_request("DELETE", call));
  if (answer.status != 204) throw to_command_error(answer.status, "");
}

void run_expire(const Invocation& call) {
  HttpClient client(call.server);
  const NodeAnswer answer = ask_for_entry(client, call, entry_request("PATCH", call));
  if (call.json) print_result_of_write(entry_to_json(call.key, answer, /*with_value=*/false));
}

void run_add(const Invocation& call) {
  NodeRequest request = entry_request("POST", call);
  add_parameter(request.target, "add", call.amount);
  HttpClient client(call.server);
  print_result_of_write(ask_for_entry(client, call, request).body);
}

void run_ls(const Invocation& call) {
  std::string target = "/kv";
  add_parameter(target, "prefix", call.prefix);
  if (call.with_values) add_parameter(target, "values", "true");
  if (call.sorts) add_parameter(target, "sorted", "true");
  add_parameter(target, "limit", call.limit);
  std::string text;
  const auto take = [&](const JsonLine& entry, std::string_view line) {
    if (call.json) {
      text += dht::escape_controls_as_json(line);
    } else {
      text += bytes_as_line(entry.key) + (call.with_values ? "\t" + content_as_line(entry, line) : "") + "\n";
    }
  };
  bool has_listed = false;
  const auto print = [&] {
    has_listed = has_listed || !text.empty();
    write_standard_output(std::exchange(text, {}));
  };
  HttpClient client(call.server);
  if (call.database || !call.json) add_parameter(target, "db", std::to_string(call.database.value_or(0)));
  read_listing(client, call.server, target, call.with_values && !call.json, take, print);
  if (!has_listed && !call.database && !call.json && !call.quiet && ::isatty(STDOUT_FILENO) == 1)
    print_notice("Database 0 has no such key. --db N lists another database.");
}

void run_watch(const Invocation& call) {
  if (call.watched_prefix) return run_watch_prefix(call);
  if (call.key.empty()) throw CommandError(ExitCode::bad_usage, "KEY or --prefix is required. See 'dht watch --help'.");
  HttpClient client(call.server.impatient());
  const std::string cluster = fetch_cluster_id(client);
  NodeAnswer last;
  for (std::uint64_t lines = 0; !call.count || lines < *call.count; ++lines) {
    last = wait_for_change(client, call, cluster, last.version);
    if (lines == 0 && last.version == "0" && call.key.ends_with('/') && !call.quiet)
      print_notice("No entry has exactly this key. To watch all keys that begin with it, use --prefix.");
    if (call.json) {
      print_line(entry_to_json(call.key, last, /*with_value=*/last.version != "0"));
    } else {
      print_line(last.is_json ? summary_as_line(parse_json(last.body)) : value_as_line(last.body));
    }
  }
}

}  // namespace dht_tool
