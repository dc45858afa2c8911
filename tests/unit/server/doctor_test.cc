// The rules of `dht doctor`, the notices about certificates, and the expiry of an authority.
#include "doctor/doctor.h"

#include <random>
#include <utility>

#include <doctest/doctest.h>
#include <fmt/format.h>

#include <dht/gnutls.h>
#include <dht/testing/manual_scheduler.h>

#include "access/authority_expiry.h"
#include "doctor/cluster_health.h"
#include "doctor/fault_tolerance.h"
#include "doctor/heavy_collections.h"
#include "support/fake_admin.h"

namespace dhtd::doctor {
namespace {

using std::chrono::days;
constexpr std::chrono::sys_seconds kToday = std::chrono::sys_days(std::chrono::year(2030) / 3 / 1);

struct SafeCluster {
  SafeCluster() {
    for (const char* name : {"a", "b", "c"}) {
      const dht::NodeId id{facts.size() + 1};
      nodes.push_back({id, name, {name, 1}, dht::NodeState::active, true});
      map->voters.push_back(id);
      facts.push_back({.id = id,
                       .expiries = {kToday + days(14), kToday + days(14)},
                       .requires_tls = true,
                       .refuses_after_leave = true,
                       .scrub_age_ms = 2000,
                       .scrub_interval_ms = 1000,
                       .tokens_digest = "same",
                       .options = {{"--lua", ""}}});
    }
    map->nodes = nodes;
    map->partitions =
        std::vector<dht::PartitionRecord>{{.primary = nodes[0].id, .backups = {nodes[1].id, nodes[2].id}}};
    map->copies = {.replicas = 3, .minimum = 2};
  }

  Report report() {
    map->nodes = nodes;
    std::vector<dht::base::MemberAnswer> answers;
    for (std::size_t i = 0; i < facts.size(); ++i)
      answers.push_back({nodes[i].name, encode_message({Message::Kind::answer, facts[i]})});
    return examine(status, answers, kToday);
  }

