// TransportTester starts transports of the subject, records what their receivers get, and waits for it.
//
// Thread rule: one thread runs the check, but a transport may call its Host on any thread.
#pragma once

#include <array>
#include <atomic>
#include <condition_variable>
#include <deque>
#include <mutex>
#include <set>
#include <string>
#include <thread>
#include <vector>

#include <dht/error.h>
#include <dht/testing/transport_checks.h>

#include "../check.h"

namespace dht::testing::checks::transport {

inline constexpr NodeId kOpener{0xfedc'ba98'7654'3211U};
inline constexpr NodeId kAcceptor{0xfedc'ba98'7654'3212U};
inline constexpr ClusterId kOwnCluster{0xfedc'ba98'7654'3213U};
inline constexpr ClusterId kOtherCluster{0xfedc'ba98'7654'3214U};

enum class Callback : std::uint8_t { on_request, on_reply, on_broken, on_link_closed };

/// The arguments of one call of a receiver.
struct Received {
  std::size_t order = 0;  ///< among all calls of this receiver
  LinkInfo link{};
  Peer peer{};
  Lane lane = Lane::control;
  ConnectionId connection = 0;
  std::error_code reason{};
  std::uint16_t type = 0;
  std::string payload{};
};

/// A started transport with its receiver. Watches the rules that hold in every check.
class Host final : private TransportReceiver {
 public:
  Host(TransportSubject& subject, NodeId node, ClusterId cluster);
  ~Host() { stop(); }

  /// How members, and how guests, address this host.
  Peer peer() const { return {identity_.address, identity_.cluster, identity_.node}; }
  Peer guest_peer() const { return {identity_.address}; }

  /// Calls the transport, which must not call the receiver on this thread meanwhile.
  void call(const std::function<void(Transport&)>& action);
  SendResult try_send(const Peer& to, Lane lane, Frame frame = {});
  std::error_code try_reply(LinkId link, Frame frame = {});
  // These end the check if the transport refuses the frame.
  ConnectionId send(const Peer& to, Lane lane, Frame frame = {});
  ConnectionId send_with_retries(const Peer& to, Lane lane, Frame frame = {});
  void reply(LinkId link, Frame frame = {});
  void set_identity(NodeId node, ClusterId cluster);
  void stop();

  /// From now on the receiver replies inside `on_request`. Call this before the first request.
  void reply_to_all(std::string payload);
  /// The receiver sends a frame to the same peer inside the next `on_broken`.
  void retry_after_next_break() { must_retry_ = true; }
  /// While this is set, the receiver blocks the transport's own threads, so that the sender's queue fills.
  void set_stalled(bool is_stalled);

  std::size_t count(Callback callback) const;
  /// Waits for the call with this index, from zero.
  const Received& await(Callback callback, std::size_t index = 0);
  void require_no_violation() const;

 private:
  void on_request(const LinkInfo& from, Frame frame) override;
  void on_reply(const Peer& from, Lane lane, Frame frame) override;
  void on_broken(const Peer& to, Lane lane, ConnectionId connection, std::error_code reason) override;
  void on_link_closed(const LinkInfo& link) override;
  void record(Callback callback, Received received);
  std::string_view violation_by(Callback callback, const Received& received) const;

  TransportSubject& subject_;
  const std::thread::id check_thread_ = std::this_thread::get_id();
  LocalIdentity identity_;
  std::atomic<bool> must_retry_ = false;

  mutable std::mutex mutex_;
  std::condition_variable resumed_;
  struct {
    std::array<std::deque<Received>, 4> calls;  ///< by Callback; the elements never move or change
    std::size_t total = 0;
    std::multiset<std::thread::id> callers;  ///< the threads that are inside the transport
    std::optional<std::string> reply;
    std::string_view violation;
    bool is_stalled = false;
    bool is_stopped = false;
  } guarded_;

  std::unique_ptr<Transport> transport_;  ///< last, because a wrong transport may call until its destruction
};

class TransportTester {
 public:
  explicit TransportTester(TransportSubject& subject) : subject_(subject) {}
  ~TransportTester();

  TransportSubject& subject() { return subject_; }
  Host& start(NodeId node, ClusterId cluster = kOwnCluster) { return hosts_.emplace_back(subject_, node, cluster); }
  void require_no_violation() const;

 private:
  TransportSubject& subject_;
  std::deque<Host> hosts_;
};

/// Waits for the opener's first `on_broken`, which must be that of `connection` after it has delivered a frame.
const Received& await_break_after_delivery(Host& opener, ConnectionId connection);

/// Runs a check with two started transports of one cluster.
template <void (*Body)(TransportTester&, Host& opener, Host& acceptor)>
std::optional<std::string> run_pair(TransportSubject& subject) {
  return failure_of([&subject] {
    TransportTester tester(subject);
    Host& opener = tester.start(kOpener);
    Body(tester, opener, tester.start(kAcceptor));
    tester.require_no_violation();
  });
}

std::span<const TransportCheck> frame_checks();
std::span<const TransportCheck> connection_checks();
std::span<const TransportCheck> limit_checks();

}  // namespace dht::testing::checks::transport
