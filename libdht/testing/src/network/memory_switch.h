// MemorySwitch does the work of MemoryNetwork: it has all connections between transports, and the faults in force.
//
// Opening is in memory_switch.cc, moving packets in memory_delivery.cc, ending in memory_breaks.cc, pauses in
// memory_pauses.cc, look-ups in memory_names.cc, and other faults in memory_faults.cc. A receiver may change anything
// here. So after a call to a receiver, look up the connection again.
//
// Thread rule: that of the network.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <system_error>
#include <tuple>
#include <utility>
#include <vector>

#include <dht/testing/manual_scheduler.h>
#include <dht/testing/memory_network.h>

#include "memory_connection.h"

namespace dht::testing {

class MemorySwitch {
 public:
  static constexpr Duration kForever = Duration::max();

  MemorySwitch(Timeline& timeline, std::uint64_t seed, const MemoryNetworkOptions& options);

  // For transports, which must be running.

  void listen(MemoryTransport& transport);
  SendResult send(MemoryTransport& from, const Peer& peer, Lane lane, Frame frame);
  std::error_code reply(MemoryTransport& from, LinkId link, Frame frame);
  void disconnect(MemoryTransport& from, const Peer& peer);
  void close_link(MemoryTransport& from, LinkId link);
  void stop(MemoryTransport& transport);
  void look_up(MemoryTransport& from, const Address& name, Transport::ResolveHandler handler);

  // For tests.

  using FrameFilter = MemoryNetwork::FrameFilter;

  void set_name(const Address& name, std::vector<Address> addresses) { names_[name] = std::move(addresses); }
  void cache_names(Duration time) { name_cache_time_ = time; }
  void crash(const Address& address, MemoryNetwork::Crash kind);
  void pause(const Address& address);
  void resume(const Address& address);
  void cut_one_way(const Address& from, const Address& to) { cuts_.emplace(from, to); }
  void slow_one_way(const Address& from, const Address& to, Duration extra) { slow_[{from, to}] = extra; }
  void limit_frames(const Address& a, const Address& b, std::size_t max_bytes);
  void slow_name(const Address& name, Duration time) { slow_names_[name] = time; }
  void heal(const Address& a, const Address& b);
  void heal();
  void break_connections(const Address& a, const Address& b);
  void probe_idle_connections();
  void set_latency(Duration min, Duration max);
  void set_filter(FrameFilter filter);

 private:
  using OpenedKey = std::tuple<const MemoryTransport*, Peer, Lane>;

  struct LookUp {
    const MemoryTransport* transport = nullptr;
    Address name{};
    Transport::ResolveHandler handler{};
    bool hangs = false;
    std::unique_ptr<Scheduler::Timer> timer{};  ///< null while the look-up hangs, or waits for the end of a pause
  };

  struct CachedName {
    std::vector<Address> addresses{};
    Instant until{Duration::min()};
  };

  // Names.
  /// The addresses behind the name; empty if it does not resolve.
  std::vector<Address> resolve(const Address& machine, const Address& name);
  Duration look_up_time(const Address& name) const;
  void finish_look_up(std::uint64_t id);
  /// Soon finishes the look-ups that neither hang nor have a timer.
  void retry_look_ups();
  void drop_look_ups(const MemoryTransport& transport);
  void heal_names();

  // Opening: open, knock, arrive, accept, establish. Each step may end in a refusal.
  Connection& open(MemoryTransport& from, const Peer& peer, Lane lane);
  void knock(Connection& connection);
  void arrive(LinkId id);
  void accept(Connection& connection, MemoryTransport& listener);
  void give_up_later(Connection& connection);
  /// Closes an older connection of the same opener and lane, and tells its acceptor, before the new one brings frames.
  void supersede(const LinkInfo& newer, const MemoryTransport& listener);
  void establish(LinkId id);

  // Moving packets.
  std::error_code enqueue(Connection& connection, Side to, Frame frame);
  void enqueue_end(Connection& connection, Side to);
  void push(Connection& connection, Side to, Packet packet);
  void arm(Connection& connection, Side to);
  void deliver(LinkId id, Side to);
  /// True if the next packet gets through to side `to`. If not, this stalls or drops the packets, or breaks the
  /// connection.
  bool gets_through(Connection& connection, Side to);
  void take(Connection& connection, Side to);
  /// True while too many replies wait: an acceptor then takes no requests.
  bool is_held_back(const Connection& connection, Side to) const;
  void hand_over(LinkId id, Side to, Packet packet);
  bool passes_filter(const Connection& connection, Side to, const Frame& frame);
  bool is_blocked(const Address& from, const Address& to) const;
  /// True if a cut or a frame limit stops the next packet on its way to side `to`.
  bool is_blocked(const Connection& connection, Side to) const;
  void retry_stalled();
  void retry_stalled(Connection& connection);
  /// The connections that were opened from either address to the other.
  std::vector<LinkId> between(const Address& a, const Address& b);

  // A paused process takes no step of a handshake and no packet, and is not told of breaks.
  static bool is_paused(const End& end);
  static void put_back(Connection& connection, Side to, Packet packet);
  void go_on(Connection& connection, Side side);

  // Ending. `break_up` drops the packets that have not arrived, and may erase the connection. Each side is told when it
  // could notice the break, and after it has taken the packets that had arrived.
  void break_up(Connection& connection, std::error_code reason);
  void break_up(Connection& connection, std::error_code reason, Side at_once);
  void break_up(Connection& connection, std::error_code reason, Duration notice_of_opener, Duration notice_of_acceptor);
  Duration delay_of_notice(Connection& connection, Side to);
  void give_notice(Connection& connection, Side to, Duration delay);
  void notify(LinkId id, Side to);
  /// Removes the transport from its side. If that is the opener's side, the next connection that waited for this one
  /// opens.
  void detach(Connection& connection, Side side);
  void erase_if_done(LinkId id);
  /// Calls `action` with each connection of the transport and its side, then erases connections that have no transport
  /// left.
  void for_each_end_of(const MemoryTransport& transport, Function<void(Connection&, Side)> action);

  Connection* find(LinkId id);
  Duration latency();
  /// What `slow_one_way` adds to the latency.
  Duration extra_latency(const Address& from, const Address& to) const;

  MemoryNetworkOptions options_;
  ManualScheduler scheduler_;
  LinkId last_id_ = 0;
  std::map<Address, MemoryTransport*> listeners_;
  std::map<Address, std::vector<Address>> names_;
  std::map<std::pair<Address, Address>, CachedName> cached_names_;  ///< by machine and name
  Duration name_cache_time_{0};
  std::map<LinkId, Connection> connections_;
  // Two indexes of `connections_`, by the addresses of their ends.
  std::map<Address, std::set<LinkId>> by_opener_;
  std::map<Address, std::set<LinkId>> by_acceptor_;
  std::map<OpenedKey, LinkId> opened_;  ///< the connection by which a transport sends
  std::set<std::pair<Address, Address>> cuts_;
  std::map<std::pair<Address, Address>, Duration> slow_;
  std::map<std::pair<Address, Address>, std::size_t> max_frame_bytes_;
  std::map<Address, Duration> slow_names_;
  std::map<std::uint64_t, LookUp> look_ups_;
  std::uint64_t last_look_up_ = 0;
  std::set<Address> silent_;  ///< machines that crashed and have not come back
  FrameFilter filter_;
  std::uint64_t filters_set_ = 0;
};

}  // namespace dht::testing
