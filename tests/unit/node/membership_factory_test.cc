// make_cluster_membership: a node with this membership, wrapped, behaves like a node with the default one.
#include <chrono>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>

#include <doctest/doctest.h>

#include <dht/cluster_membership.h>
#include <dht/testing/manual_scheduler.h>
#include <dht/testing/memory_network.h>
#include <dht/testing/simulated_disk.h>

namespace dht::wired_by_hand {
namespace {

struct World {
  testing::ManualScheduler scheduler{7};
  testing::MemoryNetwork network{scheduler.timeline()};
};

/// Like a membership that makes its state only in `start`.
class LateView final : public MembershipDecorator {
 public:
  using MembershipDecorator::MembershipDecorator;

  void start(MembershipCallbacks& client) override {
    is_started_ = true;
    MembershipDecorator::start(client);
  }
  MembershipView view() const override {
    CHECK(is_started_);
    return MembershipDecorator::view();
  }

 private:
  bool is_started_ = false;
};

struct WiredNode {
  WiredNode(World& its_world, testing::SimulatedDisk& disk, const std::string& host, const std::string& join)
      : world(its_world), transport(world.network.make_transport({host, 1})), storage(disk.open(world.scheduler, {})) {
    NodeOptions options{.advertise = host + ":1", .join = join, .partitions = 8};
    NodeParts parts{.scheduler = &world.scheduler, .transport = transport.get(), .storage = storage.get()};
    MembershipWithId made = make_cluster_membership(options, parts);
    membership = std::make_unique<LateView>(std::move(made.membership));
    options.id = made.id;
    parts.membership = membership.get();
    node = std::make_unique<Node>(options, parts);
  }

  /// Returns the error's message if there is one.
  std::string value_of(const std::string& key) {
    std::optional<std::string> value;
    node->get(key, [&](std::error_code error, const std::optional<Entry>& entry) {
      value = entry ? std::string(entry->value.view()) : error.message();
    });
    world.scheduler.run_until([&] { return value.has_value(); });
    return value.value_or("");
  }

  World& world;
  std::unique_ptr<Transport> transport;
  std::unique_ptr<Storage> storage;
  std::unique_ptr<Membership> membership;
  std::unique_ptr<Node> node;
};

TEST_CASE("a node with a wrapped membership joins a cluster, and keeps its id and entries through a restart") {
  World world;
  testing::SimulatedDisk first_disk{1};
  testing::SimulatedDisk second_disk{2};
  NodeId id{};
  {
    WiredNode second(world, second_disk, "b", "a:1");
    CHECK(second.value_of("0") == make_error_code(Errc::no_cluster).message());
    const WiredNode first(world, first_disk, "a", "");
    REQUIRE(world.scheduler.run_until([&] { return second.node->status().serving.size() == 4; }));
    for (int key = 0; key < 20; ++key)
      second.node->put(std::to_string(key), "kept", [](std::error_code error, WriteResult) { CHECK_FALSE(error); });
    world.scheduler.run_for(std::chrono::seconds(1));
    id = second.node->id();
  }
  world.scheduler.run_for(std::chrono::seconds(1));  // no task of the destroyed memberships may run
  const WiredNode first(world, first_disk, "a", "");
  WiredNode second(world, second_disk, "b", "a:1");
  CHECK(second.node->id() == id);
  REQUIRE(world.scheduler.run_until([&] { return second.node->is_ready(); }));
  for (int key = 0; key < 20; ++key)
    CHECK(second.value_of(std::to_string(key)) == "kept");
}

TEST_CASE("a node with a wrapped membership raises the protocol version") {
  World world;
  testing::SimulatedDisk disk{1};
  const WiredNode wired(world, disk, "a", "");
  std::optional<Status> raised;
  wired.node->raise_protocol([&](Status status) { raised = std::move(status); });
  REQUIRE(world.scheduler.run_until([&] { return raised.has_value(); }));
  CHECK_MESSAGE(!*raised, raised->message);
}

TEST_CASE("the membership needs three parts and a real port, and chooses the id itself") {
  World world;
  const auto transport = world.network.make_transport({"a", 1});
  const NodeParts parts{.scheduler = &world.scheduler, .transport = transport.get(), .storage = make_memory_storage()};
  CHECK_THROWS_AS(make_cluster_membership({}, {}), std::invalid_argument);
  CHECK_THROWS_AS(make_cluster_membership({.id = NodeId{1}}, parts), std::invalid_argument);
  CHECK_THROWS_AS(make_cluster_membership({.listen = "a:0"}, parts), std::invalid_argument);
  CHECK_THROWS_AS(make_cluster_membership({.partitions = 3}, parts), std::invalid_argument);
}

}  // namespace
}  // namespace dht::wired_by_hand
