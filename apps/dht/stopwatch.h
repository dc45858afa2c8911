// Stopwatch: the time since a command or a wait began.
//
// Thread rule: a plain value.
#pragma once

#include <chrono>
#include <cstdint>

namespace dht_tool {

/// The time between two questions to a node while a command waits.
inline constexpr std::chrono::milliseconds kPollInterval{200};

class Stopwatch {
 public:
  double seconds() const { return std::chrono::duration<double>(std::chrono::steady_clock::now() - begin_).count(); }

 private:
  std::chrono::steady_clock::time_point begin_ = std::chrono::steady_clock::now();
};

/// This machine's wall clock, in milliseconds since 1970.
inline std::int64_t wall_ms() {
  return std::chrono::system_clock::now().time_since_epoch() / std::chrono::milliseconds(1);
}

}  // namespace dht_tool
