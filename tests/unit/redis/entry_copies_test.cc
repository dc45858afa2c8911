// Scripts run on copies of trees, and fetch the pages that they meet. Their commit must do what they have seen.
#include "redis/transactions/entry_copies.h"

#include <list>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "../base/paged_entry.h"

namespace dhtd::redis::entry_copies_test {
namespace {

namespace paged_test = dht::base::paged_test;
using paged_test::PagedEntry;

constexpr CopyRules kRules{.max_value_bytes = 2000, .has_trees = true};

struct ScriptResult {
  EntryCopies used;
  std::vector<dht::StepResult> answers{};
  unsigned attempts = 0;
};

EntryCopies read_entry(PagedEntry& primary) {
  EntryCopies copies(kRules);
  copies.add("k", primary.run(dht::base::head_step("k")));
  return copies;
}

/// `ends_early`: the script stops at the first answer that lacks a value, as a loop of pops does.
ScriptResult run_script(std::span<const Step> steps, EntryCopies& round, PagedEntry& primary, bool ends_early = false) {
  for (unsigned attempts = 1;; ++attempts) {
    ScriptResult result{EntryCopies(kRules, EntryCopies::Gaps::go_on), {}, attempts};
    result.used.add_from(round, "k");
    for (const Step& step : steps) {
      result.answers.push_back(result.used.run({&step, 1}).at(0));
      if (ends_early && !result.answers.back().value) break;
    }
    if (result.used.guesses() == 0) return result;
    std::vector<Step> questions;
    round.take_questions(questions);
    REQUIRE(questions.size() == 1);
    REQUIRE(round.add_pages(questions[0], primary.run(questions[0])));
  }
}

void load(PagedEntry& primary, std::string_view flat) {
  Step put = Step::put("k", flat);
  put.flags = dht::base::kIsLoad;
  primary.run(put);
}

std::string sorted_set_of(int members) {
  dht::base::CollectionWriter out(dht::ValueType::sorted_set);
  for (int i = 0; i < members; ++i)
    out.add("member " + std::to_string(i), dht::base::encode_score(i));
  return std::move(out).finish().value();
}

TEST_CASE("scripts on a tree equal single steps on the flat form, merged and one by one") {
  unsigned edit_lists = 0;
  for (unsigned seed = 0; seed < 90; ++seed) {
    CAPTURE(seed);
    paged_test::RandomSteps random(seed);
    PagedEntry flat(SIZE_MAX);
    PagedEntry primary(random.below(4) == 0 ? SIZE_MAX : 60 + random.below(500));
    const std::string first = random.collection();
    load(flat, first);
    load(primary, first);
    EntryCopies round = read_entry(primary);
    std::list<EntryCopies> results;
    for (int scripts = 0; scripts < 6; ++scripts) {
      std::vector<Step> steps(random.below(20));
      for (Step& step : steps) {
        step = random.next();
        if (step.action == Step::Action::put) step.flags = dht::base::kIsLoad;
      }
      ScriptResult script = run_script(steps, round, primary);
      if (random.below(4) == 0) continue;  // the script was stopped
      for (std::size_t i = 0; i < steps.size(); ++i)
        paged_test::require_as_flat(flat, steps[i], script.answers[i]);
      round.merge(results.emplace_back(std::move(script.used)));
    }
    std::vector<Step> commit = seed % 2 == 0 ? round.guarded_steps() : std::vector{read_without_value("k")};
    for (const EntryCopies& script : results) {
      if (seed % 2 == 1) commit.append_range(script.changing_steps());
    }
    const auto is_list = [](const Step& step) { return step.action == Step::Action::edit; };
    edit_lists += std::ranges::any_of(commit, is_list) ? 1U : 0U;
    REQUIRE_FALSE(primary.try_run(commit));
    primary.check_pages();
    REQUIRE(paged_test::answer_of(Step::read("k"), primary.run(Step::read("k"))) ==
            paged_test::answer_of(Step::read("k"), flat.run(Step::read("k"))));
  }
  CHECK(edit_lists > 20);
}

TEST_CASE("a loop of pops on a large sorted set begins again only a few times") {
  PagedEntry primary(dht::kFlatCollectionBytes);
  load(primary, sorted_set_of(100'000));
  EntryCopies round = read_entry(primary);
  const auto pop = static_cast<dht::Edit::Kind>(dht::base::SortedSetEdit::pop_ranks);
  const std::vector steps(1000, dht::Edit(pop, {"0", "0"}).on("k"));
  const ScriptResult script = run_script(steps, round, primary, true);
  CHECK(script.answers.size() == 1000);
  CHECK(script.attempts <= 12);
}

TEST_CASE("a script whose pages come at once never guesses, and gets no page that it does not use") {
  PagedEntry primary(dht::kFlatCollectionBytes);
  load(primary, sorted_set_of(100'000));
  EntryCopies round = read_entry(primary);
  std::size_t fetched_bytes = 0;
  EntryCopies::Fetch fetch = [&](std::string_view key) {
    std::vector<Step> questions;
    round.take_question(key, questions);
    const dht::StepResult answer = primary.run(questions.at(0));
    fetched_bytes += value_of(answer).size();
    return round.add_pages(questions[0], answer);
  };
  EntryCopies used(kRules, EntryCopies::Gaps::go_on);
  used.add_from(round, "k");
  const auto erase = static_cast<dht::Edit::Kind>(dht::base::SortedSetEdit::erase);
  for (int i = 0; i < 100; ++i) {
    const Step step = dht::Edit(erase, {"member " + std::to_string(i * 997)}).on("k");
    CHECK(value_of(used.run({&step, 1}, &fetch).at(0)) == "1");
  }
  CHECK(used.guesses() == 0);
  CHECK(fetched_bytes < 100 * 6000);
}

TEST_CASE("a page that comes after the call counts as a guess, and is not asked for twice") {
  PagedEntry primary(dht::kFlatCollectionBytes);
  load(primary, sorted_set_of(2000));
  EntryCopies round = read_entry(primary);
  std::vector<Step> questions;
  EntryCopies::Fetch fetch = [&](std::string_view key) {
    round.take_question(key, questions);
    return false;
  };
  EntryCopies used(kRules, EntryCopies::Gaps::go_on);
  used.add_from(round, "k");
  const Step step = dht::Edit::find_score("member 7").on("k");
  used.run({&step, 1}, &fetch);
  CHECK(used.guesses() == 1);
  REQUIRE(questions.size() == 1);
  REQUIRE(round.add_pages(questions[0], primary.run(questions[0])));
  round.take_questions(questions);
  CHECK(questions.size() == 1);
}

TEST_CASE("pages of another version are refused, and a command that lacks pages changes nothing") {
  PagedEntry primary(200);
  load(primary, sorted_set_of(500));
  EntryCopies copies = read_entry(primary);
  const std::vector edit{dht::Edit::put_score("new", 1).on("k")};
  CHECK_THROWS_AS(copies.run(edit), MissingPages);
  CHECK_FALSE(copies.has_changes());
  std::vector<Step> questions;
  copies.take_questions(questions);
  primary.run(edit[0]);
  CHECK_FALSE(copies.add_pages(questions.at(0), primary.run(questions.at(0))));
}

}  // namespace
}  // namespace dhtd::redis::entry_copies_test
