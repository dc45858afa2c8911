// The HTTP routes that a program adds to its server.
#include <fstream>
#include <future>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include <dht/server.h>
#include <dht/testing/fake_table.h>

#include "../../temp_directory.h"
#include "access/token.h"
#include "routes/http_router.h"
#include "support/embedded.h"
#include "support/fake_admin.h"
#include "support/shared_parts.h"

namespace dhtd::testing::added_routes {
namespace {

using dht::HttpRequest;
using dht::HttpResponder;

dht::HttpRoute answering(std::string method, std::string path, const dht::HttpResponse& response) {
  return {std::move(method), std::move(path), [response](const HttpRequest&, HttpResponder send) { send(response); }};
}

void echo(const HttpRequest& request, HttpResponder send) {
  send({.status = 418,
        .body = std::string(request.path) + "|" + request.parameter("q").value_or("") + "|" + std::string(request.body),
        .headers = {{"X-Kind", "echo"}}});
}

void put_into_shop(const HttpRequest& request, HttpResponder send) {
  request.table.put(request.query, "v", [send = std::move(send)](std::error_code error, dht::WriteResult) mutable {
    send({.status = error ? 403U : 204U});
  });
}

TEST_CASE("a route gets the path, the query and a body as large as a value") {
  dht::Server server{small_server(), {.routes = {{"POST", "/echo/", echo}}}};
  server.start();
  const std::string body(200'000, 'x');
  const std::string answer = fetch(server, "POST /echo/a%20b?q=1%262", body);
  CHECK(answer.starts_with("HTTP/1.1 418 \r\n"));
  CHECK(answer.ends_with("Content-Type: text/plain; charset=utf-8\r\nX-Kind: echo\r\n\r\n/echo/a b|1&2|" + body));
  CHECK(fetch(server, "POST /echo/%zz").starts_with("HTTP/1.1 400"));
  CHECK(fetch(server, "POST /echo").starts_with("HTTP/1.1 404"));
  CHECK(fetch(server, "POST /echo/", "", "Origin: http://other.example\r\n").starts_with("HTTP/1.1 403"));
}

TEST_CASE("a route reads header fields, also from a repeated header block, but no trailers") {
  const auto fields = [](const HttpRequest& request, HttpResponder send) {
    send({.body = "<" + request.header("x-user").value_or("none") + "|" + request.header("X-Empty").value_or("none") +
                  ">"});
  };
  dht::Server server{small_server(), {.routes = {{"GET", "/who", fields}, {"POST", "/who", fields}}}};
  server.start();
  CHECK(fetch(server, "GET /who").ends_with("<none|none>"));
  CHECK(fetch(server, "GET /who", "", "X-User: \ta:b \r\nX-Empty:\r\nX-USER:c\r\n").ends_with("<a:b, c|>"));
  const std::string block = " HTTP/1.1\r\nHost: localhost\r\nX-User: anna\r\n\r\n";
  const std::string answers =
      talk_to(server.address(), "GET /kv/a" + block + "GET /who" + block +
                                    "POST /who HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n"
                                    "Transfer-Encoding: chunked\r\n\r\n0\r\nX-User: late\r\n\r\n");
  CHECK(answers.find("<anna|none>") != std::string::npos);
  CHECK(answers.ends_with("<none|none>"));
}

TEST_CASE("deferred routes and /readyz wait for the program, while the table serves") {
  dht::Server server{small_server(), {.routes = {answering("GET", "/a", {.body = "open"})}, .defers_routes = true}};
  server.start();
  server.wait_until_ready();
  CHECK(fetch(server, "PUT /kv/key", "value").starts_with("HTTP/1.1 201"));
  CHECK(fetch(server, "GET /healthz").starts_with("HTTP/1.1 200"));
  CHECK(fetch(server, "GET /a").starts_with("HTTP/1.1 503"));
  CHECK(fetch(server, "GET /readyz").ends_with("(Server::open_routes).\n"));
  CHECK(fetch(server, "OPTIONS /readyz").starts_with("HTTP/1.1 503"));
  CHECK(fetch(server, "GET /metrics").find("\ndhtd_ready 0\n") != std::string::npos);
  server.open_routes();
  CHECK(fetch(server, "GET /a").ends_with("open"));
  CHECK(fetch(server, "GET /readyz").starts_with("HTTP/1.1 200"));
}

TEST_CASE("a route reads a plus in its query as the server's option says") {
  for (const bool is_blank : {false, true}) {
    dht::ServerOptions options = small_server();
    options.query_plus_is_blank = is_blank;
    dht::Server server{options, {.routes = {{"POST", "/echo/", echo}}}};
    server.start();
    CHECK(fetch(server, "POST /echo/a+b?q=+1%2B2+", "c+d").ends_with(is_blank ? "a+b| 1+2 |c+d" : "a+b|+1+2+|c+d"));
  }
}

TEST_CASE("the longest path with the method wins, and a program's route wins over a built-in one") {
  dht::Server server{small_server(),
                     {.routes = {answering("GET", "/a/", {.body = "short"}), answering("PUT", "/a/b", {.body = "put"}),
                                 answering("GET", "/a/b", {.body = "get"}), answering("GET", "/", {.body = "home"}),
                                 answering("POST", "/a/new", {}), answering("POST", "/healthz", {})}}};
  server.start();
  CHECK(fetch(server, "GET /a/c").ends_with("short"));
  CHECK(fetch(server, "GET /a/b").ends_with("get"));
  CHECK(fetch(server, "GET /a/%62").ends_with("get"));
  CHECK(fetch(server, "GET /a/new").ends_with("short"));
  CHECK(fetch(server, "PUT /a/b").ends_with("put"));
  CHECK(fetch(server, "HEAD /a/b").ends_with("\r\n\r\n"));
  CHECK(fetch(server, "DELETE /a/b").find("Allow: GET, HEAD, PUT, OPTIONS\r\n") != std::string::npos);
  CHECK(fetch(server, "GET /").ends_with("home"));
  CHECK(fetch(server, "GET /healthz").ends_with("alive\n"));
}

TEST_CASE("a route changes no limit of a built-in route with another method, and sends one Content-Type") {
  dht::ServerOptions options = small_server();
  options.max_value_bytes = 10;
  dht::Server server{options, {.routes = {answering("GET", "/batch", {.headers = {{"content-type", "a/b"}}})}}};
  server.start();
  CHECK(fetch(server, "POST /batch", R"({"op":"get","key":"a"})").starts_with("HTTP/1.1 200"));
  CHECK(fetch(server, "GET /batch").ends_with("Content-Length: 0\r\ncontent-type: a/b\r\n\r\n"));
}

TEST_CASE("a route needs its role, and its table has the prefix of the token") {
  const dht::testing::TempDirectory directory;
  dht::ServerOptions options = small_server();
  options.tokens_file = directory.path() / "tokens";
  std::ofstream(options.tokens_file) << "r read * " << access::sha256_of("r") << "\nw write shop/ "
                                     << access::sha256_of("w") << '\n';
  dht::Server server{options,
                     {.routes = {{"POST", "/put", put_into_shop}, {"GET", "/open", echo, dht::HttpRole::anyone}}}};
  server.start();
  CHECK(fetch(server, "GET /open").starts_with("HTTP/1.1 418"));
  CHECK(fetch(server, "POST /put?shop/a").starts_with("HTTP/1.1 401"));
  CHECK(fetch(server, "POST /put?shop/a", "", "Authorization: Bearer r\r\n").starts_with("HTTP/1.1 403"));
  CHECK(fetch(server, "POST /put?other", "", "Authorization: Bearer w\r\n").starts_with("HTTP/1.1 403"));
  CHECK(fetch(server, "POST /put?shop/a", "", "Authorization: Bearer w\r\n").starts_with("HTTP/1.1 204"));
}

TEST_CASE("a route for anyone still needs TLS where TLS is required") {
  dht::testing::FakeTable table;
  SharedParts shared(table, {.policy = {.insecure = true, .requires_tls = true}});
  const std::vector<dht::HttpRoute> given{{"GET", "/open", echo, dht::HttpRole::anyone}};
  ProgramRoutes routes(given, table, shared.audit, {});
  FakeAdmin admin;
  const http::Limits limits;
  const SharedServiceState state{ServiceState::serving};
  const HttpRouter router({.admin = admin,
                           .limits = limits,
                           .state = state,
                           .audit = shared.audit,
                           .reporter = shared.reporter,
                           .metrics_page = {},
                           .program_routes = &routes});
  for (const bool has_tls : {false, true}) {
    http::Request request;
    request.path = "/open";
    request.account = &shared.control.account_for({.has_tls = has_tls}, std::nullopt);
    CHECK(router.classify(request).is_denied == !has_tls);
  }
}

TEST_CASE("a handler that throws, blocks, gives no answer or gives an invalid one costs only its request") {
  dht::Server server{
      small_server(),
      {.routes = {
           {"GET", "/throws", [](const HttpRequest&, const HttpResponder&) { throw std::runtime_error("no"); }},
           {"GET", "/blocks", [](const HttpRequest& request, const HttpResponder&) { request.table.get("key"); }},
           {"GET", "/silent", [](const HttpRequest&, const HttpResponder&) {}},
           answering("GET", "/status", {.status = 100}),
           answering("GET", "/split", {.headers = {{"X-A", "a\r\nX-B: b"}}}),
           answering("GET", "/length", {.headers = {{"content-length", "0"}}})}}};
  server.start();
  for (const std::string path : {"/throws", "/blocks", "/silent", "/status", "/split", "/length"})
    CHECK_MESSAGE(fetch(server, "GET " + path).starts_with("HTTP/1.1 500"), path);
}

TEST_CASE("a responder may answer from another thread, and may outlive the server") {
  std::promise<HttpResponder> kept;
  const auto keep = [&](const HttpRequest&, HttpResponder send) { kept.set_value(std::move(send)); };
  dht::Server server{small_server(), {.routes = {{"GET", "/later", keep}}}};
  server.start();
  auto responder = kept.get_future();
  auto answer = std::async(std::launch::async, [&] { return fetch(server, "GET /later"); });
  HttpResponder send = responder.get();
  const char* expected = "HTTP/1.1 200";
  SUBCASE("while the server runs") {}
  SUBCASE("after its end") {
    server.stop();
    expected = "HTTP/1.1 503";
  }
  send({});
  CHECK(answer.get().starts_with(expected));
}

TEST_CASE("an invalid route is refused with its cause") {
  const auto refuses = [](std::vector<dht::HttpRoute> routes, const char* text) {
    CHECK_THROWS_WITH_AS(dht::Server({}, {.routes = std::move(routes)}), doctest::Contains(text),
                         std::invalid_argument);
  };
  refuses({{"get", "/a", echo}}, "the method must be");
  refuses({{"GET", "a", echo}}, "must begin with a slash");
  refuses({{"GET", "/users/{id}", echo}}, "only letters");
  refuses({{"GET", "/dht/status", echo}}, "reserved");
  refuses({{"GET", "/a", nullptr}}, "no handler");
  refuses({{"GET", "/a", echo}, {"GET", "/a", echo}}, "listed twice");
}

}  // namespace
}  // namespace dhtd::testing::added_routes
