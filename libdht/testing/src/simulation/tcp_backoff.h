// use_tcp_backoff: makes a process pause between attempts to connect as the TCP transport does. The pause doubles with
// each failure in a row, and ends when that peer connects. A MemoryNetwork has a fixed pause.
//
// Thread rule: that of the timeline.
#pragma once

#include <cstdint>
#include <memory>

#include <dht/testing/cluster.h>

namespace dht::testing::simulation {

/// True for half of the seeds. In the others nodes reconnect sooner, which causes other races.
bool draws_tcp_backoff(std::uint64_t seed);
/// Wraps the transport of the process. The result must outlive the node.
std::shared_ptr<void> use_tcp_backoff(const NewProcess& process, Duration first_pause);

}  // namespace dht::testing::simulation
