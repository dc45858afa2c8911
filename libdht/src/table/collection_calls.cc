#include <algorithm>
#include <cmath>
#include <limits>
#include <random>
#include <utility>

#include <dht/detail/collection_calls.h>

#include "base/borrowed_steps.h"
#include "base/integer_text.h"
#include "model/collection_query.h"
#include "table/collection_elements.h"

namespace dht::detail {

TransactionStep step_for(std::string_view key, const CollectionRequest& request) {
  const Edit* const edit = std::get_if<Edit>(&request);
  return edit != nullptr ? borrowed::edit(key, *edit) : base::query_step(key, std::get<std::string>(request));
}

namespace collection_calls {
namespace {

using base::CollectionQuery;
using QueryKind = CollectionQuery::Kind;
using ScoredMembers = std::vector<ScoredMember>;

template <typename View>
std::vector<typename View::Element> answered_elements(std::string_view flat) {
  return base::elements_of<View>(base::Collection::in(flat, View::kType).value_or(base::Collection(View::kType)));
}

// The answers of edits.

/// A Table of the program's own that does not know edits gives no answer.
template <typename Number>
Number require_answer(std::optional<Number> answer, std::error_code& error) {
  if (!answer) error = std::make_error_code(std::errc::operation_not_supported);
  return answer.value_or(0);
}

template <typename Number>
Number read_number(const CollectionRequest& /*request*/, const StepResult& answer, std::error_code& error) {
  const std::optional<std::int64_t> number = answer.value ? base::parse_integer(answer.value->view()) : std::nullopt;
  return static_cast<Number>(require_answer(number, error));
}

std::optional<double> read_score(const CollectionRequest& /*request*/, const StepResult& answer,
                                 std::error_code& /*error*/) {
  return answer.value ? Edit::score_in(answer.value->view()) : std::nullopt;
}

double read_sum(const CollectionRequest& request, const StepResult& answer, std::error_code& error) {
  return require_answer(read_score(request, answer, error), error);
}

/// Gives `kConvert` the elements that an edit has found or popped.
template <typename View, auto kConvert>
auto read_elements(const CollectionRequest& /*request*/, const StepResult& answer, std::error_code& /*error*/) {
  return kConvert(answered_elements<View>(answer.value ? answer.value->view() : std::string_view()));
}

template <typename Element>
std::optional<Element> first_of(std::vector<Element> elements) {
  return elements.empty() ? std::nullopt : std::optional(std::move(elements.front()));
}

std::optional<std::string> first_value(std::vector<Hash::Element> fields) {
  return fields.empty() ? std::nullopt : std::optional(std::move(fields.front().second));
}

bool has_any(const std::vector<std::string>& members) { return !members.empty(); }

std::set<std::string> as_set(std::vector<std::string> members) {
  return {std::make_move_iterator(members.begin()), std::make_move_iterator(members.end())};
}

template <SetEnd kEnd>
ScoredMembers beginning_at(ScoredMembers members) {
  if (kEnd == SetEnd::highest) std::ranges::reverse(members);
  return members;
}

// The answers of queries.

/// Gives `kConvert` the excerpt, which is empty for an absent key.
template <ValueType kType, auto kConvert>
auto read_excerpt(const CollectionRequest& request, const StepResult& answer, std::error_code& error) {
  const CollectionQuery query = base::decode_query(std::get<std::string>(request)).value_or(CollectionQuery());
  const base::Excerpt excerpt = base::excerpt_in(answer, query);
  if (answer.value && excerpt.type != kType) error = Errc::wrong_type;
  return kConvert(error ? base::Excerpt() : excerpt);
}

std::size_t size_in(const base::Excerpt& excerpt) { return excerpt.size; }
std::size_t count_in(const base::Excerpt& excerpt) { return excerpt.number; }

std::optional<std::size_t> rank_in(const base::Excerpt& excerpt) {
  return excerpt.number < excerpt.size ? std::optional<std::size_t>(excerpt.number) : std::nullopt;
}

template <SetEnd kEnd>
ScoredMembers range_in(const base::Excerpt& excerpt) {
  return beginning_at<kEnd>(answered_elements<SortedSet>(excerpt.elements));
}

template <typename View>
ElementPage<typename View::Element> page_in(const base::Excerpt& excerpt) {
  return {answered_elements<View>(excerpt.elements), excerpt.number};
}

// Requests.

std::int64_t clamped_count(std::size_t count) {
  return static_cast<std::int64_t>(std::min<std::uint64_t>(count, INT64_MAX));
}

Edit random_pop(Table& table, std::size_t count) {
  Scheduler* const clock = table.time_source();
  const std::uint64_t seed = clock != nullptr ? clock->random() : std::random_device()();
  return {Edit::Kind::pop_members, {std::to_string(clamped_count(count)), std::to_string(seed)}};
}

Edit ranked_pop(SetEnd end, std::size_t count) {
  const auto pop = [](std::int64_t first, std::int64_t last) {
    return Edit(static_cast<Edit::Kind>(base::SortedSetEdit::pop_ranks), {std::to_string(first), std::to_string(last)});
  };
  // A range includes both ends, and negative ranks count from the end, so both formulas would pop all for zero.
  if (count == 0) return pop(1, 0);
  return end == SetEnd::lowest ? pop(0, clamped_count(count) - 1) : pop(-clamped_count(count), -1);
}

CollectionRequest request_for(const CollectionQuery& query) {
  if (std::isnan(query.scores.lowest) || std::isnan(query.scores.highest))
    return std::error_code(Errc::invalid_argument);
  return base::encode_query(query);
}

std::string encode_bounds(const NameBounds& names) {
  return base::encode_name_range({"[" + names.from, names.below ? "(" + *names.below : "+"});
}

template <typename View>
CollectionCall<ElementPage<typename View::Element>> scan_call(std::uint64_t cursor, std::size_t count) {
  return {
      request_for({.kind = QueryKind::scan, .first = static_cast<std::int64_t>(cursor), .limit = count, .text = "*"}),
      read_excerpt<View::kType, page_in<View>>};
}

CollectionCall<ScoredMembers> range_call(CollectionQuery query, const RangeOptions& options) {
  query.is_reversed = options.is_reversed;
  query.first = clamped_count(options.offset);
  query.limit = options.limit;
  if (options.is_reversed) return {request_for(query), read_excerpt<SortedSet::kType, range_in<SetEnd::highest>>};
  return {request_for(query), read_excerpt<SortedSet::kType, range_in<SetEnd::lowest>>};
}

}  // namespace

CollectionCall<std::size_t> size(ValueType type) {
  CollectionRequest summary = request_for({.kind = QueryKind::summary});
  if (type == Hash::kType) return {std::move(summary), read_excerpt<Hash::kType, size_in>};
  if (type == Set::kType) return {std::move(summary), read_excerpt<Set::kType, size_in>};
  return {std::move(summary), read_excerpt<SortedSet::kType, size_in>};
}

CollectionCall<ElementPage<Hash::Element>> scan_page(const Hash& /*hash*/, std::uint64_t cursor, std::size_t count) {
  return scan_call<Hash>(cursor, count);
}

CollectionCall<ElementPage<Set::Element>> scan_page(const Set& /*set*/, std::uint64_t cursor, std::size_t count) {
  return scan_call<Set>(cursor, count);
}

CollectionCall<ElementPage<ScoredMember>> scan_page(const SortedSet& /*set*/, std::uint64_t cursor, std::size_t count) {
  return scan_call<SortedSet>(cursor, count);
}

CollectionCall<std::optional<std::string>> get_field(std::string_view name) {
  return {Edit(Edit::Kind::find_fields, {name}), read_elements<Hash, first_value>};
}

CollectionCall<bool> put_field(std::string_view name, std::string_view value) {
  return {Edit(Edit::Kind::put_fields, {name, value}), read_number<bool>};
}

CollectionCall<bool> erase_field(std::string_view name) {
  return {Edit(Edit::Kind::erase_fields, {name}), read_number<bool>};
}

CollectionCall<std::int64_t> increment_field(std::string_view name, std::int64_t amount) {
  return {Edit(Edit::Kind::add_to_field, {name, std::to_string(amount)}), read_number<std::int64_t>};
}

CollectionCall<bool> contains_member(std::string_view member) {
  return {Edit(Edit::Kind::find_members, {member}), read_elements<Set, has_any>};
}

CollectionCall<bool> add_member(std::string_view member) {
  return {Edit(Edit::Kind::add_members, {member}), read_number<bool>};
}

CollectionCall<bool> erase_member(std::string_view member) {
  return {Edit(Edit::Kind::erase_members, {member}), read_number<bool>};
}

CollectionCall<std::optional<std::string>> pop_member(Table& table) {
  return {random_pop(table, 1), read_elements<Set, first_of<std::string>>};
}

CollectionCall<std::set<std::string>> pop_members(Table& table, std::size_t count) {
  return {random_pop(table, count), read_elements<Set, as_set>};
}

CollectionCall<std::optional<double>> get_score(std::string_view member) {
  return {Edit::find_score(member), read_score};
}

CollectionCall<bool> put_score(std::string_view member, double score) {
  return {Edit::put_score(member, score), read_number<bool>};
}

CollectionCall<double> increment_score(std::string_view member, double amount) {
  return {Edit::add_to_score(member, amount), read_sum};
}

CollectionCall<bool> erase_score(std::string_view member) { return {Edit::erase_score(member), read_number<bool>}; }

CollectionCall<std::size_t> erase_between(double lowest, double highest) {
  return {Edit::erase_scores_between(lowest, highest), read_number<std::size_t>};
}

CollectionCall<std::optional<ScoredMember>> pop_one(SetEnd end) {
  return {ranked_pop(end, 1), read_elements<SortedSet, first_of<ScoredMember>>};
}

CollectionCall<ScoredMembers> pop_several(SetEnd end, std::size_t count) {
  if (end == SetEnd::highest) return {ranked_pop(end, count), read_elements<SortedSet, beginning_at<SetEnd::highest>>};
  return {ranked_pop(end, count), read_elements<SortedSet, beginning_at<SetEnd::lowest>>};
}

CollectionCall<std::optional<std::size_t>> rank(SetEnd from, std::string_view member) {
  return {request_for({.kind = QueryKind::rank, .is_reversed = from == SetEnd::highest, .text = std::string(member)}),
          read_excerpt<SortedSet::kType, rank_in>};
}

CollectionCall<std::size_t> count_by_score(double lowest, double highest) {
  return {request_for({.kind = QueryKind::count_scores, .scores = {lowest, highest}}),
          read_excerpt<SortedSet::kType, count_in>};
}

CollectionCall<std::size_t> count_by_name(const NameBounds& names) {
  return {request_for({.kind = QueryKind::count_names, .text = encode_bounds(names)}),
          read_excerpt<SortedSet::kType, count_in>};
}

CollectionCall<ScoredMembers> range_by_rank(const RangeOptions& options) {
  constexpr double kInfinity = std::numeric_limits<double>::infinity();
  return range_by_score(-kInfinity, kInfinity, options);
}

CollectionCall<ScoredMembers> range_by_score(double lowest, double highest, const RangeOptions& options) {
  return range_call({.kind = QueryKind::by_score, .scores = {lowest, highest}}, options);
}

CollectionCall<ScoredMembers> range_by_name(const NameBounds& names, const RangeOptions& options) {
  return range_call({.kind = QueryKind::by_name, .text = encode_bounds(names)}, options);
}

}  // namespace collection_calls
}  // namespace dht::detail
