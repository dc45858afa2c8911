#include <system_error>
#include <utility>
#include <variant>

#include <dht/collections.h>
#include <dht/detail/collection_calls.h>

#include "model/collection.h"
#include "model/edit.h"
#include "model/sorted_set.h"
#include "model/tree/head.h"
#include "table/collection_elements.h"

namespace dht {
namespace {

namespace calls = detail::collection_calls;
using detail::SetEnd;
using FieldMap = std::map<std::string, std::string>;
using MemberSet = std::set<std::string>;

/// Returns nullopt if the value has another type.
template <typename View, typename Container>
std::optional<Container> parse_collection(std::string_view value) {
  const auto collection = base::Collection::in(value, View::kType);
  return collection ? std::optional(base::elements_of<View, Container>(*collection)) : std::nullopt;
}

template <typename Container>
Container read_collection(const auto& view, std::optional<Container> (*parse)(std::string_view)) {
  const std::optional<Entry> entry = view.table().get(view.key());
  std::optional<Container> elements = entry ? parse(entry->value.view()) : Container();
  if (!elements) throw_table_error(view.table(), Errc::wrong_type, "get", view.key());
  return *std::move(elements);
}

template <typename Result>
Result run_call(const auto& view, const detail::CollectionCall<Result>& call) {
  Table& table = view.table();
  const std::string_view operation = std::holds_alternative<Edit>(call.request) ? "edit" : "get";
  std::error_code error = call.refusal();
  if (error) throw_table_error(table, error, operation, view.key());
  const TransactionResult answer = table.transact({detail::step_for(view.key(), call.request)});
  Result result = call.read(call.request, answer.steps.at(0), error);
  if (error) throw_table_error(table, error, operation, view.key());
  return result;
}

Edit sorted_set_edit(base::SortedSetEdit kind, std::initializer_list<std::string_view> words) {
  return {static_cast<Edit::Kind>(kind), words};
}

Edit put_with_options(base::ScoreOptions options, std::string_view member, double score) {
  const std::string bits(1, static_cast<char>(options.bits));
  return sorted_set_edit(base::SortedSetEdit::put, {bits, base::encode_score(score), member});
}

}  // namespace

ValueType type_of(std::string_view value) noexcept {
  const auto collection = base::Collection::in(value);
  return collection ? collection->type() : ValueType::string;
}

std::optional<CollectionSummary> summary_of(const Entry& entry) noexcept {
  if (const auto head = base::head_in(entry)) return head->summary();
  const auto flat = base::Collection::in(entry.value.view());
  return flat ? std::optional(CollectionSummary{flat->type(), flat->length(), entry.value.size()}) : std::nullopt;
}

std::optional<FieldMap> fields_of(std::string_view value) { return parse_collection<Hash, FieldMap>(value); }

std::optional<MemberSet> members_of(std::string_view value) { return parse_collection<Set, MemberSet>(value); }

std::optional<std::vector<ScoredMember>> scores_of(std::string_view value) {
  return parse_collection<SortedSet, std::vector<ScoredMember>>(value);
}

Edit::Edit(Kind kind, std::span<const std::string_view> words) : bytes_(base::encode_edit(kind, words)) {}

Edit Edit::put_score(std::string_view member, double score) { return put_with_options({}, member, score); }

Edit Edit::add_to_score(std::string_view member, double amount) {
  return put_with_options({base::ScoreOptions::increments}, member, amount);
}

Edit Edit::find_score(std::string_view member) { return sorted_set_edit(base::SortedSetEdit::find, {member}); }

Edit Edit::erase_score(std::string_view member) { return sorted_set_edit(base::SortedSetEdit::erase, {member}); }

Edit Edit::erase_scores_between(double lowest, double highest) {
  return sorted_set_edit(base::SortedSetEdit::erase_scores, {base::encode_score(lowest), base::encode_score(highest)});
}

std::optional<double> Edit::score_in(std::string_view answer) noexcept {
  if (const auto found = base::Collection::in(answer, ValueType::sorted_set)) answer = (*found->begin()).value;
  return answer.size() == base::kScoreBytes ? std::optional(base::decode_score(answer)) : std::nullopt;
}

NameBounds NameBounds::with_prefix(std::string_view prefix) {
  const std::size_t last = prefix.find_last_not_of('\377');
  if (last == std::string_view::npos) return {.from = std::string(prefix)};
  std::string below(prefix.substr(0, last + 1));
  below.back() = static_cast<char>(static_cast<unsigned char>(below.back()) + 1);
  return {.from = std::string(prefix), .below = std::move(below)};
}

// Hash.

std::size_t Hash::size() const { return run_call(*this, calls::size(kType)); }

ElementRange<Hash> Hash::scan() const { return ElementRange(*this); }

ElementPage<Hash::Element> Hash::scan_page(std::uint64_t cursor, std::size_t count) const {
  return run_call(*this, calls::scan_page(*this, cursor, count));
}

std::optional<std::string> Hash::get(std::string_view name) const { return run_call(*this, calls::get_field(name)); }

FieldMap Hash::fields() const { return read_collection(*this, fields_of); }

bool Hash::put(std::string_view name, std::string_view value) const {
  return run_call(*this, calls::put_field(name, value));
}

bool Hash::erase(std::string_view name) const { return run_call(*this, calls::erase_field(name)); }

std::int64_t Hash::increment(std::string_view name, std::int64_t amount) const {
  return run_call(*this, calls::increment_field(name, amount));
}

// Set.

std::size_t Set::size() const { return run_call(*this, calls::size(kType)); }

ElementRange<Set> Set::scan() const { return ElementRange(*this); }

ElementPage<Set::Element> Set::scan_page(std::uint64_t cursor, std::size_t count) const {
  return run_call(*this, calls::scan_page(*this, cursor, count));
}

bool Set::contains(std::string_view member) const { return run_call(*this, calls::contains_member(member)); }

MemberSet Set::members() const { return read_collection(*this, members_of); }

bool Set::add(std::string_view member) const { return run_call(*this, calls::add_member(member)); }

bool Set::erase(std::string_view member) const { return run_call(*this, calls::erase_member(member)); }

std::optional<std::string> Set::pop() const { return run_call(*this, calls::pop_member(*table_)); }

MemberSet Set::pop(std::size_t count) const { return run_call(*this, calls::pop_members(*table_, count)); }

// SortedSet.

std::size_t SortedSet::size() const { return run_call(*this, calls::size(kType)); }

ElementRange<SortedSet> SortedSet::scan() const { return ElementRange(*this); }

ElementPage<SortedSet::Element> SortedSet::scan_page(std::uint64_t cursor, std::size_t count) const {
  return run_call(*this, calls::scan_page(*this, cursor, count));
}

std::optional<double> SortedSet::score(std::string_view member) const {
  return run_call(*this, calls::get_score(member));
}

std::vector<ScoredMember> SortedSet::members() const { return read_collection(*this, scores_of); }

bool SortedSet::add(std::string_view member, double score) const {
  return run_call(*this, calls::put_score(member, score));
}

double SortedSet::increment(std::string_view member, double amount) const {
  return run_call(*this, calls::increment_score(member, amount));
}

bool SortedSet::erase(std::string_view member) const { return run_call(*this, calls::erase_score(member)); }

std::size_t SortedSet::erase_between(double lowest, double highest) const {
  return run_call(*this, calls::erase_between(lowest, highest));
}

std::optional<ScoredMember> SortedSet::pop_lowest() const { return run_call(*this, calls::pop_one(SetEnd::lowest)); }

std::optional<ScoredMember> SortedSet::pop_highest() const { return run_call(*this, calls::pop_one(SetEnd::highest)); }

std::vector<ScoredMember> SortedSet::pop_lowest(std::size_t count) const {
  return run_call(*this, calls::pop_several(SetEnd::lowest, count));
}

std::vector<ScoredMember> SortedSet::pop_highest(std::size_t count) const {
  return run_call(*this, calls::pop_several(SetEnd::highest, count));
}

std::optional<std::size_t> SortedSet::rank(std::string_view member) const {
  return run_call(*this, calls::rank(SetEnd::lowest, member));
}

std::optional<std::size_t> SortedSet::reverse_rank(std::string_view member) const {
  return run_call(*this, calls::rank(SetEnd::highest, member));
}

std::vector<ScoredMember> SortedSet::range_by_rank(const RangeOptions& options) const {
  return run_call(*this, calls::range_by_rank(options));
}

std::vector<ScoredMember> SortedSet::range_by_score(double lowest, double highest, const RangeOptions& options) const {
  return run_call(*this, calls::range_by_score(lowest, highest, options));
}

std::size_t SortedSet::count_by_score(double lowest, double highest) const {
  return run_call(*this, calls::count_by_score(lowest, highest));
}

std::vector<ScoredMember> SortedSet::range_by_name(const NameBounds& names, const RangeOptions& options) const {
  return run_call(*this, calls::range_by_name(names, options));
}

std::size_t SortedSet::count_by_name(const NameBounds& names) const {
  return run_call(*this, calls::count_by_name(names));
}

}  // namespace dht
