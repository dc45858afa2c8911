// Lists and streams: against a std::deque, as a tree against the flat form, and with malformed edits.
#include <algorithm>
#include <deque>
#include <random>
#include <string>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include "model/sequences/answer.h"
#include "model/sequences/edit_kinds.h"
#include "model/sequences/stream_id.h"
#include "paged_entry.h"

namespace dht::base::paged_test::sequences {
namespace {

Step step_of(std::string_view edit) { return {.action = Step::Action::edit, .key = "k", .value = edit, .skips = true}; }

class RandomEdits {
 public:
  explicit RandomEdits(unsigned seed) : random_(seed) {}

  std::size_t below(std::size_t end) { return random_() % end; }
  std::string element() { return std::string(below(10) == 0 ? 200 : below(3), 'e') + std::to_string(below(8)); }
  int index() { return static_cast<int>(below(80)) - 40; }

  std::string of_list() {
    using enum ListEdit;
    const std::vector<std::string> edits{make_edit(push, below(2), element(), element(), element()),
                                         make_edit(push, below(2), element()),
                                         make_edit(push_if_present, below(2), element()),
                                         make_edit(insert, below(2), element(), element()),
                                         make_edit(set, index(), element()),
                                         make_edit(rotate, below(2), below(2)),
                                         make_edit(pop, below(2), below(3)),
                                         make_edit(erase, index() / 15, element()),
                                         make_edit(trim, below(2), -1 - static_cast<int>(below(2))),
                                         make_edit(range, index(), index()),
                                         make_edit(at, index()),
                                         make_edit(find, element(), index() / 10, below(3), below(50))};
    return edits[below(edits.size())];
  }

  std::string of_stream() {
    using enum StreamEdit;
    ++now_;
    const std::string addition = make_edit(add, 0, std::to_underlying(NewId::not_before), StreamId{now_ / 3},
                                           StreamTrim{.most_entries = 40 + below(40)}, fields());
    const std::vector<std::string> edits{addition,
                                         addition,
                                         addition,
                                         make_edit(create_group, name(), StreamId(), -1, 1),
                                         make_edit(set_group_id, name(), id(), -1),
                                         make_edit(create_consumer, name(), name(), now_),
                                         make_edit(trim, StreamTrim{.least_id = {below(10)}}),
                                         make_edit(erase, id(), id()),
                                         make_edit(erase_group, below(5) == 0 ? name() : "none"),
                                         make_edit(erase_consumer, name(), name()),
                                         make_edit(read_group, name(), name(), now_, 1 + below(9), 0, ""),
                                         make_edit(read_group, name(), name(), now_, 1 + below(9), 0, id()),
                                         make_edit(acknowledge, name(), id(), id()),
                                         make_edit(claim, name(), name(), now_, 0, now_, -1, 1, 0, id(), id()),
                                         make_edit(claim_idle, name(), name(), now_, below(9), id(), 3, below(2)),
                                         make_edit(range, id(), StreamId::highest(), below(9), below(2)),
                                         make_edit(read, id(), below(9)),
                                         make_edit(pending_summary, name()),
                                         make_edit(pending, name(), now_, 0, id(), StreamId::highest(), 5),
                                         make_edit(describe_groups),
                                         make_edit(describe_consumers, name(), now_)};
    return edits[below(edits.size())];
  }

  std::string of_queue() {
    using enum QueueEdit;
    const std::vector<std::string> edits{make_edit(push, below(2), element()), make_edit(take, 5, 1 + below(2)),
                                         make_edit(retry, 1001 + below(99), 1, 0), make_edit(counts),
                                         make_edit(dead_letters, below(2), 5)};
    return edits[below(edits.size())];
  }

  /// Cuts the edit, or changes a byte.
  std::string spoiled(std::string edit) {
    if (below(2) == 0) return edit.substr(0, 1 + below(edit.size()));
    edit[below(edit.size())] = "019-\1\20\177"[below(7)];
    return edit;
  }

 private:
  std::string name() { return std::string(below(3), 'n'); }
  StreamId id() { return {below(now_ / 3 + 2), below(2)}; }
  std::string fields() {
    std::string items;
    append_item(items, "field");
    append_item(items, element());
    return items;
  }

