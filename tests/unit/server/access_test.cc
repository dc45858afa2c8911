// Who may do what over HTTP.
#include <map>

#include <doctest/doctest.h>

#include "support/server_double.h"

namespace dhtd::testing {
namespace {

using access::Role;

std::string bearer(std::string_view token) { return "Authorization: Bearer " + std::string(token) + "\r\n"; }

/// The least role for GET and for any other method that the route takes. Add each new route here.
const std::map<std::string_view, std::pair<Role, Role>> kRouteRules{
    {"/", {Role::nobody, Role::nobody}},
    {"/healthz", {Role::nobody, Role::nobody}},
    {"/readyz", {Role::nobody, Role::nobody}},
    {"/ui", {Role::nobody, Role::nobody}},
    {"/ui/", {Role::nobody, Role::nobody}},
    {"/dht/peer", {Role::nobody, Role::nobody}},
    {"*", {Role::read, Role::read}},
    {"/db", {Role::read, Role::read}},
    {"/kv", {Role::read, Role::write}},
    {"/metrics", {Role::read, Role::read}},
    {"/dht/peers", {Role::read, Role::read}},
    {"/dht/status", {Role::read, Role::read}},
    {"/dht/safe-to-stop", {Role::read, Role::read}},
    {"/dht/partitions", {Role::read, Role::read}},
    {"/dht/where", {Role::read, Role::read}},
    {"/dht/client", {Role::read, Role::read}},
    {"/dht/export", {Role::read, Role::read}},
    {"/watch", {Role::read, Role::read}},
    {"/db/", {Role::read, Role::write}},
    {"/kv/", {Role::read, Role::write}},
    {"/queue/", {Role::read, Role::write}},
    {"/batch", {Role::read, Role::write}},
    {"/dht/join", {Role::operate, Role::operate}},
    {"/dht/leave", {Role::operate, Role::operate}},
    {"/dht/forget", {Role::operate, Role::operate}},
    {"/dht/doctor", {Role::operate, Role::operate}},
    {"/dht/verify", {Role::operate, Role::operate}},
    {"/dht/recover", {Role::operate, Role::operate}},
    {"/dht/snapshot", {Role::observe, Role::observe}},
    {"/dht/raise-protocol", {Role::operate, Role::operate}},
    {"/dht/set-copies", {Role::operate, Role::operate}},
    {"/dht/top", {Role::observe, Role::observe}},
    {"/dht/slow", {Role::observe, Role::operate}},
    {"/dht/clients", {Role::operate, Role::operate}},
};

void check_rule(const std::string& line, Role needed, Role role) {
  CAPTURE(line);
  CAPTURE(std::string(to_string(role)));
  HeldDouble server({}, kWithTokens);
  bool has_used_table = false;
  server.table.on_call = [&] { has_used_table = true; };
  const std::string answer = server.exchange(
      http_request(line, R"({"op":"put","key":"k","value":"v"})", role == Role::nobody ? "" : bearer(to_string(role))));
  if (role_includes(role, needed)) {
    CHECK(status_of(answer) != "401");
    CHECK(status_of(answer) != "403");
    return;
  }
  CHECK(status_of(answer) == (role == Role::nobody ? "401" : "403"));
  CHECK_FALSE(has_used_table);
  const FakeAdmin& admin = server.admin;
  CHECK(admin.joins.size() + admin.leave_handlers.size() + admin.forgotten.size() + admin.recover_handlers.size() == 0);
  CHECK(contains(server.shared.log, "access refused"));
}

TEST_CASE("neither of write and observe includes the other") {
  const auto included_in = [](Role held) {
    std::string names;
    for (const Role needed : {Role::nobody, Role::read, Role::observe, Role::write, Role::operate}) {
      if (role_includes(held, needed)) names.append(" ").append(to_string(needed));
    }
    return names;
  };
  CHECK(included_in(Role::nobody) == " nobody");
  CHECK(included_in(Role::read) == " nobody read");
  CHECK(included_in(Role::observe) == " nobody read observe");
  CHECK(included_in(Role::write) == " nobody read write");
  CHECK(included_in(Role::operate) == " nobody read observe write operate");
}

TEST_CASE("every role against every route") {
  using enum http::Method;
  const std::map<http::Method, std::string> names{{get, "GET"},        {head, "HEAD"},  {put, "PUT"},
                                                  {post, "POST"},      {del, "DELETE"}, {patch, "PATCH"},
                                                  {options, "OPTIONS"}};
  const std::map<std::string_view, std::string> endings{{"/db/", "k"},
                                                        {"/kv/", "k"},
                                                        {"/queue/", "k"},
                                                        {"/batch", "?atomic"},
                                                        {"/dht/forget", "?name=a"},
                                                        {"/dht/recover", "?force=true"}};
  CHECK(all_routes().size() == kRouteRules.size());
  for (const Route& route : all_routes()) {
    const std::string path(route.path);
    REQUIRE_MESSAGE(kRouteRules.contains(path), "no rule for ", path);
    const auto [to_read, to_change] = kRouteRules.at(path);
    for (const auto& [method, name] : names) {
      if (method != options && !route.methods.takes(method)) continue;
      const std::string line = name + " " + path + (endings.contains(path) ? endings.at(path) : "");
      for (const Role role : {Role::nobody, Role::read, Role::observe, Role::write, Role::operate})
        check_rule(line, http::is_read(method) || method == options ? to_read : to_change, role);
    }
  }
}

struct ServerWithTokens : ServerDouble {
  ServerWithTokens() : ServerDouble({}, kWithTokens) {
    table.put("shop/bread", "1");
    table.put("salary", "2");
  }
  std::string ask(std::string_view token, std::string_view line, std::string_view body = {}) {
    return exchange(http_request(line, body, bearer(token)));
  }
};

TEST_CASE_FIXTURE(ServerWithTokens, "a token learns only of the locks on its own keys") {
  using dht::base::key_fingerprint;
  admin.intents().set(admin.id(), {{.keys = {key_fingerprint("shop/bread"), key_fingerprint("salary")}}}, {});
  CHECK(contains(ask("shop", "GET /dht/where?key=shop%2Fbread"), "intent"));
  CHECK_FALSE(contains(ask("shop", "GET /dht/where?key=salary"), "intent"));
}

TEST_CASE_FIXTURE(ServerWithTokens, "no route reaches a key outside the prefix") {
  CHECK(body_of(ask("shop", "GET /kv/shop%2Fbread")) == "1");
  for (const char* line :
       {"GET /kv/salary", "GET /db/salary", "PUT /kv/salary", "DELETE /db/salary", "POST /kv/salary?add=1",
        "GET /kv?prefix=sal", "GET /kv/shop", "GET /dht/export?prefix=sal", "GET /watch?prefix=sal"})
    CHECK_MESSAGE(status_of(ask("shop", line)) == "403", std::string(line));
  for (const char* line : {"GET /kv", "GET /kv?prefix=s", "GET /db", "GET /dht/export"}) {
    const std::string listing = ask("shop", line);
    CHECK(contains(listing, "shop/bread"));
    CHECK_FALSE(contains(listing, "salary"));
  }
  CHECK(contains(ask("shop", "POST /batch", R"({"op":"get","key":"salary"})"), R"({"status":403,)"));
  const std::string mixed = R"({"op":"put","key":"shop/{a}","value":"v"})"
                            "\n"
                            R"({"op":"put","key":"{a}","value":"v"})";
  CHECK(status_of(ask("shop", "POST /batch?atomic", mixed)) == "403");
  CHECK_FALSE(table.get("shop/{a}"));
  CHECK(table.get("salary")->value.view() == "2");
  CHECK_FALSE(contains(shared.log, "salary"));
  const std::string events = ask("shop", "GET /watch");
  wire.session().end_waiting_requests();
  CHECK(contains(events, "shop/bread"));
  CHECK_FALSE(contains(events, "salary"));
}

TEST_CASE_FIXTURE(ServerWithTokens, "each request of a connection has only its own token") {
  const std::string answers =
      exchange(http_request("GET /kv/salary", "", bearer("shop")) + http_request("GET /kv/salary", "", bearer("read")) +
               http_request("DELETE /kv/salary") + http_request("DELETE /kv/salary", "", bearer("write")));
  CHECK(answers.starts_with("HTTP/1.1 403"));
  CHECK(contains(answers, "\r\n\r\n2HTTP/1.1 401"));
  CHECK(wire.session().finished());
  CHECK(table.get("salary"));
}

TEST_CASE("Basic needs the token's name, or none") {
  const auto status_for = [](const std::string& field) {
    return status_of(
        ServerWithTokens().exchange(http_request("GET /kv/salary", "", "Authorization: " + field + "\r\n")));
  };
  CHECK(status_for("basic cmVhZDpyZWFk") == "200");  // read:read
  CHECK(status_for("Basic OnJlYWQ=") == "200");      // :read
  CHECK(status_for("Basic c2hvcDpyZWFk") == "401");  // shop:read
  for (const char* malformed : {"", "Basic", "Basic !", "Bearer", "read", "Digest read"})
    CHECK(status_for(malformed) == "401");
  CHECK(status_for("Bearer " + access::sha256_of("read")) == "401");
}

TEST_CASE_FIXTURE(ServerWithTokens, "changed tokens apply to an open connection") {
  CHECK(status_of(ask("write", "PUT /kv/salary")) == "200");
  shared.control.set_tokens({test_token("write", Role::read)});
  CHECK(status_of(ask("write", "PUT /kv/salary")) == "403");
  shared.control.set_tokens({});
  CHECK(status_of(ask("write", "GET /kv/salary")) == "401");
}

TEST_CASE("a client that is not authenticated gets no memory for a body or a long head") {
  for (const char* line : {"POST /batch", "PUT /kv/k", "GET /dht/peer", "GET /healthz"}) {
    ServerWithTokens server;
    CHECK_FALSE(server.exchange(std::string(line) + " HTTP/1.1\r\nHost: a\r\nContent-Length: 60000\r\n\r\nx").empty());
    CHECK(server.wire.session().finished());
    CHECK(server.wire.session().held_bytes() == 0);
  }
  for (const char* start : {"GET /kv/", "UNKNOWN /"})
    CHECK(status_of(ServerWithTokens().exchange(start + std::string(40'000, 'k'))) == "431");
}

TEST_CASE("without tokens only loopback is served") {
  ServerDouble server({}, {.policy = {}});
  CHECK(status_of(Wire(server.router, server.shared, {}, true).exchange("GET /db/k HTTP/1.0\r\n\r\n")) == "200");
  const std::string refusal = server.exchange(get(1));
  CHECK(status_of(refusal) == "403");
  CHECK(contains(refusal, "--tokens"));
  CHECK(contains(refusal, "--insecure"));
}

TEST_CASE_FIXTURE(ServerWithTokens, "the log tells who changes the cluster") {
  ask("operate", "POST /dht/leave");
  admin.leave_handlers.at(0)({});
  CHECK(shared.log ==
        "audit: leave requested by token \"operate\" at 10.0.0.7\n"
        "audit: leave requested by token \"operate\" at 10.0.0.7 is done\n");
}

TEST_CASE_FIXTURE(ServerWithTokens, "a flood of refusals neither fills the log nor hides another reason") {
  for (int i = 0; i < 100; ++i)
    ask("shop", "GET /kv/salary");
  ask("read", "POST /dht/leave");
  CHECK(std::ranges::count(shared.log, '\n') == 21);
  CHECK(shared.audit.refusals(access::RefusalReason::prefix) == 100);
  shared.time = shared.time + dht::base::LogBudget::kPeriod;
  ask("shop", "GET /kv/salary");
  CHECK(contains(shared.log, "(80 similar lines"));
}

TEST_CASE("a file of tokens is taken as a whole or not at all") {
  const std::string first = "# NAME ROLE\n\n a\tread * " + access::sha256_of("a") + "\r\n";
  const std::string hash = access::sha256_of("b");
  CHECK(access::parse_tokens(first + "b write p/ " + hash) ==
        std::vector{test_token("a", Role::read), test_token("b", Role::write, "p/")});
  for (const std::string& line :
       {"b nobody * " + hash, "b read p* " + hash, "b read " + hash, "b: read * " + hash, "b read * dht_" + hash,
        "b read * " + access::sha256_of("a"), "b read * " + access::sha256_of("")})
    CHECK_THROWS_WITH(access::parse_tokens(first + line), doctest::Contains("line 4: "));
}

}  // namespace
}  // namespace dhtd::testing
