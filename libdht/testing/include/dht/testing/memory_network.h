// MemoryNetwork: transports without sockets, on virtual time, with the faults of a real network on request.
//
// Its transports keep every promise of dht/transport.h. Each frame takes a random time. The same seed always gives the
// same run.
//
// Thread rule: one thread only, the one that runs the timeline. The timeline must outlive the network, which must
// outlive its transports.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <vector>

#include <dht/function.h>
#include <dht/testing/timeline.h>
#include <dht/transport.h>

namespace dht::testing {

class MemorySwitch;

struct MemoryNetworkOptions {
  /// How long a frame is on its way: a random time between these two.
  Duration latency_min = std::chrono::microseconds{100};
  Duration latency_max = std::chrono::milliseconds{1};
  /// How long an attempt to connect lasts if nothing answers.
  Duration connect_timeout = std::chrono::seconds{1};
  /// After a failed attempt to connect, `send` fails as unreachable for this time.
  Duration backoff = std::chrono::milliseconds{50};
  /// A connection breaks when a frame has been blocked for this time.
  Duration patience = std::chrono::seconds{2};
  /// The most bytes of payload on their way, per connection and direction. Above this limit `send` and `reply` fail as
  /// overloaded, unless nothing else is on its way. While replies take more than a quarter of the limit, the acceptor
  /// gets no further request.
  std::size_t max_queued_bytes = 64u * 1024 * 1024;
};

class MemoryNetwork {
 public:
  /// Decides about each frame just before its delivery. If the filter returns false, the connection breaks instead.
  using FrameFilter = Function<bool(const Address& from, const Address& to, Lane lane, Frame frame)>;

  enum class Crash {
    process,  ///< the machine goes on and resets the connections: peers notice after one latency
    machine,  ///< nothing answers any more: peers notice only when a frame that they send does not arrive in time
  };

  explicit MemoryNetwork(Timeline& timeline, std::uint64_t seed = 1, MemoryNetworkOptions options = {});
  ~MemoryNetwork();
  MemoryNetwork(const MemoryNetwork&) = delete;
  MemoryNetwork& operator=(const MemoryNetwork&) = delete;

  /// Makes a transport that peers reach at `address` from its start to its stop or crash. Frames that it sent before
  /// its `stop` still arrive. Only one transport at a time may run at an address. After a crash a new one may start
  /// there at once, even if the crashed one still exists.
  std::unique_ptr<Transport> make_transport(Address address);

  /// From now on `name` stands for these addresses, or does not resolve if there are none. Other names stand for
  /// themselves.
  void set_name(const Address& name, std::vector<Address> addresses);
  /// From now on each machine remembers the result of a look-up for `time`, also that a name does not resolve.
  void cache_names(Duration time);

  // Faults. The addresses need not have a running transport.

  /// Crashes the transport at `address`: its receiver is never called again, and its calls fail with `stopped`.
  void crash(const Address& address, Crash kind = Crash::process);
  /// Pauses the process at `address` as SIGSTOP does: its receiver is not called until `resume`. Its machine goes on:
  /// frames from the process still arrive, frames to the process wait at the machine, and no connection breaks because
  /// of the pause. An attempt to connect to the process fails as unreachable after `connect_timeout`. If a connection
  /// breaks for another reason, the receiver first gets the frames that had arrived, and is then told of the break.
  void pause(const Address& address);
  void resume(const Address& address);
  /// Blocks all frames between `a` and `b` until `heal`. If a frame is sent meanwhile, its connection breaks after
  /// `MemoryNetworkOptions::patience`.
  void cut(const Address& a, const Address& b);
  void cut_one_way(const Address& from, const Address& to);
  /// Messages from `from` to `to` take `extra` longer, until `heal`.
  void slow_one_way(const Address& from, const Address& to, Duration extra);
  /// Until `heal`, a frame between `a` and `b` with over `max_bytes` of payload blocks its direction of its connection,
  /// as in an MTU black hole. Other connections go on. The control frames of members pass a limit of 1024 bytes or
  /// more, because the TCP transport sends them in segments of this size.
  void limit_frames(const Address& a, const Address& b, std::size_t max_bytes);
  /// New look-ups of `name` take `time`, until `heal()`. An attempt to connect to `name` waits for a look-up, and fails
  /// as unreachable if that takes `connect_timeout` or longer. Other names are not delayed.
  void slow_name(const Address& name, Duration time);
  /// Like `slow_name`, but the look-ups end only at `heal()`.
  void hang_name(const Address& name);
  /// Ends the cuts, delays and frame limits between `a` and `b`. Blocked frames arrive, unless their connection has
  /// broken.
  void heal(const Address& a, const Address& b);
  /// Ends all cuts, delays and frame limits, and the faults of names.
  void heal();
  /// Breaks the connections between `a` and `b` at once. Frames on their way are lost. New connections may be opened.
  void break_connections(const Address& a, const Address& b);
  /// Breaks each connection with a crashed machine at one end, as TCP's keep-alive probes would after some seconds.
  void probe_idle_connections();
  void set_latency(Duration min, Duration max);
  /// Shows every frame to `filter`, so that a test can watch them or cause a fault at a chosen message. An empty filter
  /// removes the former one.
  void set_filter(FrameFilter filter);

 private:
  std::unique_ptr<MemorySwitch> switch_;
};

}  // namespace dht::testing
