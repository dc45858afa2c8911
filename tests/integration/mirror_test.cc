// A mirror behind a dht::Client, while the real processes of its cluster crash, join, leave and restart.
#include <atomic>
#include <cstddef>
#include <map>
#include <string>
#include <system_error>
#include <thread>
#include <utility>

#include <doctest/doctest.h>

#include <dht/client.h>
#include <dht/mirror.h>

#include "support/deadline.h"
#include "support/durable_cluster.h"

namespace dht::integration::mirrors {
namespace {

/// Increments counters all the time. So the values of each key are 1, 2, 3..., and a gap shows.
class Counters {
 public:
  explicit Counters(Table& table) : thread_([this, &table] { run(table); }) {}
  ~Counters() {
    is_stopped_ = true;
    thread_.join();
  }
  Counters(const Counters&) = delete;
  Counters& operator=(const Counters&) = delete;

  void await_more() const {
    const std::size_t before = done_;
    REQUIRE(eventually([&] { return done_ > before + 200; }, kComebackPatience));
  }

 private:
  void run(Table& table) {
    for (std::size_t i = 0; !is_stopped_; ++i) {
      std::error_code error;
      table.increment("counter/" + std::to_string(i % 50), 1, {}, error);
      if (!error) ++done_;
    }
  }

  std::atomic<std::size_t> done_ = 0;
  std::atomic<bool> is_stopped_ = false;
  std::thread thread_;
};

TEST_CASE("a mirror follows through kills, a join, a leave and a rolling restart") {
  DurableCluster cluster({.nodes = 3});
  Client client({.servers = to_string(cluster[0].endpoint()) + "," + to_string(cluster[1].endpoint())});
  std::map<std::string, long long> seen;
  std::atomic<std::size_t> out_of_order = 0;
  Mirror mirror{client, "counter/"};
  mirror.on_change([&](const WatchEvent& event) {
    const long long count = std::stoll(std::string(event.entry.value.view()));
    const long long before = std::exchange(seen[event.key], count);
    // Only the differences after a reset may skip values.
    if (event.cause == ChangeCause::listing ? count <= before : count != before + 1) ++out_of_order;
  });
  {
    const Counters counters{client};
    counters.await_more();
    for (const std::size_t node : {std::size_t{0}, std::size_t{2}}) {
      cluster[node].crash();
      counters.await_more();
      cluster[node].restart();
      cluster.await_all_copies();
    }
    TestNode visitor{cluster.setup_of(3)};
    visitor.join(cluster[1]);
    counters.await_more();
    visitor.leave();
    for (std::size_t node = 0; node < cluster.size(); ++node) {
      cluster.await_all_copies();
      REQUIRE(cluster[node].terminate(kComebackPatience) == 0);
      cluster[node].restart();
      counters.await_more();
    }
    cluster.await_all_copies();
  }
  REQUIRE(eventually([&] {
    std::error_code error;
    mirror.sync(error);
    return !error;
  }));
  Mirror::Entries expected;
  for (const auto& [key, entry] : client.entries("counter/"))
    expected[key] = entry;
  CHECK(expected.size() == 50);
  CHECK((mirror.entries() == expected));
  CHECK(out_of_order == 0);
}

}  // namespace
}  // namespace dht::integration::mirrors
