// Symptoms, warnings and outages in `/dht/status`, `/readyz`, `/dht/safe-to-stop`, `/metrics` and error messages.
#include <chrono>
#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <string_view>

#include <doctest/doctest.h>
#include <nlohmann/json.hpp>

#include "admin/status_cache.h"
#include "doctor/cluster_health.h"
#include "metrics/metrics_page.h"
#include "routes/cluster/status_json.h"
#include "support/server_double.h"

namespace dhtd::testing {
namespace {

using SymptomKind = dht::Symptom::Kind;

constexpr dht::NodeId kMemberA{1};
constexpr dht::NodeId kMemberB{2};
constexpr dht::NodeId kMemberC{3};

/// The server of "a", in a healthy cluster of three voters. "a" is the primary of all partitions, and "b" the backup.
struct ThreeMembers : ServerDouble {
  ThreeMembers() {
    map.nodes = {{kMemberA, "a", {"a", 1}, dht::NodeState::active, true},
                 {kMemberB, "b", {"b", 1}, dht::NodeState::active, true},
                 {kMemberC, "c", {"c", 1}, dht::NodeState::active, true}};
    map.voters = {kMemberA, kMemberB, kMemberC};
    place_partitions({.primary = kMemberA, .backups = {kMemberB}});
    status.holds_lease = true;
    status.has_leader = true;
  }

  void place_partitions(const dht::PartitionRecord& record) {
    for (std::uint32_t partition = 0; partition < map.settings.partitions; ++partition)
      map.partitions.edit(partition) = record;
  }
  void mark_down(dht::NodeId member) { map.nodes.edit(map.index_of(member)).state = dht::NodeState::down; }
  /// The leader lists all members, and has reports only from `reporters`.
  void report_from(const std::set<dht::NodeId>& reporters) {
    dht::ClusterStatistics statistics;
    for (const dht::NodeRecord& node : map.nodes)
      statistics.members.push_back({.node = node.id, .usage = {.uptime_ms = reporters.contains(node.id) ? 1U : 0U}});
    admin.statistics = std::make_shared<dht::ClusterStatistics>(statistics);
  }
  void lose_lease() {
    status.ready = false;
    status.holds_lease = false;
  }
  void exclude_self() {
    status.symptoms = {{SymptomKind::broken_link, kMemberC, kMemberA}, {SymptomKind::excluded, kMemberA, kMemberC}};
    place_partitions({.primary = kMemberB, .backups = {kMemberC}});
    mark_down(kMemberA);
    lose_lease();
  }

  /// Derives the status from `map`, as a node does, and returns the body of the answer.
  std::string fetch(const std::string& path) {
    status.map = std::make_shared<const dht::ClusterMap>(map);
    status.members.clear();
    for (const dht::NodeRecord& node : map.nodes) {
      const bool has_lease = status.holds_lease && node.state != dht::NodeState::down && node.id != silent;
      status.members.push_back(
          {.id = node.id, .name = node.name, .zone = node.name, .state = node.state, .lease = has_lease});
    }
    return body_of(exchange(http_request("GET " + path)));
  }
  nlohmann::json fetch_status() { return nlohmann::json::parse(fetch("/dht/status")); }
  std::string stop_verdict() {
    const std::string body = fetch("/dht/safe-to-stop");
    return body == "safe\n" ? "safe" : nlohmann::json::parse(body).at("message").get<std::string>();
  }
  std::string refusal(const std::string& path = "/kv/key") {
    table.fail_next(dht::Errc::not_applied);
    return nlohmann::json::parse(fetch(path)).at("message");
  }
  std::string metrics_text() {
    const dht::DurationHistogram syncs;
    return metrics::metrics_page(
        {"1", status, counters, syncs, syncs, shared.audit, {}, {}, 0, 0, 0, 0, 0, 0, 0, 0, {}, {}, false, {}, 0, {}});
  }

