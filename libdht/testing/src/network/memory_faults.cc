// The faults that tests can order from a MemorySwitch, except pauses.
#include <algorithm>
#include <cstddef>
#include <utility>
#include <vector>

#include <dht/error.h>

#include "base/assert.h"
#include "memory_switch.h"
#include "memory_transport.h"

namespace dht::testing {
namespace {

/// The TCP transport sends the control frames of members in segments of this size, so that leases and maps pass a wrong
/// MTU (doc/runbooks/sick_members.md). `mtu_everywhere` in tests/chaos checks this over TCP. Chaos runs also set lower
/// limits, which block control frames, too.
constexpr std::size_t kControlSegmentBytes = 1024;

}  // namespace

void MemorySwitch::set_latency(Duration min, Duration max) {
  DHT_ASSERT(Duration::zero() <= min && min <= max);
  options_.latency_min = min;
  options_.latency_max = max;
}

Duration MemorySwitch::latency() {
  const auto range = static_cast<std::uint64_t>((options_.latency_max - options_.latency_min).count());
  return options_.latency_min + Duration{static_cast<Duration::rep>(scheduler_.random() % (range + 1))};
}

Duration MemorySwitch::extra_latency(const Address& from, const Address& to) const {
  if (slow_.empty()) return Duration::zero();
  const auto slow = slow_.find({from, to});
  return slow == slow_.end() ? Duration::zero() : slow->second;
}

bool MemorySwitch::is_blocked(const Address& from, const Address& to) const {
  return (!silent_.empty() && silent_.contains(to)) || (!cuts_.empty() && cuts_.contains({from, to}));
}

bool MemorySwitch::is_blocked(const Connection& connection, Side to) const {
  const Address& from = connection.at(other(to)).address;
  const End& end = connection.at(to);
  if (is_blocked(from, end.address)) return true;
  if (max_frame_bytes_.empty() || end.incoming.packets.size() <= end.incoming.arrived) return false;
  const auto limit = max_frame_bytes_.find({from, end.address});
  if (limit == max_frame_bytes_.end()) return false;
  const std::size_t bytes = end.incoming.packets[end.incoming.arrived].payload.size();
  const bool is_segmented = connection.info.lane == Lane::control && !connection.peer.is_guest();
  return (is_segmented ? std::min(bytes, kControlSegmentBytes) : bytes) > limit->second;
}

void MemorySwitch::limit_frames(const Address& a, const Address& b, std::size_t max_bytes) {
  max_frame_bytes_[{a, b}] = max_bytes;
  max_frame_bytes_[{b, a}] = max_bytes;
}

void MemorySwitch::crash(const Address& address, MemoryNetwork::Crash kind) {
  const auto listener = listeners_.find(address);
  if (listener == listeners_.end()) return;
  MemoryTransport& transport = *listener->second;
  listeners_.erase(listener);
  transport.end();
  drop_look_ups(transport);
  if (kind == MemoryNetwork::Crash::machine) silent_.insert(address);
  for_each_end_of(transport, [&](Connection& connection, Side side) {
    detach(connection, side);
    arm(connection, side);  // packets that waited for the end of a pause find no receiver now
    const bool unheard_of = connection.phase == Connection::Phase::opening && side == Side::opener;
    if (kind == MemoryNetwork::Crash::process || unheard_of) break_up(connection, Errc::outcome_unknown);
  });
}

void MemorySwitch::set_filter(FrameFilter filter) {
  filter_ = std::move(filter);
  ++filters_set_;
}

void MemorySwitch::heal(const Address& a, const Address& b) {
  cuts_.erase({a, b});
  cuts_.erase({b, a});
  slow_.erase({a, b});
  slow_.erase({b, a});
  max_frame_bytes_.erase({a, b});
  max_frame_bytes_.erase({b, a});
  for (const LinkId id : between(a, b))
    retry_stalled(connections_.at(id));
}

void MemorySwitch::heal() {
  cuts_.clear();
  slow_.clear();
  max_frame_bytes_.clear();
  heal_names();
  retry_stalled();
}

void MemorySwitch::break_connections(const Address& a, const Address& b) {
  for (const LinkId id : between(a, b))
    break_up(connections_.at(id), Errc::outcome_unknown);
}

void MemorySwitch::probe_idle_connections() {
  std::vector<LinkId> half_open;
  for (auto& [id, connection] : connections_) {
    // The last packets of an end that has closed are still on their way.
    const auto has_crashed = [&ends = connection](Side side) {
      return ends.at(side).transport == nullptr && !ends.at(other(side)).incoming.ended;
    };
    if (connection.phase == Connection::Phase::open && (has_crashed(Side::opener) || has_crashed(Side::acceptor)))
      half_open.push_back(id);
  }
  for (const LinkId id : half_open)
    break_up(connections_.at(id), Errc::outcome_unknown);
}

std::vector<LinkId> MemorySwitch::between(const Address& a, const Address& b) {
  std::vector<LinkId> links;
  std::ranges::set_intersection(by_opener_[a], by_acceptor_[b], std::back_inserter(links));
  if (a != b) std::ranges::set_intersection(by_opener_[b], by_acceptor_[a], std::back_inserter(links));
  return links;
}

}  // namespace dht::testing
