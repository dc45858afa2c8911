// TypedTable: a view of a table in which the values have a C++ type.
//
//   dht::TypedTable<int> retries{table, "retries:"};
//   retries.put("job7", 0);  // the key is "retries:job7", and the value "0"
//
// A value that the codec cannot decode gives Errc::corrupt, and is never overwritten by `update`.
//
// Thread rule: as in dht/table.h. A view is cheap to copy. The table must outlive it.
#pragma once

#include <array>
#include <charconv>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>
#include <system_error>
#include <type_traits>
#include <utility>
#include <vector>

#include <dht/table.h>
#include <dht/transact.h>

namespace dht {

/// Converts between a type and the bytes of a value. For a type of your own, specialize this template, or pass
/// TypedTable another class with these two functions:
///
///   static std::string encode(const T& value);
///   static std::optional<T> decode(std::string_view bytes);  // nullopt if the bytes are no T
template <typename T>
struct Codec;

template <>
struct Codec<std::string> {
  static std::string encode(const std::string& value) { return value; }
  static std::optional<std::string> decode(std::string_view bytes) { return std::string(bytes); }
};

/// Numbers are decimal text, so `increment` and other clients can use them. Floating-point numbers keep every bit.
template <typename T>
requires std::is_arithmetic_v<T>
struct Codec<T> {
  static std::string encode(T value) {
    std::array<char, 64> text{};
    return {text.data(), std::to_chars(text.data(), text.data() + text.size(), value).ptr};
  }
  static std::optional<T> decode(std::string_view bytes) {
    T value{};
    const auto parsed = std::from_chars(bytes.data(), bytes.data() + bytes.size(), value);
    if (parsed.ec != std::errc() || parsed.ptr != bytes.data() + bytes.size()) return std::nullopt;
    return value;
  }
};

template <>
struct Codec<bool> {
  static std::string encode(bool value) { return value ? "1" : "0"; }
  static std::optional<bool> decode(std::string_view bytes) {
    if (bytes != "0" && bytes != "1") return std::nullopt;
    return bytes == "1";
  }
};

template <typename T, typename ValueCodec = Codec<T>>
class TypedTable {
  /// The cluster adds only to decimal integers.
  static constexpr bool kIsCounter = std::integral<T> && !std::same_as<T, bool> && std::same_as<ValueCodec, Codec<T>>;

 public:
  using Values = std::vector<std::optional<T>>;

  /// `prefix` goes before each key.
  explicit TypedTable(Table& table, std::string prefix = {}) : table_(&table), prefix_(std::move(prefix)) {}

  // As in Table, a call throws unless its last argument is an error_code or a handler.

  std::optional<T> get(std::string_view key, const ReadOptions& options = {}) const {
    std::error_code error;
    std::optional<T> value = get(key, options, error);
    if (error) fail(error, "get", full_key(key));
    return value;
  }
  std::optional<T> get(std::string_view key, const ReadOptions& options, std::error_code& error) const {
    return decode(table_->get(full_key(key), options, error), error);
  }
  std::optional<T> get(std::string_view key, std::error_code& error) const { return get(key, {}, error); }
  template <std::invocable<std::error_code, std::optional<T>> Handler>
  OperationId get(std::string_view key, Handler handler) const {
    return get(key, {}, std::move(handler));
  }
  template <std::invocable<std::error_code, std::optional<T>> Handler>
  OperationId get(std::string_view key, const ReadOptions& options, Handler handler) const {
    return table_->get(full_key(key), options, decoding(std::move(handler)));
  }

  /// Reads the keys, which may be any range, as `Table::multi_get` does.
  template <typename Keys = std::initializer_list<std::string_view>>
  Values multi_get(Keys&& keys, const ReadOptions& options = {}) const {
    const std::vector<std::string> whole = full_keys(keys);
    Values values;
    for (const std::optional<Entry>& entry : table_->multi_get(whole, options)) {
      std::error_code error;
      values.push_back(decode(entry, error));
      if (error) fail(error, "multi_get", whole[values.size() - 1]);
    }
    return values;
  }
  template <typename Keys = std::initializer_list<std::string_view>>
  Values multi_get(Keys&& keys, const ReadOptions& options, std::error_code& error) const {
    return decode_all(table_->multi_get(full_keys(keys), options, error), error);
  }
  template <typename Keys = std::initializer_list<std::string_view>>
  void multi_get(Keys&& keys, const ReadOptions& options, HandlerOf<Values> auto handler) const {
    table_->multi_get(full_keys(keys), options,
                      [handler = std::move(handler)](std::error_code error, const auto& entries) mutable {
                        Values values = decode_all(entries, error);
                        handler(error, std::move(values));
                      });
  }
  template <detail::ErrorOrHandlerOf<Values> Last, typename Keys = std::initializer_list<std::string_view>>
  auto multi_get(Keys&& keys, Last&& last) const {
    return multi_get(keys, {}, std::forward<Last>(last));
  }

