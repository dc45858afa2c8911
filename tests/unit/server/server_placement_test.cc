// The Placement and the discovery of a dht::Server, on real threads.
#include <atomic>
#include <cstddef>
#include <future>
#include <stdexcept>
#include <vector>

#include <doctest/doctest.h>

#include <dht/server.h>

#include "support/embedded.h"

namespace dhtd::testing::placement {
namespace {

TEST_CASE("a server's observation begins before the start, and ends with the loss of all partitions") {
  dht::Server server{small_server()};
  std::atomic<std::size_t> owned = 0;
  const dht::Observation observation = server.placement().observe(
      [&](const dht::PlacementChange& change) { owned += change.gained.size() - change.lost.size(); });
  CHECK_FALSE(server.placement().owns(0));
  server.start();
  CHECK(comes_true([&] { return owned == 16; }));
  server.stop();
  CHECK_FALSE(server.placement().owns(0));
  CHECK(comes_true([&] { return owned == 0; }));
}

TEST_CASE("a blocked handler delays no join of a discovered server, and then gets one merged change") {
  dht::Server first{small_server()};
  first.start();
  first.wait_until_ready();
  std::promise<void> blocks;
  std::promise<dht::PlacementChange> merged;
  dht::Observation observation;
  std::promise<void> release;  // its destructor also releases the handler
  observation = first.placement().observe(
      [&, released = release.get_future(), calls = 0](const dht::PlacementChange& change) mutable {
        if (++calls == 2) merged.set_value(change);
        if (calls > 1) return;
        blocks.set_value();
        released.wait();
      });
  blocks.get_future().wait();

  dht::ServerOptions options = small_server();
  options.discover_seeds = [seed = first.address()](const dht::Address&) { return std::vector{seed}; };
  CHECK_THROWS_WITH_AS(dht::Server(options).start(), doctest::Contains("join is empty"), std::invalid_argument);
  options.join = "localhost:1";
  dht::Server second{options};
  second.start();
  CHECK(comes_true([&] { return second.is_ready() && second.status().serving.size() == 8; }));
  release.set_value();
  const dht::PlacementChange change = merged.get_future().get();
  CHECK(change.lost.size() == change.gained.size() + 8);
  CHECK(change.members_up.size() == 1);
}

}  // namespace
}  // namespace dhtd::testing::placement
