// Scripts and transactions keep a collection decoded. They must give the bytes that each step alone gives.
#include "redis/transactions/entry_copies.h"

#include <array>
#include <chrono>
#include <cstdint>
#include <deque>
#include <limits>
#include <optional>
#include <random>
#include <string>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include "model/collection_query.h"
#include "model/entry_index.h"
#include "model/transaction_run.h"

namespace dhtd::redis::entry_copies_test {
namespace {

using dht::ValueType;
using dht::base::encode_score;
using dht::base::SortedSetEdit;
using Kind = dht::Edit::Kind;
using MaybeEntry = std::optional<dht::StoredEntry>;

constexpr unsigned kSeeds = 60;

class RandomSteps {
 public:
  explicit RandomSteps(unsigned seed) : random_(seed), type_(static_cast<ValueType>(1 + seed % 3)) {}

  std::size_t below(std::size_t end) { return random_() % end; }

  /// Has some names twice, as a program may store them.
  std::string collection() {
    dht::base::CollectionWriter out(type_);
    const bool has_one_name = below(10) == 0;
    for (int i = 0; i < 100; ++i)
      out.add(has_one_name ? name_of(1) : name(), type_ == ValueType::hash ? "7" : encode_score(i));
    return std::move(out).finish().value();
  }

  /// The step refers to this object.
  Step next() {
    if (below(4) == 0) return dht::base::query_step("k", bytes_.emplace_back(query()));
    if (below(40) == 0) return Step::read("k");
    if (below(40) == 0) return Step::expire("k", std::chrono::seconds(1 + below(9)));
    if (below(40) == 0) return read_without_value("k");
    if (below(80) == 0) return Step::put("k", bytes_.emplace_back(collection()));
    if (below(500) == 0) return Step::erase("k");
    const ValueType type = below(50) == 0 ? static_cast<ValueType>(1 + below(3)) : type_;
    std::string& edit = bytes_.emplace_back(type == ValueType::sorted_set ? sorted_edit() : unsorted_edit(type));
    if (below(50) == 0) edit.resize(below(edit.size()));
    return {.action = Step::Action::edit, .key = "k", .value = edit, .skips = true};
  }

 private:
  static std::string name_of(std::size_t number) {
    return number == 0 ? "" : std::string(number % 10 == 1 ? 130 : 8, 'n') + std::to_string(number);
  }
  static std::string encoded(auto kind, const std::vector<std::string>& words) {
    return dht::base::encode_edit(static_cast<Kind>(kind), std::vector<std::string_view>(words.begin(), words.end()));
  }

  std::string name() { return name_of(below(150)); }
  std::size_t name_count() { return 1 + below(below(30) == 0 ? 100 : 3); }
  double score() {
    constexpr double kInfinite = std::numeric_limits<double>::infinity();
    constexpr double kSpecial[] = {-kInfinite, kInfinite, -0.0, std::numeric_limits<double>::quiet_NaN()};
    return below(20) == 0 ? kSpecial[below(4)] : static_cast<double>(below(100));
  }

  std::string query() {
    using enum dht::base::CollectionQuery::Kind;
    constexpr std::array kIndexed{summary, rank, count_scores, by_rank, by_score};
    return dht::base::encode_query({.kind = below(20) == 0 ? sample : kIndexed[below(kIndexed.size())],
                                    .is_reversed = below(2) == 0,
                                    .first = static_cast<int>(below(8)) - 2,
                                    .last = static_cast<int>(below(8)) - 2,
                                    .limit = below(4) == 0 ? SIZE_MAX : below(5),
                                    .scores = {score(), score()},
                                    .text = name()});
  }

  std::string sorted_edit() {
    using enum SortedSetEdit;
    constexpr SortedSetEdit kKinds[] = {put, put, put, put, erase, find, erase_scores, erase_ranks, pop_ranks};
    const SortedSetEdit kind = kKinds[below(std::size(kKinds))];
    const int width = static_cast<int>(below(4)) - 1;
    if (kind == erase_scores) {
      const double lowest = score();
      return encoded(kind, {encode_score(lowest), encode_score(lowest + width)});
    }
    if (kind == erase_ranks || kind == pop_ranks) {
      if (below(50) == 0) return encoded(kind, {"0", "-1"});
      const int first = static_cast<int>(below(220)) - 110;
      return encoded(kind, {std::to_string(first), std::to_string(first + width)});
    }
    std::vector<std::string> words;
    if (kind == put) words.emplace_back(1, static_cast<char>(below(2) == 0 ? 0 : below(64)));
    for (std::size_t left = name_count(); left > 0; --left) {
      if (kind == put) words.push_back(encode_score(score()));
      words.push_back(name());
    }
    return encoded(kind, words);
  }

  std::string unsorted_edit(ValueType type) {
    using enum dht::Edit::Kind;
    constexpr Kind kOfHash[] = {put_fields,   put_absent_fields,  erase_fields,
                                add_to_field, add_float_to_field, find_fields};
    constexpr Kind kOfSet[] = {add_members, erase_members, find_members};
    if (below(50) == 0) return encoded(pop_members, {"1", name()});
    const Kind kind = type == ValueType::hash ? kOfHash[below(std::size(kOfHash))] : kOfSet[below(std::size(kOfSet))];
    std::vector<std::string> words;
    for (std::size_t left = name_count(); left > 0; --left) {
      words.push_back(name());
      if (dht::base::takes_pairs(kind)) words.push_back(below(5) == 0 ? name() : std::to_string(below(1000)));
    }
    return encoded(kind, words);
  }

