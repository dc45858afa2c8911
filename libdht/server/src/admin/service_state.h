// ServiceState: the stages in which this process stops. The state only moves forward.
//
// Thread rule: set on the scheduler, read by all threads.
#pragma once

#include <atomic>
#include <cstdint>

namespace dhtd {

enum class ServiceState : std::uint8_t {
  serving,
  leaving,  ///< the node hands its data over to the other members, and still serves requests
  left,     ///< the other members have the data, and this node refuses requests
};
using SharedServiceState = std::atomic<ServiceState>;

}  // namespace dhtd
