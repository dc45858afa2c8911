// The errors of commands that have waited in vain for a locked key.
#include <string>
#include <string_view>

#include <doctest/doctest.h>

#include <dht/testing/fake_table.h>

#include "support/held_table.h"
#include "support/redis_wire.h"

namespace dhtd::testing::lock_replies_test {
namespace {

/// The intent of transaction 1 locks "older", and that of transaction 2 locks `key`.
void lock_two_keys(FakeAdmin& admin, std::string_view key) {
  using dht::base::key_fingerprint;
  admin.intents().set(
      admin.id(),
      {{.transaction = 1,
        .partition = 3,
        .home = 4,
        .age_ms = 9000,
        .key_count = 1,
        .keys = {key_fingerprint("older")}},
       {.transaction = 2, .partition = 7, .home = 9, .age_ms = 5000, .key_count = 1, .keys = {key_fingerprint(key)}}},
      {});
}

constexpr std::string_view kSecondIntent =
    "is locked. The intent of transaction 0000000000000002 has locked 1 key of partition 7 for 5 s. It waits for its "
    "home, partition 9, whose primary is \"this\".";

TEST_CASE_FIXTURE(ServiceOver<HeldTable>, "the error of a command on one slot names the intent in that slot") {
  lock_two_keys(admin, "a");
  wire.ask("GET a");
  table.gets.at(0).handler(dht::Errc::not_applied, {});
  const std::string locked = wire.receive();
  CHECK(locked.starts_with("-TRYAGAIN "));
  CHECK_MESSAGE(locked.contains(kSecondIntent), locked);
  wire.ask("GET b");
  table.gets.at(1).handler(dht::Errc::not_applied, {});
  CHECK(wire.receive() ==
        "-TRYAGAIN the command was not carried out: no primary took it in time. GET /dht/status on the HTTP port "
        "tells why.\r\n");
}

TEST_CASE_FIXTURE(ServiceOver<dht::testing::FakeTable>, "the error of a transaction names the intent of its key") {
  raise_protocol(admin);
  std::string stored_key = "b";
  SUBCASE("in database 0") {}
  SUBCASE("in another database") {
    wire.ask("SELECT 3\nSET c 1");
    stored_key = dht::RedisDatabase(3).prefix() + "b";
  }
  lock_two_keys(admin, stored_key);
  for (const char* commands : {"MSET a 1 b 2", "MULTI\nINCR a\nINCR b\nEXEC"}) {
    table.fail_next(dht::Errc::not_applied);
    const std::string reply = wire.ask(commands);
    CHECK_MESSAGE(reply.contains(kSecondIntent), reply);
  }
  table.fail_next(dht::Errc::outcome_unknown);
  CHECK(wire.ask("MSET a 1 b 2").starts_with("-OUTCOMEUNKNOWN "));
}

TEST_CASE_FIXTURE(ServiceOver<dht::testing::FakeTable>, "an error without keys hints at the oldest intent") {
  lock_two_keys(admin, "b");
  table.fail_next(dht::Errc::not_applied);
  const std::string reply = wire.ask("KEYS *");
  CHECK(reply.contains("It may have waited for a locked key"));
  CHECK(reply.contains("transaction 0000000000000001"));
}

}  // namespace
}  // namespace dhtd::testing::lock_replies_test
