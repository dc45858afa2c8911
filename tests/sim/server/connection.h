// Connection: the server's end of a connection without a socket. It drives a session as listener::Connection does, but
// dice decide when a turn begins and ends, and how much output the client takes.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "listener/protocol.h"
#include "observations.h"
#include "script_lanes.h"

namespace sim::server {

class Connection final : public dhtd::listener::SessionHost, public dhtd::activity::ObservedConnection {
 public:
  struct Parts {
    dht::Scheduler& scheduler;
    dhtd::listener::Protocol& protocol;
    dhtd::access::AccessControl& access;
    dht::RequestMemory& memory;
    std::shared_ptr<dhtd::activity::Recorder> recorder;
    const ScriptLanes& scripts;
    Observations& seen;
  };
  /// Gets the output, and no bytes at its end. It must not call the connection.
  using Receiver = std::function<void(std::string_view)>;

  Connection(Parts parts, Receiver receiver, std::uint64_t seed);

  // For the client.
  void write(std::string_view bytes);
  void hang_up(bool resets);
  bool has_output() const { return is_open_ && !session_->output().empty(); }

  // For the server.
  bool is_open() const noexcept { return is_open_; }
  void finish();
  void stop_taking_requests();
  /// The process ends. After a crash it sends no last answers.
  void end(bool has_crashed);

  bool runs_here() const noexcept override;
  void post(dht::Function<void()> task) override;
  void wake() override;
  void enter() override;
  bool has_time() override { return !client_->is_turn_over() && dice_.percent(90); }
  bool admit_client() override { return true; }
  dhtd::access::Login& login() noexcept override { return login_; }
  dhtd::activity::Client& client() noexcept override { return *client_; }
  dhtd::listener::MemoryShare& memory() noexcept override { return memory_; }
  void log_refusal(std::string_view reason) override;
  State state() const noexcept override { return {}; }
  void close_soon() override { hang_up(true); }

 private:
  enum class Input : std::uint8_t { open, ending, ended, reset };

  void plan_turn();
  void run_turn();
  bool can_read() const;
  void read();
  void flush();
  void close();

  const Parts parts_;
  const Receiver receiver_;
  Dice dice_;
  const bool shares_loop_with_node_ = dice_.percent(50);
  dhtd::access::Login login_;
  const std::shared_ptr<dhtd::activity::Client> client_;
  dhtd::listener::MemoryShare memory_;
  std::unique_ptr<dhtd::listener::ProtocolSession> session_;
  std::deque<dht::Function<void()>> tasks_;
  std::unique_ptr<dht::Scheduler::Timer> next_turn_;
  std::string unread_;
  Input input_ = Input::open;
  bool is_open_ = true;
  bool is_in_turn_ = false;
  bool has_ended_ = false;
};

}  // namespace sim::server
