// A node whose transport, storage, partitioner and membership are all wired by hand. The membership is wrapped.
#include <exception>
#include <iostream>
#include <memory>
#include <utility>

#include <asio/io_context.hpp>

#include <dht/asio.h>
#include <dht/cluster_membership.h>

namespace {

/// Lets no operator remove a member whose data would be lost.
class NeverForgets final : public dht::MembershipDecorator {
 public:
  using MembershipDecorator::MembershipDecorator;

  void forget(std::string names, dht::StatusHandler handler) override {
    handler({dht::Errc::conflict, "this cluster waits for " + names + " to return"});
  }
  void force_forget(std::string names, dht::StatusHandler handler) override {
    forget(std::move(names), std::move(handler));
  }
};

}  // namespace

int main() try {
  asio::io_context loop;
  dht::AsioScheduler scheduler{loop};
  const auto transport = dht::make_tcp_transport({&loop}, {.listen = dht::Address{"localhost", 0}});
  const auto storage = dht::make_memory_storage();
  const dht::HashSlotPartitioner partitioner;

  dht::NodeOptions options{.advertise = to_string(transport->listening().value())};
  dht::NodeParts parts{&scheduler, transport.get(), storage.get(), &partitioner};
  dht::MembershipWithId made = dht::make_cluster_membership(options, parts);
  NeverForgets membership{std::move(made.membership)};
  options.id = made.id;
  parts.membership = &membership;
  dht::Node node{options, parts};

  node.forget("b", [](const dht::Status& status) { std::cout << status.message << '\n'; });
  std::error_code result;
  node.put("key", "value", [&](std::error_code error, dht::WriteResult) {
    result = error;
    loop.stop();  // the node keeps listening, so `run` would never return
  });
  loop.run();
  return result ? 1 : 0;
} catch (const std::exception& error) {
  std::cerr << error.what() << '\n';
  return 1;
}
