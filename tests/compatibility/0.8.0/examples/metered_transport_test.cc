#define DOCTEST_CONFIG_IMPLEMENT_WITH_MAIN
#include "metered_transport.h"

#include <memory>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include <dht/testing/cluster.h>
#include <dht/testing/memory_network.h>
#include <dht/testing/transport_checks.h>

namespace {

class MeteredSubject final : public dht::testing::TransportSubject {
 public:
  Endpoint make_transport() override {
    const dht::Address address = unused_address();
    return {std::make_unique<MeteredTransport>(network_.make_transport(address)), address};
  }
  dht::Address unused_address() override { return {"node", ++last_port_}; }
  std::size_t max_queue_bytes() const override { return 65'536; }
  bool run_until(const std::function<bool()>& condition) override { return timeline_.run_until(condition); }

 private:
  dht::testing::Timeline timeline_;
  dht::testing::MemoryNetwork network_{timeline_, 1, {.max_queued_bytes = max_queue_bytes()}};
  std::uint16_t last_port_ = 0;
};

TEST_CASE("MeteredTransport passes the transport checks") {
  for (const dht::testing::TransportCheck& check : dht::testing::transport_checks()) {
    MeteredSubject subject;
    const std::optional<std::string> wrong = check.run(subject);
    CHECK_MESSAGE(!wrong, check.name << ": " << wrong.value_or(""));
  }
}

TEST_CASE("the meters show a value on its way to the other node") {
  std::vector<const MeteredTransport*> meters;
  const auto add_meter = [&meters](const dht::testing::NewProcess& process) {
    auto meter = std::make_shared<MeteredTransport>(process.parts.transport);
    process.parts.transport = meter.get();
    meters.push_back(meter.get());
    return meter;
  };
  dht::testing::Cluster cluster{{.nodes = 2, .on_new_process = add_meter}};
  constexpr std::uint64_t kMegabyte = 1'000'000;
  cluster.table(0).put("photo", std::string(kMegabyte, 'x'));
  CHECK(meters[0]->sent_bytes() / kMegabyte == 1);
  CHECK(meters[1]->received_bytes() / kMegabyte == 1);
}

}  // namespace
