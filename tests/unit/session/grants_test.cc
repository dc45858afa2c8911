// ReadGrants. Node 1 is the primary of partition 0, and node 2 its backup.
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>

#include <doctest/doctest.h>

#include "session_bench.h"
#include "wire/message_type.h"

namespace dht::testing::grants {
namespace {

using namespace std::chrono_literals;
using cluster::MapChange;

struct GrantedBackup {
  GrantedBackup() {
    one.deliver_to(two);
    one.put(key);
    one.deliver_to(two);
    CHECK_FALSE(reads());
    renew();
  }

  void renew() {
    two.session.read_grants().run(two.scheduler.now());
    one.deliver_to(two);
  }
  void pass(Duration time) {
    one.scheduler.run_for(time);
    two.scheduler.run_for(time);
  }
  bool reads() { return has_succeeded(two.get(key)); }
  std::uint64_t forwards(ForwardCause cause) { return two.metrics.forwarded_reads.at(static_cast<std::size_t>(cause)); }
  void remove_backup() {
    one.adopt([](MapChange& change) { change.remove_backup(0, NodeId{2}); });
  }

  SessionBench one{1, copied_map(2)};
  SessionBench two{2, copied_map(2)};
  std::string key = one.key_in(0);
};

TEST_CASE_FIXTURE(GrantedBackup, "ReadGrants: the first read asks and the next one is local") {
  CHECK(forwards(ForwardCause::no_grant) == 1);
  CHECK(reads());
  CHECK(two.metrics.backup_reads == 1);
  two.put(key);
  CHECK_FALSE(reads());
  CHECK(forwards(ForwardCause::write_in_flight) == 1);
}

TEST_CASE_FIXTURE(GrantedBackup, "ReadGrants: a read needs the leases of both nodes") {
  two.membership.holds_lease = false;
  CHECK_FALSE(reads());
  two.membership.holds_lease = true;
  pass(125ms);
  one.membership.lease_end = one.scheduler.now() + 100ms;
  renew();
  pass(89ms);
  CHECK(reads());
  pass(11ms);
  CHECK_FALSE(reads());
}

TEST_CASE_FIXTURE(GrantedBackup, "ReadGrants: an expired entry is left to the primary") {
  one.put(key, "v", {.ttl = 200ms});
  one.deliver_to(two);
  pass(125ms);
  renew();
  CHECK(reads());
  pass(100ms);
  CHECK_FALSE(reads());
  CHECK(forwards(ForwardCause::expired) == 1);
}

TEST_CASE_FIXTURE(GrantedBackup, "ReadGrants: a recall ends with its return or with the grant") {
  remove_backup();
  const auto put = one.put(key);
  CHECK_FALSE(put->has_value());
  SUBCASE("returned") { one.deliver_to(two); }
  SUBCASE("lost") {
    CHECK(one.session.read_grants().run(one.scheduler.now()) == one.scheduler.now() + 250ms);
    pass(250ms);
    CHECK_FALSE(one.session.read_grants().run(one.scheduler.now()));
  }
  CHECK(has_succeeded(put));
  CHECK_FALSE(reads());
}

TEST_CASE_FIXTURE(GrantedBackup, "ReadGrants: the return of another grant ends no recall") {
  remove_backup();
  const auto put = one.put(key);
  wire::ReadGrantMessage other =
      wire::decode_read_grant_message(one.transport.sent.back().payload).value_or(wire::ReadGrantMessage{});
  --other.ask_number;
  one.session.on_reply({.cluster = one.session.cluster(), .node = two.self}, Lane::replication,
                       {static_cast<std::uint16_t>(wire::MessageType::read_grant_return), encode(other)});
  CHECK_FALSE(put->has_value());
}

TEST_CASE_FIXTURE(GrantedBackup, "ReadGrants: another process of the backup cannot return its grant") {
  remove_backup();
  const auto put = one.put(key);
  SessionBench twin{2, copied_map(2)};
  one.deliver_to(twin);
  CHECK_FALSE(put->has_value());
}

TEST_CASE_FIXTURE(GrantedBackup, "ReadGrants: a backup that acknowledges nothing gets no new grant") {
  one.put(one.key_in(0));
  one.transport.sent.clear();
  one.tick_after(0ms);
  pass(260ms);
  renew();
  CHECK_FALSE(reads());
}

TEST_CASE_FIXTURE(GrantedBackup, "ReadGrants: a malformed frame closes its connection") {
  const wire::ReadGrantMessage unknown{.items = {{{.partition = 4}}}};
  for (const std::string& payload : {std::string(), encode(unknown), encode(wire::ReadGrantMessage{}) + "\x01"}) {
    two.session.on_request({1, one.self, one.session.cluster(), Lane::replication},
                           {static_cast<std::uint16_t>(wire::MessageType::read_grant), payload});
  }
  CHECK(two.transport.closed_links == 3);
}

}  // namespace
}  // namespace dht::testing::grants
