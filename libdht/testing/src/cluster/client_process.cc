// The clients of a Cluster.
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include <dht/table_decorator.h>
#include <dht/testing/cluster.h>

#include "base/assert.h"

namespace dht::testing {

/// A base class, so that the client exists before the decorator refers to it.
struct SimulatedClient {
  SimulatedClient(Timeline& timeline, std::uint64_t seed, std::unique_ptr<Transport> its_transport,
                  ClientOptions options)
      : scheduler(timeline, seed),
        transport(std::move(its_transport)),
        client(std::in_place, std::move(options), ClientParts{.scheduler = &scheduler, .transport = transport.get()}) {}

  ManualScheduler scheduler;
  std::unique_ptr<Transport> transport;
  std::optional<Client> client;
};

/// A Client with its parts. Its blocking calls run virtual time.
class Cluster::ClientProcess final : private SimulatedClient, public TableDecorator {
 public:
  ClientProcess(Cluster& cluster, std::uint64_t seed, const Address& address, ClientOptions options)
      : SimulatedClient(cluster.timeline_, seed, cluster.network_.make_transport(address), std::move(options)),
        TableDecorator(*client) {}
  /// The client ends first, because its last handlers may call this table.
  ~ClientProcess() override { client.reset(); }

 private:
  void do_wait(WaitableEvent& completion) override {
    const bool is_answered = scheduler.run_until([&] { return completion.is_done(); });
    DHT_ASSERT(is_answered);
  }
};

Table& Cluster::add_client(ClientOptions options) {
  if (options.servers.empty() || options.servers == ClientOptions{}.servers) {
    options.servers.clear();
    for (std::size_t i = 0; i < size(); ++i)
      options.servers += to_string(address(i)) + ",";
  }
  const Address own{"client" + std::to_string(clients_.size()), kDefaultPort};
  // Not from `seeds_`, so that a client does not change the random numbers of later nodes.
  const std::uint64_t seed = ~options_.seed - clients_.size();
  return *clients_.emplace_back(std::make_unique<ClientProcess>(*this, seed, own, std::move(options)));
}

}  // namespace dht::testing
