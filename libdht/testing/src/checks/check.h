// What the storage checks and the transport checks share: how a check fails, and how it waits for other threads.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>

namespace dht::testing::checks {

/// Thrown to end a check. The sentence says what is wrong.
struct Broken {
  std::string sentence{};
};

/// Ends the check with `sentence` unless `holds`.
inline void require(bool holds, std::string_view sentence) {
  if (!holds) throw Broken{std::string(sentence)};
}

/// Runs `check`, and returns its error message if it fails.
std::optional<std::string> failure_of(const std::function<void()>& check);

/// Waits until another thread makes `condition` true. Returns false after a minute.
bool poll_until(const std::function<bool()>& condition);

}  // namespace dht::testing::checks
