// What a web page of another site may do to a node through the browser of somebody who can reach it.
#include "routes/web_pages.h"

#include <string>
#include <string_view>

#include <doctest/doctest.h>

#include "http/allowed_hosts.h"
#include "support/server_double.h"

using namespace dhtd;
using namespace dhtd::testing;

namespace {

/// A node called `here`, and a client on the same machine or on another one.
struct Node {
  explicit Node(bool over_loopback) : wire(router, server.shared, {}, over_loopback) {}

  HeldDouble server;
  HttpRouter router{{server.admin, server.limits, server.state, server.shared.audit, server.shared.reporter, no_metrics,
                     http::AllowedHosts("here")}};
  Wire wire;

  std::string ask(std::string_view request, std::string_view fields) {
    return wire.exchange(std::string(request) + " HTTP/1.1\r\n" + std::string(fields) + "\r\n");
  }
  bool has_changed() const {
    return !server.table.writes.empty() || !server.table.transactions.empty() || !server.admin.joins.empty() ||
           !server.admin.leave_handlers.empty() || !server.admin.forgotten.empty() ||
           !server.admin.recover_handlers.empty();
  }
};

constexpr const char* kReads[] = {
    "GET /db/key",   "HEAD /db/key",       "GET /db",     "GET /dht/peers", "GET /dht/status", "GET /dht/safe-to-stop",
    "OPTIONS /db/k", "OPTIONS /dht/leave", "GET /kv/key", "GET /kv",        "OPTIONS /batch"};
constexpr const char* kChanges[] = {
    "PUT /db/key",        "POST /db/key",   "DELETE /db/key",          "PUT /kv/key",
    "POST /kv/key?add=1", "DELETE /kv/key", "POST /dht/join",          "PUT /dht/join",
    "POST /dht/leave",    "GET /dht/leave", "POST /dht/forget?name=b", "POST /dht/recover?force=true"};
constexpr const char* kOpen[] = {"GET /", "HEAD /", "OPTIONS /", "OPTIONS *", "GET /healthz", "GET /readyz"};

bool is_refused(std::string_view answer, std::string_view code) {
  const std::string body = body_of(answer);  // the answer to HEAD has none
  return status_of(answer) == "403" && (body.empty() || contains(body, "\"error\":\"" + std::string(code) + "\""));
}

}  // namespace

TEST_CASE("a page of another site can change nothing, and programs and own pages can") {
  struct Sender {
    const char* fields;
    bool is_foreign;
  };
  for (const Sender& sender :
       {Sender{"", false}, Sender{"Origin: http://here:9876\r\n", false},
        Sender{"Origin: HTTPS://HERE:9876\r\n", false}, Sender{"Sec-Fetch-Site: none\r\n", false},
        Sender{"Sec-Fetch-Site: same-origin\r\n", false},
        Sender{"Sec-Fetch-Site: same-origin\r\nOrigin: https://before.the.proxy\r\n", false},
        Sender{"Origin: http://evil\r\n", true}, Sender{"Origin: null\r\n", true}, Sender{"Origin:\r\n", true},
        Sender{"Origin: here:9876\r\n", true}, Sender{"Origin: http://here:3000\r\n", true},
        Sender{"Origin: http://here:9876.evil\r\n", true}, Sender{"Sec-Fetch-Site: cross-site\r\n", true},
        Sender{"Sec-Fetch-Site: same-site\r\nOrigin: http://here:3000\r\n", true},
        Sender{"Sec-Fetch-Site:\r\n", true}}) {
    CAPTURE(sender.fields);
    const std::string fields = "Host: here:9876\r\n" + std::string(sender.fields);
    for (const bool over_loopback : {false, true}) {
      for (const char* request : kChanges) {
        CAPTURE(request);
        Node node(over_loopback);
        const bool is_get_of_browser = std::string_view(request).starts_with("GET") && *sender.fields != '\0';
        const bool must_be_refused = sender.is_foreign || is_get_of_browser;
        CHECK(is_refused(node.ask(request, fields), "cross_site") == must_be_refused);
        CHECK(node.has_changed() == !must_be_refused);
      }
      for (const char* request : kReads) {
        CAPTURE(request);
        CHECK(status_of(Node(over_loopback).ask(request, fields)) != "403");
      }
    }
  }
}

TEST_CASE("no browser can send GET /dht/leave, and the advice of the refusal works") {
  const std::string host = "Host: here:9876\r\n";
  const std::string power_shell = "User-Agent: Mozilla/5.0 (Windows NT 10.0) PowerShell/7.5.0\r\n";
  for (const bool over_loopback : {false, true}) {
    for (const std::string fields :
         {"Sec-Fetch-Site: none\r\nSec-Fetch-User: ?1\r\n", "Sec-Fetch-Site: none\r\nSec-Purpose: prefetch\r\n",
          "Sec-Fetch-Site: same-origin\r\n", "Origin: http://here:9876\r\n", power_shell.c_str()}) {
      CAPTURE(fields);
      Node node(over_loopback);
      const std::string answer = node.ask("GET /dht/leave", host + fields);
      CHECK(is_refused(answer, "cross_site"));
      CHECK(contains(answer, "Use POST"));
      CHECK_FALSE(node.has_changed());
      node.ask("POST /dht/leave", host + fields);
      CHECK(node.has_changed());
    }
    for (const char* fields : {"User-Agent: curl/8.14.1\r\n", "Sec-Fetch-Mode: cors\r\nUser-Agent: node\r\n"}) {
      CAPTURE(fields);
      Node node(over_loopback);
      node.ask("GET /dht/leave", host + fields);
      CHECK(node.has_changed());
    }
  }
}

