// The way to protocol version 6 with a static membership, and with a program's own.
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <system_error>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include <dht/cluster_membership.h>
#include <dht/storage_decorator.h>
#include <dht/transport_decorator.h>

#include "support/static_nodes.h"
#include "wire/static_list.h"

namespace dht::testing::injected_protocol {
namespace {

using namespace std::chrono_literals;

/// What a node has asked of its parts.
struct Demands {
  std::uint16_t of_format = 0;  ///< by all its processes
  std::uint16_t of_peers = 0;   ///< by its last process
  bool fails_format = false;
};

class NotingStorage final : public StorageDecorator {
 public:
  NotingStorage(Storage* inner, Demands& demands) : StorageDecorator(inner), demands_(demands) {}
  std::error_code raise_format_for(std::uint16_t protocol) override {
    if (demands_.fails_format) return std::make_error_code(std::errc::no_space_on_device);
    demands_.of_format = protocol;
    return {};
  }

 private:
  Demands& demands_;
};

class NotingTransport final : public TransportDecorator {
 public:
  NotingTransport(Transport* inner, Demands& demands) : TransportDecorator(inner), demands_(demands) {
    demands_.of_peers = 0;
  }
  void set_least_protocol(std::uint16_t version) override { demands_.of_peers = version; }

 private:
  Demands& demands_;
};

/// A program's own membership, whose map the test changes. Its `raise_protocol` is wrong: it changes nothing.
class OwnMembership final : public MembershipDecorator {
 public:
  OwnMembership(std::unique_ptr<Membership> inner, Epoch term, bool is_restored)
      : MembershipDecorator(std::move(inner)), is_restored_(is_restored) {
    ClusterMap map = *MembershipDecorator::map();
    for (PartitionId partition = 0; partition < map.partitions.size(); ++partition) {
      map.partitions.edit(partition).epoch = term;
      map.partitions.edit(partition).primary_term = term;
    }
    map_ = std::make_shared<const ClusterMap>(std::move(map));
  }

  void set_protocol(std::uint16_t protocol) {
    ClusterMap map = *map_;
    ++map.revision;
    map.least_protocol = protocol;
    map_ = std::make_shared<const ClusterMap>(std::move(map));
    client_->on_map(map_);
  }

  void start(MembershipCallbacks& client) override { client_ = &client; }
  ClusterMapPtr map() const override { return map_; }
  MembershipOrigin origin() const override { return {.is_restored = is_restored_}; }
  void raise_protocol(StatusHandler handler) override { handler({}); }

 private:
  const bool is_restored_;
  ClusterMapPtr map_;
  MembershipCallbacks* client_ = nullptr;
};

/// Short numbers as keys would all belong to one of two nodes.
std::string key_of(int number) { return "k" + std::string(static_cast<std::size_t>(number), 'k'); }

struct InjectedCluster {
  static constexpr int kKeys = 16;

  /// For the next process.
  struct Arguments {
    std::uint64_t size = 2;
    std::uint16_t protocol = kCopiesProtocol;
    bool keep_protocol = false;
    bool is_own = false;
    bool is_restored = false;
  };

  explicit InjectedCluster(bool is_durable = true)
      : cluster({.nodes = 0,
                 .node = {},
                 .durable = is_durable,
                 .sync_delay = 1ms,
                 .on_new_process = [this](const NewProcess& process) { return set_parts(process); }}) {}

  std::shared_ptr<void> set_parts(const NewProcess& process) {
    process.options.keep_protocol = next.keep_protocol;
    process.options.log = [this](LogLevel, std::string_view line) { log += line; };
    const auto transport = std::make_shared<NotingTransport>(process.parts.transport, demands[process.node]);
    process.parts.transport = transport.get();
    std::shared_ptr<NotingStorage> storage;
    if (process.disk != nullptr) {
      storage = std::make_shared<NotingStorage>(process.parts.storage.get(), demands[process.node]);
      process.parts.storage = storage.get();
    }
    auto membership =
        make_static_membership_with_protocol(ClusterId{7}, {.partitions = 8}, static_nodes(next.size), next.protocol);
    if (next.is_own) {
      auto wrapper = std::make_unique<OwnMembership>(std::move(membership), ++terms[process.node], next.is_restored);
      own[process.node] = wrapper.get();
      membership = std::move(wrapper);
    }
    return std::make_shared<std::vector<std::shared_ptr<void>>>(
        std::vector<std::shared_ptr<void>>{transport, storage, inject(process, std::move(membership))});
  }

