#include "transport_contract.h"

#include <thread>

#include <asio/executor_work_guard.hpp>

#include <dht/testing/memory_network.h>
#include <dht/testing/timeline.h>

#include "tcp_world.h"

namespace dht::testing {
namespace {

class MemoryWorld final : public TransportWorld {
 public:
  Endpoint make_transport() override {
    const Address address = unused_address();
    return {network_.make_transport(address), address};
  }
  Address unused_address() override { return {"memory", ++last_port_}; }
  bool run_until(const std::function<bool()>& done) override { return timeline_.run_until(done); }

 private:
  Timeline timeline_;
  MemoryNetwork network_{timeline_, 1, {.max_queued_bytes = kMaxQueueBytes}};
  std::uint16_t last_port_ = 0;
};

TEST_CASE_TEMPLATE("TCP keeps the transport contract", Loop, net::OwnLoop, asio::io_context) {
  TcpWorldOn<Loop> world;
  check_transport_contract(world);
}

/// TCP transports whose event loop has its own thread.
template <typename Loop>
class ThreadedTcpSubject final : public TransportSubject {
 public:
  ~ThreadedTcpSubject() override {
    world_.loop.stop();
    thread_.join();
  }
  Endpoint make_transport() override { return world_.make_transport(); }
  Address unused_address() override { return world_.unused_address(); }
  std::size_t max_queue_bytes() const override { return world_.max_queue_bytes(); }

 private:
  TcpWorldOn<Loop> world_;
  std::thread thread_{[this, work = asio::make_work_guard(world_.loop)] { world_.loop.run(); }};
};

TEST_CASE_TEMPLATE("TCP on its own thread passes the transport checks", Loop, net::OwnLoop, asio::io_context) {
  for (const TransportCheck& check : transport_checks()) {
    ThreadedTcpSubject<Loop> subject;
    const std::optional<std::string> wrong = check.run(subject);
    CHECK_MESSAGE(!wrong, check.name << ": " << wrong.value_or(""));
  }
}

TEST_CASE("the in-memory network keeps the transport contract") {
  MemoryWorld world;
  check_transport_contract(world);
}

}  // namespace
}  // namespace dht::testing
