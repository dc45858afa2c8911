// The commands about the connection itself: HELLO, AUTH, SELECT, CLIENT and their relatives.

#include <algorithm>
#include <string>

#include "redis/command_table.h"

namespace dhtd::redis {
namespace {

constexpr std::size_t kLongestClientName = 1024;

void ping(const CommandCall& call, ReplyWriter& out) {
  if (call.size() > 2) throw wrong_number_of_arguments("ping");
  if (call.subscriber.is_subscribed() && !out.is_resp3()) {
    out.array(2).bulk("pong").bulk(call.size() == 2 ? call[1] : "");
    return;
  }
  call.size() == 2 ? out.bulk(call[1]) : out.status("PONG");
}

void echo(const CommandCall& call, ReplyWriter& out) { out.bulk(call[1]); }

/// Clients send the user "default" if they have only a password. As in a Redis without passwords, a node without tokens
/// accepts every password for this user. After a failure the connection keeps its former token.
void authenticate(const CommandCall& call, std::string_view user, std::string_view token) {
  access::Login attempt = call.host.login();
  attempt.present_token(user == "default" ? "" : user, token);
  if (attempt.needs_token() ? !attempt.account().is_authenticated() : user != "default") {
    attempt.log_refusal(access::RefusalReason::unknown_token, call.command.name);
    throw CommandError("WRONGPASS invalid username-password pair or user is disabled.");
  }
  call.host.login() = std::move(attempt);
  call.host.client().use(call.host.login().account());
}

void auth(const CommandCall& call, ReplyWriter& out) {
  if (call.size() > 3) throw CommandError(kSyntaxError);
  if (call.size() == 2 && !call.host.login().needs_token()) {
    throw CommandError(
        "ERR AUTH <password> called without any password configured for the default user. Are you sure your "
        "configuration is correct?");
  }
  authenticate(call, call.size() == 2 ? "default" : call[1], call.arguments.back());
  out.ok();
}

bool is_one_word(std::string_view text) {
  return std::ranges::all_of(text, [](char c) { return c >= '!' && c <= '~'; });
}

void set_client_name(const CommandCall& call, std::string_view name) {
  if (!is_one_word(name)) {
    throw CommandError("ERR Client names cannot contain spaces, newlines or special characters.");
  }
  if (name.size() > kLongestClientName) throw CommandError("ERR Client names cannot be longer than 1024 bytes.");
  call.host.client().describe([name](activity::ConnectionFacts& facts) { facts.identity.name = name; });
}

void hello(const CommandCall& call, ReplyWriter& out) {
  ClientState& client = call.client;
  auto version = static_cast<std::int64_t>(client.version);
  if (call.size() > 1) version = to_integer(call[1], "ERR Protocol version is not an integer or out of range");
  if (version != 2 && version != 3) throw CommandError("NOPROTO unsupported protocol version");
  for (std::size_t i = 2; i < call.size(); ++i) {
    if (is_word(call[i], "auth") && i + 2 < call.size()) {
      authenticate(call, call[i + 1], call[i + 2]);
      i += 2;
    } else if (is_word(call[i], "setname") && i + 1 < call.size()) {
      set_client_name(call, call[++i]);
    } else {
      throw CommandError("ERR Syntax error in HELLO option '" + std::string(excerpt_of(call[i])) + "'");
    }
  }
  if (!call.host.login().account().is_authenticated())
    throw CommandError("NOAUTH Authentication required. Send HELLO 3 AUTH NAME TOKEN, or AUTH first.");
  client.version = static_cast<RespVersion>(version);
  out.set_version(client.version);
  const bool has_role = client.view != View::sentinel;
  out.map(has_role ? 7 : 6);
  out.bulk("server").bulk("redis");
  out.bulk("version").bulk(kRedisVersion);
  out.bulk("proto").integer(version);
  out.bulk("id").integer(client.id);
  out.bulk("mode").bulk(mode_of(client.view));
  if (has_role) out.bulk("role").bulk("master");
  out.bulk("modules").array(0);
}

void select_database(const CommandCall& call, ReplyWriter& out) {
  ClientState& client = call.client;
  client.has_select_failed = to_integer(call[1]) != 0;
  if (client.has_select_failed && client.view == View::cluster)
    throw CommandError("ERR SELECT is not allowed in cluster mode");
  const access::Database database = to_database(call[1]);
  if (database != client.database && !client.watched.empty())
    client.watch_error = "ERR nothing was changed, because a SELECT came after WATCH. Send the SELECT first.";
  client.database = database;
  call.host.client().describe([database](activity::ConnectionFacts& facts) { facts.database = database; });
  client.has_select_failed = false;
  out.ok();
}

void quit(const CommandCall& call, ReplyWriter& out) {
  call.client.has_quit = true;
  out.ok();
}

void reset(const CommandCall& call, ReplyWriter& out) {
  call.client = {.view = call.client.view, .port = call.client.port, .id = call.client.id};
  call.host.client().describe([](activity::ConnectionFacts& facts) {
    facts.identity.name.clear();
    facts.database = {};
  });
  call.subscriber.clear();
  call.host.login().withdraw_token();
  out.status("RESET");
}

void client_id(const CommandCall& call, ReplyWriter& out) { out.integer(call.client.id); }

void client_getname(const CommandCall& call, ReplyWriter& out) {
  const std::string name = call.host.client().facts().identity.name;
  name.empty() ? out.null() : out.bulk(name);
}

void client_setname(const CommandCall& call, ReplyWriter& out) {
  set_client_name(call, call[2]);
  out.ok();
}

/// Libraries tell their name and version when they connect. A text that CLIENT LIST cannot show is left out.
void client_setinfo(const CommandCall& call, ReplyWriter& out) {
  if (!is_word(call[2], "lib-name") && !is_word(call[2], "lib-ver")) {
    throw CommandError("ERR Unrecognized option '" + std::string(excerpt_of(call[2])) + "'");
  }
  call.host.client().describe([&call](activity::ConnectionFacts& facts) {
    (is_word(call[2], "lib-name") ? facts.library : facts.library_version) =
        is_one_word(call[3]) ? excerpt_of(call[3]) : "";
  });
  out.ok();
}

constexpr Command kConnectionCommands[] = {
    {.name = "auth", .arity = -2, .answer = auth, .has_effect = true, .least_role = access::Role::nobody},
    {.name = "client", .arity = -2},
    {.name = "client|getname", .arity = 2, .answer = client_getname},
    {.name = "client|id", .arity = 2, .answer = client_id},
    {.name = "client|setinfo", .arity = 4, .answer = client_setinfo, .has_effect = true},
    {.name = "client|setname", .arity = 3, .answer = client_setname, .has_effect = true},
    {.name = "echo", .arity = 2, .answer = echo},
    {.name = "hello", .arity = -1, .answer = hello, .has_effect = true, .least_role = access::Role::nobody},
    {.name = "ping", .arity = -1, .answer = ping, .is_for_subscribers = true},
    {.name = "quit",
     .arity = -1,
     .answer = quit,
     .is_never_queued = true,
     .is_for_subscribers = true,
     .least_role = access::Role::nobody},
    {.name = "reset",
     .arity = 1,
     .answer = reset,
     .is_never_queued = true,
     .is_for_subscribers = true,
     .least_role = access::Role::nobody},
    {.name = "select", .arity = 2, .answer = select_database},
};

}  // namespace

std::span<const Command> connection_commands() { return kConnectionCommands; }

}  // namespace dhtd::redis