  dht::NodeStatus& status = admin.node_status;
  dht::ClusterMap map = *status.map;
  dht::NodeMetrics counters;
  dht::NodeId silent{};  ///< active, but without a lease
};

TEST_CASE_FIXTURE(ThreeMembers, "the status lists symptoms with the names of the members") {
  status.symptoms = {{SymptomKind::slow_disk, kMemberB, {}, 3200}, {SymptomKind::broken_link, kMemberC, kMemberA, 700}};
  CHECK(fetch_status().at("symptoms") == nlohmann::json::parse(R"([
    {"kind": "slow_disk", "node": "b", "duration_ms": 3200, "message": "b: sync pending for 3.2 s"},
    {"kind": "broken_link", "node": "c", "peer": "a", "duration_ms": 700, "message": "c cannot reach a"}])"));
  CHECK_FALSE(fetch_status().contains("refusal_cause"));
  CHECK(fetch("/readyz") == "ready\n");
}

TEST_CASE_FIXTURE(ThreeMembers, "each symptom of another member rules out a safe stop, and is the reason") {
  REQUIRE(stop_verdict() == "safe");
  for (int number = 0; number <= static_cast<int>(dht::Symptom::kLastKind); ++number) {
    const dht::Symptom symptom{static_cast<SymptomKind>(number), kMemberB, kMemberC, 2000};
    status.symptoms = {{SymptomKind::slow_disk, kMemberA}, symptom};
    CHECK(contains(stop_verdict(), dht::describe(symptom, map)));
  }
  status.symptoms = {{SymptomKind::excluded, kMemberC, kMemberA}};
  CHECK(contains(stop_verdict(), "c excluded: cannot reach a"));
}

TEST_CASE_FIXTURE(ThreeMembers, "the sick member is safe to stop unless the others need its copies or its vote") {
  status.symptoms = {{SymptomKind::slow_disk, kMemberA, {}, 3200}};
  SUBCASE("with a lease") {}
  SUBCASE("excluded") { exclude_self(); }
  REQUIRE(stop_verdict() == "safe");
  const dht::ClusterMap safe_map = map;

  map.partitions.edit(5) = {.primary = kMemberA};
  CHECK(contains(stop_verdict(), "Only this node has a copy of 1 partitions"));
  map = safe_map;
  mark_down(kMemberB);
  CHECK(contains(stop_verdict(), "\"b\" is down"));
  map = safe_map;
  map.next_voters = {kMemberA, kMemberB};
  CHECK(contains(stop_verdict(), "no majority without this node"));
  map = safe_map;
  map.voters = {kMemberA, kMemberB};
  CHECK(contains(stop_verdict(), "no majority without this node"));
  map.voters = {kMemberB};
  CHECK(stop_verdict() == "safe");
}

TEST_CASE_FIXTURE(ThreeMembers, "a sick member whose map may be stale is not safe to stop") {
  exclude_self();
  SUBCASE("no leader answers") { status.has_leader = false; }
  SUBCASE("not marked down") { map.nodes.edit(0).state = dht::NodeState::active; }
  CHECK(contains(stop_verdict(), "cannot tell"));
}

TEST_CASE_FIXTURE(ThreeMembers, "a member that is not ready names the same cause everywhere") {
  std::string cause;
  lose_lease();
  SUBCASE("excluded") {
    exclude_self();
    cause = "a excluded: cannot reach c.";
  }
  SUBCASE("slow disk") {
    status.symptoms = {{SymptomKind::slow_disk, kMemberB, {}, 1500}, {SymptomKind::slow_disk, kMemberA, {}, 3200}};
    status.has_leader = false;
    cause = "a: sync pending for 3.2 s. No leader answers this node.";
  }
  SUBCASE("outage") {
    cause = status.outage = "Two clusters serve.";
    CHECK(fetch_status().at("outage") == cause);
  }
  const std::string in_status = fetch_status().at("refusal_cause");
  for (const std::string& text : {fetch("/readyz"), refusal(), refusal("/kv"), in_status}) {
    CAPTURE(text);
    CHECK(contains(text, cause));
    CHECK_FALSE(contains(text, "voters"));
  }
  CHECK_FALSE(contains(fetch("/dht/status"), "majority of the voters"));
}

TEST_CASE_FIXTURE(ThreeMembers, "links to crashed voters do not hide that the majority is lost") {
  lose_lease();
  status.has_leader = false;
  status.symptoms = {{SymptomKind::broken_link, kMemberA, kMemberB}, {SymptomKind::broken_link, kMemberA, kMemberC}};
  const nlohmann::json answer = fetch_status();
  const std::string outage = answer.at("outage");
  CHECK(contains(outage, "2 of these voters: a, b, c. Start the missing voters"));
  CHECK(answer.at("refusal_cause") == outage);
  CHECK(answer.at("health").at("faults").at(0).at("message") == outage);
  CHECK(contains(fetch("/readyz"), "Start the missing voters"));
  CHECK(stop_verdict() != "safe");
}

TEST_CASE_FIXTURE(ThreeMembers, "the health lists the worst fault first") {
  report_from({kMemberA, kMemberB, kMemberC});
  const auto worst = [&] {
    const nlohmann::json health = fetch_status().at("health");
    return health.value("level", "") + " " + health.at("faults").at(0).value("kind", "");
  };
  CHECK(fetch_status().at("health").at("level") == "good");
  CHECK(fetch_status().at("health").at("faults").empty());
  status.other_cluster = "Another cluster answers.";
  CHECK(worst() == "warning two_clusters");
  admin.statistics = std::make_shared<dht::ClusterStatistics>();
  CHECK(worst() == "warning leader_silent");
  status.moving = 1;
  CHECK(worst() == "warning rebalancing");
  status.under_replicated = 1;
  CHECK(worst() == "warning copies_missing");
  silent = kMemberB;
  CHECK(worst() == "warning member_silent");
  silent = {};
  mark_down(kMemberC);
  CHECK(worst() == "warning member_down");
  status.symptoms = {{SymptomKind::slow_disk, kMemberB}};
  CHECK(worst() == "warning slow_disk");
  status.unserved = 1;
  CHECK(worst() == "bad partitions_unserved");
  status.copy_faults = {{.kind = dht::CopyFault::Kind::different, .node = kMemberB}};
  CHECK(worst() == "bad partitions_unserved");
  status.copy_faults = {{.kind = dht::CopyFault::Kind::suspect, .node = kMemberB}};
  CHECK(worst() == "bad suspect_copies");
  status.copy_faults = {{.node = kMemberB}};
  CHECK(worst() == "bad damaged_file");
  lose_lease();
  CHECK(worst() == "bad damaged_file");
  status.has_leader = false;
  CHECK(worst() == "bad no_majority");
  status.outage = "Two clusters serve.";
  CHECK(worst() == "bad requests_refused");
}

TEST_CASE_FIXTURE(ThreeMembers, "a member that has not reported to a new leader is silent, and not empty") {
  report_from({kMemberB});
  const nlohmann::json answer = fetch_status();
  CHECK(answer.at("health").at("faults").size() == 1);
  CHECK(answer.at("health").at("faults").at(0).at("message") == R"("c" does not answer.)");
  CHECK(answer.at("members").at(0).at("lease") == true);
  CHECK(answer.at("members").at(2).at("lease") == false);
}

TEST_CASE_FIXTURE(ThreeMembers, "a certain loss is in the headline, also if another member reports it") {
  report_from({kMemberA, kMemberB, kMemberC});
  status.possible_loss = "Later writes may be lost.";
  CHECK(fetch_status().at("health").at("risks").empty());
  status.possible_loss.clear();
  const doctor::Health health =
      doctor::assess_health(status, *admin.statistics, {.possible_loss = R"("b" reports: Entries were lost: all.)"});
  CHECK(health.faults.empty());
  CHECK(health.risks.at(0) == "entries were lost");
  CHECK(health.level == "warning");
}

TEST_CASE_FIXTURE(ThreeMembers, "the health advises a removal only after the member has had time to return") {
  mark_down(kMemberC);
  CHECK(fetch_status().at("members").at(2).at("waits_for") == "a restart");
  const auto advice = [&](bool is_late) {
    return doctor::assess_health(status, {}, {.may_advise_removal = is_late}).advice;
  };
  CHECK(advice(false).at(0) == R"(Start "c", or check the network.)");
  CHECK(contains(advice(true).at(0), "dht forget"));
  status.symptoms = {{SymptomKind::excluded, kMemberC}};
  CHECK(advice(true).empty());
}

TEST_CASE_FIXTURE(ThreeMembers, "an outage rules out a safe stop, and a possible loss does not") {
  status.possible_loss = "Later writes may be lost.";
  CHECK(fetch_status().at("possible_loss") == status.possible_loss);
  CHECK(stop_verdict() == "safe");
  status.outage = "Two clusters serve.";
  status.symptoms = {{SymptomKind::slow_disk, kMemberA}};
  CHECK(stop_verdict() == status.outage);
}

TEST_CASE_FIXTURE(ThreeMembers, "nobody is advised to forget an excluded member") {
  mark_down(kMemberC);
  place_partitions({.primary = kMemberC});
  const auto advises_forget = [&] { return contains(fetch("/dht/status") + stop_verdict() + refusal(), "forget"); };
  REQUIRE(advises_forget());
  status.symptoms = {{SymptomKind::excluded, kMemberC}};
  CHECK_FALSE(advises_forget());
  CHECK(contains(refusal(), "c excluded: its disk is slow"));
  const nlohmann::json member = fetch_status().at("members").at(2);
  CHECK(member.at("state") == "down");
  CHECK(member.at("excluded") == true);
  CHECK(member.at("waits_for") == "a faster disk");
}

TEST_CASE_FIXTURE(ThreeMembers, "the metrics count the symptoms of all members, and describe this member's own") {
  status.symptoms = {{SymptomKind::slow_disk, kMemberB, {}, 1500}, {SymptomKind::excluded, kMemberB, kMemberA}};
  CHECK(contains(metrics_text(), "\ndhtd_excluded 0\n"));
  CHECK(contains(metrics_text(), "\ndhtd_storage_sync_pending_seconds 0\n"));
  status.symptoms.push_back({SymptomKind::slow_disk, kMemberA, {}, 3200});
  status.symptoms.push_back({SymptomKind::excluded, kMemberA});
  CHECK(contains(metrics_text(), "\ndhtd_excluded 1\n"));
  CHECK(contains(metrics_text(), "\ndhtd_storage_sync_pending_seconds 3.2\n"));
  CHECK(contains(metrics_text(), R"(
dhtd_symptoms{kind="slow_disk"} 2
dhtd_symptoms{kind="broken_link"} 0
dhtd_symptoms{kind="small_frames_only"} 0
dhtd_symptoms{kind="stalled_copies"} 0
dhtd_symptoms{kind="excluded"} 2
)"));
}

TEST_CASE_FIXTURE(ThreeMembers, "the warning about a last copy offers no removal in the first minutes") {
  mark_down(kMemberB);
  status.warnings = {{dht::Warning::Kind::last_copy_down, kMemberB, 3}};
  status.map = std::make_shared<const dht::ClusterMap>(map);
  const auto message = [&](bool is_late) {
    const auto json = nlohmann::json::parse(dhtd::to_json(status, {}, {.may_advise_removal = is_late}));
    return json.at("warnings").at(0).at("message").get<std::string>();
  };
  CHECK(message(false) == "Start \"b\": it has the only current copy of some keys.");
  CHECK(contains(message(true), "'dht forget b' would make these partitions begin empty"));
}

TEST_CASE_FIXTURE(ThreeMembers, "the status names a blocking intent and its home, but no key") {
  map.partitions.edit(9).primary = kMemberC;
  status.oldest_intent = {
      .partition = 7, .home = 9, .age = std::chrono::seconds(5), .keys = 2, .first_key = "private-key"};
  status.warnings = {{.kind = dht::Warning::Kind::blocking_intent,
                      .node = kMemberA,
                      .count = 2,
                      .duration_ms = 5000,
                      .partition = 7,
                      .home = 9}};
  nlohmann::json warning = fetch_status().at("warnings").at(0);
  const auto message = warning.at("message").get<std::string>();
  CHECK(contains(message, R"(2 keys of partition 7 on "a" for 5 s)"));
  CHECK(contains(message, R"(partition 9, whose primary is "c")"));
  warning.erase("message");
  CHECK(warning == nlohmann::json::parse(R"({"kind": "blocking_intent", "node": "a", "count": 2, "missing_bytes": 0,
      "partition": 7, "home": 9, "home_primary": "c", "duration_ms": 5000})"));
  CHECK(fetch_status().at("health").at("level") == "bad");
  CHECK(contains(metrics_text(), "\ndhtd_warnings{kind=\"blocking_intent\"} 1\n"));
  CHECK(contains(metrics_text(), "\ndhtd_oldest_intent_age_seconds 5\n"));
  CHECK_FALSE(contains(fetch("/dht/status") + metrics_text(), "private-key"));
}

TEST_CASE_FIXTURE(ThreeMembers, "the metrics count transactions") {
  counters.transactions.commits = 1;
  counters.transactions.wounds = 2;
  counters.transactions.waits = 3;
  counters.transactions.grouped = 4;
  counters.transactions.snapshots = 5;
  counters.transactions.snapshot_conflicts = 6;
  for (const char* line : {"\ndhtd_transaction_commits_total 1\n", "\ndhtd_transaction_wounds_total 2\n",
                           "\ndhtd_transaction_waits_total 3\n", "\ndhtd_transactions_grouped_total 4\n",
                           "\ndhtd_snapshot_reads_total 5\n", "\ndhtd_snapshot_read_conflicts_total 6\n",
                           "\ndhtd_oldest_intent_age_seconds 0\n"})
    CHECK_MESSAGE(contains(metrics_text(), line), line);
}

TEST_CASE_FIXTURE(ThreeMembers, "a warning forbids no stop, but explains a missing copy") {
  status.warnings = {{dht::Warning::Kind::puts_refused, kMemberB},
                     {dht::Warning::Kind::no_room_for_copies, {}, 3, 2048}};
  CHECK(stop_verdict() == "safe");
  CHECK(fetch("/readyz") == "ready\n");
  CHECK(fetch_status().at("warnings").at(0).at("node") == "b");
  CHECK(contains(metrics_text(), "\ndhtd_warnings{kind=\"puts_refused\"} 1\n"));
  CHECK(contains(metrics_text(), "\ndhtd_partitions_waiting_for_room 3\n"));
  status.under_replicated = 3;
  SUBCASE("all members run") {}
  SUBCASE("a member is down") { mark_down(kMemberC); }
  CHECK(contains(stop_verdict(), "No member has room for a copy of 3 partitions"));
  CHECK_FALSE(contains(stop_verdict(), "wait"));
}

TEST_CASE_FIXTURE(ThreeMembers, "the status says that a loss fits only if all members report their limits") {
  const dht::NodeUsage usage{.space = dht::Space{.used_bytes = 10, .put_level_bytes = 90, .rebalance_level_bytes = 80}};
  const auto statistics = std::make_shared<dht::ClusterStatistics>();
  statistics->members = {{kMemberA, {}, usage}, {kMemberB, {}, usage}, {kMemberC, {}, usage}};
  admin.statistics = statistics;
  const auto verdict = [&] { return fetch_status().at("room_for_loss").dump(); };
  CHECK(verdict() == R"({"member":true,"zone":true})");
  CHECK(fetch_status().at("members").at(2).at("free_bytes") == 80);

  statistics->members.back().usage = {};  // as before its first report
  CHECK(verdict() == R"({"member":null,"zone":null})");
  CHECK(fetch_status().at("members").at(2).at("used_bytes").is_null());
  CHECK(fetch_status().at("members").at(2).at("free_bytes").is_null());

  status.warnings = {{dht::Warning::Kind::no_room_for_member_loss, kMemberB, 1, 2048}};
  CHECK(verdict() == R"({"member":false,"zone":false})");
}

TEST_CASE_FIXTURE(ThreeMembers, "no member is safe to stop until the damaged one is replaceable") {
  using enum dht::CopyFault::Stage;
  for (const dht::NodeId damaged : {kMemberA, kMemberB}) {
    for (const auto stage : {unmanaged, draining, verifying, needs_member, needs_voters, last_copy, replaceable}) {
      status.copy_faults = {{.stage = stage, .node = damaged}};
      CHECK(stop_verdict() ==
            (stage == replaceable && damaged == kMemberA ? "safe" : dht::describe(status.copy_faults[0], map)));
      CHECK(fetch("/readyz") == "ready\n");
    }
  }
  place_partitions({.primary = kMemberA, .backups = {kMemberC}});  // "b" has no copy left
  CHECK(stop_verdict() == "safe");
  status.under_replicated = 1;
  CHECK(stop_verdict() != "safe");
  status.copy_faults = {{.stage = needs_voters, .node = kMemberB}, {.stage = replaceable, .node = kMemberA}};
  CHECK(stop_verdict() == "safe");
}

TEST_CASE_FIXTURE(ThreeMembers, "differing copies and a wrong clock are shown, but only suspect copies forbid a stop") {
  status.copy_faults = {{.kind = dht::CopyFault::Kind::different, .node = kMemberA, .peer = kMemberB}};
  status.copy_faults[0].add_partition(7);
  status.warnings = {{.kind = dht::Warning::Kind::wrong_clock, .node = kMemberB, .clock_ahead_ms = -70'000}};
  status.scrub = {.age_ms = 1500};
  CHECK(stop_verdict() == "safe");
  nlohmann::json fault = fetch_status().at("copy_faults").at(0);
  CHECK(fault.erase("message") == 1);
  CHECK(fault.dump() == R"({"count":1,"kind":"different","node":"a","partitions":[7],"peer":"b"})");
  CHECK(fetch_status().at("warnings").at(0).at("clock_ahead_ms") == -70'000);
  CHECK(contains(metrics_text(), "\ndhtd_copy_faults{kind=\"different\"} 1\n"));
  CHECK(contains(metrics_text(), "\ndhtd_scrub_age_seconds 1.5\n"));
  status.copy_faults[0].kind = dht::CopyFault::Kind::suspect;
  CHECK(contains(stop_verdict(), "may have lost writes"));
  CHECK_FALSE(contains(refusal(), "may have lost writes"));  // the key is in another partition
  status.copy_faults[0].count = map.settings.partitions;
  CHECK(contains(refusal(), "may have lost writes"));
}

TEST_CASE_FIXTURE(ThreeMembers, "only a node with a lease asks for a scrub") {
  CHECK(body_of(exchange(http_request("POST /dht/verify"))) == "{\"request\":1}\n");
  lose_lease();
  CHECK(status_of(exchange(http_request("POST /dht/verify"))) == "503");
}

TEST_CASE("the status cache computes a status only when the kept one is too old") {
  StatusCache cache;
  std::uint32_t computed = 0;
  const auto compute = [&] { return dht::NodeStatus{.healthy = ++computed}; };
  const std::chrono::steady_clock::time_point start;
  CHECK(cache.get(start, compute)->healthy == 1);
  CHECK(cache.get(start + StatusCache::kMaxAge / 2, compute)->healthy == 1);
  CHECK(cache.get(start + StatusCache::kMaxAge, compute)->healthy == 2);
}

}  // namespace
}  // namespace dhtd::testing
