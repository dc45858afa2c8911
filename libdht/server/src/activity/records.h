// The plain values that Activity collects.
//
// Thread rule: plain values. The accounts and the views live as long as the server.
#pragma once

#include <algorithm>
#include <cstdint>
#include <cstring>
#include <memory>
#include <string>
#include <string_view>

#include <dht/types.h>

#include "access/account.h"
#include "access/shown_text.h"
#include "base/accounting/delays.h"

namespace dhtd::activity {

/// A key as its client names it.
struct ShownKey {
  access::Database database{};
  std::string bytes{};
  bool is_truncated = false;

  static ShownKey in(access::Database database, std::string_view key) {
    const std::string_view shown = access::beginning_of(key);
    return {database, std::string(shown), shown.size() < key.size()};
  }
  /// For a key of the table, which has the prefix of its database.
  static ShownKey of(std::string_view full_key) {
    const access::Database database = access::Database::of(full_key);
    return in(database, full_key.substr(database.prefix_bytes()));
  }
};

/// A copy of the beginning of a text, for a request in flight. An empty one costs next to nothing.
class KeptText {
 public:
  KeptText() = default;
  KeptText(std::string_view text, std::size_t most_bytes) {
    const std::size_t size = std::min(text.size(), most_bytes);
    bytes_ = std::make_unique_for_overwrite<char[]>(sizeof size + size);
    std::memcpy(bytes_.get(), &size, sizeof size);
    std::copy_n(text.data(), size, bytes_.get() + sizeof size);
  }

  explicit operator bool() const noexcept { return bytes_ != nullptr; }
  std::string_view view() const noexcept {
    std::size_t size = 0;
    std::memcpy(&size, bytes_.get(), sizeof size);
    return {bytes_.get() + sizeof size, size};
  }

 private:
  std::unique_ptr<char[]> bytes_;
};

struct Usage {
  std::uint64_t requests = 0;
  std::uint64_t bytes = 0;  ///< received and sent
  dht::Duration cpu{};      ///< of the worker that serves the connection

  Usage& operator+=(const Usage& more) noexcept {
    requests += more.requests;
    bytes += more.bytes;
    cpu += more.cpu;
    return *this;
  }
  Usage operator-(const Usage& less) const noexcept {
    return {requests - less.requests, bytes - less.bytes, cpu - less.cpu};
  }
  bool operator==(const Usage&) const = default;
};

/// Who sends requests. Many connections may have the same identity.
struct Identity {
  const access::Account* account = nullptr;  ///< never null
  std::string host{};                        ///< empty: the clients for which there was no room
  std::string name{};                        ///< from CLIENT SETNAME

  bool is_within(std::string_view prefix) const noexcept { return account->token().prefix.starts_with(prefix); }
  /// False for the client of another team. Its refused requests can name keys with `prefix`, but must not reveal it.
  bool overlaps(std::string_view prefix) const noexcept {
    return is_within(prefix) || prefix.starts_with(account->token().prefix);
  }
  auto operator<=>(const Identity&) const = default;
};

/// Such as "10.0.0.7:4711" or "[::1]:4711".
inline std::string address_of(const std::string& host, std::uint16_t port) {
  return dht::to_string(dht::Address{host, port});
}

struct ConnectionFacts {
  std::uint64_t id = 0;
  Identity identity{};
  std::uint16_t port = 0;
  std::string_view protocol{};
  std::string_view last_operation{};  ///< empty before the first request
  access::Database database{};
  std::string library{};  ///< this and the next one are from CLIENT SETINFO
  std::string library_version{};
  bool has_subscription = false;
  bool is_blocked = false;  ///< it waits for a change
  dht::Duration age{};
  dht::Duration idle{};
  Usage usage{};
};

struct SlowRequest {
  std::uint64_t id = 0;
  std::int64_t time_ms = 0;  ///< of the answer, since 1970
  Identity identity{};
  std::uint16_t port = 0;
  std::string_view protocol{};
  std::string_view operation{};
  std::string_view result{};
  ShownKey key{};  ///< empty if the request has none
  dht::Duration duration{};
  dht::base::Delays delays{};

  bool is_within(std::string_view prefix) const noexcept {
    return key.bytes.empty() ? identity.is_within(prefix) : key.bytes.starts_with(prefix) && identity.overlaps(prefix);
  }
};

}  // namespace dhtd::activity
