// Watcher: pulls the events of a watch in the background of a cluster on virtual time, and keeps them.
//
// Thread rule: the one thread of the timeline.
#pragma once

#include <algorithm>
#include <cstddef>
#include <map>
#include <memory>
#include <string>
#include <system_error>
#include <utility>
#include <vector>

#include <dht/watch.h>

namespace scenario {

using Contents = std::map<std::string, std::string>;

inline Contents contents_of(dht::Table& table, const std::string& prefix) {
  Contents contents;
  for (const auto& [key, entry] : table.entries(prefix))
    contents[key] = entry.value;
  return contents;
}

class Watcher {
 public:
  using Kind = dht::WatchEvent::Kind;

  Watcher(dht::Table& table, dht::WatchOptions options) : watch_(table, std::move(options)) { pull(); }

  /// No further `next` begins until `resume`. One that is in flight ends first.
  void pause() { is_paused_ = true; }
  /// Also goes on after an error.
  void resume() {
    is_paused_ = false;
    error = {};
    if (!is_pulling_) pull();
  }

  std::size_t count(Kind kind) const {
    return static_cast<std::size_t>(std::ranges::count(events, kind, &dht::WatchEvent::kind));
  }
  /// The values of the key in the order of its events, with "erased" for an erase.
  std::vector<std::string> history_of(const std::string& key) const {
    std::vector<std::string> values;
    for (const dht::WatchEvent& event : events) {
      if (event.key == key) values.emplace_back(event.kind == Kind::put ? event.entry.value.view() : "erased");
    }
    return values;
  }
  std::string explain() const { return watch_.explain(); }

  std::vector<dht::WatchEvent> events;
  Contents contents;  ///< what the events so far amount to
  std::string token;
  std::error_code error;  ///< not_applied is tried again; any other error stops the watcher

 private:
  void pull() {
    is_pulling_ = true;
    watch_.next([this, alive = std::weak_ptr(alive_)](std::error_code failure, dht::WatchEvent event) {
      if (alive.expired()) return;
      is_pulling_ = false;
      if (!failure) take(std::move(event));
      if (failure != dht::Errc::not_applied) error = failure;
      if (!error && !is_paused_) pull();
    });
  }

  void take(dht::WatchEvent event) {
    if (event.kind == Kind::put) contents[event.key] = event.entry.value;
    if (event.kind == Kind::erase) contents.erase(event.key);
    if (event.kind == Kind::reset) contents.clear();
    if (!event.token.empty()) token = event.token;
    events.push_back(std::move(event));
  }

  dht::Watch watch_;
  bool is_paused_ = false;
  bool is_pulling_ = false;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>();  ///< ends before the watch, which cancels its handler
};

}  // namespace scenario