  template <typename... ErrorOrHandler>
  auto put(std::string_view key, const T& value, const WriteOptions& options = {}, ErrorOrHandler&&... last) const {
    return table_->put(full_key(key), ValueCodec::encode(value), options, std::forward<ErrorOrHandler>(last)...);
  }
  WriteResult put(std::string_view key, const T& value, std::error_code& error) const {
    return put(key, value, {}, error);
  }
  OperationId put(std::string_view key, const T& value,
                  std::invocable<std::error_code, WriteResult> auto handler) const {
    return put(key, value, {}, std::move(handler));
  }
  template <NotAString Null>
  requires std::same_as<T, std::string>
  void put(std::string_view key, Null value, auto&&) const = delete;
  template <NotAString Null>
  requires std::same_as<T, std::string>
  void put(std::string_view key, Null value, const WriteOptions& = {}, auto&&...) const = delete;

  template <typename... ErrorOrHandler>
  auto erase(std::string_view key, const WriteOptions& options = {}, ErrorOrHandler&&... last) const {
    return table_->erase(full_key(key), options, std::forward<ErrorOrHandler>(last)...);
  }
  WriteResult erase(std::string_view key, std::error_code& error) const { return erase(key, {}, error); }
  OperationId erase(std::string_view key, std::invocable<std::error_code, WriteResult> auto handler) const {
    return erase(key, {}, std::move(handler));
  }

  /// `function` takes a std::optional<T>, and returns the new value, or nullopt to change nothing.
  template <std::invocable<std::optional<T>> Update>
  std::optional<T> update(std::string_view key, Update function, const UpdateOptions& options = {}) const {
    std::error_code error;
    std::optional<T> value = update(key, std::move(function), options, error);
    if (error) fail(error, "update", full_key(key));
    return value;
  }
  template <std::invocable<std::optional<T>> Update>
  std::optional<T> update(std::string_view key, Update function, const UpdateOptions& options,
                          std::error_code& error) const {
    return decode(table_->update(full_key(key), on_bytes(std::move(function)), options, error), error);
  }
  template <std::invocable<std::optional<T>> Update>
  std::optional<T> update(std::string_view key, Update function, std::error_code& error) const {
    return update(key, std::move(function), {}, error);
  }
  template <std::invocable<std::optional<T>> Update>
  void update(std::string_view key, Update function, const UpdateOptions& options,
              HandlerOf<std::optional<T>> auto handler) const {
    table_->update(full_key(key), on_bytes(std::move(function)), options, decoding(std::move(handler)));
  }
  template <std::invocable<std::optional<T>> Update>
  void update(std::string_view key, Update function, HandlerOf<std::optional<T>> auto handler) const {
    update(key, std::move(function), {}, std::move(handler));
  }

  /// Has the forms of `Table::increment`, and so returns a sum of 64 bits. A sum that is no T is stored, too, and `get`
  /// then fails with Errc::corrupt.
  template <typename... ErrorOrHandler>
  requires kIsCounter auto increment(std::string_view key, std::int64_t amount = 1,
                                     const IncrementOptions& options = {}, ErrorOrHandler&&... last) const {
    return table_->increment(full_key(key), amount, options, std::forward<ErrorOrHandler>(last)...);
  }
  template <detail::ErrorOrHandlerOf<std::int64_t> Last>
  requires kIsCounter auto increment(std::string_view key, std::int64_t amount, Last&& last) const {
    return increment(key, amount, {}, std::forward<Last>(last));
  }
  template <detail::ErrorOrHandlerOf<std::int64_t> Last>
  requires kIsCounter auto increment(std::string_view key, Last&& last) const {
    return increment(key, 1, {}, std::forward<Last>(last));
  }
  void increment(NotAString auto key, auto&&...) const = delete;

