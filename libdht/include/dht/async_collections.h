// The `async_` forms of the calls of Hash, Set and SortedSet. The handlers get a std::error_code, and the result of the
// blocking call. Each call can be cancelled, and its arguments need to be valid only during the call.
//
//   const auto newest = co_await dht::async_highest(orders, 20, asio::use_awaitable);
//
// Thread rule: as in dht/asio.h.
#pragma once

#include <concepts>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <system_error>
#include <type_traits>
#include <utility>

#include <dht/asio.h>
#include <dht/collections.h>
#include <dht/detail/collection_calls.h>
#include <dht/detail/converting.h>

namespace dht {
namespace detail {

template <typename T>
concept AnyCollection = std::derived_from<T, Hash> || std::derived_from<T, Set> || std::derived_from<T, SortedSet>;

template <typename Token, typename Result>
auto async_call(const AnyCollection auto& collection, CollectionCall<Result> call,
                std::remove_reference_t<Token>& token) {
  Table& table = collection.table();
  const bool may_write = !call.refusal() && step_for(collection.key(), call.request).may_write();
  return async_operation<Token, Result>(
      table, may_write ? kWriteCancellation : asio::cancellation_type::all, token,
      [&table, key = collection.key(), call = std::move(call)](auto done) {
        if (call.refusal()) {
          done(call.refusal(), Result());
          return OperationId{0};
        }
        const TransactionStep step = step_for(key, call.request);
        const auto read = [call](std::error_code& error, const TransactionResult& result) {
          return error ? Result() : call.read(call.request, result.steps.at(0), error);
        };
        return table.transact({&step, 1}, {}, converting(std::move(done), read));
      });
}

/// `parse` is `fields_of`, `members_of` or `scores_of`.
template <typename Token, typename Result>
auto async_collection(Table& table, const std::string& key, std::remove_reference_t<Token>& token,
                      std::optional<Result> (*parse)(std::string_view)) {
  return async_operation<Token, Result>(table, asio::cancellation_type::all, token, [&table, key, parse](auto done) {
    return table.get(key, {}, converting(std::move(done), [parse](auto& error, const std::optional<Entry>& entry) {
                       std::optional<Result> parsed = entry ? parse(entry->value.view()) : Result();
                       if (!parsed) error = Errc::wrong_type;
                       return std::move(parsed).value_or(Result());
                     }));
  });
}

}  // namespace detail

// All three types. In place of `scan`, call `async_scan_page` until the page's `next` is zero.

template <typename Token>
auto async_size(const detail::AnyCollection auto& collection, Token&& token) {
  return detail::async_call<Token>(collection, detail::collection_calls::size(collection.kType), token);
}
template <typename Token>
auto async_scan_page(const detail::AnyCollection auto& collection, std::uint64_t cursor, std::size_t count,
                     Token&& token) {
  return detail::async_call<Token>(collection, detail::collection_calls::scan_page(collection, cursor, count), token);
}
template <typename Token>
auto async_scan_page(const detail::AnyCollection auto& collection, std::uint64_t cursor, Token&& token) {
  return async_scan_page(collection, cursor, kScanPageElements, std::forward<Token>(token));
}

// Hash.

template <typename Token>
auto async_get(const Hash& hash, std::string_view name, Token&& token) {
  return detail::async_call<Token>(hash, detail::collection_calls::get_field(name), token);
}
template <typename Token>
auto async_fields(const Hash& hash, Token&& token) {
  return detail::async_collection<Token>(hash.table(), hash.key(), token, fields_of);
}
template <typename Token>
auto async_put(const Hash& hash, std::string_view name, std::string_view value, Token&& token) {
  return detail::async_call<Token>(hash, detail::collection_calls::put_field(name, value), token);
}
template <typename Token>
auto async_erase(const Hash& hash, std::string_view name, Token&& token) {
  return detail::async_call<Token>(hash, detail::collection_calls::erase_field(name), token);
}
template <typename Token>
auto async_increment(const Hash& hash, std::string_view name, std::int64_t amount, Token&& token) {
  return detail::async_call<Token>(hash, detail::collection_calls::increment_field(name, amount), token);
}

// Set.

template <typename Token>
auto async_contains(const Set& set, std::string_view member, Token&& token) {
  return detail::async_call<Token>(set, detail::collection_calls::contains_member(member), token);
}
template <typename Token>
auto async_members(const Set& set, Token&& token) {
  return detail::async_collection<Token>(set.table(), set.key(), token, members_of);
}
template <typename Token>
auto async_add(const Set& set, std::string_view member, Token&& token) {
  return detail::async_call<Token>(set, detail::collection_calls::add_member(member), token);
}
template <typename Token>
auto async_erase(const Set& set, std::string_view member, Token&& token) {
  return detail::async_call<Token>(set, detail::collection_calls::erase_member(member), token);
}
template <typename Token>
auto async_pop(const Set& set, Token&& token) {
  return detail::async_call<Token>(set, detail::collection_calls::pop_member(set.table()), token);
}
template <typename Token>
auto async_pop(const Set& set, std::size_t count, Token&& token) {
  return detail::async_call<Token>(set, detail::collection_calls::pop_members(set.table(), count), token);
}

// SortedSet.

template <typename Token>
auto async_score(const SortedSet& set, std::string_view member, Token&& token) {
  return detail::async_call<Token>(set, detail::collection_calls::get_score(member), token);
}
/// The type is deduced here and in `async_increment`, so that the argument `{table, key}` still means a Set or Hash.
template <typename Token>
auto async_members(const std::derived_from<SortedSet> auto& set, Token&& token) {
  return detail::async_collection<Token>(set.table(), set.key(), token, scores_of);
}
template <typename Token>
auto async_add(const SortedSet& set, std::string_view member, double score, Token&& token) {
  return detail::async_call<Token>(set, detail::collection_calls::put_score(member, score), token);
}
template <typename Token>
auto async_increment(const std::derived_from<SortedSet> auto& set, std::string_view member, double amount,
                     Token&& token) {
  return detail::async_call<Token>(set, detail::collection_calls::increment_score(member, amount), token);
}
template <typename Token>
auto async_erase(const SortedSet& set, std::string_view member, Token&& token) {
  return detail::async_call<Token>(set, detail::collection_calls::erase_score(member), token);
}
template <typename Token>
auto async_erase_between(const SortedSet& set, double lowest, double highest, Token&& token) {
  return detail::async_call<Token>(set, detail::collection_calls::erase_between(lowest, highest), token);
}

template <typename Token>
auto async_pop_lowest(const SortedSet& set, Token&& token) {
  return detail::async_call<Token>(set, detail::collection_calls::pop_one(detail::SetEnd::lowest), token);
}
template <typename Token>
auto async_pop_highest(const SortedSet& set, Token&& token) {
  return detail::async_call<Token>(set, detail::collection_calls::pop_one(detail::SetEnd::highest), token);
}
template <typename Token>
auto async_pop_lowest(const SortedSet& set, std::size_t count, Token&& token) {
  return detail::async_call<Token>(set, detail::collection_calls::pop_several(detail::SetEnd::lowest, count), token);
}
template <typename Token>
auto async_pop_highest(const SortedSet& set, std::size_t count, Token&& token) {
  return detail::async_call<Token>(set, detail::collection_calls::pop_several(detail::SetEnd::highest, count), token);
}

template <typename Token>
auto async_rank(const SortedSet& set, std::string_view member, Token&& token) {
  return detail::async_call<Token>(set, detail::collection_calls::rank(detail::SetEnd::lowest, member), token);
}
template <typename Token>
auto async_reverse_rank(const SortedSet& set, std::string_view member, Token&& token) {
  return detail::async_call<Token>(set, detail::collection_calls::rank(detail::SetEnd::highest, member), token);
}

template <typename Token>
auto async_range_by_rank(const SortedSet& set, const RangeOptions& options, Token&& token) {
  return detail::async_call<Token>(set, detail::collection_calls::range_by_rank(options), token);
}
template <typename Token>
auto async_lowest(const SortedSet& set, std::size_t count, Token&& token) {
  return async_range_by_rank(set, {.limit = count}, std::forward<Token>(token));
}
template <typename Token>
auto async_highest(const SortedSet& set, std::size_t count, Token&& token) {
  return async_range_by_rank(set, {.is_reversed = true, .limit = count}, std::forward<Token>(token));
}
template <typename Token>
auto async_range_by_score(const SortedSet& set, double lowest, double highest, const RangeOptions& options,
                          Token&& token) {
  return detail::async_call<Token>(set, detail::collection_calls::range_by_score(lowest, highest, options), token);
}
template <typename Token>
auto async_range_by_score(const SortedSet& set, double lowest, double highest, Token&& token) {
  return async_range_by_score(set, lowest, highest, RangeOptions{}, std::forward<Token>(token));
}
template <typename Token>
auto async_count_by_score(const SortedSet& set, double lowest, double highest, Token&& token) {
  return detail::async_call<Token>(set, detail::collection_calls::count_by_score(lowest, highest), token);
}
template <typename Token>
auto async_range_by_name(const SortedSet& set, const NameBounds& names, const RangeOptions& options, Token&& token) {
  return detail::async_call<Token>(set, detail::collection_calls::range_by_name(names, options), token);
}
template <typename Token>
auto async_range_by_name(const SortedSet& set, const NameBounds& names, Token&& token) {
  return async_range_by_name(set, names, RangeOptions{}, std::forward<Token>(token));
}
template <typename Token>
auto async_count_by_name(const SortedSet& set, const NameBounds& names, Token&& token) {
  return detail::async_call<Token>(set, detail::collection_calls::count_by_name(names), token);
}

// Values are strings: see NotAString.
void async_put(const Hash& hash, std::string_view name, NotAString auto value, auto&& token) = delete;
void async_contains(const Set& set, NotAString auto member, auto&& token) = delete;
void async_add(const Set& set, NotAString auto member, auto&& token) = delete;
void async_erase(const Set& set, NotAString auto member, auto&& token) = delete;
void async_score(const SortedSet& set, NotAString auto member, auto&& token) = delete;
void async_rank(const SortedSet& set, NotAString auto member, auto&& token) = delete;
void async_reverse_rank(const SortedSet& set, NotAString auto member, auto&& token) = delete;
void async_add(const SortedSet& set, NotAString auto member, double score, auto&& token) = delete;
void async_increment(const SortedSet& set, NotAString auto member, double amount, auto&& token) = delete;
void async_erase(const SortedSet& set, NotAString auto member, auto&& token) = delete;

}  // namespace dht
