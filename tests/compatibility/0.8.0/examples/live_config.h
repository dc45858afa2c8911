// LiveConfig: settings that reload themselves. An operator changes one with `dht put config/workers 8`, and every
// process has the new value a moment later. A read asks no server, so it is fast and also works during an outage.
//
//   LiveConfig config{table};
//   config.when_changed([&](std::string_view name) { pool.resize(config.number("workers", 4)); });
//
// The constructor throws std::system_error if the settings cannot be read.
//
// Thread rule: any thread. The handler runs on a thread of the table, and must not block.
#pragma once

#include <charconv>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>

#include <dht/mirror.h>

class LiveConfig {
 public:
  explicit LiveConfig(dht::Table& table, std::string prefix = "config/")
      : prefix_(std::move(prefix)), mirror_(table, prefix_) {}

  std::string text(std::string_view name, std::string_view fallback) const {
    const auto entry = mirror_.get(prefix_ + std::string(name));
    return std::string(entry ? entry->value.view() : fallback);
  }

  /// A value that is no number gives the fallback, too, so that a typing error stops no process.
  std::int64_t number(std::string_view name, std::int64_t fallback) const {
    const std::string digits = text(name, "");
    std::int64_t value = 0;
    const auto [end, error] = std::from_chars(digits.data(), digits.data() + digits.size(), value);
    return error == std::errc() && end == digits.data() + digits.size() ? value : fallback;
  }

  /// Calls `handler` for each present setting, and then whenever one is set or removed.
  void when_changed(std::function<void(std::string_view name)> handler) {
    mirror_.on_change([this, handler = std::move(handler)](const dht::WatchEvent& event) {
      handler(std::string_view(event.key).substr(prefix_.size()));
    });
  }

 private:
  const std::string prefix_;
  dht::Mirror mirror_;
};
