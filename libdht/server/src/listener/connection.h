// Connection: one accepted socket and its ProtocolSession. A connection moves bytes between the socket and the session,
// takes answers from other threads, and closes the socket without losing an answer.
//
// Each connection has a small buffer for input. All connections of a worker share a large buffer for longer input. A
// read that does not fill its buffer has taken all input, so the connection does not read again, unless the client has
// closed its side.
//
// If the client has announced its last request, the socket is closed after the answer. Any other connection lingers at
// its end: it shuts down its sending side, and discards input until the client closes its side. Closing a socket with
// unread input would reset the connection, and the client would lose the last answer.
//
// Thread rule: used from its worker's thread. Only `runs_here` and `post` may be called from any thread.
#pragma once

#include <array>
#include <cstddef>
#include <list>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include <asio/steady_timer.hpp>

#include "base/ring_queue.h"
#include "listener/client_stream.h"
#include "listener/hoarding_detector.h"
#include "listener/progress_timeout.h"
#include "listener/protocol.h"
#include "listener/round_pacer.h"
#include "listener/socket_handle.h"
#include "listener/turn_keeper.h"
#include "net/watched_socket.h"

namespace dhtd::listener {

class Worker;

class Connection final : public SessionHost, public TurnAccount, private activity::ObservedConnection {
 public:
  /// `worker` must exist as long as this connection is used: see Worker. For `protocols` see ListenerPort.
  Connection(SocketHandle socket, Worker& worker, std::span<const std::unique_ptr<Protocol>> protocols);

  /// The position of this connection in the worker's list of connections.
  using ListPosition = std::list<std::shared_ptr<Connection>>::iterator;
  void set_place(ListPosition place) noexcept { place_ = place; }
  ListPosition place() const noexcept { return place_; }

  void start();

  // A worker serves its connections in rounds: it calls `receive` for all connections of a step, then `take` for
  // all, then `end_round` for all, and then `leave_step`.
  /// Reads only a part of the input, so that other connections get their turn.
  void receive();
  /// Parses the input and adds the requests to the batch of the worker.
  void take();
  /// Runs the posted tasks, reads and parses the rest of the input, and writes the answers that are ready. Call this
  /// after the batch is handled.
  void end_round(RoundPacer& pacer);
  /// Joins the next round if work is left.
  void leave_step();

  /// Checks the time-outs. The worker's timer calls this regularly for all connections.
  void sweep();
  /// The loop has stood still for this time. That counts against all input that has arrived so far. After a long stall
  /// the connection takes no further input, and ends when it has answered the requests that have arrived.
  void note_stall(dht::Duration stall);
  /// See ProtocolSession::announce_end.
  void announce_end() noexcept { session_->announce_end(); }
  /// Ends the connection once the requests under way are answered: see ProtocolSession::finish.
  void finish();
  /// See ProtocolSession::stop_taking_requests.
  void stop_taking_requests();
  /// True if no request is unanswered and no input is unread. Until a client's request arrives, an incomplete head does
  /// not count: otherwise slow clients could occupy the connections that are kept for operators and other members.
  bool is_idle() const noexcept;
  /// True while the worker refers to this connection for a turn.
  bool has_turn_pending() const noexcept { return in_round_ || is_in_step_; }
  bool is_client() const noexcept { return is_client_; }
  bool may_shake_hands() const noexcept { return stream_.may_shake_hands(); }
  /// True for a new connection, and for a subscriber without input: a thousand of these may wake at once.
  bool is_unpredictable() const noexcept { return !has_had_turn() || (!readable_ && session_->has_subscription()); }
  /// For a connection that is not authenticated: true if it may be closed for a new one.
  bool has_had_its_chance() const noexcept;
  /// Closes a connection whose client has not authenticated itself, and logs why.
  void close_unauthenticated(std::string_view why);
  /// Closes an idle connection to make room for another one.
  void evict();
  /// Closes the socket immediately, and removes this connection from the worker.
  void close();

