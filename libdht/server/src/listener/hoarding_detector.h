// HoardingDetector: finds a connection that keeps memory which other clients need, because its own client sends or
// reads too slowly. The ordinary time-outs cannot do this: a few bytes a minute satisfy them.
//
// Thread rule: used from the thread of its connection.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>

namespace dhtd::listener {

class HoardingDetector {
 public:
  /// A client hoards if, during this time, it moves fewer bytes than it holds, and the pool is short of memory.
  static constexpr std::chrono::milliseconds kWindow{2000};

  struct Observation {
    std::size_t held_bytes = 0;     ///< zero unless the connection waits for its client
    std::uint64_t moved_bytes = 0;  ///< read and written since the connection began
    std::uint64_t shortages = 0;    ///< see dht::RequestMemory
  };

  /// Call this regularly, with the time since the last call. Returns true if the client hoards.
  bool observe(std::chrono::milliseconds elapsed, const Observation& now) noexcept {
    age_ += elapsed;
    const bool holds = now.held_bytes != 0 && first_.held_bytes != 0;
    if (holds && age_ < kWindow) return false;
    const bool hoards =
        holds && now.shortages != first_.shortages && now.moved_bytes - first_.moved_bytes < first_.held_bytes;
    first_ = now;
    age_ = {};
    return hoards;
  }

 private:
  Observation first_;  ///< of the present window
  std::chrono::milliseconds age_{};
};

}  // namespace dhtd::listener
