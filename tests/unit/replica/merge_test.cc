// Replica: merging the entries of a joining node. Each batch has a number and takes effect once. The newer version of
// an entry wins, unless it comes from a clock that was wrong; if the versions are equal, the present entry stays.
#include "replica/merge.h"

#include <doctest/doctest.h>

#include "model/hybrid_clock.h"
#include "support.h"

namespace dht::replica {
namespace {

using testing::Host;

constexpr NodeId kJoiner{11};
constexpr ClusterId kTheirs{22};
constexpr ClusterId kThird{33};

wire::Change put(std::string key, std::string value, Version version) {
  return {StorageChange::Kind::put, std::move(key), std::move(value), version, {}};
}
wire::Change erase(std::string key, Version version) {
  return {StorageChange::Kind::erase, std::move(key), {}, version, {}};
}
wire::MergeBatch batch(std::uint64_t number, std::vector<wire::Change> changes) {
  return {.joiner = kJoiner, .from = kTheirs, .number = number, .changes = std::move(changes)};
}

}  // namespace

TEST_CASE("whether a merged change takes effect") {
  const auto takes_effect = [](const wire::Change& change, const std::optional<ExistingEntry>& existing,
                               ClusterId from = kTheirs) {
    const MergeVerdict verdict = judge(change, existing, from, {.above = 100});
    CHECK_FALSE(verdict.needs_new_version);
    CHECK_FALSE(verdict.is_uncertain);
    return verdict.takes_effect;
  };
  const auto there = [](Version version, ClusterId copy_of = {}) {
    return std::optional<ExistingEntry>({version, copy_of});
  };
  SUBCASE("a put: if the key is absent, older, or an unchanged copy of the joiner's cluster") {
    CHECK(takes_effect(put("k", "v", 5), std::nullopt));
    CHECK(takes_effect(put("k", "v", 500), std::nullopt));
    CHECK(takes_effect(put("k", "v", 5), there(4)));
    CHECK_FALSE(takes_effect(put("k", "v", 5), there(5)));
    CHECK_FALSE(takes_effect(put("k", "v", 5), there(6)));
    CHECK(takes_effect(put("k", "v", 5), there(6, kTheirs)));
    CHECK_FALSE(takes_effect(put("k", "v", 5), there(6, kThird)));
    CHECK_FALSE(takes_effect(put("k", "v", 5), there(6), ClusterId{}));
  }
  SUBCASE("an erase: only against its own version") {
    CHECK_FALSE(takes_effect(erase("k", 5), std::nullopt));
    CHECK_FALSE(takes_effect(erase("k", 5), there(4)));  // the host's own entry
    CHECK(takes_effect(erase("k", 5), there(5)));
    CHECK_FALSE(takes_effect(erase("k", 5), there(6)));
  }
}

TEST_CASE("a version from a wrong clock loses against any other, and the winner gets a version above both") {
  const base::ImplausibleVersions wrong{.above = 100, .up_to = 200};
  struct Row {
    Version theirs;
    Version here;
    MergeVerdict verdict;
  };
  const MergeVerdict renewed_here{.takes_effect = false, .needs_new_version = true, .is_uncertain = true};
  const MergeVerdict renewed_theirs{.takes_effect = true, .needs_new_version = true, .is_uncertain = true};
  const MergeVerdict newer_here{.takes_effect = false, .needs_new_version = false, .is_uncertain = true};
  const MergeVerdict newer_theirs{.takes_effect = true, .needs_new_version = false, .is_uncertain = true};
  const Row rows[] = {
      {150, 50, renewed_here},    {50, 150, renewed_theirs},  // one clock was wrong
      {160, 150, newer_theirs},   {150, 160, newer_here},     // both were
      {150, 201, newer_here},     {250, 201, renewed_here},  // this partition has given 201 after it saw wrong versions
      {150, 150, MergeVerdict{}},                            // the same entry
  };
  for (const Row& row : rows) {
    CAPTURE(row.theirs);
    CAPTURE(row.here);
    CHECK(judge(put("k", "v", row.theirs), ExistingEntry{row.here, {}}, kTheirs, wrong) == row.verdict);
  }
}

TEST_CASE("an entry that was written two hours in the future does not replace a newer one") {
  constexpr Version kTwoHours = Version{2 * 3600 * 1000} << 16;
  Host host;
  host.serve(1);
  const Version mine = host.put("both", "mine")->outcome.result.version;
  const Version theirs = mine + kTwoHours;
  CHECK_FALSE(host.merge(batch(1, {put("both", "theirs", theirs), put("only theirs", "theirs", theirs)}))->error());
  CHECK(host.value("both") == "mine");
  CHECK(host.entries()["both"].version > theirs);
  CHECK(host.entries()["only theirs"].version == theirs);
  SUBCASE("an erase at the joining node leaves the cluster's entry, and removes its own") {
    host.merge(batch(2, {erase("both", theirs), erase("only theirs", theirs)}));
    CHECK(host.value("both") == "mine");
    CHECK(host.value("only theirs") == "(none)");
  }
  SUBCASE("what the partition writes from now on is not taken for wrong") {
    host.put("both", "newer");
    wire::MergeBatch old = batch(1, {put("both", "old", mine + 1)});
    old.joiner = NodeId{12};
    host.merge(old);
    CHECK(host.value("both") == "newer");
  }
}

TEST_CASE("a partition whose versions begin far ahead, since entries were lost, keeps its newer entries") {
  Host host;
  const Version floor = base::HybridClock::version_at(host.wall_ms + 3 * 3600 * 1000);
  host.serve_as({.epoch = 1, .primary_term = 1, .floor = floor});
  host.put("k", "mine");
  host.merge(batch(1, {put("k", "theirs", base::HybridClock::version_at(host.wall_ms))}));
  CHECK(host.value("k") == "mine");
}

TEST_CASE("a newcomer's entry replaces one that was written two hours in the future") {
  Host host;
  host.serve(1);
  const std::uint64_t now = host.wall_ms;
  host.wall_ms += 2 * 3600 * 1000;
  const Version future = host.put("k", "mine")->outcome.result.version;
  host.wall_ms = now;
  const Version theirs = base::HybridClock::version_at(now);
  host.merge(batch(1, {put("k", "theirs", theirs)}));
  CHECK(host.value("k") == "theirs");
  CHECK(host.entries()["k"].version > future);
  SUBCASE("its clients' later erase finds the entry under the new version") {
    host.merge(batch(2, {erase("k", theirs)}));
    CHECK(host.value("k") == "(none)");
  }
  SUBCASE("its clients' later put replaces the entry") {
    const Version before = host.entries()["k"].version;
    host.merge(batch(2, {put("k", "theirs, too", theirs + 1)}));
    CHECK(host.value("k") == "theirs, too");
    CHECK(host.entries()["k"].version > before);
  }
  SUBCASE("but not what a client of the cluster has written meanwhile") {
    host.put("k", "mine again");
    host.merge(batch(2, {erase("k", theirs)}));
    CHECK(host.value("k") == "mine again");
  }
}

TEST_CASE("a merge puts what is absent or older and keeps what is newer") {
  Host host;
  host.serve(1);
  const Version mine = host.put("kept", "mine")->outcome.result.version;
  host.put("replaced", "mine");
  const auto done = host.merge(
      batch(1, {put("kept", "theirs", mine - 1), put("replaced", "theirs", mine + 1000), put("new", "theirs", 3)}));
  CHECK_FALSE(done->error());
  CHECK(host.value("kept") == "mine");
  CHECK(host.value("replaced") == "theirs");
  CHECK(host.value("new") == "theirs");
  CHECK(host.entries()["new"].version == 3);
}

TEST_CASE("a check fails only for a key with another value, and changes nothing") {
  Host host;
  host.serve(1);
  const Version mine = host.put("both", "mine")->outcome.result.version;
  const auto check = [&](wire::Change change) {
    wire::MergeBatch checked = batch(0, {put("new", "theirs", 3), std::move(change)});
    checked.mode = wire::MergeMode::check;
    return host.merge(std::move(checked))->error();
  };
  CHECK(check(put("both", "theirs", mine + 1)) == Errc::conflict);
  CHECK(check(put("both", "theirs", mine - 1)) == Errc::conflict);
  CHECK_FALSE(check(put("both", "mine", mine + 1)));
  wire::Change copy = put("both", "theirs", mine + 1);
  copy.copy_of = kThird;
  CHECK_FALSE(check(copy));
  CHECK(check(put("", "theirs", 5)) == Errc::invalid_argument);
  CHECK(host.entries().size() == 1);
  CHECK(host.entries()["both"].version == mine);
  CHECK_FALSE(host.merge(batch(1, {put("new", "theirs", 3)}))->error());  // the checks have used no number
  CHECK(host.value("new") == "theirs");
}

TEST_CASE("without force, only absent keys and copies from the joiner's cluster are written") {
  wire::MergeBatch merged = batch(
      1, {put("absent", "theirs", 9), put("copy", "theirs", 9), put("other", "theirs", 9), put("same", "mine", 9)});
  merged.mode = wire::MergeMode::check;
  MergeResolver resolver(std::move(merged));
  const base::ImplausibleVersions wrong{.above = 100};
  resolver.decide(std::nullopt, wrong);
  for (const ClusterId copy_of : {kTheirs, kThird, ClusterId{}})
    resolver.decide(StoredEntry{.value = Value("mine"), .version = 5, .copy_of = copy_of}, wrong);
  const std::vector<StorageChange> changes = resolver.effective();
  REQUIRE(changes.size() == 2);
  CHECK(changes[0].key == "absent");
  CHECK(changes[1].key == "copy");
  CHECK(resolver.has_conflict());
}

TEST_CASE("a merged version raises the clock, even if the entry is not taken") {
  Host host;
  host.serve(1);
  const Version far = Version{5'000'000} << 16;
  host.merge(batch(1, {erase("absent", far)}));
  CHECK(host.put("a", "1")->outcome.result.version > far);
}

TEST_CASE("a batch takes effect once, by its number") {
  Host host;
  host.serve(1);
  host.merge(batch(1, {put("a", "theirs", 5)}));
  host.erase("a");
  CHECK_FALSE(host.merge(batch(1, {put("a", "theirs", 5)}))->error());
  CHECK(host.value("a") == "(none)");
}

TEST_CASE("the numbers of a joiner are not forgotten by a map from before its join") {
  Host host;
  host.serve(1);
  wire::MergeBatch first = batch(1, {put("a", "1", 5)});
  first.by = 7;
  CHECK_FALSE(host.merge(first)->error());
  host.replica().forget_merges(6);  // this map is older than the join
  host.erase("a");
  CHECK_FALSE(host.merge(first)->error());
  CHECK(host.value("a") == "(none)");
  CHECK_FALSE(host.merge(batch(2, {put("b", "1", 5)}))->error());
}

TEST_CASE("numbers are counted per joiner, and forgotten when its join is over") {
  Host host;
  host.serve(1);
  CHECK_FALSE(host.merge(batch(1, {put("a", "1", 5)}))->error());
  auto others = batch(1, {put("b", "1", 5)});
  others.joiner = NodeId{12};
  CHECK_FALSE(host.merge(others)->error());
  CHECK(host.value("b") == "1");
  host.replica().forget_merges(1);
  host.merge(batch(1, {put("c", "1", 5)}));
  CHECK(host.value("c") == "1");
}

TEST_CASE("a number that skips one, and changes that make no sense, are refused and change nothing") {
  Host host;
  host.serve(1);
  const auto refused = [&](wire::MergeBatch bad) {
    return host.merge(std::move(bad))->error() == Errc::invalid_argument;
  };
  CHECK(refused(batch(2, {put("a", "1", 5)})));
  CHECK(refused(batch(0, {put("a", "1", 5)})));
  CHECK(refused(batch(1, {put("", "1", 5)})));
  CHECK(refused(batch(1, {put("a", "1", 5), put("b", "1", 0)})));
  CHECK(refused(batch(1, {put("a", "1", base::HybridClock::kLimit)})));
  CHECK(refused(batch(1, {put("a", "1", 5), erase("a", 5)})));
  CHECK(host.entries().empty());
  CHECK_FALSE(host.merge(batch(1, {put("a", "1", 5)}))->error());  // the refused batches did not use the number
}

TEST_CASE("if the storage fails, a batch is not applied and can be sent again") {
  Host host;
  host.serve(1);
  host.disk.error = Errc::corrupt;
  CHECK(host.merge(batch(1, {put("a", "1", 5)}))->error() == Errc::not_applied);
  host.disk.error = {};
  CHECK_FALSE(host.merge(batch(1, {put("a", "1", 5)}))->error());
  CHECK(host.value("a") == "1");
}

TEST_CASE("with a slow storage a merge has the partition alone, and clients go on after it") {
  Host host;
  host.serve(1);
  host.disk.slow = true;
  const auto before = host.put("a", "1");
  const auto merged = host.merge(batch(1, {put("a", "theirs", Version{9'000'000} << 16), put("b", "theirs", 5)}));
  const auto after = host.get("b");
  const auto again = host.put("a", "2");
  host.disk.complete_all();
  CHECK_FALSE(before->error());
  CHECK_FALSE(merged->error());
  CHECK(after->outcome.entry->value.view() == "theirs");
  CHECK(again->outcome.result.version > (Version{9'000'000} << 16));
  CHECK(host.value("a") == "2");
}

}  // namespace dht::replica
