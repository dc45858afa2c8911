// The operations of Hash, Set and SortedSet that take one step. The blocking calls and dht/async.h share them.
//
// Thread rule: plain values and pure functions, except that `pop_member` and `pop_members` draw a random number.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <system_error>
#include <variant>
#include <vector>

#include <dht/collections.h>

namespace dht::detail {

/// An edit, an encoded query, or the error for arguments that allow neither.
using CollectionRequest = std::variant<Edit, std::string, std::error_code>;

/// The step borrows both arguments. `request` must be no error.
TransactionStep step_for(std::string_view key, const CollectionRequest& request);

template <typename Result>
struct CollectionCall {
  CollectionRequest request;
  /// Makes the result from the answer, or sets `error`.
  Result (*read)(const CollectionRequest& request, const StepResult& answer, std::error_code& error);

  std::error_code refusal() const noexcept {
    const auto* const error = std::get_if<std::error_code>(&request);
    return error != nullptr ? *error : std::error_code();
  }
};

enum class SetEnd : std::uint8_t { lowest, highest };

namespace collection_calls {

CollectionCall<std::size_t> size(ValueType type);
// The first argument only selects the type.
CollectionCall<ElementPage<Hash::Element>> scan_page(const Hash& hash, std::uint64_t cursor, std::size_t count);
CollectionCall<ElementPage<Set::Element>> scan_page(const Set& set, std::uint64_t cursor, std::size_t count);
CollectionCall<ElementPage<ScoredMember>> scan_page(const SortedSet& set, std::uint64_t cursor, std::size_t count);

CollectionCall<std::optional<std::string>> get_field(std::string_view name);
CollectionCall<bool> put_field(std::string_view name, std::string_view value);
CollectionCall<bool> erase_field(std::string_view name);
CollectionCall<std::int64_t> increment_field(std::string_view name, std::int64_t amount);

CollectionCall<bool> contains_member(std::string_view member);
CollectionCall<bool> add_member(std::string_view member);
CollectionCall<bool> erase_member(std::string_view member);
/// The seed comes from the table's `time_source`, so that a test on virtual time is repeatable.
CollectionCall<std::optional<std::string>> pop_member(Table& table);
CollectionCall<std::set<std::string>> pop_members(Table& table, std::size_t count);

CollectionCall<std::optional<double>> get_score(std::string_view member);
CollectionCall<bool> put_score(std::string_view member, double score);
CollectionCall<double> increment_score(std::string_view member, double amount);
CollectionCall<bool> erase_score(std::string_view member);
CollectionCall<std::size_t> erase_between(double lowest, double highest);
CollectionCall<std::optional<ScoredMember>> pop_one(SetEnd end);
CollectionCall<std::vector<ScoredMember>> pop_several(SetEnd end, std::size_t count);
CollectionCall<std::optional<std::size_t>> rank(SetEnd from, std::string_view member);
CollectionCall<std::size_t> count_by_score(double lowest, double highest);
CollectionCall<std::size_t> count_by_name(const NameBounds& names);
CollectionCall<std::vector<ScoredMember>> range_by_rank(const RangeOptions& options);
CollectionCall<std::vector<ScoredMember>> range_by_score(double lowest, double highest, const RangeOptions& options);
CollectionCall<std::vector<ScoredMember>> range_by_name(const NameBounds& names, const RangeOptions& options);

}  // namespace collection_calls
}  // namespace dht::detail