  std::vector<dht::NodeRecord> nodes;
  std::vector<MemberFacts> facts;
  std::shared_ptr<dht::ClusterMap> map = std::make_shared<dht::ClusterMap>();
  dht::NodeStatus status{.name = "a", .id = dht::NodeId{1}, .map = map, .ready = true, .holds_lease = true};
};

TEST_CASE("a partition is too heavy if it clearly outweighs the even share of a member") {
  constexpr std::uint64_t kMib = 1 << 20;
  SafeCluster cluster;
  const auto count_heavy = [&](std::uint32_t replicas, std::uint64_t partition_bytes) {
    cluster.map->copies.replicas = replicas;
    const dht::ClusterStatistics statistics{.members = {{.statistics = {.bytes = 90 * kMib}}},
                                            .largest = {{.partition = 0, .bytes = partition_bytes}}};
    return find_imbalance(*cluster.map, statistics).heavy.size();
  };
  CHECK(count_heavy(1, 33 * kMib) == 0);
  CHECK(count_heavy(1, 35 * kMib) == 1);
  CHECK(count_heavy(2, 63 * kMib) == 0);
  CHECK(count_heavy(2, 65 * kMib) == 1);
  CHECK(count_heavy(3, 95 * kMib) == 0);
}

void check_finding(const std::string& kind, const std::string& words, void (*change)(SafeCluster&)) {
  CAPTURE(kind);
  SafeCluster cluster;
  change(cluster);
  const Findings findings = cluster.report().findings;
  REQUIRE(findings.size() == 1);
  CHECK(std::string(findings[0].kind) == kind);
  CHECK_MESSAGE(findings[0].message.find(words) != std::string::npos, findings[0].message);
}

TEST_CASE("the doctor has one finding for each risk, and none for a safe cluster") {
  CHECK(SafeCluster().report().is_safe());
  const std::string b = "\"b\"";
  check_finding("in_memory", b, [](auto& c) { c.nodes[1].is_durable = false; });
  check_finding("one_copy", "--replicas 3 --min 2", [](auto& c) { c.map->copies.minimum = 1; });
  check_finding("zone_loss", "All copies are in zone \"a\"", [](auto& c) { c.nodes[1].zone = c.nodes[2].zone = "a"; });
  check_finding("no_sync", b, [](auto& c) { c.facts[1].skips_syncs = true; });
  check_finding("serves_after_leave", b, [](auto& c) { c.facts[1].refuses_after_leave = false; });
  check_finding("no_tokens", b, [](auto& c) { c.facts[1].tokens_digest.clear(); });
  check_finding("no_tls", b, [](auto& c) { c.facts[1].requires_tls = false; });
  check_finding("credentials_refused", b, [](auto& c) { c.facts[1].has_refused_file = true; });
  check_finding("old_scrub", b, [](auto& c) { c.facts[1].scrub_age_ms = 2002; });
  check_finding("old_scrub", "on \"b\",", [](auto& c) {
    c.facts[0].scrub_interval_ms = c.facts[1].scrub_interval_ms = 0;
    c.facts[1].scrub_age_ms = 15 * 86'400'000ULL;
  });
  check_finding("no_seeds", b, [](auto& c) { c.facts[1].lacks_seeds = true; });
  check_finding("low_memory_limit", b, [](auto& c) { c.facts[1].lacks_memory = true; });
  check_finding("refused_scripts", "--lua", [](auto& c) { c.facts[1].refused_calls.has_scripts = true; });
  check_finding("refused_commands", R"(on "a" and "b" within the last 15 minutes: "lpush" and "xadd". )", [](auto& c) {
    c.facts[0].refused_calls.commands = {"xadd"};
    c.facts[1].refused_calls.commands = {"lpush"};
  });
  check_finding("refused_commands", "minutes: the log names them. ", [](auto& c) {
    c.facts[1].refused_calls.commands = {"\x1b[2J", std::string(1000, 'a')};
  });
  check_finding("few_partitions", "only 8 partitions for 3 members", [](auto& c) { c.map->settings.partitions = 8; });
  check_finding("few_partitions", "run 'dht export', bootstrap a new cluster with --partitions 128 or more",
                [](auto& c) { c.map->settings.partitions = 1; });
  check_finding("no_member_file", b, [](auto& c) { c.facts[1].lacks_member_file = true; });
  check_finding("same_name", R"("b:1" and "c:1")", [](auto& c) { c.nodes[2].name = "b"; });
  check_finding("certificate_refused", R"("b" refuses)", [](auto& c) {
    c.facts[1].refusals = {{"a", "x"}, {"c", "x"}};
  });
  check_finding("certificate_refused", R"(of "b" is refused by "a": x, y)",
                [](auto& c) { c.facts[0].refusals["b"] = "x, y"; });
  check_finding("tokens_differ", "on \"b\" differ", [](auto& c) { c.facts[1].tokens_digest = "other"; });
  check_finding("operate_with_prefix", "shop", [](auto& c) { c.facts[1].operators_with_prefix = "shop"; });
  check_finding("options_differ", R"(not set on "a" and "c"; set on "b")", [](auto& c) {
    c.facts[1].options = {{"--lua", "set"}, {"--of-a-later-release", "1"}};
  });
  check_finding("certificate_expiring", "authority of \"b\" expires on 2030-03-14 00:00 UTC",
                [](auto& c) { c.facts[1].expiries.authority = kToday + days(13); });
  check_finding("certificate_expired", b, [](auto& c) { c.facts[1].expiries.certificate = kToday; });
  check_finding("wrong_clock", b, [](auto& c) {
    c.status.warnings.push_back({dht::Warning::Kind::wrong_clock, c.nodes[1].id});
  });
  check_finding("no_room_for_member_loss", b, [](auto& c) {
    c.status.warnings.push_back({dht::Warning::Kind::no_room_for_member_loss, c.nodes[1].id});
  });
  check_finding("copy_fault", b, [](auto& c) { c.status.copy_faults.emplace_back().node = c.nodes[1].id; });
  check_finding("symptom", "b: sync", [](auto& c) { c.status.symptoms.emplace_back().node = c.nodes[1].id; });
  check_finding("missing_copies", "7 partitions", [](auto& c) { c.status.under_replicated = 7; });
}

TEST_CASE_FIXTURE(SafeCluster, "the fault tolerance counts voters, copies, the minimum and zones") {
  for (const dht::NodeRecord& node : nodes)
    status.members.push_back({.id = node.id, .zone = node.name, .lease = true});
  const auto figures = [this] {
    const FaultTolerance left = fault_tolerance(status).value_or(FaultTolerance());
    return fmt::format("{} = min({}, {}, {}), {} zones{}", left.members, left.by_voters, left.by_copies,
                       left.by_minimum, left.zones, left.is_exhausted ? ", warning" : "");
  };
  CHECK(figures() == "1 = min(1, 2, 1), 1 zones");
  status.members[1].zone = "a";
  CHECK(figures() == "1 = min(1, 2, 1), 0 zones, warning");
  status.members[2].zone = "a";
  CHECK(figures() == "1 = min(1, 2, 1), 0 zones");
  map->partitions.edit(0).backups.pop_back();
  CHECK(figures() == "0 = min(1, 1, 0), 0 zones, warning");
  map->copies.minimum = 1;
  status.members[2].lease = false;
  CHECK(figures() == "0 = min(0, 1, 1), 0 zones, warning");
  map->copies.replicas = 1;
  CHECK(figures() == "0 = min(0, 1, 1), 0 zones");
}

TEST_CASE_FIXTURE(SafeCluster, "what the doctor could not check is not safe") {
  const Report partial = examine(status, {{"b", "{}"}, {"c", "", "is down"}}, kToday);
  CHECK(partial.not_checked == std::vector<std::string>{"\"b\" sent no report.", "\"c\" is down."});
  CHECK(partial.checked.empty());
  CHECK_FALSE(partial.is_safe());
  status.ready = false;
  CHECK_FALSE(report().is_safe());
}

TEST_CASE_FIXTURE(SafeCluster, "a changed message of a doctor is refused, or survives a round trip") {
  facts[0].refused_calls = {.has_scripts = true, .commands = {"lpush"}, .has_other_commands = true};
  facts[0].old_intents = {{.transaction = 1, .partition = 2, .home = 3, .age_ms = 4, .key_count = 5, .keys = {6, 7}}};
  const Message original{Message::Kind::answer, facts[0]};
  CHECK(decode_message(encode_message(original)) == original);
  std::mt19937 random(1);
  for (int round = 0; round < 1000; ++round) {
    std::string bytes = encode_message(original);
    const std::size_t at = random() % bytes.size();
    bytes[at] = static_cast<char>(random());
    if (round % 2 == 0) bytes.resize(random() % bytes.size());
    if (const auto message = decode_message(bytes)) REQUIRE(decode_message(encode_message(*message)) == message);
  }
}

struct RecordedQueries final : dht::base::MemberCalls {
  void ask(dht::ClusterMapPtr, std::string question, std::optional<std::string>,
           dht::base::MemberAnswersHandler) override {
    sent.push_back(std::move(question));
  }
  void call(dht::ClusterMapPtr, dht::NodeId, std::string, dht::Function<bool()>, CallHandler) override {
    FAIL("unexpected");
  }
  std::vector<std::string> sent;
};

TEST_CASE_FIXTURE(SafeCluster,
                  "a doctor announces only a certificate that is about to expire, and forgets old notices") {
  dhtd::testing::FakeAdmin admin;
  admin.node_status = status;
  RecordedQueries queries;
  dht::testing::ManualScheduler scheduler;
  int lines = 0;
  Doctor doctor(
      {admin, queries, scheduler, {}, [] { return kToday; }, [&](dht::LogLevel, std::string_view) { ++lines; }});
  const auto tick_after = [&](dht::Duration pause, int days_left) {
    scheduler.run_for(pause);
    doctor.tick(status, {.expiries = {.certificate = kToday + days(days_left)}});
    return queries.sent.size();
  };
  const std::chrono::seconds moment(1);
  CHECK(tick_after(moment, 100) == 0);
  CHECK(tick_after(moment, 1) == 1);
  CHECK(tick_after(moment, 1) == 1);
  CHECK(tick_after(Doctor::kNoticeInterval, 1) == 2);
  CHECK(lines == 1);
  CHECK(tick_after(Doctor::kLogInterval, 1) == 3);
  CHECK(lines == 2);
  CHECK(tick_after(moment, 100) == 4);
  CHECK(tick_after(Doctor::kLogInterval, 100) == 4);

  for (const dht::NodeId sender : {status.id, nodes[1].id, dht::NodeId{99}})
    doctor.answer(encode_message({Message::Kind::notice, {sender, {kToday}}}), [](const std::string&) {});
  tick_after(moment, 100);
  CHECK(doctor.observations().certificates.at(0).members == std::vector<std::string>{"b"});
  tick_after(Doctor::kNoticeLifetime, 100);
  CHECK(doctor.observations().certificates.empty());
}

/// Gives the notices of "b" to "a".
struct TwoDoctors : SafeCluster {
  TwoDoctors() {
    admin_a.node_status = status;
    admin_b.node_status = status;
    admin_b.node_status.name = "b";
    admin_b.node_status.id = nodes[1].id;
    map->partitions.edit(0).primary = nodes[1].id;
  }
  /// Returns the number of notices.
  std::size_t tick_after(dht::Duration pause, const MemberFacts& facts_of_b) {
    scheduler.run_for(pause);
    b.tick(admin_b.node_status, facts_of_b);
    const std::vector<std::string> notices = std::exchange(queries.sent, {});
    for (const std::string& notice : notices)
      a.answer(notice, [](const std::string&) {});
    scheduler.run_for(std::chrono::milliseconds(1));
    a.tick(status, {});
    return notices.size();
  }
  Doctor::Parts parts_of(dhtd::testing::FakeAdmin& admin) {
    return {admin, queries,         scheduler, {}, [] { return kToday; }, [](dht::LogLevel, std::string_view) {},
            {},    &admin.intents()};
  }

