// EntryLock: the requests that take, renew and release a lock over HTTP. The entry is like that of dht::Lock: it is
// written only if the key is absent, and has a TTL and a unique value. So the two exclude each other.
//
// Thread rule: use an object from one thread at a time.
#pragma once

#include <optional>
#include <string>

#include "http_client.h"
#include "invocation.h"

namespace dht_tool {

class EntryLock {
 public:
  explicit EntryLock(const Invocation& call);

  /// Takes or renews the lock. Returns false if the key has another entry, or has lost this holder's entry. After an
  /// exception the outcome may be unknown, and the call may be repeated.
  bool write(double ttl_s);
  /// After `write` has returned false: waits until the entry changes, for at most `seconds`.
  void await_change(double seconds);
  /// Lets the entry expire in `after_s`, or deletes it if that time is over. Returns false if the entry is not this
  /// holder's. May be repeated after an exception.
  bool release(double after_s);

  /// The entry as the last request has seen it. It has the version "0" if it is absent.
  const NodeAnswer& entry() const noexcept { return entry_; }
  /// The TTL of the last call of `write`.
  double ttl_s() const noexcept { return ttl_s_; }

 private:
  bool is_own() const { return entry_.body == value_; }
  /// Writes the entry, or deletes it if there is no TTL. Returns false if the key has no entry that this holder may
  /// change.
  bool change(std::optional<double> ttl_s);
  void require_same_cluster();

  Invocation call_;
  HttpClient client_;
  const std::string cluster_;
  const std::string value_;
  NodeAnswer entry_{.version = "0"};
  double ttl_s_ = 0;
  bool may_hold_ = false;  ///< the last write has succeeded, or its outcome is unknown
};

}  // namespace dht_tool
