// `POST /dht/forget`, `POST /dht/recover`: requests by which an operator accepts a loss.
#include <string>

#include <doctest/doctest.h>
#include <nlohmann/json.hpp>

#include "support/server_double.h"

using namespace dhtd;
using namespace dhtd::testing;

namespace {

std::string request(std::string_view method, std::string_view target) {
  return std::string(method) + " " + std::string(target) + " HTTP/1.1\r\nHost: here:9876\r\n\r\n";
}

std::string message_of(std::string_view answer) { return nlohmann::json::parse(body_of(answer)).at("message"); }

}  // namespace

TEST_CASE("a member is forgotten by its name, and the answer comes when that is done") {
  ServerDouble server;
  server.wire.send(request("POST", "/dht/forget?name=a%20node"));
  CHECK(server.admin.forgotten == std::vector<std::string>{"a node"});
  CHECK(server.wire.receive().empty());
  server.admin.forget_handlers.at(0)({{}, "nothing is lost."});
  const auto answer = server.wire.receive();
  CHECK(status_of(answer) == "200");
  CHECK(field_of(answer, "Content-Type") == "text/plain; charset=utf-8");
  CHECK(body_of(answer) == "Removed \"a node\": nothing is lost.\n");
}

TEST_CASE("a default name, which is an address, needs no encoding") {
  ServerDouble server;
  server.wire.send(request("POST", "/dht/forget?name=localhost:9877"));
  CHECK(server.admin.forgotten == std::vector<std::string>{"localhost:9877"});
}

TEST_CASE("a forget without exactly one name is refused, and the message says how to give it") {
  for (const char* target : {"/dht/forget", "/dht/forget?", "/dht/forget?name", "/dht/forget?name=",
                             "/dht/forget?name=a&name=b", "/dht/forget?name=%zz", "/dht/forget?node=a"}) {
    CAPTURE(target);
    ServerDouble server;
    const auto answer = server.exchange(request("POST", target));
    CHECK(status_of(answer) == "400");
    CHECK(contains(message_of(answer), "POST /dht/forget?name=NAME"));
    CHECK(server.admin.forgotten.empty());
  }
}

TEST_CASE("the errors of forget have their status and the node's message") {
  struct Case {
    dht::Errc error;
    const char* status;
    const char* code;
    const char* retry;
  };
  for (const Case& each :
       {Case{dht::Errc::invalid_argument, "404", "no_such_member", ""},
        Case{dht::Errc::conflict, "409", "conflict", ""}, Case{dht::Errc::not_applied, "503", "not_applied", "1"},
        Case{dht::Errc::stopped, "503", "stopped", "1"}}) {
    ServerDouble server;
    server.wire.send(request("POST", "/dht/forget?name=b"));
    server.admin.forget_handlers.at(0)({each.error, "Because \"so\"."});
    const auto answer = server.wire.receive();
    CHECK(status_of(answer) == each.status);
    CHECK(field_of(answer, "Retry-After") == each.retry);
    CHECK(nlohmann::json::parse(body_of(answer)) ==
          nlohmann::json{{"error", each.code}, {"message", "Because \"so\"."}});
  }
}

TEST_CASE("a recovery needs force=true; without it the message says what a recovery does and costs") {
  for (const char* target : {"/dht/recover", "/dht/recover?force=false"}) {
    CAPTURE(target);
    ServerDouble server;
    const auto answer = server.exchange(request("POST", target));
    CHECK(status_of(answer) == "400");
    for (const char* part : {"majority", "decides alone", "two clusters", "force=true", "Nothing was changed"}) {
      CAPTURE(part);
      CHECK(contains(message_of(answer), part));
    }
    CHECK(server.admin.recover_handlers.empty());
  }
}

TEST_CASE("a forced recovery answers when it is done and says what comes next") {
  ServerDouble server;
  server.wire.send(request("POST", "/dht/recover?force=true"));
  REQUIRE(server.admin.recover_handlers.size() == 1);
  CHECK(server.wire.receive().empty());
  server.admin.recover_handlers[0]({});
  const auto answer = server.wire.receive();
  CHECK(status_of(answer) == "200");
  CHECK(contains(body_of(answer), "decides alone now"));
  CHECK(contains(body_of(answer), "POST /dht/forget?name="));
}

TEST_CASE("a node that holds a lease is not recovered by force") {
  ServerDouble server;
  server.wire.send(request("POST", "/dht/recover?force=true"));
  server.admin.recover_handlers.at(0)({dht::Errc::conflict, "It holds a lease."});
  const auto answer = server.wire.receive();
  CHECK(status_of(answer) == "409");
  CHECK(message_of(answer) == "It holds a lease.");
}

TEST_CASE("forget and recover take only POST") {
  for (const char* target : {"/dht/forget?name=b", "/dht/recover?force=true"}) {
    for (const char* method : {"GET", "HEAD", "PUT", "DELETE"}) {
      CAPTURE(method);
      ServerDouble server;
      const auto answer = server.exchange(request(method, target));
      CHECK(status_of(answer) == "405");
      CHECK(field_of(answer, "Allow") == "POST, OPTIONS");
    }
  }
}
