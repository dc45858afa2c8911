// The changes and events that a TransactionRun gives for watched keys, and the errors that its steps can ask for.
#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <random>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include <doctest/doctest.h>
#include <fmt/format.h>

#include <dht/collections.h>

#include "model/key_events.h"
#include "model/transaction_run.h"

namespace dht::base::member_changes_test {
namespace {

using namespace std::chrono_literals;
using Step = TransactionStep;
using Steps = std::vector<Step>;

std::string names_of(std::string_view events) {
  std::string names;
  for (const char event : events)
    names += fmt::format("{}{}", names.empty() ? "" : " ", kKeyEventNames.at(static_cast<std::size_t>(event)));
  return names;
}

/// Runs transactions, and keeps their entries and changes.
std::string hash_of(const std::map<std::string, std::string>& fields) {
  CollectionWriter hash(ValueType::hash);
  for (const auto& [name, value] : fields)
    hash.add(name, value);
  return std::move(hash).finish().value();
}

struct Store {
  std::error_code run(std::span<const Step> steps) {
    TransactionRun transaction(steps);
    for (std::size_t i = 0; i < transaction.keys().size(); ++i) {
      const auto found = entries.find(std::string(transaction.keys()[i].key));
      transaction.set_entry(i, found == entries.end() ? std::nullopt : std::optional(found->second));
      if (is_watched) transaction.watch(i);
    }
    const std::error_code error = transaction.run(
        1000, max_value_bytes, [this](bool) { return ++version; }, marks);
    failed_step = transaction.result().failed_step;
    if (error) return error;
    for (const StorageChange& change : transaction.changes())
      apply(change);
    return {};
  }
  void apply(const StorageChange& change) {
    entries.erase(std::string(change.key));
    // A group may leave a large hash in another order.
    const std::string value = fields_of(change.value).transform(hash_of).value_or(std::string(change.value));
    if (change.kind == StorageChange::Kind::put)
      entries.emplace(change.key, entry_of(change)).first->second.value = Value(value);
    events = names_of(change.events);
    changes.push_back(
        fmt::format("{}={} v{} until {}: {}", change.key, value, change.version, change.expires_at_ms, events));
  }

