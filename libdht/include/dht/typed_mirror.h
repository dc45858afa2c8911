// TypedMirror: a Mirror in which the values have a C++ type. As in a TypedTable, keys are given without the prefix.
//
//   dht::TypedMirror<int> limits{table, "limits/"};
//   const int most = limits.get("upload").value_or(10);  // the key is "limits/upload"
//
// Each read decodes the value. A value that the codec cannot decode gives Errc::corrupt.
//
// Thread rule: as in dht/mirror.h.
#pragma once

#include <concepts>
#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>

#include <dht/mirror.h>
#include <dht/typed_table.h>

namespace dht {

template <typename T, typename ValueCodec = Codec<T>>
class TypedMirror : private Mirror {
 public:
  using Entries = std::map<std::string, T, std::less<>>;

  /// Has ended for good, like an object that was moved from.
  TypedMirror() noexcept = default;
  /// Blocks and throws like the constructor of Mirror.
  TypedMirror(Table& table, std::string prefix, MirrorOptions options = {})
      : Mirror(table, prefix, options), prefix_(std::move(prefix)) {}
  explicit TypedMirror(const TypedTable<T, ValueCodec>& view, MirrorOptions options = {})
      : TypedMirror(view.table(), view.full_key({}), options) {}
  /// Takes a mirror of `prefix`, such as the result of `async_mirror`.
  TypedMirror(Mirror mirror, std::string prefix) noexcept : Mirror(std::move(mirror)), prefix_(std::move(prefix)) {}

  std::optional<T> get(std::string_view key) const {
    const std::string whole = full_key(key);
    const std::optional<Entry> entry = Mirror::get(whole);
    if (!entry) return std::nullopt;
    return decode_or_throw(whole, *entry);
  }
  /// Sets `error` instead of throwing.
  std::optional<T> get(std::string_view key, std::error_code& error) const try {
    error.clear();
    return View::decode(Mirror::get(full_key(key)), error);
  } catch (const std::system_error& ended) {
    error = ended.code();
    return std::nullopt;
  }

  /// Returns a copy of the entries whose keys begin with `prefix`.
  Entries entries(std::string_view prefix = {}) const {
    Entries values;
    for (const auto& [key, entry] : Mirror::entries(full_key(prefix)))
      values.emplace_hint(values.end(), key.substr(prefix_.size()), decode_or_throw(key, entry));
    return values;
  }

  /// Like `Mirror::on_change`. The handler gets an error, the key, and the new value, which is nullopt after an erase.
  /// The only error is Errc::corrupt.
  template <std::invocable<std::error_code, std::string_view, std::optional<T>> Handler>
  void on_change(Handler handler) {
    Mirror::on_change([handler = std::move(handler), skipped = prefix_.size()](const WatchEvent& event) mutable {
      std::error_code error;
      std::optional<T> value = event.kind == WatchEvent::Kind::put ? View::decode(event.entry, error) : std::nullopt;
      handler(error, std::string_view(event.key).substr(skipped), std::move(value));
    });
  }
  void on_change(std::nullptr_t) { Mirror::on_change(nullptr); }

  using Mirror::age;
  using Mirror::size;
  using Mirror::status;
  using Mirror::sync;

  std::string full_key(std::string_view key) const { return std::string(prefix_).append(key); }
  /// The mirror of the bytes, for versions and for `async_sync`.
  Mirror& mirror() noexcept { return *this; }
  const Mirror& mirror() const noexcept { return *this; }

 private:
  using View = TypedTable<T, ValueCodec>;

  static T decode_or_throw(const std::string& key, const Entry& entry) {
    std::optional<T> value = ValueCodec::decode(entry.value.view());
    if (!value) throw std::system_error(Errc::corrupt, "the mirrored value of key \"" + key + "\" has another type");
    return *std::move(value);
  }

  std::string prefix_;
};

}  // namespace dht
