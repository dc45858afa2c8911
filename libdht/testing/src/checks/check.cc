#include "check.h"

#include <chrono>
#include <exception>
#include <thread>

namespace dht::testing::checks {

std::optional<std::string> failure_of(const std::function<void()>& check) {
  try {
    check();
    return std::nullopt;
  } catch (const Broken& broken) {
    return broken.sentence;
  } catch (const std::exception& error) {
    return std::string("an exception was thrown: ") + error.what();
  }
}

bool poll_until(const std::function<bool()>& condition) {
  using Clock = std::chrono::steady_clock;
  const Clock::time_point limit = Clock::now() + std::chrono::seconds(60);
  while (!condition()) {
    if (Clock::now() > limit) return false;
    std::this_thread::sleep_for(std::chrono::microseconds(50));
  }
  return true;
}

}  // namespace dht::testing::checks
