// Traffic: counts the control messages in the simulated network, of the whole cluster and of its leader alone. Sizes
// are those of the payloads, without what a frame or TCP adds.
//
// Thread rule: one thread only, the one that runs the timeline.
#pragma once

#include <cstdint>

#include <dht/testing/memory_network.h>

namespace dht::growth {

struct Count {
  std::uint64_t messages = 0;
  std::uint64_t bytes = 0;

  void add(std::uint64_t size) {
    ++messages;
    bytes += size;
  }
};

struct Traffic {
  Count all{};         ///< all control messages
  Count leader{};      ///< control messages from or to the leader
  Count maps{};        ///< messages with a cluster map, whole or as differences
  Count whole_maps{};  ///< messages with a whole map
};

/// Counts into `traffic` until another filter is set.
void count_traffic(testing::MemoryNetwork& network, const Address& leader, Traffic& traffic);

}  // namespace dht::growth