  std::mt19937 random_;
  std::uint64_t now_ = 3;
};

std::deque<std::string> elements_in(const StepResult& result) {
  AnswerReader answer(result);
  std::deque<std::string> elements(answer.count());
  for (std::string& element : elements)
    element = answer.next().text;
  return elements;
}

TEST_CASE("a list on tiny pages keeps the order of a std::deque") {
  for (unsigned seed = 0; seed < 10; ++seed) {
    CAPTURE(seed);
    RandomEdits random(seed);
    PagedEntry list(60 + random.below(300));
    std::deque<std::string> expected;
    for (unsigned round = 0; round < 400; ++round) {
      const std::string element = random.element();
      const bool is_at_tail = random.below(2) == 0;
      const std::size_t choice = expected.empty() ? 0 : random.below(round < 300 ? 20 : 8);
      if (choice == 1) {
        list.run(step_of(make_edit(ListEdit::erase, 0, element)));
        std::erase(expected, element);
      } else if (choice == 2) {
        list.run(step_of(make_edit(ListEdit::insert, 0, element, "new")));
        if (const auto pivot = std::ranges::find(expected, element); pivot != expected.end())
          expected.insert(pivot, "new");
      } else if (choice > 2 && choice < 8) {
        const auto end = is_at_tail ? expected.end() - 1 : expected.begin();
        REQUIRE(elements_in(list.run(step_of(make_edit(ListEdit::pop, is_at_tail, 1)))) == std::deque{*end});
        expected.erase(end);
      } else {
        list.run(step_of(make_edit(ListEdit::push, is_at_tail, element)));
        expected.insert(is_at_tail ? expected.end() : expected.begin(), element);
      }
      REQUIRE(elements_in(list.run(step_of(make_edit(ListEdit::range, 0, -1)))) == expected);
      REQUIRE(list.entry.has_value() == !expected.empty());
      list.check_pages();
    }
  }
}

TEST_CASE("a list or stream answers as a tree as in its flat form, and leaves no page behind") {
  unsigned trees = 0;
  for (unsigned seed = 0; seed < 40; ++seed) {
    CAPTURE(seed);
    RandomEdits random(seed);
    PagedEntry flat(kNeverPaged);
    PagedEntry paged(40 + random.below(500));
    for (unsigned round = 0; round < 100; ++round) {
      std::vector<std::string> edits(1 + random.below(5));
      std::vector<Step> steps;
      steps.reserve(edits.size());
      for (std::string& edit : edits) {
        edit = seed % 2 == 0 ? random.of_list() : random.of_stream();
        steps.push_back(step_of(edit));
      }
      REQUIRE_FALSE(paged.try_run(steps));
      for (std::size_t i = 0; i < steps.size(); ++i) {
        const StepResult expected = flat.run(steps[i]);
        REQUIRE(paged.results[i].error == expected.error);
        REQUIRE(paged.results[i].value == expected.value);
      }
      paged.check_pages();
      REQUIRE(paged.run(Step::read("k")).value == flat.run(Step::read("k")).value);
      trees += paged.head() ? 1U : 0U;
    }
  }
  CHECK(trees > 1000);
}

TEST_CASE("a malformed edit of a sequence leaves it readable, and a refused one changes nothing") {
  unsigned refusals = 0;
  for (unsigned seed = 0; seed < 30; ++seed) {
    CAPTURE(seed);
    RandomEdits random(seed);
    PagedEntry paged(40 + random.below(500));
    for (unsigned round = 0; round < 300; ++round) {
      std::string edit = seed % 3 == 0 ? random.of_list() : seed % 3 == 1 ? random.of_stream() : random.of_queue();
      if (random.below(2) == 0) edit = random.spoiled(edit);
      if (!sequence_edited_by(edit)) continue;
      const std::optional<Value> before = paged.run(Step::read("k")).value;
      const Step step = step_of(edit);
      const bool is_refused = paged.try_run({&step, 1}) || paged.results.at(0).error;
      const std::optional<Value> after = paged.run(Step::read("k")).value;
      if (is_refused) REQUIRE(after == before);
      if (after) REQUIRE(Collection::in(after->view()));
      refusals += is_refused ? 1U : 0U;
      paged.check_pages();
    }
  }
  CHECK(refusals > 1000);
}

TEST_CASE("a push and a pop of a long list read one path each") {
  PagedEntry list(kFlatCollectionBytes);
  std::string batch = make_edit(ListEdit::push, 1);
  for (unsigned i = 0; i < 1000; ++i)
    append_word(batch, std::string(100, 'e'));
  for (unsigned i = 0; i < 100; ++i)
    list.run(step_of(batch));
  for (const std::string& edit : {make_edit(ListEdit::push, 1, "job"), make_edit(ListEdit::pop, 0, 1)}) {
    list.reads = 0;
    list.run(step_of(edit));
    CHECK(list.reads <= 3);
    CHECK(list.changes <= 6);
  }
}

}  // namespace
}  // namespace dht::base::paged_test::sequences
