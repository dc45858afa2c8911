// transact: runs a function that reads, decides and writes, as one transaction on any keys of a Table.
//
//   const bool is_sold = dht::transact(table, [&](dht::Transaction& t) {
//     const int left = stock.get(t, item).value_or(0);
//     if (left == 0) return false;
//     stock.put(t, item, left - 1);
//     t.put("order:7", item);
//     return true;
//   });
//
// The transaction is strictly serializable. Its writes wait in memory, and take effect together after the function has
// returned, if all that it has read is still unchanged. Otherwise, and after a transient error, the function runs
// again. So it must have no other effects. Two reads of one run may be from different moments, but neither the result
// nor the exception of such a run leaves the call. An exception writes nothing.
//
// Errors: conflict (other writers have won until the deadline); outcome_unknown, which is never repeated; the error of
// a write whose condition or type does not fit; and the other errors of Table.
//
// Thread rule: `transact` blocks, as the calls of Table do; dht/async.h has the form for coroutines. Only the function
// may use its Transaction.
#pragma once

#include <concepts>
#include <cstdint>
#include <initializer_list>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <system_error>
#include <type_traits>
#include <utility>
#include <vector>

#include <dht/table.h>

namespace dht {

namespace detail {
class AttemptTable;
}

class Transaction {
 public:
  explicit Transaction(detail::AttemptTable& attempt) noexcept : attempt_(&attempt) {}
  Transaction(const Transaction&) = delete;
  Transaction& operator=(const Transaction&) = delete;

  // These calls see the transaction's own writes, and throw std::system_error. Each takes a round trip unless the
  // transaction knows its keys. The version of an own write is provisional, and means nothing outside of the function.

  std::optional<Entry> get(std::string_view key) { return table().get(key); }
  template <typename Keys = std::initializer_list<std::string_view>>
  std::vector<std::optional<Entry>> multi_get(Keys&& keys) {
    return table().multi_get(keys);
  }
  /// Returns the sum.
  std::int64_t increment(std::string_view key, std::int64_t amount = 1, const IncrementOptions& options = {}) {
    return table().increment(key, amount, options);
  }

  // These calls read nothing, so they never wait, and never conflict with other writers. If a condition, a bound or a
  // type does not fit, the whole transaction fails with that error. The `deadline` of their options does not count.

  void put(std::string_view key, std::string_view value, const WriteOptions& options = {}) {
    apply(TransactionStep::put(key, value, options.precondition, options.ttl));
  }
  void put(std::string_view key, std::string_view value, std::convertible_to<Ttl> auto ttl) {
    apply(TransactionStep::put(key, value, ttl));
  }
  void erase(std::string_view key, const WriteOptions& options = {}) {
    apply(TransactionStep::erase(key, options.precondition));
  }
  /// `increment` without the sum.
  void add(std::string_view key, std::int64_t amount, const IncrementOptions& options = {}) {
    apply(TransactionStep::add(key, amount, Bounds{options.min, options.max}, options.ttl));
  }
  void expire(std::string_view key, Ttl ttl) { apply(TransactionStep::expire(key, ttl)); }
  /// Takes any step, such as `Lock::guard` or `Edit::on`.
  void apply(const TransactionStep& step);

  /// The transaction as a Table, for views, for `async_get`, and for your own classes: `dht::Hash{t, "user:7"}`. Each
  /// of its operations reads its keys, so that it can answer. It has no listings, waits, watches or pub/sub.
  Table& table() const noexcept;
  operator Table&() const noexcept { return table(); }
  /// The key in this transaction for a key of `view`, which is the transaction's table or a PrefixedTable of it. Throws
  /// std::invalid_argument for any other table.
  std::string key_of(const Table& view, std::string_view key) const;

  void get(NotAString auto key) = delete;
  void put(NotAString auto key, auto&&...) = delete;
  void put(std::string_view key, NotAString auto value, auto&&...) = delete;
  void put(std::string_view key, NotAString auto value, const WriteOptions&) = delete;
  void erase(NotAString auto key) = delete;

 private:
  detail::AttemptTable* attempt_;
};

namespace detail {
/// Without `error` it throws.
void run_transaction(Table& table, Function<void(Transaction&)> function, const TransactionOptions& options,
                     std::error_code* error);

template <typename Body>
using ResultOf = std::remove_cvref_t<std::invoke_result_t<Body&, Transaction&>>;

/// Returns nullopt after an error.
template <typename Body>
auto result_of_transaction(Table& table, Body& function, const TransactionOptions& options, std::error_code* error) {
  constexpr bool kIsVoid = std::is_void_v<ResultOf<Body>>;
  static_assert(
      !requires { typename ResultOf<Body>::executor_type; }, "a coroutine needs dht::async_transact");
  std::optional<std::conditional_t<kIsVoid, bool, ResultOf<Body>>> result;
  const auto keep_result = [&](Transaction& transaction) {
    if constexpr (kIsVoid) {
      function(transaction);
    } else {
      result.emplace(function(transaction));
    }
  };
  run_transaction(table, keep_result, options, error);
  if (error != nullptr && *error) result.reset();
  return result;
}
}  // namespace detail

/// Returns the result of the run that has taken effect. Throws its exception, or std::system_error. `options.deadline`
/// is for all runs together.
template <std::invocable<Transaction&> Body>
detail::ResultOf<Body> transact(Table& table, Body&& function, const TransactionOptions& options = {}) {
  [[maybe_unused]] auto result = detail::result_of_transaction(table, function, options, nullptr);
  if constexpr (!std::is_void_v<detail::ResultOf<Body>>) return std::move(result).value();
}
/// Sets `error` instead of throwing an error of the table, and then returns a default value. The function's own
/// exceptions still pass.
template <std::invocable<Transaction&> Body>
detail::ResultOf<Body> transact(Table& table, Body&& function, const TransactionOptions& options,
                                std::error_code& error) {
  [[maybe_unused]] auto result = detail::result_of_transaction(table, function, options, &error);
  if constexpr (!std::is_void_v<detail::ResultOf<Body>>) return result ? *std::move(result) : detail::ResultOf<Body>();
}
template <std::invocable<Transaction&> Body>
detail::ResultOf<Body> transact(Table& table, Body&& function, std::error_code& error) {
  return transact(table, function, {}, error);
}

}  // namespace dht