  /// Adds node `i`, or restarts it after a power cut.
  void start(std::size_t i, const Arguments& arguments) {
    next = arguments;
    if (i == cluster.size()) {
      cluster.add_node();
      return;
    }
    if (cluster.is_running(i)) cluster.crash(i);
    cluster.restart(i);
  }
  void start_both(const Arguments& arguments) {
    start(0, arguments);
    start(1, arguments);
    cluster.run_for(3s);
  }

  /// Puts all keys one by one, and returns the number of acknowledged writes.
  int write(std::size_t i, const std::string& value) {
    int written = 0;
    for (int key = 0; key < kKeys; ++key) {
      std::error_code error;
      cluster.table(i).put(key_of(key), value, {.deadline = 2s}, error);
      written += error ? 0 : 1;
    }
    return written;
  }
  /// Puts all keys in one transaction.
  std::error_code transact(std::size_t i, const std::string& value) {
    std::vector<std::string> keys;
    std::vector<TransactionStep> steps;
    keys.reserve(kKeys);
    steps.reserve(kKeys);
    for (int key = 0; key < kKeys; ++key)
      steps.push_back(TransactionStep::put(keys.emplace_back(key_of(key)), value));
    std::error_code error;
    cluster.table(i).transact(steps, {.deadline = 5s}, error);
    return error;
  }
  int count(std::size_t i, const std::string& value) {
    int found = 0;
    for (int key = 0; key < kKeys; ++key)
      found += cluster.table(i).get(key_of(key)).value_or(Entry{}).value == value ? 1 : 0;
    return found;
  }
  Status raise_protocol(std::size_t i) {
    std::optional<Status> status;
    cluster.node(i).raise_protocol([&](Status given) { status = std::move(given); });
    REQUIRE(cluster.run_until([&] { return status.has_value(); }, 1min));
    return *status;
  }
  bool is_raised(std::size_t i) { return cluster.node(i).map()->has_cross_partition_transactions(); }
  bool shuts_out_older(std::size_t i) {
    return demands[i].of_format == kTransactionsProtocol && demands[i].of_peers == kTransactionsProtocol;
  }
  bool admits_older(std::size_t i) { return demands[i].of_format == 0 && demands[i].of_peers == 0; }
  bool has_logged(const char* text) const { return log.find(text) != std::string::npos; }