  dhtd::testing::FakeAdmin admin_a;
  dhtd::testing::FakeAdmin admin_b;
  RecordedQueries queries;
  dht::testing::ManualScheduler scheduler;
  Doctor a{parts_of(admin_a)};
  Doctor b{parts_of(admin_b)};
};

TEST_CASE_FIXTURE(TwoDoctors, "all members warn of the refused scripts of one, until they end") {
  const MemberFacts refusing{.refused_calls = {.has_scripts = true}};
  CHECK(tick_after({}, refusing) == 1);
  CHECK(tick_after({}, refusing) == 0);
  CHECK(tick_after(Doctor::kNoticeLifetime, refusing) == 1);
  CHECK(a.observations().refused_calls.at(0).members == std::vector<std::string>{"b"});
  CHECK(assess_health(status, {}, a.observations()).risks ==
        std::vector<std::string>{"clients send scripts that are refused"});
  CHECK(tick_after({}, {}) == 1);
  CHECK(a.observations().refused_calls.empty());
  CHECK(tick_after(Doctor::kNoticeInterval, {}) == 0);
}

TEST_CASE_FIXTURE(TwoDoctors, "all members know an old intent, until it ends or its primary is silent") {
  const MemberFacts locking{.old_intents = {{.transaction = 5, .keys = {dht::base::key_fingerprint("k")}}}};
  CHECK(tick_after({}, locking) == 1);
  CHECK(admin_b.intents().of_key("k", *map));
  CHECK(tick_after(Doctor::kIntentLifetime, locking) == 1);
  CHECK(admin_a.intents().of_key("k", *map).value().transaction == 5);
  CHECK(tick_after({}, {}) == 1);
  CHECK(admin_a.intents().empty());
  CHECK(tick_after({}, {}) == 0);

  tick_after({}, locking);
  scheduler.run_for(Doctor::kIntentLifetime);
  a.tick(status, {});
  CHECK(admin_a.intents().empty());
}

TEST_CASE_FIXTURE(SafeCluster, "a new member learns of a possible loss at once") {
  dhtd::testing::FakeAdmin admin;
  admin.node_status = status;
  RecordedQueries queries;
  dht::testing::ManualScheduler scheduler;
  Doctor doctor({admin, queries, scheduler, {}, [] { return kToday; }, [](dht::LogLevel, std::string_view) {}});
  doctor.answer(encode_message({Message::Kind::notice, {.id = nodes[1].id, .possible_loss = "lost"}}),
                [](const std::string&) {});
  scheduler.run_for(std::chrono::milliseconds(1));
  CHECK(doctor.observations().possible_loss == "\"b\" reports: lost");

  status.possible_loss = "lost";
  const auto tick_after = [&](dht::Duration pause) {
    scheduler.run_for(pause);
    doctor.tick(status, {});
    return queries.sent.size();
  };
  CHECK(tick_after({}) == 1);
  CHECK(tick_after(Doctor::kNewMemberTime) == 1);
  auto grown = std::make_shared<dht::ClusterMap>(*status.map);
  grown->nodes.push_back({.id = dht::NodeId{9}, .name = "d", .state = dht::NodeState::active});
  admin.node_status.map = grown;
  CHECK(tick_after(std::chrono::milliseconds(500)) == 2);
  CHECK(tick_after(std::chrono::milliseconds(500)) == 3);
}

TEST_CASE_FIXTURE(SafeCluster, "a removal is advised only when a member has been down for some minutes") {
  dhtd::testing::FakeAdmin admin;
  admin.node_status = status;
  RecordedQueries queries;
  dht::testing::ManualScheduler scheduler;
  Doctor doctor({admin, queries, scheduler, {}, [] { return kToday; }, [](dht::LogLevel, std::string_view) {}});
  const auto may_advise_after = [&](dht::Duration pause) {
    scheduler.run_for(pause);
    doctor.tick(status, {});
    return doctor.observations().may_advise_removal;
  };
  CHECK_FALSE(may_advise_after({}));
  CHECK_FALSE(may_advise_after(Doctor::kTimeToReturn));
  for (const std::size_t crashed : {1U, 2U}) {
    auto next = std::make_shared<dht::ClusterMap>(*admin.node_status.map);
    next->nodes.edit(crashed).state = dht::NodeState::leaving;
    admin.node_status.map = std::make_shared<dht::ClusterMap>(*next);
    may_advise_after({});
    may_advise_after(Doctor::kTimeToReturn);
    next->nodes.edit(crashed).state = dht::NodeState::down;
    admin.node_status.map = next;
    CHECK_FALSE(may_advise_after({}));
    CHECK_FALSE(may_advise_after(Doctor::kTimeToReturn - std::chrono::seconds(1)));
    CHECK(may_advise_after(std::chrono::seconds(1)));
  }
}

TEST_CASE("only the authority that has signed a certificate counts for its expiry") {
  const auto early = dht::issue_certificate(dht::make_authority(days(5)), {"a"}, days(1));
  const auto late = dht::issue_certificate(dht::make_authority(days(50)), {"a"}, days(1));
  const std::string both = early.authorities + late.authorities;
  const auto gap = access::find_authority_expiry(late.certificate, both).value() -
                   access::find_authority_expiry(early.certificate, both).value();
  CHECK(std::chrono::round<days>(gap).count() == 45);
  CHECK_FALSE(access::find_authority_expiry(early.certificate, late.authorities).has_value());
  CHECK_FALSE(access::find_authority_expiry(early.certificate, "").has_value());
}

}  // namespace
}  // namespace dhtd::doctor
