// Protocol, ProtocolSession and SessionHost: what a connection and its protocol know of each other. The connection
// moves bytes, and the session gives them their meaning.
//
// Bytes go in, and answers come out in the order of the requests. A session shares its thread with other connections,
// so every loop over commands or replies must ask `SessionHost::has_time`, and otherwise continue in its next turn.
//
// Implementations: `http::HttpProtocol`, `redis::RedisProtocol` and `native::NativeProtocol`. The host is a
// `Connection`, or a fake in the tests.
//
// Thread rule: used from the worker's thread. Only `SessionHost::runs_here` and `post` may be called from any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>
#include <system_error>
#include <utility>

#include <dht/function.h>

#include "access/login.h"
#include "activity/client.h"
#include "listener/memory_share.h"
#include "metrics/request_metrics.h"

namespace dhtd::listener {

/// What a connection is waiting for; decides which time-out applies.
enum class Phase : std::uint8_t { idle, head, body, answering, writing };

/// What becomes of a connection once its output is written.
enum class SessionEnd : std::uint8_t {
  none,       ///< the connection goes on
  linger,     ///< it is shut down gracefully, although the client may still send: see Connection
  close,      ///< it is closed at once
  hand_over,  ///< its socket goes to the `UpgradeHandler`
  upgrade,    ///< it goes on with the protocol that `is_upgrade_target`
};

/// The host owns the session. So a handler that holds the host may use the session, even after the connection's end.
class SessionHost : public std::enable_shared_from_this<SessionHost> {
 public:
  virtual ~SessionHost() = default;

  /// True on the worker's thread.
  virtual bool runs_here() const noexcept = 0;
  /// Runs `task` on the worker's thread, after this call has returned. Then resumes the session, unless it has ended.
  virtual void post(dht::Function<void()> task) = 0;
  /// Call this when the session has new output.
  virtual void wake() = 0;
  /// Resumes the session after the other connections had their turn.
  void resume_later() {
    post([] {});
  }

  /// Call this before work on requests. The worker charges the time to this connection, and the node the operations.
  virtual void enter() {}
  /// False if the connection has had its turn. Then call `resume_later`, or post the rest of the work.
  virtual bool has_time() { return true; }
  /// Both calls together, which need only one reading of the clock.
  virtual bool enter_and_check_time() {
    enter();
    return has_time();
  }

  /// Counts this connection as a client until it closes. Returns false if there are too many clients.
  virtual bool admit_client() = 0;
  virtual access::Login& login() noexcept = 0;
  virtual activity::Client& client() noexcept = 0;
  virtual MemoryShare& memory() noexcept = 0;
  /// Logs why the input was refused, or why the connection is closed.
  virtual void log_refusal(std::string_view reason) = 0;
};

/// Returns a handler for the table, which passes its arguments to `handler` in a task of the host.
template <typename Handler>
auto on_thread_of(SessionHost& host, Handler handler) {
  return [kept = host.shared_from_this(), handler = std::move(handler)](std::error_code error, auto&& result) mutable {
    kept->post([handler = std::move(handler), error, result = std::forward<decltype(result)>(result)]() mutable {
      handler(error, std::move(result));
    });
  };
}

class ProtocolSession {
 public:
  virtual ~ProtocolSession() = default;

  /// Takes input, and returns the number of bytes taken. The rest comes again when `wants_input()` is true. The bytes
  /// are valid until `Protocol::handle_batch`, which is called before this session gets more input.
  virtual std::size_t take(std::string_view bytes) = 0;
  virtual bool wants_input() const noexcept = 0;
  /// The size of the request that has arrived in part, as far as it is known.
  virtual std::size_t incomplete_bytes() const noexcept = 0;
  /// The size of all requests and answers under way. The connection counts it in its MemoryShare.
  virtual std::size_t held_bytes() const noexcept = 0;
  /// Begins the requests that had to wait. Called after the batch is handled, before the output is written.
  virtual void resume() {}
  virtual std::string_view output() const noexcept = 0;
  virtual void output_written(std::size_t bytes) = 0;

  /// The client sends nothing more. Complete requests are still answered.
  virtual void end_of_input() = 0;
  /// True while a read waits for a change. The client, and not the node, decides how long this takes.
  virtual bool has_waiting_read() const noexcept { return false; }
  virtual void end_waiting_reads() {}
  /// True if another client's request can give this session work, as a message does for all its subscribers at once.
  virtual bool has_subscription() const noexcept { return has_waiting_read(); }
  /// A request has not arrived in time.
  virtual void time_out() = 0;
  /// The client reads no answers, and its waiting requests take too much memory. Answers these and all later requests
  /// with an error, so that the client can finish sending. Returns false if there are no such requests.
  virtual bool refuse_backlog() { return false; }
  /// True after `refuse_backlog`. The connection ends when it is idle, because the client has then sent all requests.
  virtual bool is_refusing() const noexcept { return false; }
  /// The server will stop soon.
  virtual void announce_end() noexcept {}
  /// The server stops: end once the requests that have arrived are answered.
  virtual void finish() = 0;
  /// The node will be destroyed: begin no further request.
  virtual void stop_taking_requests() = 0;
  /// False if no request on this connection can change anything.
  virtual bool takes_writes() const noexcept { return true; }
  /// After a long stall: the input that has arrived is the last. The session may say so in its last answer.
  virtual void announce_last_input() noexcept {}
  /// After a long stall the session gets no more input. It must end when it has answered the complete requests. This
  /// may be called several times.
  virtual void end_after_stall() { end_of_input(); }
  /// The idle connection will be closed at once, to make room. The session may add a last short output.
  virtual void on_eviction() {}
  /// The socket is closed.
  virtual void on_closed() = 0;
  /// True if the requests that have arrived shall be carried out although the connection has broken.
  virtual bool goes_on_without_client() const noexcept { return false; }
  virtual SessionEnd end() const noexcept = 0;
  /// True if a normal end of the connection would make an incomplete answer look complete.
  virtual bool looks_complete_if_closed() const noexcept { return false; }

  /// The last request that may have been costly, as an operation of the protocol's RequestMeter.
  virtual std::size_t last_operation() const noexcept = 0;
  virtual Phase phase() const noexcept = 0;
  /// A counter that changes when the connection makes progress in its present phase.
  virtual std::uint64_t progress() const noexcept = 0;
  /// True if the phase `idle` has no time-out.
  virtual bool may_stay_idle() const noexcept { return false; }
};

/// Each worker has its own Protocol objects. They outlive the worker's open connections.
class Protocol {
 public:
  explicit Protocol(metrics::RequestMetrics& metrics) : meter_(metrics.add_meter()) {}
  virtual ~Protocol() = default;

  metrics::RequestMeter& meter() const noexcept { return *meter_; }

  /// True if a connection that begins with this byte speaks this protocol, and not the port's default one.
  virtual bool recognizes(char /*first_byte*/) const noexcept { return false; }
  /// True if a connection comes to this protocol by SessionEnd::upgrade.
  virtual bool is_upgrade_target() const noexcept { return false; }
  virtual std::unique_ptr<ProtocolSession> open(SessionHost& host) = 0;
  /// Carries out the requests that the sessions have taken since the last call.
  virtual void handle_batch() = 0;

 private:
  const std::shared_ptr<metrics::RequestMeter> meter_;
};

}  // namespace dhtd::listener