  Arguments next;
  std::map<std::size_t, Epoch> terms;
  std::map<std::size_t, Demands> demands;
  std::map<std::size_t, OwnMembership*> own;
  std::string log;
  Cluster cluster;
};

constexpr InjectedCluster::Arguments kRaisedList{.protocol = kTransactionsProtocol};

TEST_CASE_FIXTURE(InjectedCluster, "a static cluster keeps the way back until all nodes get the option") {
  start_both({});
  REQUIRE(write(0, "old") == kKeys);
  REQUIRE(cluster.node(0).status().statistics.entries != 0);
  REQUIRE(cluster.node(1).status().statistics.entries != 0);
  CHECK_FALSE(transact(0, "old"));
  const Status refusal = raise_protocol(0);
  CHECK(refusal.code == std::errc::operation_not_supported);
  CHECK(refusal.message.find("make_static_membership_with_protocol") != std::string::npos);
  CHECK((admits_older(0) && admits_older(1)));

  start_both(kRaisedList);
  CHECK((shuts_out_older(0) && shuts_out_older(1)));
  CHECK_FALSE(raise_protocol(0));
  CHECK(count(1, "old") == kKeys);
  CHECK_FALSE(transact(0, "new"));
  CHECK(count(1, "new") == kKeys);
}

TEST_CASE_FIXTURE(InjectedCluster, "a static list with the default version has transactions, and keeps its digest") {
  start_both({.size = 3});
  start(2, {.size = 3});
  for (std::size_t i = 0; i < cluster.size(); ++i) {
    const std::string value = std::to_string(i);
    CHECK_FALSE(transact(i, value));
    CHECK(count((i + 1) % cluster.size(), value) == kKeys);
  }
  start(1, {.size = 3});
  CHECK(count(0, "2") == kKeys);
  for (std::size_t i = 0; i < cluster.size(); ++i) {
    CHECK(cluster.node(i).status().statistics.entries != 0);
    CHECK(wire::list_digest(*cluster.node(i).map()) == 14340609653180047833U);  // as release 0.8.0 computes it
    CHECK(admits_older(i));
  }
}

TEST_CASE("a static cluster in memory has transactions right after its start") {
  InjectedCluster nodes(false);
  nodes.start(0, kRaisedList);
  nodes.start(1, kRaisedList);
  CHECK_FALSE(nodes.transact(1, "new"));
  CHECK(nodes.count(0, "new") == InjectedCluster::kKeys);
  CHECK(nodes.demands[0].of_peers == kTransactionsProtocol);
}

TEST_CASE_FIXTURE(InjectedCluster, "a raised static node stays raised without the option") {
  start_both(kRaisedList);
  SUBCASE("with entries") { REQUIRE(write(0, "old") == kKeys); }
  SUBCASE("without entries") {}
  start(1, {.keep_protocol = true});
  CHECK(is_raised(1));
  CHECK_FALSE(transact(1, "new"));
  CHECK(shuts_out_older(1));
}

TEST_CASE_FIXTURE(InjectedCluster, "one static node with the option stops no peer, and can go back") {
  start_both({});
  REQUIRE(write(0, "old") == kKeys);
  start(1, kRaisedList);
  cluster.run_for(3s);
  CHECK(cluster.node(1).status().outage.find("only this node has protocol version 6") != std::string::npos);
  CHECK(has_logged("only node1 has protocol version 6"));
  CHECK(write(1, "refused") == 0);
  CHECK(transact(1, "refused"));
  CHECK(cluster.node(0).is_ready());
  CHECK(admits_older(1));

  start(1, {});
  cluster.run_for(3s);
  CHECK_FALSE(is_raised(1));
  CHECK(count(0, "old") == kKeys);
}

TEST_CASE_FIXTURE(InjectedCluster, "static nodes that have served with different versions stop until both are raised") {
  start_both({});
  REQUIRE(write(0, "old") == kKeys);
  cluster.stop(1);
  start(0, kRaisedList);
  cluster.run_for(3s);
  REQUIRE(shuts_out_older(0));
  start(1, {});
  cluster.run_for(3s);
  CHECK(write(0, "refused") + write(1, "refused") == 0);
  CHECK(transact(0, "refused"));
  CHECK(cluster.node(1).status().outage.find("only node0 has protocol version 6") != std::string::npos);

  start(1, kRaisedList);
  cluster.run_for(3s);
  CHECK(count(0, "old") == kKeys);
  CHECK_FALSE(transact(1, "new"));
}

TEST_CASE_FIXTURE(InjectedCluster, "a raised static node does not serve until its format is raised") {
  demands[0].fails_format = true;
  start_both(kRaisedList);
  CHECK(cluster.node(0).status().outage.find("cannot raise its format") != std::string::npos);
  CHECK(write(0, "partly") < kKeys);
  demands[0].fails_format = false;
  cluster.run_for(2s);
  CHECK(shuts_out_older(0));
  CHECK(write(0, "new") == kKeys);
}

TEST_CASE_FIXTURE(InjectedCluster, "a static list of one begins raised only with a new storage") {
  SUBCASE("new") {
    start(0, {.size = 1});
    CHECK_FALSE(transact(0, "new"));
    CHECK(demands[0].of_format == kTransactionsProtocol);
    start(0, {.size = 1});
    CHECK(is_raised(0));
    CHECK_FALSE(transact(0, "newer"));
  }
  SUBCASE("upgraded") {
    start(0, {.size = 1, .keep_protocol = true});
    REQUIRE(write(0, "old") == kKeys);
    start(0, {.size = 1});
    CHECK_FALSE(transact(0, "new"));
    CHECK_FALSE(is_raised(0));
    CHECK(admits_older(0));
  }
  SUBCASE("a wrong list without entries can be corrected") {
    start(0, {.size = 1});
    cluster.run_for(1s);
    start_both({});
    start_both({});
    CHECK_FALSE(is_raised(0));
    CHECK(write(0, "new") == kKeys);
  }
}

TEST_CASE("a static list with the newest version has the one that release 0.8.0 compares") {
  const auto membership = make_static_membership_with_protocol(ClusterId{7}, {}, static_nodes(2), kNewestProtocol);
  CHECK(membership->map()->least_protocol == kTransactionsProtocol);
}

TEST_CASE_FIXTURE(InjectedCluster, "a static membership refuses an impossible version") {
  for (const int protocol : {0, 3, 5, 8})
    CHECK_THROWS_AS(
        make_static_membership_with_protocol(ClusterId{7}, {}, static_nodes(1), static_cast<std::uint16_t>(protocol)),
        std::invalid_argument);
  CHECK_THROWS_WITH_AS(start(0, {.protocol = kTransactionsProtocol, .keep_protocol = true}),
                       doctest::Contains("keep_protocol"), std::invalid_argument);
}

TEST_CASE_FIXTURE(InjectedCluster, "a node follows the version in the maps of a program's own membership") {
  SUBCASE("in the first map") { start_both({.protocol = kTransactionsProtocol, .is_own = true}); }
  SUBCASE("in a later map") {
    start_both({.is_own = true});
    CHECK_FALSE(transact(0, "old"));
    CHECK(raise_protocol(0).code == std::errc::operation_not_supported);
    CHECK(admits_older(0));
    own[0]->set_protocol(kTransactionsProtocol);
    own[1]->set_protocol(kTransactionsProtocol);
  }
  CHECK((shuts_out_older(0) && shuts_out_older(1)));
  CHECK_FALSE(raise_protocol(0));
  CHECK_FALSE(transact(0, "new"));
  CHECK(count(1, "new") == kKeys);
}

TEST_CASE_FIXTURE(InjectedCluster, "a node names a membership that lowers the version") {
  constexpr const char* kRule = "must never lower the version";
  start_both({.protocol = kTransactionsProtocol, .is_own = true});
  SUBCASE("while it runs") {
    own[0]->set_protocol(kCopiesProtocol);
    CHECK(has_logged(kRule));
    CHECK(shuts_out_older(0));
  }
  SUBCASE("at a restart") {
    CHECK_THROWS_WITH_AS(start(0, {.is_own = true}), doctest::Contains(kRule), std::invalid_argument);
  }
  SUBCASE("with a stored map") {
    start(0, {.is_own = true, .is_restored = true});
    CHECK(has_logged(kRule));
    CHECK(shuts_out_older(0));
  }
}

TEST_CASE_FIXTURE(InjectedCluster, "a node with its own membership stops if its format cannot be raised") {
  demands[0].fails_format = true;
  SUBCASE("at the start") {
    CHECK_THROWS_WITH_AS(start(0, {.protocol = kTransactionsProtocol, .is_own = true}),
                         doctest::Contains("cannot raise its format"), std::system_error);
  }
  SUBCASE("later") {
    start_both({.is_own = true});
    own[0]->set_protocol(kTransactionsProtocol);
    CHECK(has_logged("cannot raise its format"));
    CHECK(write(0, "refused") == 0);
  }
}

}  // namespace
}  // namespace dht::testing::injected_protocol
