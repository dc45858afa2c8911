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
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <system_error>
#include <type_traits>
#include <utility>

#include <dht/table.h>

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

namespace detail {
template <typename Last, typename Result>
concept ErrorOrHandlerOf = std::same_as<Last, std::error_code&> || HandlerOf<Last, Result>;
}  // namespace detail

template <typename T, typename ValueCodec = Codec<T>>
class TypedTable {
  /// The cluster adds only to decimal integers.
  static constexpr bool kIsCounter = std::integral<T> && !std::same_as<T, bool> && std::same_as<ValueCodec, Codec<T>>;

 public:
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

  /// Calls `visit(key, value)` for each entry with the prefix, like `Table::entries`. The key is without the prefix.
  template <std::invocable<std::string_view, T> Visit>
  void for_each(Visit visit) const {
    for (const ListedEntry& listed : table_->entries(prefix_)) {
      std::optional<T> value = ValueCodec::decode(listed.entry.value.view());
      if (!value) fail(Errc::corrupt, "listing", listed.key);
      visit(std::string_view(listed.key).substr(prefix_.size()), *std::move(value));
    }
  }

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