  bool is_watched = true;
  std::size_t max_value_bytes = kMaxValueBytes;
  const AbsenceMarks* marks = nullptr;
  Version version = 0;
  std::map<std::string, StoredEntry> entries{};
  std::vector<std::string> changes{};
  std::string events{};  ///< of the last change
  std::optional<std::size_t> failed_step{};
};

Step any_step(std::mt19937& random) {
  const std::string word = std::to_string(random() % 100);
  const Steps steps{Step::put("text", word),
                    Step::put("text", word, {}, 1s),
                    Step::add("text", 1),
                    Step::erase("text"),
                    Step::expire("hash", 2s),
                    Step::read("hash"),
                    Edit(Edit::Kind::put_fields, {word, word}).on("hash"),
                    Edit(Edit::Kind::erase_fields, {word}).on("hash"),
                    Edit(Edit::Kind::find_fields, {word}).on("hash"),
                    Edit::add_to_score(word, 1).on("scores"),
                    Edit::erase_score(word).on("scores")};
  return steps[random() % steps.size()];
}

TEST_CASE("members: watched keys get the changes that the members would make one after the other") {
  for (unsigned seed = 0; seed < 60; ++seed) {
    CAPTURE(seed);
    std::mt19937 random(seed);
    Store singly;
    // Large collections are edited as trees.
    const std::string padding(seed % 3 * 100, 'p');
    for (unsigned i = 0; i < seed % 3 * 50; ++i) {
      REQUIRE_FALSE(singly.run(Steps{Edit(Edit::Kind::put_fields, {std::to_string(i), padding}).on("hash"),
                                     Edit::put_score(std::to_string(i) + padding, i).on("scores")}));
    }
    singly.changes.clear();
    Store grouped = singly;
    Store unwatched = singly;
    unwatched.is_watched = false;

    Steps group;
    for (std::uint16_t member = 0; member < 20; ++member) {
      const std::size_t first = group.size();
      for (auto left = 1 + random() % 3; left > 0; --left)
        group.emplace_back(any_step(random)).member = member;
      REQUIRE_FALSE(singly.run(std::span(group).subspan(first)));
    }
    REQUIRE_FALSE(grouped.run(group));
    REQUIRE_FALSE(unwatched.run(group));
    REQUIRE((grouped.changes == singly.changes));
    REQUIRE((unwatched.entries == singly.entries));
    REQUIRE(unwatched.changes.size() <= 3);
    REQUIRE(unwatched.events.empty());
  }
}

TEST_CASE("members: a change has the names that Redis gives to its steps") {
  using enum Edit::Kind;
  Step renamed = Step::erase("s");
  renamed.events = event_list<KeyEvent::rename_from>();
  const std::vector<std::pair<Steps, std::string>> cases{
      {{Step::put("s", "1", {}, 1s)}, "set expire"},
      {{Step::add("s", 1, 5s)}, "incrby"},
      {{Step::expire("s", {}), Step::expire("s", 1s)}, "persist expire"},
      {{Edit(append, {"x"}).on("s"), Edit(overwrite, {"0", "y"}).on("s")}, "append setrange"},
      {{renamed}, "rename_from"},
      {{Step::add("s", 1, 5s), Step::erase("s"), Step::erase("s")}, "incrby expire del"},
      {{Edit(put_fields, {"f", "1"}).on("h"), Edit(add_to_field, {"f", "1"}).on("h")}, "hset hincrby"},
      {{Edit(erase_fields, {"none"}).on("h"), Edit(erase_fields, {"f"}).on("h")}, "hdel del"},
      {{Edit(add_members, {"a", "b"}).on("m"), Edit(add_members, {"a"}).on("m")}, "sadd"},
      {{Edit(erase_members, {"a"}).on("m"), Edit(pop_members, {"1", "7"}).on("m")}, "srem spop del"},
      {{Edit::put_score("a", 1).on("z"), Edit::add_to_score("b", 2).on("z")}, "zadd zincr"},
      {{Edit::erase_score("a").on("z"), Edit::erase_scores_between(0, 9).on("z")}, "zrem zremrangebyscore del"}};
  Store store;
  for (const auto& [steps, names] : cases) {
    REQUIRE_FALSE(store.run(steps));
    CHECK(store.events == names);
  }
  CHECK(store.changes.size() == cases.size());
}

TEST_CASE_FIXTURE(Store, "members: a key that comes and goes leaves an erase, even if nobody watches it") {
  is_watched = false;
  REQUIRE_FALSE(run(Steps{Step::put("key", "1"), Step::erase("key"), Step::erase("absent")}));
  CHECK(changes == std::vector<std::string>{"key= v0 until 0: "});
}

TEST_CASE_FIXTURE(Store, "members: changes that are too large together blame no step") {
  REQUIRE_FALSE(run(Steps{Step::put("key", std::string(kMaxTransactionBytes / 4, 'v'))}));
  Steps group(8, Edit(Edit::Kind::append, {"!"}).on("key"));
  for (std::size_t i = 0; i < group.size(); ++i)
    group[i].member = static_cast<std::uint16_t>(i);
  CHECK(run(group) == Errc::too_large);
  CHECK_FALSE(failed_step.has_value());
  is_watched = false;
  CHECK_FALSE(run(group));
}

TEST_CASE_FIXTURE(Store, "members: only a step with the flag gets the error of that flag") {
  struct Doubts final : AbsenceMarks {
    Version present_mark() const noexcept override { return kAbsenceMarkBit; }
    Erased erased_since(Version, std::string_view) const noexcept override { return Erased::perhaps; }
  } doubts;
  Steps steps{Step::put("other", "1"), Edit(Edit::Kind::append, {"too long"}).on("key")};
  std::uint8_t flag = kIsMerged;
  std::error_code with_flag = kKeyIsWatched;
  std::error_code without_flag;
  SUBCASE("a merged step on a watched key") {}
  SUBCASE("a full value") {
    max_value_bytes = 4;
    steps[1].skips = true;
    flag = kFailsIfFull;
    with_flag = kValueIsFull;
  }
  SUBCASE("a mark that cannot be judged") {
    marks = &doubts;
    steps[1] = Step::read("key", Precondition::matches(kAbsenceMarkBit));
    flag = kTellsDoubt;
    with_flag = kAbsenceUnknown;
    without_flag = Errc::precondition_failed;
  }
  CHECK(run(steps) == without_flag);
  steps[1].flags = flag;
  CHECK(run(steps) == with_flag);
  CHECK(failed_step == 1);
}

}  // namespace
}  // namespace dht::base::member_changes_test
