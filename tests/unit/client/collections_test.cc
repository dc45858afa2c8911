// The form of hashes and sets, and edits, held against standard containers.
#include <algorithm>
#include <array>
#include <cmath>
#include <map>
#include <random>
#include <set>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include <dht/collections.h>
#include <dht/testing/fake_table.h>

#include "model/collection.h"
#include "model/edit.h"
#include "model/sorted_set.h"
#include "model/tree/paging.h"
#include "sorted_set_checks.h"

namespace dht::collections_test {
namespace {

using namespace std::literals;
using Kind = Edit::Kind;

std::error_code error_of(Table& table, const Edit& edit, std::string_view key = "k") {
  std::error_code error;
  const TransactionStep step = edit.on(key);
  table.transact({&step, 1}, {}, error);
  return error;
}

TEST_CASE("the stored bytes of a hash and a set never change") {
  testing::FakeTable table;
  Hash(table, "h").put("a", "xy");
  Set(table, "s").add("");
  CHECK(table.get("h")->value == "\377dht-fields/hash\1a\2xy\037\346\012\253"sv);
  CHECK(table.get("s")->value == "\377dht-members/set\0\027\327\244\034"sv);
}

std::string score_edit(base::SortedSetEdit kind, std::initializer_list<std::string_view> words) {
  return base::encode_edit(static_cast<Kind>(kind), {words.begin(), words.size()});
}

TEST_CASE("the stored bytes of a sorted set, and the bytes of its edits, never change") {
  const std::string edit = score_edit(base::SortedSetEdit::put, {"\0"sv, base::encode_score(1.5), "a"});
  CHECK(edit == "\100\1\0\10\0\0\0\0\0\0\370\77\1a"sv);
  CHECK(base::apply_edit(edit, std::nullopt, 100).value ==
        "\377dht-scores/zset\1a\10\0\0\0\0\0\0\370\77\270\236\324\231"sv);
}

TEST_CASE("a SortedSet works on a FakeTable") {
  testing::FakeTable table;
  testing::check_sorted_set({table, "ranks"});
}

TEST_CASE("members out of order, or without a number as score, make a string") {
  using Members = std::vector<std::pair<std::string, std::string>>;
  const std::string one = base::encode_score(1);
  for (const Members& members :
       {Members{{"a", one}, {"b", base::encode_score(0)}}, Members{{"b", one}, {"a", one}},
        Members{{"a", one}, {"a", one}}, Members{{"a", "short"}}, Members{{"a", base::encode_score(std::nan(""))}}}) {
    base::CollectionWriter writer(ValueType::sorted_set);
    for (const auto& [name, score] : members)
      writer.add(name, score);
    CHECK(type_of(std::move(writer).finish().value_or("")) == ValueType::string);
  }
}

TEST_CASE("random edits of a sorted set do the same as on a map, and damaged ones never break its form") {
  std::mt19937 random(7);
  std::map<std::string, double> model;
  std::optional<std::string> value;
  for (int round = 0; round < 3000; ++round) {
    const std::string name(random() % 3, static_cast<char>(random() % 8 * 36));
    const double score = static_cast<double>(random() % 9) - 4;
    const std::string encoded = base::encode_score(score);
    std::string edit = score_edit(base::SortedSetEdit::put, {"\0"sv, base::encode_score(9), name, encoded, name});
    if (const auto choice = random() % 8; choice == 0) {
      edit = score_edit(base::SortedSetEdit::erase_scores, {encoded, base::encode_score(score + 1)});
      std::erase_if(model, [score](const auto& item) { return item.second == score || item.second == score + 1; });
    } else if (choice == 1) {
      edit = score_edit(base::SortedSetEdit::erase, {name});
      model.erase(name);
    } else {
      model[name] = score;
    }
    if (base::EditResult result = base::apply_edit(edit, value, 1000); result.is_change)
      value = std::move(result.value);
    const auto scores = value ? scores_of(*value).value() : std::vector<std::pair<std::string, double>>();
    REQUIRE((scores.size() == model.size() && std::map(scores.begin(), scores.end()) == model));
    edit[1 + random() % (edit.size() - 1)] = static_cast<char>(random());
    if (const auto damaged = base::apply_edit(edit, value, 1000).value)
      REQUIRE(type_of(*damaged) == ValueType::sorted_set);
  }
}

TEST_CASE("a value with any changed or missing byte is a string") {
  testing::FakeTable table;
  Hash(table, "k").put("name", std::string(200, 'v'));
  const std::string value = table.get("k")->value;
  REQUIRE(type_of(value) == ValueType::hash);
  CHECK_FALSE(members_of(value).has_value());
  for (std::size_t at = 0; at < value.size(); ++at) {
    std::string changed = value;
    changed[at] = static_cast<char>(changed[at] ^ 1);
    CHECK(type_of(changed) == ValueType::string);
    CHECK(type_of(std::string_view(value).substr(0, at)) == ValueType::string);
  }
}

TEST_CASE("items that do not fit make a string, although the checksum is right") {
  for (const std::string_view items : {"\1a"sv, "\1a\5x"sv, "\x80"sv, "\1a\xff\xff\xff\xff\xff\xff\xff\xff\xff\1"sv}) {
    base::CollectionWriter writer(ValueType::hash);
    writer.add_items(items);
    CHECK(type_of(std::move(writer).finish().value_or("")) == ValueType::string);
  }
}

TEST_CASE("random edits of a hash agree with a map") {
  for (unsigned seed = 0; seed < 20; ++seed) {
    std::minstd_rand random(seed);
    testing::FakeTable table;
    std::map<std::string, std::string> model;
    for (int step = 0; step < 100; ++step) {
      const bool erases = random() % 2 == 0;
      const std::size_t size_before = model.size();
      std::vector<std::string> words;
      for (auto count = 1 + random() % 6; count > 0; --count) {
        const std::string name = words.emplace_back(random() % 8, 'n');
        if (erases) model.erase(name);
        if (!erases) model[name] = words.emplace_back(random() % 200, 'v');
      }
      const Edit edit(erases ? Kind::erase_fields : Kind::put_fields,
                      std::vector<std::string_view>(words.begin(), words.end()));
      const std::size_t changed = erases ? size_before - model.size() : model.size() - size_before;
      REQUIRE(table.transact({edit.on("k")}).steps[0].value == Value(std::to_string(changed)));
      REQUIRE(Hash(table, "k").fields() == model);
      REQUIRE(table.size() == (model.empty() ? 0U : 1U));
    }
  }
}

/// Gives each key a hash, continues with steps on random keys, and ends with a read of each key.
std::vector<TransactionStep> random_steps(const std::vector<std::string>& keys, unsigned seed) {
  const std::array kinds{Kind::put_fields,   Kind::put_fields,  Kind::put_absent_fields, Kind::erase_fields,
                         Kind::add_to_field, Kind::find_fields, Kind::add_members,       Kind::erase_members};
  std::minstd_rand random(seed);
  std::vector<TransactionStep> steps;
  steps.reserve(31 * keys.size());
  for (const std::string& key : keys)
    steps.push_back(Edit(Kind::put_fields, {"0", std::string(random() % 300, 'p')}).on(key));
  while (steps.size() < 30 * keys.size()) {
    const std::string& key = keys.at(random() % keys.size());
    std::vector<std::string> words(2 + 2 * (random() % 4 / 3));
    std::ranges::generate(words, [&] { return std::to_string(random() % 4); });
    const Edit edit(kinds.at(random() % kinds.size()), std::vector<std::string_view>(words.begin(), words.end()));
    const std::array others{TransactionStep::read(key), TransactionStep::erase(key), edit.on(key),
                            TransactionStep::expire(key, 1s), TransactionStep::expire(key, 2s)};
    steps.push_back(random() % 6 == 0 ? others.at(random() % others.size()) : edit.on(key));
    steps.back().skips = true;
  }
  for (const std::string& key : keys)
    steps.push_back(TransactionStep::read(key));
  return steps;
}

TEST_CASE("random steps give the same results in one transaction as one by one") {
  std::vector<std::string> keys;
  SUBCASE("on one key") { keys = {"k"}; }
  SUBCASE("on interleaved keys of one partition") { keys = {"{k}a", "{k}b", "{k}c"}; }
  for (unsigned seed = 0; seed < 300; ++seed) {
    CAPTURE(seed);
    const std::vector<TransactionStep> steps = random_steps(keys, seed);
    testing::FakeTable together;
    testing::FakeTable alone;
    const TransactionResult all = together.transact(steps);
    for (std::size_t i = 0; i < steps.size(); ++i) {
      StepResult expected = alone.transact({steps[i]}).steps[0];
      expected.version = all.steps[i].version;
      REQUIRE(all.steps[i] == expected);
    }
  }
}

TEST_CASE("a pop takes each member equally often") {
  std::map<std::string, int> popped;
  for (int seed = 0; seed < 900; ++seed) {
    testing::FakeTable table;
    table.transact({Edit(Kind::add_members, {"a", "b", "c"}).on("k")});
    const auto result = table.transact({Edit(Kind::pop_members, {"1", std::to_string(seed)}).on("k")});
    const std::set<std::string> members =
        members_of(std::string(result.steps[0].value.value_or(Value()))).value_or(std::set<std::string>());
    REQUIRE(members.size() == 1);
    REQUIRE_FALSE(Set(table, "k").contains(*members.begin()));
    ++popped[*members.begin()];
  }
  CHECK(std::min({popped["a"], popped["b"], popped["c"]}) > 250);
}

TEST_CASE("words that do not fit their kind change nothing") {
  testing::FakeTable table;
  for (const Edit& edit :
       {Edit(Kind::put_fields, {"name"}), Edit(Kind::add_members, {}), Edit(Kind::add_to_field, {"a", "x"}),
        Edit(Kind::add_to_field, {"a", "1", "b", "1"}), Edit(Kind::pop_members, {"-1", ""}),
        Edit(Kind::overwrite, {"-1", "x"}), Edit(Kind::append, {"a", "b"}), Edit(Kind{99}, {"a"})})
    CHECK(error_of(table, edit) == Errc::invalid_argument);
  CHECK(table.size() == 0);
}

TEST_CASE("no edit turns a string into a hash") {
  testing::FakeTable table;
  Hash(table, "h").put("a", "1");
  const std::string value = table.get("h")->value;
  table.put("k", value.substr(0, 20));
  CHECK(error_of(table, {Kind::append, {value.substr(20)}}) == Errc::invalid_argument);
  CHECK(error_of(table, {Kind::overwrite, {"0", value}}) == Errc::invalid_argument);
}

TEST_CASE("a string or a collection that cannot be paged has the limit of a value, but a larger value may shrink") {
  testing::FakeTable table{{.max_value_bytes = 30}};
  CHECK_FALSE(error_of(table, {Kind::append, {std::string(30, 'x')}}, "text"));
  CHECK(error_of(table, {Kind::append, {"x"}}, "text") == Errc::too_large);
  CHECK(error_of(table, {Kind::overwrite, {"9223372036854775807", "x"}}, "text") == Errc::too_large);
  const std::string long_key(base::kLongestPagedKeyBytes + 1, 'k');
  CHECK_FALSE(error_of(table, {Kind::add_members, {"abcd", "efgh"}}, long_key));
  CHECK(error_of(table, {Kind::add_members, {""}}, long_key) == Errc::too_large);
  CHECK_FALSE(error_of(table, {Kind::add_members, {"abcd", "efgh", ""}}));
  const std::string_view member = "abcd";
  CHECK(base::apply_edit(base::encode_edit(Kind::erase_members, {&member, 1}), std::string(table.get("k")->value), 1)
            .is_change);
}

TEST_CASE("a transaction rewrites only so many bytes") {
  testing::FakeTable table;
  table.put("k", std::string(kDefaultMaxValueBytes, 'x'));
  const Edit edit(Kind::overwrite, {"0", "y"});
  std::error_code error;
  const auto [results, failed_step] = table.transact(std::vector(kMaxTransactionSteps, edit.on("k")), {}, error);
  CHECK(error == Errc::too_large);
  CHECK(results.empty());
  CHECK(failed_step == kMaxEditedBytes / kDefaultMaxValueBytes + 1);
}

TEST_CASE("many small edits of one set do not count as rewrites of the whole set") {
  testing::FakeTable table;
  std::vector<TransactionStep> steps;
  steps.reserve(kMaxPartitionSteps);
  while (steps.size() < kMaxPartitionSteps)
    steps.push_back(Edit(Kind::add_members, {std::string(32, 'm') + std::to_string(steps.size())}).on("k"));
  table.transact(steps);
  CHECK(Set(table, "k").members().size() == kMaxPartitionSteps);
}

}  // namespace
}  // namespace dht::collections_test