  bool runs_here() const noexcept override;
  void post(dht::Function<void()> task) override;
  void wake() override;
  void enter() override;
  bool has_time() override;
  bool enter_and_check_time() override;
  std::string describe() override;
  bool admit_client() override;
  access::Login& login() noexcept override { return login_; }
  activity::Client& client() noexcept override { return *client_; }
  MemoryShare& memory() noexcept override { return memory_; }
  void log_refusal(std::string_view reason) override;

 private:
  static constexpr std::size_t kIdleBuffer = 4096;
  /// How much more a connection reads in one round, unless a single request is larger.
  static constexpr std::size_t kReadInOneRound = 16 * 1024;
  /// After this much output a connection begins no further request until the others had their turn.
  static constexpr std::size_t kWrittenInOneRound = 256 * 1024;

  std::shared_ptr<Connection> shared() { return {shared_from_this(), this}; }
  State state() const noexcept override {
    return {stream_.moved_bytes(), total_cpu(), session_->has_subscription(), session_->has_waiting_read()};
  }
  void close_soon() override;
  void choose_protocol(char first_byte);
  void switch_to(Protocol& protocol);
  void upgrade();
  void join_round();
  void note_tasks();
  void read();
  void end_input(std::error_code error);
  void read_more();
  void received(const ClientStream::ReadResult& result);
  void handle(std::string_view& bytes);
  bool feed_leftover();
  void watch_stalls();
  void begin_read_ahead();
  void read_ahead();
  bool is_past_late_input();
  void end_input_at_mark();
  void end_if_at_mark();
  void run_tasks();
  void advance();
  void write_and_continue();
  bool close_if_abusive();
  bool has_client_read();
  bool flush();
  void await_writable();
  void hand_over();
  void leave_worker();
  void track_authentication();
  void give_up();
  void close_hoarder();
  void begin_linger();
  void linger_read();

  Worker& worker_;
  access::Login login_;
  const std::shared_ptr<activity::Client> client_;
  /// Set while the client is not authenticated: see Worker::add_unauthenticated.
  std::optional<std::list<Connection*>::iterator> unauthenticated_;
  std::chrono::steady_clock::time_point unauthenticated_since_;
  MemoryShare memory_;
  HoardingDetector hoarding_;
  dht::net::WatchedSocket socket_;
  ClientStream stream_;
  Protocol* protocol_;
  const std::span<const std::unique_ptr<Protocol>> other_protocols_;
  bool has_first_byte_ = false;
  std::unique_ptr<ProtocolSession> session_;
  std::unique_ptr<ProtocolSession> former_session_;  ///< before an upgrade; a handler may still refer to it
  ProgressTimeout patience_;
  std::array<char, kIdleBuffer> buffer_;
  std::string_view input_;          ///< input that was read in this round and is not parsed yet
  bool reads_more_ = false;         ///< the read of this round filled the buffer, so there may be more input
  std::string leftover_;            ///< input that the session did not take when it was read
  std::size_t leftover_taken_ = 0;  ///< bytes at the front of `leftover_` that the session has taken
  bool open_ = true;
  bool is_client_ = false;
  bool readable_ = false;  ///< there may be unread input, which the socket does not report again
  bool in_round_ = false;  ///< the worker will call `receive` in its next round
  bool awaiting_writable_ = false;
  bool advancing_ = false;
  bool is_in_step_ = false;
  bool has_read_ = false;  ///< in this step
  bool has_tasks_ = false;
  bool input_ended_ = false;
  bool lingering_ = false;
  unsigned linger_sweeps_ = 0;
  std::unique_ptr<asio::steady_timer> read_ahead_timer_;  ///< while it runs, input is read but not parsed
  bool has_backlog_ = false;                              ///< the last stall may have filled the window
  bool ends_after_read_ahead_ = false;
  std::optional<dht::Instant> passed_mark_at_;
  ListPosition place_;
  RoundPacer::ReadCount read_count_;

  dht::base::RingQueue<dht::Function<void()>> due_tasks_;  ///< taken from `tasks_`, for which a turn had no time
  std::mutex tasks_mutex_;
  dht::base::RingQueue<dht::Function<void()>> tasks_;
};

}  // namespace dhtd::listener