  std::mt19937 random_;
  ValueType type_;
  std::deque<std::string> bytes_;
};

/// A single step runs on the stored form.
std::vector<dht::StepResult> transact(MaybeEntry& entry, std::span<const Step> steps, std::size_t max_value_bytes) {
  dht::base::TransactionRun run(steps);
  run.set_entry(0, entry);
  REQUIRE(!run.run(dht::base::kCopyTimeMs, max_value_bytes, [] { return dht::Version{1}; }));
  if (run.keys()[0].is_changed) entry = run.keys()[0].entry;
  return run.result().steps;
}

bool are_equal(const dht::StepResult& one, const dht::StepResult& other) {
  return one.value == other.value && one.error == other.error && one.is_done == other.is_done &&
         one.existed == other.existed && one.ttl == other.ttl;
}

std::string bytes_in(const MaybeEntry& entry) { return entry ? std::string(entry->value) : ""; }

EntryCopies copies_with(const std::string& value, std::size_t max_value_bytes) {
  dht::StepResult read;
  read.existed = true;
  read.value = dht::Value(value);
  EntryCopies copies(max_value_bytes);
  copies.add("k", std::move(read));
  return copies;
}

std::string large_sorted_set() {
  dht::base::CollectionWriter out(ValueType::sorted_set);
  for (int i = 0; i < 1000; ++i)
    out.add(std::string(100, 'n') + std::to_string(i), encode_score(i));
  return std::move(out).finish().value();
}

TEST_CASE("decoded collections: scripts equal single steps, and keep their own results") {
  for (unsigned seed = 0; seed < kSeeds; ++seed) {
    CAPTURE(seed);
    RandomSteps random(seed);
    MaybeEntry merged = dht::StoredEntry{.value = dht::Value(random.collection())};
    const std::size_t limit = merged->value.size() - 200 + random.below(800);
    EntryCopies round = copies_with(bytes_in(merged), limit);
    std::vector<std::pair<EntryCopies, std::string>> results;
    for (int scripts = 0; scripts < 12; ++scripts) {
      MaybeEntry plain = merged;
      EntryCopies script(limit);
      script.add_from(round, "k");
      for (std::size_t left = random.below(30); left > 0; --left) {
        const Step step = random.next();
        REQUIRE(are_equal(script.run({&step, 1})[0], transact(plain, {&step, 1}, limit)[0]));
        REQUIRE(script.bytes() == 1 + bytes_in(plain).size());
      }
      if (random.below(4) == 0) continue;  // the script was stopped
      round.merge(script);
      merged = plain;
      results.emplace_back(std::move(script), bytes_in(plain));
    }
    for (auto& [script, expected] : results) {
      const Step commit = script.guarded_steps().at(0);
      if (commit.action == Step::Action::put) REQUIRE(std::string(commit.value) == expected);
      REQUIRE(std::string(value_of(script.run(std::vector(2, Step::read("k")))[0])) == expected);
    }
  }
}

TEST_CASE("decoded collections: a transaction equals single steps") {
  for (unsigned seed = 0; seed < kSeeds; ++seed) {
    CAPTURE(seed);
    RandomSteps random(seed);
    MaybeEntry together = dht::StoredEntry{.value = dht::Value(random.collection())};
    MaybeEntry plain = together;
    const std::size_t limit = plain->value.size() - 200 + random.below(800);
    std::vector<Step> steps(2 + random.below(150));
    for (Step& step : steps)
      step = random.next();
    const std::vector<dht::StepResult> results = transact(together, steps, limit);
    for (std::size_t i = 0; i < steps.size(); ++i)
      REQUIRE(are_equal(results[i], transact(plain, {&steps[i], 1}, limit)[0]));
    REQUIRE(bytes_in(together) == bytes_in(plain));
  }
}

TEST_CASE("decoded collections: the index stays open, and its memory is bounded and counted") {
  EntryCopies script = copies_with(large_sorted_set(), dht::kDefaultMaxValueBytes);
  for (int i = 0; i < 1990; ++i) {
    const std::string name = std::string(100, 'n') + std::to_string(i % 1000);
    script.run(std::vector{(i < 1000 ? dht::Edit::add_to_score(name, 1) : dht::Edit::erase_score(name)).on("k")});
    const std::size_t memory_bytes = EntryCopies().merge(script);
    REQUIRE((memory_bytes > script.bytes()) == (i > 0));
    REQUIRE(memory_bytes < script.bytes() * 3 / 2 + 2048);
  }
}

TEST_CASE("decoded collections: an edit of a sorted set counts with the number of members, not their bytes") {
  for (const int members : {16'000, 40'000}) {
    dht::base::CollectionWriter out(ValueType::sorted_set);
    for (int i = 0; i < members; ++i)
      out.add(std::to_string(i), encode_score(i));
    const dht::Edit edit = dht::Edit::erase_score("7");
    const std::vector steps(dht::kMaxTransactionSteps, edit.on("k"));
    dht::base::TransactionRun run(steps);
    run.set_entry(0, dht::StoredEntry{.value = dht::Value(std::move(out).finish().value())});
    CHECK(run.run(1, dht::kDefaultMaxValueBytes, [] { return dht::Version{1}; }) ==
          (members == 16'000 ? std::error_code() : dht::Errc::too_large));
  }
}

}  // namespace
}  // namespace dhtd::redis::entry_copies_test
