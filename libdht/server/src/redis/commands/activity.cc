// The commands about the clients of this node: SLOWLOG, CLIENT LIST, CLIENT INFO and CLIENT KILL.

#include <algorithm>
#include <array>
#include <chrono>
#include <functional>
#include <iterator>
#include <string>
#include <vector>

#include <fmt/format.h>

#include "redis/command_table.h"

namespace dhtd::redis {
namespace {

using activity::ConnectionFacts;
using ConnectionFilter = std::function<bool(const ConnectionFacts&)>;

activity::Activity& activity_of(const CommandCall& call) { return call.host.client().activity(); }

std::string_view user_of(const ConnectionFacts& facts) {
  const std::string& name = facts.identity.account->token().name;
  return name.empty() ? "default" : std::string_view(name);
}

std::string address_of(const ConnectionFacts& facts) { return activity::address_of(facts.identity.host, facts.port); }

/// Libraries convert some fields to numbers, and fail if these are missing. So the fields that dhtd lacks are there.
void append_client_line(std::string& out, const ConnectionFacts& facts) {
  constexpr std::chrono::seconds kSecond{1};
  fmt::format_to(std::back_inserter(out),
                 "id={} addr={} laddr= fd=-1 name={} age={} idle={} flags={} db={} sub=0 psub=0 ssub=0 multi=-1 qbuf=0 "
                 "qbuf-free=0 argv-mem=0 multi-mem=0 obl=0 oll=0 omem=0 tot-mem=0 events=r cmd={} user={} redir=-1 "
                 "lib-name={} lib-ver={} tot-cmds={}\n",
                 facts.id, address_of(facts), facts.identity.name, facts.age / kSecond, facts.idle / kSecond,
                 facts.has_subscription ? "P"
                 : facts.is_blocked     ? "b"
                                        : "N",
                 facts.database.number(), facts.last_operation.empty() ? "NULL" : facts.last_operation, user_of(facts),
                 facts.library, facts.library_version, facts.usage.requests);
}

ConnectionFilter filter_of_type(std::string_view type) {
  const bool is_known = std::ranges::any_of(std::array{"normal", "pubsub", "master", "replica", "slave"},
                                            [type](std::string_view known) { return is_word(type, known); });
  if (!is_known) throw CommandError("ERR Unknown client type '" + std::string(excerpt_of(type)) + "'");
  return [type](const ConnectionFacts& facts) { return is_word(type, facts.has_subscription ? "pubsub" : "normal"); };
}

void client_info(const CommandCall& call, ReplyWriter& out) {
  std::string line;
  append_client_line(line, call.host.client().facts());
  out.verbatim(line);
}

void client_list(const CommandCall& call, ReplyWriter& out) {
  ConnectionFilter is_wanted = [](const ConnectionFacts&) { return true; };
  if (call.size() == 4 && is_word(call[2], "type")) {
    is_wanted = filter_of_type(call[3]);
  } else if (call.size() > 3 && is_word(call[2], "id")) {
    std::vector<std::uint64_t> ids;
    for (const std::string_view id : call.arguments.subspan(3))
      ids.push_back(static_cast<std::uint64_t>(to_integer(id, "ERR Invalid client ID")));
    std::ranges::sort(ids);
    is_wanted = [ids = std::move(ids)](const ConnectionFacts& one) { return std::ranges::binary_search(ids, one.id); };
  } else if (call.size() != 2) {
    throw CommandError(kSyntaxError);
  }
  std::string lines;
  for (const ConnectionFacts& facts : activity_of(call).connections(call.account.token().prefix)) {
    if (is_wanted(facts)) append_client_line(lines, facts);
  }
  out.verbatim(lines);
}

ConnectionFilter filter_of(std::string_view name, std::string_view value) {
  if (is_word(name, "type")) return filter_of_type(value);
  if (is_word(name, "addr")) return [value](const ConnectionFacts& facts) { return address_of(facts) == value; };
  if (is_word(name, "user")) return [value](const ConnectionFacts& facts) { return user_of(facts) == value; };
  if (is_word(name, "laddr"))
    throw CommandError("ERR dhtd has no filter LADDR, so nothing was closed. Use ID, ADDR, USER or TYPE.");
  refuse_missing_option(name);
  if (!is_word(name, "id")) throw CommandError(kSyntaxError);
  constexpr const char* kNoId = "ERR client-id should be greater than 0";
  const std::int64_t id = to_integer(value, kNoId);
  if (id < 1) throw CommandError(kNoId);
  return [id](const ConnectionFacts& facts) { return facts.id == static_cast<std::uint64_t>(id); };
}

void client_kill(const CommandCall& call, ReplyWriter& out) {
  constexpr std::size_t kMostWords = 32;
  const bool is_old_form = call.size() == 3;
  if (!is_old_form && (call.size() % 2 != 0 || call.size() > kMostWords)) throw CommandError(kSyntaxError);
  std::vector<ConnectionFilter> filters;
  bool skips_caller = !is_old_form;
  if (is_old_form) filters.push_back(filter_of("addr", call[2]));
  for (std::size_t i = 2; i + 1 < call.size(); i += 2) {
    if (is_word(call[i], "skipme") && (is_word(call[i + 1], "yes") || is_word(call[i + 1], "no"))) {
      skips_caller = is_word(call[i + 1], "yes");
    } else {
      filters.push_back(filter_of(call[i], call[i + 1]));
    }
  }
  std::size_t closed = 0;
  for (const ConnectionFacts& facts : activity_of(call).connections(call.account.token().prefix)) {
    const bool is_caller = facts.id == call.client.id;
    if ((is_caller && skips_caller) || !std::ranges::all_of(filters, [&](const auto& holds) { return holds(facts); }))
      continue;
    call.client.has_quit = call.client.has_quit || is_caller;  // it gets the reply first
    if (is_caller || activity_of(call).close(facts.id)) ++closed;
  }
  call.account.audit().log_result(access::AuditLog::subject_of("CLIENT KILL", call.client_name()), {},
                                  fmt::format("closed connections: {}", closed));
  if (is_old_form && closed == 0) throw CommandError("ERR No such client");
  is_old_form ? out.ok() : out.integer(closed);
}

/// An entry has the operation and its first key. Other arguments are not kept, because they may be secrets.
void slowlog_get(const CommandCall& call, ReplyWriter& out) {
  constexpr const char* kBadCount = "ERR count should be greater than or equal to -1";
  if (call.size() > 3)
    throw CommandError("ERR unknown subcommand or wrong number of arguments for '" + std::string(call[1]) +
                       "'. Try SLOWLOG HELP.");
  const std::int64_t count = call.size() == 3 ? to_integer(call[2], kBadCount) : 10;
  if (count < -1) throw CommandError(kBadCount);
  std::vector<activity::SlowRequest> requests = activity_of(call).slow_requests(call.account.token().prefix);
  if (count >= 0 && count < std::ssize(requests)) requests.resize(static_cast<std::size_t>(count));
  out.array(requests.size());
  for (const activity::SlowRequest& request : requests) {
    out.array(6).integer(request.id).integer(request.time_ms / 1000);
    out.integer(request.duration / std::chrono::microseconds(1));
    out.array(request.key.bytes.empty() ? 1 : 2);
    out.bulk(request.protocol == "redis" ? std::string(request.operation)
                                         : fmt::format("{} {}", request.protocol, request.operation));
    if (!request.key.bytes.empty()) out.bulk(request.key.bytes + (request.key.is_truncated ? "..." : ""));
    out.bulk(activity::address_of(request.identity.host, request.port)).bulk(request.identity.name);
  }
}

void slowlog_len(const CommandCall& call, ReplyWriter& out) {
  out.integer(activity_of(call).slow_requests(call.account.token().prefix).size());
}

void slowlog_reset(const CommandCall& call, ReplyWriter& out) {
  activity_of(call).forget_slow_requests(call.account.token().prefix);
  call.account.audit().log_result(access::AuditLog::subject_of("SLOWLOG RESET", call.client_name()));
  out.ok();
}

constexpr Command kActivityCommands[] = {
    {.name = "client|info", .arity = 2, .answer = client_info},
    {.name = "client|kill",
     .arity = -3,
     .answer = client_kill,
     .has_effect = true,
     .least_role = access::Role::operate},
    {.name = "client|list", .arity = -2, .answer = client_list, .least_role = access::Role::operate},
    {.name = "slowlog", .arity = -2},
    {.name = "slowlog|get", .arity = -2, .answer = slowlog_get, .least_role = access::Role::observe},
    {.name = "slowlog|len", .arity = 2, .answer = slowlog_len, .least_role = access::Role::observe},
    {.name = "slowlog|reset",
     .arity = 2,
     .answer = slowlog_reset,
     .has_effect = true,
     .least_role = access::Role::operate},
};

}  // namespace

std::span<const Command> activity_commands() { return kActivityCommands; }

}  // namespace dhtd::redis