  /// Like `Table::entries`. Each element is a std::pair of the key, without the view's prefix, and the value.
  auto entries(std::string_view prefix = {}) const {
    return detail::ConvertedEntries(table_->entries(full_key(prefix)), Decoder{table_, prefix_.size()});
  }
  /// Calls `visit(key, value)` for each entry.
  template <std::invocable<std::string_view, T> Visit>
  void for_each(Visit visit) const {
    for (const ListedEntry& listed : table_->entries(prefix_)) {
      auto [key, value] = Decoder{table_, prefix_.size()}(listed);
      visit(std::string_view(key), std::move(value));
    }
  }

  // In a transaction, these do what the calls of Transaction do. The view's table must be that of the transaction, or a
  // PrefixedTable of it.

  std::optional<T> get(Transaction& t, std::string_view key) const { return in(t).get(key); }
  template <std::same_as<Transaction> InTransaction, typename Keys = std::initializer_list<std::string_view>>
  Values multi_get(InTransaction& t, Keys&& keys) const {
    return in(t).multi_get(keys);
  }
  void put(Transaction& t, std::string_view key, const T& value, const WriteOptions& options = {}) const {
    t.put(in(t).full_key(key), ValueCodec::encode(value), options);
  }
  void put(Transaction& t, std::string_view key, const T& value, std::convertible_to<Ttl> auto ttl) const {
    put(t, key, value, {.ttl = ttl});
  }
  void erase(Transaction& t, std::string_view key, const WriteOptions& options = {}) const {
    t.erase(in(t).full_key(key), options);
  }
  std::int64_t increment(Transaction& t, std::string_view key, std::int64_t amount = 1,
                         const IncrementOptions& options = {}) const requires kIsCounter {
    return in(t).increment(key, amount, options);
  }
  void add(Transaction& t, std::string_view key, std::int64_t amount,
           const IncrementOptions& options = {}) const requires kIsCounter {
    t.add(in(t).full_key(key), amount, options);
  }
  /// The same view on `t.table()`, for `update` and for `async_get`.
  TypedTable in(Transaction& t) const { return TypedTable(t, t.key_of(*table_, prefix_)); }

  /// The key in the table, for the operations that this view lacks.
  std::string full_key(std::string_view key) const { return std::string(prefix_).append(key); }
  Table& table() const noexcept { return *table_; }

  /// Turns a function for this view's `update` into one for the table's. It leaves a malformed value unchanged.
  template <std::invocable<std::optional<T>> Update>
  static auto on_bytes(Update function) {
    return [function = std::move(function)](const std::optional<Entry>& entry) mutable -> std::optional<std::string> {
      std::error_code malformed;
      std::optional<T> old = decode(entry, malformed);
      if (malformed) return std::nullopt;
      const std::optional<T> value = function(std::move(old));
      return value ? std::optional(ValueCodec::encode(*value)) : std::nullopt;
    };
  }
  /// Sets `error` to Errc::corrupt if the value is no T.
  static std::optional<T> decode(const std::optional<Entry>& entry, std::error_code& error) {
    if (!entry) return std::nullopt;
    std::optional<T> value = ValueCodec::decode(entry->value.view());
    if (!value) error = Errc::corrupt;
    return value;
  }

 private:
  struct Decoder {
    std::pair<std::string, T> operator()(const ListedEntry& listed) const {
      std::optional<T> value = ValueCodec::decode(listed.entry.value.view());
      if (!value) throw_table_error(*table, Errc::corrupt, "listing", listed.key);
      return {listed.key.substr(prefix_bytes), *std::move(value)};
    }

    Table* table;
    std::size_t prefix_bytes;
  };

  std::vector<std::string> full_keys(auto& keys) const {
    std::vector<std::string> whole;
    for (auto&& key : keys)
      whole.push_back(full_key(key));
    return whole;
  }
  static Values decode_all(const std::vector<std::optional<Entry>>& entries, std::error_code& error) {
    Values values;
    for (const std::optional<Entry>& entry : entries)
      values.push_back(decode(entry, error));
    if (error) values.clear();
    return values;
  }
  static auto decoding(auto handler) {
    return [handler = std::move(handler)](std::error_code error, const std::optional<Entry>& entry) mutable {
      std::optional<T> value = decode(entry, error);
      handler(error, std::move(value));
    };
  }
  [[noreturn]] void fail(std::error_code error, std::string_view operation, std::string_view key) const {
    throw_table_error(*table_, error, operation, key);
  }

  Table* table_;
  std::string prefix_;
};

}  // namespace dht
