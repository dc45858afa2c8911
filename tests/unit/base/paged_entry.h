// For tests of large collections: random steps on the key "k", and a store that runs them as a primary does.
#pragma once

#include <algorithm>
#include <array>
#include <chrono>
#include <deque>
#include <limits>
#include <map>
#include <optional>
#include <random>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include "model/collection_editor.h"
#include "model/collection_query.h"
#include "model/transaction_run.h"

namespace dht::base::paged_test {

using Step = TransactionStep;
using Kind = Edit::Kind;

inline constexpr std::size_t kNeverPaged = SIZE_MAX;

class RandomSteps {
 public:
  explicit RandomSteps(unsigned seed) : random_(seed), type_(static_cast<ValueType>(1 + seed % 3)) {}

  std::size_t below(std::size_t end) { return random_() % end; }

  std::string collection() {
    CollectionWriter out(type_);
    for (unsigned i = 0; i < 100; ++i)
      out.add(name_of(i), type_ == ValueType::hash ? "7" : encode_score(i));
    return std::move(out).finish().value();
  }

  /// The step refers to this object.
  Step next() {
    if (below(4) == 0) return query_step("k", bytes_.emplace_back(query()));
    if (below(40) == 0) return Step::read("k");
    if (below(40) == 0) return Step::expire("k", std::chrono::seconds(1 + below(9)));
    if (below(40) == 0) return Step{.key = "k"};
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
    return encode_edit(static_cast<Kind>(kind), std::vector<std::string_view>(words.begin(), words.end()));
  }

  std::string name() { return name_of(below(150)); }
  std::string bound() { return below(20) == 0 ? std::string(1, "-+"[below(2)]) : "[("[below(2)] + name(); }
  std::size_t name_count() { return 1 + below(below(30) == 0 ? 100 : 3); }
  double score() {
    constexpr double kInfinite = std::numeric_limits<double>::infinity();
    constexpr double kSpecial[] = {-kInfinite, kInfinite, -0.0, std::numeric_limits<double>::quiet_NaN()};
    return below(20) == 0 ? kSpecial[below(4)] : static_cast<double>(below(100));
  }

  std::string query() {
    using enum CollectionQuery::Kind;
    constexpr std::array kKinds{summary, names, rank, count_scores, by_rank, by_score, count_names, by_name};
    const CollectionQuery::Kind kind = kKinds[below(kKinds.size())];
    return encode_query({.kind = kind,
                         .is_reversed = below(2) == 0,
                         .first = static_cast<int>(below(8)) - 2,
                         .last = static_cast<int>(below(8)) - 2,
                         .limit = below(4) == 0 ? SIZE_MAX : below(5),
                         .scores = {score(), score()},
                         .text = kind >= count_names ? encode_name_range({bound(), bound()}) : name()});
  }

  std::string sorted_edit() {
    using enum SortedSetEdit;
    constexpr SortedSetEdit kKinds[] = {put,  put,          put,         put,       erase,
                                        find, erase_scores, erase_ranks, pop_ranks, erase_names};
    const SortedSetEdit kind = kKinds[below(std::size(kKinds))];
    const int width = static_cast<int>(below(4)) - 1;
    if (kind == erase_names) return encoded(kind, {bound(), bound()});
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
    using enum Edit::Kind;
    constexpr Kind kOfHash[] = {put_fields,   put_absent_fields,  erase_fields,
                                add_to_field, add_float_to_field, find_fields};
    constexpr Kind kOfSet[] = {add_members, erase_members, find_members};
    if (below(10) == 0) return encoded(pop_members, {std::to_string(below(20)), name()});
    const Kind kind = type == ValueType::hash ? kOfHash[below(std::size(kOfHash))] : kOfSet[below(std::size(kOfSet))];
    std::vector<std::string> words;
    for (std::size_t left = name_count(); left > 0; --left) {
      words.push_back(name());
      if (takes_pairs(kind)) words.push_back(below(5) == 0 ? name() : std::to_string(below(1000)));
    }
    return encoded(kind, words);
  }

