// SessionStore: web sessions in a hash table, so that every server of a site knows them. A session ends by itself when
// its user stays away.
//
// Errors of the table are thrown, as std::system_error.
//
// Thread rule: as for dht::Table.
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <string_view>

#include <dht/table.h>

class SessionStore {
 public:
  /// A session ends when its user has been away for `idle_time`, or up to a tenth earlier.
  explicit SessionStore(dht::Table& table, std::chrono::milliseconds idle_time = std::chrono::minutes(30))
      : table_(table), idle_time_(idle_time) {}

  /// Begins a session. Returns false if any server has already taken this id.
  bool begin(std::string_view id, std::string_view user) {
    return table_.compare_and_set(key_of(id), 0, user, idle_time_) != 0;
  }

  /// Returns the user of the session, and begins the idle time anew. Returns nullopt if the session has ended.
  std::optional<std::string> user_of(std::string_view id) {
    const auto entry = table_.get(key_of(id));
    if (!entry) return std::nullopt;
    // This is a write, which costs more than a read. So do it only after a tenth of the idle time.
    if (entry->ttl < idle_time_ * 9 / 10) table_.expire(key_of(id), idle_time_);
    return entry->value;
  }

  void end(std::string_view id) { table_.erase(key_of(id)); }

 private:
  static std::string key_of(std::string_view id) { return "session:" + std::string(id); }

  dht::Table& table_;
  const std::chrono::milliseconds idle_time_;
};
