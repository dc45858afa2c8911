#include "model/sequences/list.h"

#include <algorithm>
#include <ranges>
#include <vector>

#include "model/sequences/sequence_run.h"

namespace dht::base {
namespace {

std::optional<std::size_t> rank_of_index(const CollectionTree& list, std::int64_t index) noexcept {
  const auto size = static_cast<std::int64_t>(list.size());
  const std::int64_t rank = index < 0 ? index + size : index;
  return rank >= 0 && rank < size ? std::optional(static_cast<std::size_t>(rank)) : std::nullopt;
}

std::uint64_t magnitude_of(std::int64_t number) noexcept {
  return number < 0 ? 0 - static_cast<std::uint64_t>(number) : static_cast<std::uint64_t>(number);
}

struct ListSearch {
  std::string_view element{};
  bool is_from_tail = false;
  std::uint64_t most_matches = UINT64_MAX;
  std::uint64_t most_comparisons = UINT64_MAX;
};

/// The ranks of the matches, in the order of the search. It takes twice as many ranks each time, so it reads few pages
/// if it ends early, and starts over only a few times if pages are missing.
std::vector<std::size_t> find_in_list(CollectionTree& list, const ListSearch& search) {
  const RankRange all{0, list.size()};
  RankRange rest = (search.is_from_tail ? last_ranks : first_ranks)(all, search.most_comparisons);
  std::vector<std::size_t> found;
  for (std::uint64_t count = 4; rest.size() > 0 && found.size() < search.most_matches && !list.has_gap(); count *= 2) {
    const RankRange part = (search.is_from_tail ? last_ranks : first_ranks)(rest, count);
    rest = search.is_from_tail ? RankRange{rest.begin, part.begin} : RankRange{part.end, rest.end};
    const auto known = std::ssize(found);
    std::size_t rank = part.begin;
    list.visit(part, [&](std::string_view /*name*/, std::string_view value) {
      if (value == search.element) found.push_back(rank);
      ++rank;
      return true;
    });
    if (search.is_from_tail) std::reverse(found.begin() + known, found.end());
  }
  found.resize(list.has_gap() ? 0 : std::min<std::uint64_t>(found.size(), search.most_matches));
  return found;
}

void push_elements(SequenceRun& run, bool needs_list) {
  const bool is_at_tail = run.words.flag();
  std::vector<std::string_view> elements;
  while (run.words.has_more())
    elements.push_back(run.words.text());
  if (!run.has_valid_words()) return;
  if (needs_list && run.tree.size() == 0) elements.clear();
  for (const std::string_view element : elements)
    run.tree.insert(is_at_tail ? run.tree.size() : 0, element);
  run.answer.integer(run.tree.size());
  if (!elements.empty()) run.events = is_at_tail ? event_list<KeyEvent::rpush>() : event_list<KeyEvent::lpush>();
}

void insert_at_pivot(SequenceRun& run) {
  const bool is_after = run.words.flag();
  const std::string_view pivot = run.words.text();
  const std::string_view element = run.words.text();
  if (!run.has_valid_words()) return;
  const std::vector<std::size_t> found = find_in_list(run.tree, {.element = pivot, .most_matches = 1});
  if (found.empty()) {
    run.answer.integer(run.tree.size() == 0 ? 0 : -1);
    return;
  }
  run.tree.insert(found.front() + (is_after ? 1 : 0), element);
  run.answer.integer(run.tree.size());
  run.note_change<KeyEvent::linsert>();
}

void set_element(SequenceRun& run) {
  const std::optional<std::size_t> rank = rank_of_index(run.tree, run.words.integer());
  const std::string_view element = run.words.text();
  if (!run.has_valid_words()) return;
  if (!rank) {
    run.answer.refusal(run.tree.size() == 0 ? EditRefusal::no_key : EditRefusal::no_index);
    return;
  }
  run.tree.erase(RankRange{*rank, *rank + 1});
  run.tree.insert(*rank, element);
  run.answer.ok();
  run.note_change<KeyEvent::lset>();
}

void answer_elements(SequenceRun& run, RankRange ranks, bool is_reversed) {
  std::vector<std::string_view> elements;
  std::size_t bytes = 0;
  run.tree.visit(ranks, [&](std::string_view /*name*/, std::string_view value) {
    elements.push_back(value);
    bytes += value.size() + 2;
    return bytes <= run.most_answer_bytes;
  });
  if (is_reversed) std::ranges::reverse(elements);
  run.answer.list(elements.size());
  for (const std::string_view element : elements)
    run.answer.text(element);
}

RankRange ranks_at_end(const CollectionTree& list, bool is_tail, std::uint64_t count) noexcept {
  return (is_tail ? last_ranks : first_ranks)({0, list.size()}, count);
}

void pop_elements(SequenceRun& run) {
  const bool is_at_tail = run.words.flag();
  const RankRange ranks = ranks_at_end(run.tree, is_at_tail, run.words.count());
  if (!run.has_valid_words()) return;
  answer_elements(run, ranks, is_at_tail);
  if (ranks.size() == 0 || !run.has_room()) return;
  run.erases_all = ranks.size() == run.tree.size();
  if (!run.erases_all) run.tree.erase(ranks);
  run.events = is_at_tail ? event_list<KeyEvent::rpop>() : event_list<KeyEvent::lpop>();
}

void rotate_list(SequenceRun& run) {
  using enum KeyEvent;
  const bool pops_tail = run.words.flag();
  const bool pushes_tail = run.words.flag();
  if (!run.has_valid_words()) return;
  const RankRange ranks = ranks_at_end(run.tree, pops_tail, 1);
  const std::vector<OwnedElement> popped = copy_elements(run.tree, ranks);
  run.answer.list(popped.size());
  if (popped.empty()) return;
  run.answer.text(popped.front().value);
  run.tree.erase(ranks);
  run.tree.insert(pushes_tail ? run.tree.size() : 0, popped.front().value);
  if (pushes_tail) {
    run.events = pops_tail ? event_list<rpush, rpop>() : event_list<rpush, lpop>();
  } else {
    run.events = pops_tail ? event_list<lpush, rpop>() : event_list<lpush, lpop>();
  }
}

void erase_equal_elements(SequenceRun& run) {
  const std::int64_t count = run.words.integer();
  const std::string_view element = run.words.text();
  if (!run.has_valid_words()) return;
  std::vector<std::size_t> found =
      find_in_list(run.tree, {element, count < 0, count == 0 ? UINT64_MAX : magnitude_of(count)});
  run.answer.integer(found.size());
  if (found.empty()) return;
  run.note_change<KeyEvent::lrem>();
  if (count < 0) std::ranges::reverse(found);
  while (!found.empty()) {
    RankRange neighbours{found.back(), found.back() + 1};
    for (found.pop_back(); !found.empty() && found.back() + 1 == neighbours.begin; found.pop_back())
      --neighbours.begin;
    run.tree.erase(neighbours);
  }
}

RankRange read_index_range(SequenceRun& run) noexcept {
  const std::int64_t first = run.words.integer();
  return ranks_between(run.tree.size(), first, run.words.integer());
}

/// As in Redis, a trim that erases nothing counts as a change.
void trim_list(SequenceRun& run) {
  const RankRange kept = read_index_range(run);
  if (!run.has_valid_words()) return;
  run.answer.ok();
  if (run.tree.size() == 0) return;
  run.note_change<KeyEvent::ltrim>();
  run.erases_all = kept.size() == 0;
  if (run.erases_all) return;
  run.tree.erase(RankRange{kept.end, run.tree.size()});
  run.tree.erase(RankRange{0, kept.begin});
}

void answer_index_range(SequenceRun& run) {
  const RankRange ranks = read_index_range(run);
  if (run.has_valid_words()) answer_elements(run, ranks, false);
}

void answer_element(SequenceRun& run) {
  const std::optional<std::size_t> rank = rank_of_index(run.tree, run.words.integer());
  if (!run.has_valid_words()) return;
  const std::vector<OwnedElement> found = copy_elements(run.tree, rank ? RankRange{*rank, *rank + 1} : RankRange());
  if (found.empty()) {
    run.answer.null();
  } else {
    run.answer.text(found.front().value);
  }
}

void answer_indexes(SequenceRun& run) {
  const std::string_view element = run.words.text();
  const std::int64_t first_match = run.words.integer();
  const std::uint64_t count = run.words.count();
  const std::uint64_t comparisons = run.words.count();
  run.words.require(first_match != 0);
  if (!run.has_valid_words()) return;
  const std::uint64_t skipped = magnitude_of(first_match) - 1;
  const std::vector<std::size_t> found =
      find_in_list(run.tree, {element, first_match < 0, count == 0 ? UINT64_MAX : skipped + count,
                              comparisons == 0 ? UINT64_MAX : comparisons});
  const auto wanted = std::span(found).subspan(std::min<std::uint64_t>(skipped, found.size()));
  run.answer.list(wanted.size());
  for (const std::size_t rank : wanted)
    run.answer.integer(rank);
}

}  // namespace

void edit_list(ListEdit kind, SequenceRun& run) {
  switch (kind) {
    case ListEdit::push:
    case ListEdit::push_if_present:
    case ListEdit::restore:
      return push_elements(run, kind == ListEdit::push_if_present);
    case ListEdit::insert:
      return insert_at_pivot(run);
    case ListEdit::set:
      return set_element(run);
    case ListEdit::rotate:
      return rotate_list(run);
    case ListEdit::pop:
      return pop_elements(run);
    case ListEdit::erase:
      return erase_equal_elements(run);
    case ListEdit::trim:
      return trim_list(run);
    case ListEdit::range:
      return answer_index_range(run);
    case ListEdit::at:
      return answer_element(run);
    case ListEdit::find:
      return answer_indexes(run);
    case ListEdit::push_popped:
      break;
  }
  run.error = Errc::invalid_argument;
}

std::string push_of_popped(std::string_view edit, const StepResult& pop) {
  AnswerReader popped(pop);
  const AnswerToken list = popped.next();
  if (list.kind != AnswerToken::Kind::list || list.number == 0) return {static_cast<char>(kEditList)};
  std::string push = make_edit(ListEdit::push).append(edit.substr(1));
  while (!popped.empty())
    append_word(push, popped.next().text);
  return push;
}

}  // namespace dht::base