  std::mt19937 random_;
  ValueType type_;
  std::deque<std::string> bytes_;
};

/// A tree gives a hash or set another order.
inline std::string in_any_order(std::string_view value) {
  const std::optional<Collection> collection = Collection::in(value);
  if (!collection || collection->type() == ValueType::sorted_set) return std::string(value);
  std::set<std::string_view> elements;
  for (const Element& element : *collection)
    elements.insert(element.bytes);
  std::string items(value.substr(0, mark_of(ValueType::hash).size()));
  for (const std::string_view element : elements)
    items += element;
  return items;
}

inline std::string answer_of(const Step& step, const StepResult& result) {
  std::string answer = std::to_string(result.error.value()) + (result.existed ? "+" : "-") +
                       std::to_string(result.ttl.value_or(std::chrono::milliseconds(-1)).count()) + ' ';
  if (!has_query(step)) return answer + in_any_order(result.value ? result.value->view() : "none");
  Excerpt excerpt = excerpt_in(result, decode_query(step.value).value());
  excerpt.elements = in_any_order(excerpt.elements);
  return answer + encode_excerpt(excerpt);
}

/// The entry "k" and its pages. It sweeps garbage at once.
class PagedEntry final : public PageStore {
 public:
  explicit PagedEntry(std::size_t flat_bytes) : paging{.flat_bytes = flat_bytes, .is_allowed = true} {}

  std::optional<std::string> read(const PageName& page, Version /*head_version*/) override {
    ++reads;
    const auto found = pages.find(page_key(page));
    return found != pages.end() ? std::optional(found->second) : std::nullopt;
  }

  std::error_code try_run(std::span<const Step> steps) {
    TransactionRun run(steps);
    run.set_entry(0, entry);
    run.keys()[0].has_value_watch = has_value_watch;
    paging.store = this;
    const auto next_version = [this](bool is_for_head) { return version = version_from(version + 1, is_for_head); };
    if (const std::error_code error = run.run(kCopyTimeMs, max_value_bytes, next_version, nullptr, paging))
      return error;
    results = std::move(run.result().steps);
    changes = run.changes().size();
    for (const StorageChange& change : run.changes())
      apply(change);
    return {};
  }
  StepResult run(const Step& step) {
    REQUIRE_FALSE(try_run({&step, 1}));
    return results.at(0);
  }

  std::optional<Head> head() const { return entry ? head_in(*entry) : std::nullopt; }
  std::string contents() { return in_any_order(run(Step::read("k")).value.value_or(Value())); }
  /// Each page must be reachable exactly once, and be counted.
  void check_pages() const {
    std::multiset<std::string> reached;
    if (const std::optional<Head> tree = head()) walk(Garbage::below(tree->root, "k", tree->id), reached);
    REQUIRE(std::ranges::equal(reached, pages, {}, {}, [](const auto& page) { return page.first; }));
    REQUIRE(counted_pages == std::ssize(pages));
  }

  Paging paging;
  std::size_t max_value_bytes = kDefaultMaxValueBytes;
  bool has_value_watch = false;
  std::optional<StoredEntry> entry;
  std::map<std::string, std::string> pages;
  std::vector<StepResult> results;
  Version version = 1000;
  std::int64_t counted_pages = 0;
  std::size_t reads = 0;
  std::size_t changes = 0;  ///< of the last run

 private:
  void walk(const Garbage& below, std::multiset<std::string>& keys) const {
    for (const PageNumber page : below.pages) {
      const std::string& key = *keys.insert(page_key({"k", below.tree, page}));
      if (pages.contains(key)) walk(Garbage::below(pages.at(key), "k", below.tree), keys);
    }
  }
  void apply(const StorageChange& change) {
    const bool is_put = change.kind == StorageChange::Kind::put;
    if (change.key == "k") {
      entry = is_put ? std::optional(entry_of(change)) : std::nullopt;
    } else if (change.key == kPageNoteKey) {
      sweep(PageNote::decode(change.value));
    } else if (is_put) {
      pages[std::string(change.key)] = change.value;
    } else {
      REQUIRE(pages.erase(std::string(change.key)) == 1);
    }
  }
  void sweep(const PageNote& note) {
    counted_pages += note.added_pages();
    std::multiset<std::string> keys;
    for (const std::string& garbage : note.garbage())
      walk(decode_garbage(garbage).value(), keys);
    for (const std::string& key : keys)
      counted_pages -= static_cast<std::int64_t>(pages.erase(key));
  }
};

/// Runs a step on a collection that always stays flat, and requires the same answer. A random pop must find the members
/// that it has given.
inline void require_as_flat(PagedEntry& flat, Step step, const StepResult& result) {
  const bool is_edit = step.action == Step::Action::edit;
  const std::optional<std::string> erase =
      is_edit && result.value ? repeatable_edit(step.value, result.value->view()) : std::nullopt;
  if (!erase) {
    REQUIRE(answer_of(step, result) == answer_of(step, flat.run(step)));
    return;
  }
  const std::size_t size = Collection::in(flat.entry.value().value.view()).value().size();
  const std::size_t wanted = std::min(size, random_pop_in(step.value.substr(1)).value().count);
  step.value = *erase;
  REQUIRE(flat.run(step).value == std::to_string(wanted));
}

}  // namespace dht::base::paged_test
