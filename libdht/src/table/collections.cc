#include <system_error>
#include <utility>

#include <dht/collections.h>

#include "base/borrowed_steps.h"
#include "base/integer_text.h"
#include "model/collection.h"
#include "model/edit.h"
#include "model/sorted_set.h"
#include "model/tree/head.h"

namespace dht {
namespace {

/// Calls `read` with the collection under `key`.
template <typename Read>
auto read_collection(Table& table, const std::string& key, ValueType type, Read read) {
  const std::optional<Entry> entry = table.get(key);
  const auto collection = base::Collection::in(entry ? std::optional(entry->value.view()) : std::nullopt, type);
  if (!collection) throw_table_error(table, Errc::wrong_type, "get", key);
  return read(*collection);
}

std::int64_t edit_for_number(Table& table, const std::string& key, const Edit& edit) {
  const TransactionResult result = table.transact({borrowed::edit(key, edit)});
  const std::optional<Value>& answer = result.steps.at(0).value;
  const std::optional<std::int64_t> number = answer ? base::parse_integer(answer->view()) : std::nullopt;
  if (!number) throw_table_error(table, std::make_error_code(std::errc::operation_not_supported), "edit", key);
  return *number;
}

std::optional<std::string> find_element(Table& table, const std::string& key, Edit::Kind kind, std::string_view name) {
  const TransactionResult result = table.transact({borrowed::edit(key, Edit(kind, {name}))});
  const std::optional<Value>& answer = result.steps.at(0).value;
  const auto found = answer ? base::Collection::in(answer->view()) : std::nullopt;
  return found ? std::optional<std::string>(found->find(name)) : std::nullopt;
}

std::map<std::string, std::string> copy_fields(const base::Collection& hash) {
  std::map<std::string, std::string> fields;
  for (const base::Element& field : hash)
    fields.emplace(field.name, field.value);
  return fields;
}

std::set<std::string> copy_members(const base::Collection& set) {
  std::set<std::string> members;
  for (const base::Element& member : set)
    members.emplace(member.name);
  return members;
}

std::vector<std::pair<std::string, double>> copy_scores(const base::Collection& set) {
  std::vector<std::pair<std::string, double>> scores;
  for (const base::Element& member : set)
    scores.emplace_back(member.name, base::decode_score(member.value));
  return scores;
}

Edit sorted_set_edit(base::SortedSetEdit kind, std::initializer_list<std::string_view> words) {
  return {static_cast<Edit::Kind>(kind), words};
}

Edit put_with_options(base::ScoreOptions options, std::string_view member, double score) {
  const std::string bits(1, static_cast<char>(options.bits));
  return sorted_set_edit(base::SortedSetEdit::put, {bits, base::encode_score(score), member});
}

std::optional<double> edit_for_score(Table& table, const std::string& key, const Edit& edit) {
  const TransactionResult result = table.transact({borrowed::edit(key, edit)});
  const std::optional<Value>& answer = result.steps.at(0).value;
  return answer ? Edit::score_in(answer->view()) : std::nullopt;
}

}  // namespace

ValueType type_of(std::string_view value) noexcept {
  const auto collection = base::Collection::in(value);
  return collection ? collection->type() : ValueType::string;
}

std::optional<CollectionSummary> summary_of(const Entry& entry) noexcept {
  if (const auto head = base::head_in(entry)) return CollectionSummary{head->type, head->size, head->flat_bytes, false};
  const auto flat = base::Collection::in(entry.value.view());
  return flat ? std::optional(CollectionSummary{flat->type(), flat->size(), entry.value.size()}) : std::nullopt;
}

std::optional<std::map<std::string, std::string>> fields_of(std::string_view value) {
  const auto hash = base::Collection::in(value, ValueType::hash);
  return hash ? std::optional(copy_fields(*hash)) : std::nullopt;
}

std::optional<std::set<std::string>> members_of(std::string_view value) {
  const auto set = base::Collection::in(value, ValueType::set);
  return set ? std::optional(copy_members(*set)) : std::nullopt;
}

std::optional<std::vector<std::pair<std::string, double>>> scores_of(std::string_view value) {
  const auto set = base::Collection::in(value, ValueType::sorted_set);
  return set ? std::optional(copy_scores(*set)) : std::nullopt;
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

std::optional<std::string> Hash::get(std::string_view name) const {
  return find_element(*table_, key_, Edit::Kind::find_fields, name);
}

std::map<std::string, std::string> Hash::fields() const {
  return read_collection(*table_, key_, ValueType::hash, copy_fields);
}

bool Hash::put(std::string_view name, std::string_view value) const {
  return edit_for_number(*table_, key_, {Edit::Kind::put_fields, {name, value}}) != 0;
}

bool Hash::erase(std::string_view name) const {
  return edit_for_number(*table_, key_, {Edit::Kind::erase_fields, {name}}) != 0;
}

std::int64_t Hash::increment(std::string_view name, std::int64_t amount) const {
  return edit_for_number(*table_, key_, {Edit::Kind::add_to_field, {name, std::to_string(amount)}});
}

bool Set::contains(std::string_view member) const {
  return find_element(*table_, key_, Edit::Kind::find_members, member).has_value();
}

std::set<std::string> Set::members() const { return read_collection(*table_, key_, ValueType::set, copy_members); }

bool Set::add(std::string_view member) const {
  return edit_for_number(*table_, key_, {Edit::Kind::add_members, {member}}) != 0;
}

bool Set::erase(std::string_view member) const {
  return edit_for_number(*table_, key_, {Edit::Kind::erase_members, {member}}) != 0;
}

std::optional<double> SortedSet::score(std::string_view member) const {
  return edit_for_score(*table_, key_, Edit::find_score(member));
}

std::vector<std::pair<std::string, double>> SortedSet::members() const {
  return read_collection(*table_, key_, ValueType::sorted_set, copy_scores);
}

bool SortedSet::add(std::string_view member, double score) const {
  return edit_for_number(*table_, key_, Edit::put_score(member, score)) != 0;
}

double SortedSet::increment(std::string_view member, double amount) const {
  const std::optional<double> sum = edit_for_score(*table_, key_, Edit::add_to_score(member, amount));
  if (!sum) throw_table_error(*table_, std::make_error_code(std::errc::operation_not_supported), "edit", key_);
  return *sum;
}

bool SortedSet::erase(std::string_view member) const {
  return edit_for_number(*table_, key_, Edit::erase_score(member)) != 0;
}

std::size_t SortedSet::erase_between(double lowest, double highest) const {
  return static_cast<std::size_t>(edit_for_number(*table_, key_, Edit::erase_scores_between(lowest, highest)));
}

}  // namespace dht