TEST_CASE("a page that has given its own name the address of the node can neither read nor write") {
  const std::string rebound = "Host: evil.example:9876\r\n";
  const std::string with_origin = rebound + "Origin: http://evil.example:9876\r\n";
  for (const char* request : kReads) {
    CAPTURE(request);
    CHECK(is_refused(Node(true).ask(request, rebound), "unknown_host"));
    CHECK(is_refused(Node(false).ask(request, with_origin), "unknown_host"));
  }
  for (const char* request : kChanges) {
    CAPTURE(request);
    for (const bool over_loopback : {false, true}) {
      Node node(over_loopback);
      const auto answer = node.ask(request, with_origin);
      CHECK(is_refused(answer, "unknown_host"));
      CHECK(contains(answer, "'evil.example:9876'"));
      CHECK(contains(answer, "--allowed-hosts"));
      CHECK_FALSE(node.has_changed());
    }
  }
  // A picture with this address, on any page: the browser sends nothing but its name.
  CHECK(is_refused(Node(false).ask("GET /dht/leave", "Host: 192.0.2.2\r\nUser-Agent: Mozilla/5.0 (X11)\r\n"),
                   "cross_site"));
  // Browsers send no Origin with a GET to the page's own site.
  CHECK(is_refused(Node(false).ask("GET /dht/leave", rebound), "unknown_host"));
}

TEST_CASE("programs on other machines may use any name for the node, and health checks may from everywhere") {
  for (const char* request : {"GET /db/key", "PUT /db/key", "DELETE /db/key", "GET /dht/status", "POST /dht/leave"}) {
    CAPTURE(request);
    CHECK(status_of(Node(false).ask(request, "Host: some.service:80\r\n")) != "403");
  }
  for (const char* request : kOpen) {
    CAPTURE(request);
    CHECK(status_of(Node(true).ask(request, "Host: some.service\r\nOrigin: http://some.service\r\n")) == "200");
  }
  CHECK(status_of(Node(true).ask("GET /dht/peer", "Host: dht\r\n")) == "426");
}

TEST_CASE("HTTP/1.0 without a Host field works on the same machine, too") {
  Node node(true);
  CHECK(contains(node.wire.exchange("GET /dht/peers HTTP/1.0\r\n\r\n"), "this"));
}

TEST_CASE("a method that no path has declared counts as a change") {
  const access::ClientOrigin origin;
  http::Request request;
  request.origin = &origin;
  request.present = 1u << static_cast<unsigned>(http::Field::origin);
  for (const auto method : {http::Method::get, http::Method::head, http::Method::put, http::Method::other}) {
    request.method = method;
    const auto refusal = refuse_web_page(request, PathMethods{}, http::AllowedHosts());
    REQUIRE(refusal.has_value());
    CHECK(refusal->code == "cross_site");
  }
}

TEST_CASE("host names are compared without case, port and last dot; IP addresses and localhost are always allowed") {
  const http::AllowedHosts hosts("table, node.example:9876, *.below.example,.lan");
  for (const char* host :
       {"", "localhost", "LocalHost:9876", "localhost.", "localhost.:80", "a.b.localhost", "127.0.0.1", "10.1.2.3:80",
        "[::1]", "[::1]:9876", "[FE80::1]", "[::ffff:127.0.0.1]", "table", "TABLE:1", "node.example", "node.example.",
        "x.below.example", "x.y.below.example:9876", "printer.lan"}) {
    CAPTURE(host);
    CHECK(hosts.contains(host));
  }
  for (const char* host : {"evil",
                           "localhost.evil",
                           "localhost:80:80",
                           "localhost:x",
                           "localhost..",
                           "user@localhost",
                           "localhost/",
                           "me@a.localhost",
                           "a b.localhost",
                           ".localhost@evil",
                           "127.0.0.1.evil",
                           "1.2.3.4@evil",
                           "[::1",
                           "::1]",
                           "[evil/]",
                           "[::1].evil",
                           "below.example",
                           "xbelow.example",
                           "lan",
                           "nodexexample",
                           "tables",
                           "-",
                           "*"}) {
    CAPTURE(host);
    CHECK_FALSE(hosts.contains(host));
  }
  CHECK(http::AllowedHosts("*").contains("any.name"));
  http::AllowedHosts exact;
  exact.add("*");
  CHECK_FALSE(exact.contains("any.name"));
}

TEST_CASE("a list of hosts is checked") {
  for (const char* good : {"", "a", "a,b.c:80", "*", "*.a", ".a", " a , b ", "10.0.0.1,[::1]"}) {
    CAPTURE(good);
    CHECK(http::find_bad_host(good).empty());
  }
  for (const char* bad : {"*a", "a*", "http://a", "a b", "a/b", "*.*"}) {
    CAPTURE(bad);
    CHECK(http::find_bad_host("a," + std::string(bad)).size() == std::string_view(bad).size());
  }
}
