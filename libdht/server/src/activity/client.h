// Client: what is known of one connection. It is the base::Flow of the connection's operations.
//
// Thread rule: used from the worker's thread. The Recorder reads it from other threads, under its lock.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "activity/recorder.h"

namespace dhtd::activity {

/// The connection of a Client.
class ObservedConnection {
 public:
  struct State {
    std::uint64_t bytes = 0;
    dht::Duration cpu{};
    bool has_subscription = false;
    bool is_blocked = false;
  };

  virtual State state() const noexcept = 0;
  /// Called from any thread, under the recorder's lock.
  virtual void close_soon() = 0;

 protected:
  ~ObservedConnection() = default;
};

class Client final : public dht::base::Flow {
 public:
  Client(std::shared_ptr<Recorder> recorder, const access::Account& account, std::string host, std::uint16_t port);

  /// Lists the connection, which must call `close` before it is destroyed.
  void open(ObservedConnection& connection, std::string_view protocol);
  void close();
  /// Adds what the connection has used since the last call. Call this about once a second.
  void report();

  std::uint64_t id() const noexcept { return facts_.id; }
  Activity& activity() const noexcept { return recorder_->activity_; }
  ConnectionFacts facts() const { return facts_at(activity().options().now()); }

  /// The next requests are those of `account`.
  void use(const access::Account& account) {
    if (&account != facts_.identity.account) switch_to(account);
  }
  /// `operation` must live as long as the server.
  void count_request(const std::string_view& operation) noexcept {
    requests_.store(requests() + 1, std::memory_order_relaxed);
    last_operation_.store(&operation, std::memory_order_relaxed);
  }
  /// Calls `change` with the facts that only the protocol knows, such as the name.
  template <typename Change>
  void describe(Change change) {
    const dht::base::Lock lock(recorder_->mutex_);
    change(facts_);
    find_sender();
  }

  /// True if a request that was answered at once may have been slow.
  bool is_worth_timing() const noexcept { return turn_bytes >= timed_turn_bytes_.load(std::memory_order_relaxed); }
  /// False if this worker has kept too many slow requests just now.
  bool admit_slow(dht::Duration duration) { return recorder_->admit_slow(duration); }
  /// Completes and keeps a request that has ended now. `rest` is the cause of the time that no operation explains.
  void add_slow(SlowRequest request, dht::Instant now, dht::base::DelayCause rest);

 private:
  friend class Recorder;

  std::uint64_t requests() const noexcept { return requests_.load(std::memory_order_relaxed); }
  ConnectionFacts facts_at(dht::Instant now) const;
  void switch_to(const access::Account& account);
  void find_sender() DHT_REQUIRES(recorder_->mutex_);

  const std::shared_ptr<Recorder> recorder_;
  const std::atomic<std::int64_t>& timed_turn_bytes_;
  const dht::Instant opened_;
  std::atomic<std::uint64_t> requests_ = 0;
  std::atomic<const std::string_view*> last_operation_ = nullptr;
  // The worker changes the members below only under the recorder's lock.
  ObservedConnection* connection_ = nullptr;
  ConnectionFacts facts_;  ///< its usage is the part that is reported
  dht::Instant active_at_ = opened_;
  std::shared_ptr<Sender> sender_;
};

}  // namespace dhtd::activity
