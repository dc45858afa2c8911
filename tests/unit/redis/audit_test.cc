// The audit lines of flushes and of --audit-prefix, and the commands about other clients.
#include <string>

#include <doctest/doctest.h>

#include <dht/testing/fake_table.h>

#include "support/redis_wire.h"

namespace dhtd::testing::audit_test {
namespace {

struct Audited : ServiceOver<dht::testing::FakeTable> {
  Audited() : ServiceOver{.options = {.policy = {.has_tokens = true}, .audit_prefixes = {"shop/"}}} {}

  /// Returns the lines that the commands have logged.
  std::string log_of(std::string_view commands) {
    service.log.clear();
    wire.ask(commands);
    return service.log;
  }
};

TEST_CASE_FIXTURE(Audited, "a flush has two audit lines, and none for its keys") {
  wire.ask("AUTH write\nMSET shop/a 1 b 2\nSELECT 2\nSET shop/c 3");
  CHECK(log_of("FLUSHDB") ==
        "audit: FLUSHDB of database 2 requested by token \"write\" at 10.0.0.7\n"
        "audit: FLUSHDB of database 2 requested by token \"write\" at 10.0.0.7 is done (deleted keys: 1)\n");
  CHECK(log_of("MULTI\nFLUSHALL\nEXEC")
            .ends_with("FLUSHALL requested by token \"write\" at 10.0.0.7 is done (deleted keys: 2)\n"));
}

TEST_CASE_FIXTURE(Audited, "flushes can be restricted to the role operate") {
  service.flush_needs_operate = true;
  wire.ask("AUTH write\nSET a 1");
  for (const char* flush : {"FLUSHALL", "FLUSHDB ASYNC"})
    CHECK(wire.ask(flush).starts_with("-NOPERM nothing was deleted"));
  CHECK(wire.ask("MULTI\nFLUSHALL\nEXEC").find("-EXECABORT") != std::string::npos);
  CHECK(wire.ask("GET a\nAUTH operate\nFLUSHALL\nGET a") == "$1\r\n1\r\n+OK\r\n+OK\r\n$-1\r\n");
}

TEST_CASE_FIXTURE(Audited, "writes and deletes under the audited prefix are logged with their result, as text") {
  wire.ask("AUTH shop");
  CHECK(log_of("SET shop/a secret\nGET shop/a") == "audit: write of \"shop/a\" requested by token \"shop\" is done\n");
  CHECK(log_of("SET shop/a 2 NX").find("has failed") != std::string::npos);
  CHECK(log_of("SELECT 1\nHSET \"shop/\\n\\xff\\\"\" f v") ==
        "audit: write of \"shop/\\x0a\\xff\\x22\" in database 1 requested by token \"shop\" is done\n");
  CHECK(log_of("SELECT 0\nDEL shop/a").starts_with("audit: delete of \"shop/a\""));
  CHECK(log_of("AUTH write\nSET other 1\nDEL other").empty());
}

TEST_CASE_FIXTURE(Audited, "CLIENT LIST and CLIENT KILL reach the other connections of the node") {
  RedisWire other(service);
  other.ask("AUTH shop\nCLIENT SETNAME worker\nSELECT 4\nGET shop/a");
  const std::string list = wire.ask("AUTH operate\nCLIENT LIST ID 2");
  for (const char* field :
       {"id=2 addr=10.0.0.7:4711 ", " name=worker ", " db=4 ", " cmd=get user=shop ", " tot-cmds=4\n"})
    CHECK(list.find(field) != std::string::npos);
  CHECK(list.find("id=1") == std::string::npos);
  CHECK(wire.ask("CLIENT KILL USER operate\nCLIENT KILL USER read") == ":0\r\n:0\r\n");
  CHECK_FALSE(other.is_killed());
  CHECK(log_of("CLIENT KILL USER shop TYPE normal").ends_with("is done (closed connections: 1)\n"));
  CHECK((other.is_killed() && !wire.is_killed()));
}

}  // namespace
}  // namespace dhtd::testing::audit_test
