// Pub/sub in a cluster: a message that was acknowledged reaches every subscriber, or the subscription ends.
#include <algorithm>
#include <chrono>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <random>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include <dht/subscription.h>
#include <dht/testing/cluster.h>

#include "../seeds.h"
#include "pubsub/broker.h"
#include "support/cluster_checks.h"

namespace scenario::pubsub {
namespace {

using namespace std::chrono_literals;
using dht::Errc;
using dht::Subscription;
using dht::testing::Cluster;

constexpr std::size_t kClient = SIZE_MAX;

Subscription subscribe(dht::Table& table) { return {table, {.channels = {"news"}}}; }

std::error_code end_of(Subscription& subscription) {
  std::error_code error;
  while (!error)
    subscription.next(error);
  return error;
}

/// Publishes numbered messages, and checks what the subscribers get.
class Audit {
 public:
  void publish(dht::Table& table, std::size_t publisher) {
    const std::size_t number = published_.size();
    published_.push_back({publisher});
    table.publish("news", std::to_string(number), {},
                  [this, number](std::error_code error, std::uint64_t) { published_[number].error = error; });
  }
  void listen(dht::Table& table) {
    Subscription::open(table, {.channels = {"news"}}, [this](std::error_code error, Subscription opened) {
      if (!error) read(listeners_.emplace_back(Listener{std::move(opened), published_.size()}));
    });
  }
  std::size_t ended() const {
    return static_cast<std::size_t>(std::ranges::count(listeners_, true, &Listener::has_ended));
  }
  std::size_t failed() const {
    return static_cast<std::size_t>(
        std::ranges::count_if(published_, [](const Published& one) { return bool{one.error}; }));
  }

  /// Call this when the cluster has been healthy for a while.
  void check() const {
    for (const Listener& listener : listeners_) {
      std::map<std::size_t, std::size_t> last_of;
      std::vector<bool> has(published_.size());
      for (const std::size_t number : listener.received) {
        CAPTURE(number);
        const auto& [publisher, error] = published_[number];
        REQUIRE((!error || error == Errc::outcome_unknown));
        REQUIRE_FALSE(has[number]);
        has[number] = true;
        // The server that a client has given up may still deliver.
        if (publisher == kClient && error) continue;
        const auto [last, is_first] = last_of.try_emplace(publisher, number);
        REQUIRE((is_first || std::exchange(last->second, number) < number));
      }
      for (std::size_t number = listener.confirmed_at; number < published_.size(); ++number) {
        // A client may change its server, and each server has a stream of its own.
        const std::size_t publisher = published_[number].publisher;
        const bool is_due = !listener.has_ended || (publisher != kClient && number < last_of[publisher]);
        if (is_due && !published_[number].error && !has[number]) FAIL("message ", number, " is missing");
      }
    }
  }

 private:
  struct Published {
    std::size_t publisher = 0;
    std::error_code error = Errc::outcome_unknown;
  };
  struct Listener {
    Subscription subscription;
    std::size_t confirmed_at = 0;
    std::vector<std::size_t> received{};
    bool has_ended = false;
  };

  static void read(Listener& listener) {
    listener.subscription.next([&listener](std::error_code error, const dht::ChannelMessage& message) {
      if (error == Errc::cancelled) return;  // the listener is being destroyed
      listener.has_ended = bool{error};
      if (error) return;
      listener.received.push_back(std::stoul(message.payload));
      read(listener);
    });
  }

  std::vector<Published> published_;
  std::deque<Listener> listeners_;
};

TEST_CASE("a message reaches the channels and patterns on all nodes and clients, which are counted") {
  Cluster cluster;
  dht::Table& client = cluster.add_client();
  Subscription on_node = subscribe(cluster.table(1));
  Subscription on_client{client, {.channels = {"news"}, .patterns = {"n*"}}};
  Subscription sharded{cluster.table(2), {.shard_channels = {"news"}}};
  CHECK(cluster.table(0).publish("news", "first") == 3);
  CHECK(client.publish("news", "second", {.is_sharded = true}) == 1);
  CHECK(on_node.next() == dht::ChannelMessage{"news", "first"});
  CHECK(on_client.next() == dht::ChannelMessage{"news", "first"});
  CHECK(on_client.next() == dht::ChannelMessage{"news", "first", "n*"});
  CHECK(sharded.next().payload == "second");
  CHECK_FALSE(on_client.next(60s).has_value());

  dht::pubsub::SubscriberCounts counts;
  cluster.node(0).broker()->count({.wants_all = true}, 1s,
                                  [&](std::error_code, auto found) { counts = std::move(found); });
  cluster.run_for(100ms);
  CHECK(counts == dht::pubsub::SubscriberCounts{{"news", 2}});
  on_client = {};
  cluster.run_for(100ms);
  CHECK(client.publish("news", "third") == 1);
}

TEST_CASE("broken connections, a join, a leave and a crash of the leader end no other subscription") {
  Cluster cluster{{.nodes = 4}};
  Audit audit;
  const auto publish_for = [&](std::chrono::milliseconds time) {
    for (; time > 0ms; time -= 10ms) {
      for (const std::size_t node : {2U, 3U, 2U})
        audit.publish(cluster.table(node), node);
      cluster.run_for(300us);
      if (time.count() % 200 == 0) cluster.network().break_connections(cluster.address(2), cluster.address(3));
      cluster.run_for(10ms);
    }
  };
  audit.listen(cluster.table(2));
  audit.listen(cluster.table(3));
  publish_for(1s);
  const std::size_t joiner = cluster.add_node();
  const auto joined = cluster.join(joiner, 0);
  publish_for(3s);
  REQUIRE(joined.is_done());
  audit.listen(cluster.table(joiner));
  cluster.leave(1);
  publish_for(3s);
  REQUIRE(leader_of(cluster, 2) == 0);
  cluster.crash(0, dht::testing::MemoryNetwork::Crash::machine);
  publish_for(5s);
  cluster.run_for(5s);
  CHECK(audit.ended() == 0);
  CHECK(audit.failed() == 0);
  audit.check();
}

TEST_CASE("a message that a member does not get in time ends its subscriptions, also if no other message follows") {
  Cluster cluster;
  Subscription near = subscribe(cluster.table(1));
  Subscription far = subscribe(cluster.table(2));
  cluster.network().set_filter([&](const dht::Address&, const dht::Address& to, dht::Lane lane, dht::Frame frame) {
    return lane != dht::Lane::replication || to != cluster.address(2) || !frame.payload.ends_with("lost");
  });
  std::error_code error;
  cluster.table(0).publish("news", "lost", {.deadline = 200ms}, error);
  CHECK(error == Errc::outcome_unknown);
  CHECK(end_of(far) == Errc::message_gap);
  far = subscribe(cluster.table(2));
  CHECK(cluster.table(0).publish("news", "next") == 2);
  CHECK(near.next().payload == "lost");
  CHECK(far.next().payload == "next");
}

TEST_CASE("a node that is cut off ends its subscriptions, and refuses new ones until it is back") {
  Cluster cluster{{.durable = true}};
  Subscription subscription = subscribe(cluster.table(2));
  for (const std::size_t other : {0U, 1U})
    cluster.network().cut(cluster.address(2), cluster.address(other));
  CHECK(cluster.table(0).publish("news", "missed") == 0);
  CHECK(end_of(subscription) == Errc::message_gap);
  CHECK_THROWS_AS(subscribe(cluster.table(2)), std::system_error);
  cluster.network().heal();
  cluster.run_for(5s);
  subscription = subscribe(cluster.table(2));
  CHECK(cluster.table(0).publish("news", "back") == 1);
}

TEST_CASE("a node that was marked down ends its subscriptions, although the publisher has crashed meanwhile") {
  Cluster cluster{{.nodes = 4, .durable = true}};
  Subscription subscription = subscribe(cluster.table(3));
  cluster.pause(3);
  REQUIRE(cluster.run_until([&] { return is_down(cluster, 2, 3); }));
  CHECK(cluster.table(2).publish("news", "missed") == 0);
  cluster.crash(2);
  cluster.resume(3);
  CHECK_THROWS_AS(subscription.next(10s), std::system_error);
}

TEST_CASE("a member that returns ends no subscription of the others, although it has published in vain") {
  Cluster cluster{{.durable = true}};
  Subscription subscription = subscribe(cluster.table(1));
  for (const std::size_t other : {0U, 1U})
    cluster.network().cut(cluster.address(2), cluster.address(other));
  CHECK_THROWS_AS(cluster.table(2).publish("news", "lost"), std::system_error);
  cluster.run_for(5s);
  cluster.network().heal();
  cluster.run_for(5s);
  CHECK(cluster.table(2).publish("news", "back") == 1);
  CHECK(subscription.next().payload == "back");
}

TEST_CASE("a message that a new connection brings before the lost ones is no gap") {
  Cluster cluster{{.nodes = 2}};
  Subscription subscription = subscribe(cluster.table(1));
  const auto ignore = [](std::error_code, std::uint64_t) {};
  cluster.table(0).publish("news", "first");
  cluster.table(0).publish("news", "second", {}, ignore);
  cluster.network().break_connections(cluster.address(0), cluster.address(1));
  cluster.table(0).publish("news", "third", {}, ignore);
  for (const char* const payload : {"first", "second", "third"})
    CHECK(subscription.next().payload == payload);
}

TEST_CASE("a client that publishes again from its handler finds another server") {
  Cluster cluster;
  dht::Table& client = cluster.add_client({.servers = dht::to_string(cluster.address(2))});
  client.publish("news", "connects");
  int attempts = 0;
  bool is_done = false;
  std::function<void()> publish = [&] {
    REQUIRE(++attempts < 10);
    client.publish("news", "again", {}, [&](std::error_code error, std::uint64_t) {
      is_done = !error;
      if (error) publish();
    });
  };
  publish();
  cluster.crash(2);
  CHECK(cluster.run_until([&] { return is_done; }, 30s));
}

TEST_CASE("many subscriptions of one client get a large message") {
  Cluster cluster;
  dht::Table& client = cluster.add_client();
  std::vector<Subscription> subscriptions(20);
  for (Subscription& subscription : subscriptions)
    subscription = subscribe(client);
  const std::string payload(dht::kDefaultMaxValueBytes, 'x');
  CHECK(client.publish("news", payload) == subscriptions.size());
  for (Subscription& subscription : subscriptions)
    CHECK((subscription.next().payload == payload));
}

TEST_CASE("subscriptions end with their node, its cluster, or their client's server") {
  Cluster cluster;
  Subscription leaving = subscribe(cluster.table(2));
  REQUIRE_FALSE(cluster.leave_and_wait(2));
  CHECK(end_of(leaving) == Errc::message_gap);
  Subscription stopping = subscribe(cluster.table(1));
  Subscription remote = subscribe(cluster.add_client({.servers = dht::to_string(cluster.address(1))}));
  cluster.stop(1);
  CHECK(end_of(stopping) == Errc::stopped);
  CHECK(end_of(remote) == Errc::message_gap);
}

TEST_CASE("large messages wait for room, and keep their order") {
  Cluster cluster;
  Subscription subscription{cluster.table(1), {.channels = {"news"}, .max_unread_bytes = SIZE_MAX}};
  const std::string filler(dht::kDefaultMaxValueBytes - 1, 'x');
  for (char first = 'a'; first <= 'z'; ++first)
    cluster.table(0).publish("news", first + filler, {},
                             [](std::error_code error, std::uint64_t) { CHECK_FALSE(error); });
  for (char first = 'a'; first <= 'z'; ++first)
    CHECK((subscription.next().payload == first + filler));
  std::error_code error;
  cluster.table(0).publish("news", filler + "xx", {}, error);
  CHECK(error == Errc::too_large);
  cluster.run_for(1s);
}

/// One fault at a time, for a random time.
class RandomFaults {
 public:
  RandomFaults(Cluster& cluster, std::uint64_t seed) : cluster_(cluster), random_(seed) {}

  std::size_t any_node() { return random_() % cluster_.size(); }
  /// A new process is a new publisher.
  std::size_t publisher_of(std::size_t node) { return node + cluster_.size() * restarts_[node]; }
  void end_fault() {
    cluster_.network().heal();
    if (cluster_.is_running(victim_) && cluster_.is_paused(victim_)) cluster_.resume(victim_);
    if (cluster_.is_running(victim_)) return;
    cluster_.restart(victim_);
    ++restarts_[victim_];
  }
  /// Returns the number of steps that the fault lasts.
  std::uint64_t begin_fault() {
    victim_ = any_node();
    const dht::Address& victim = cluster_.address(victim_);
    const dht::Address& other = cluster_.address((victim_ + 1) % cluster_.size());
    const std::uint64_t kind = random_() % 7;
    if (kind == 0) cluster_.network().break_connections(victim, other);
    if (kind == 1) cluster_.network().cut_one_way(victim, other);
    if (kind == 2) cluster_.pause(victim_);
    if (kind == 3) cluster_.crash(victim_);
    if (kind == 4) cluster_.crash(victim_, dht::testing::MemoryNetwork::Crash::machine);
    for (std::size_t node = 0; kind == 5 && node < cluster_.size(); ++node) {
      if (node != victim_) cluster_.network().cut(victim, cluster_.address(node));
    }
    return random_() % 120;
  }

 private:
  Cluster& cluster_;
  std::mt19937_64 random_;
  std::size_t victim_ = 0;
  std::map<std::size_t, std::size_t> restarts_;
};

TEST_CASE("under random faults no acknowledged message is missing, repeated or out of order") {
  for (std::uint64_t seed = 1; seed <= dht::testing::seeds(40); ++seed) {
    CAPTURE(seed);
    Cluster cluster{{.nodes = 4, .seed = seed, .node = {.partitions = 8}, .durable = true}};
    dht::Table& client = cluster.add_client();
    RandomFaults faults(cluster, seed);
    Audit audit;
    for (int round = 0; round < 8; ++round, faults.end_fault()) {
      for (std::uint64_t steps = faults.begin_fault(); steps > 0; --steps) {
        const std::size_t node = faults.any_node();
        const bool is_awake = cluster.is_running(node) && !cluster.is_paused(node);
        if (is_awake) audit.publish(cluster.table(node), faults.publisher_of(node));
        if (steps % 3 == 0) audit.publish(client, kClient);
        if (steps % 20 == 0) audit.listen(is_awake && steps % 60 != 0 ? cluster.table(node) : client);
        cluster.run_for(steps % 4 == 0 ? 150ms : 200us);
      }
    }
    cluster.run_for(20s);
    audit.check();
  }
}

TEST_CASE("a node that stops publishes, counts and forwards until its process ends") {
  for (std::uint64_t seed = 1; seed <= 12; ++seed) {
    CAPTURE(seed);
    const bool is_durable = seed % 2 == 0;
    const std::size_t stopping = seed % 3;
    const std::size_t other = (stopping + 1) % 3;
    Cluster cluster{
        {.seed = seed, .node = {.partitions = 64, .forward_after_last_leave = true}, .durable = is_durable}};
    dht::Table& client = cluster.add_client();
    Audit audit;
    audit.listen(cluster.table(other));
    Subscription own = subscribe(cluster.table(stopping));
    const auto publish = [&] {
      audit.publish(cluster.table(stopping), stopping);
      audit.publish(client, kClient);
      cluster.run_for(3ms);
    };
    const auto stop = is_durable ? cluster.step_aside(stopping) : cluster.leave_for_good(stopping);
    while (!stop.is_done())
      publish();
    // A new member, which the stopping node can know only from later maps, must get its messages, too.
    const std::size_t joiner = cluster.add_node();
    const auto joined = cluster.join(joiner, other);
    while (!joined.is_done())
      publish();
    audit.listen(cluster.table(joiner));
    for (int i = 0; i < 100; ++i)
      publish();

    cluster.run_for(10s);  // it has no lease, and needs none
    publish();
    CHECK(end_of(own) == Errc::stopped);
    Subscription late = subscribe(cluster.table(stopping));
    CHECK(end_of(late) == Errc::stopped);
    dht::pubsub::SubscriberCounts counts;
    cluster.node(stopping).broker()->count({.names = {"news"}}, 1s,
                                           [&](std::error_code, auto found) { counts = found; });
    cluster.table(stopping).put("key", "value");
    CHECK(read(cluster, other, "key") == "value");
    cluster.run_for(500ms);
    CHECK(counts["news"] == 2);
    CHECK(audit.ended() == 0);
    CHECK(audit.failed() == 0);
    audit.check();
  }
}

TEST_CASE("pub/sub waits for a restarted node that is still marked down") {
  Cluster cluster{{.durable = true}};
  Audit audit;
  audit.listen(cluster.table(0));
  cluster.step_aside(1);
  cluster.run_for(3s);
  cluster.crash(1);
  cluster.restart(1);
  REQUIRE_FALSE(cluster.node(1).is_ready());
  for (int i = 0; i < 3; ++i)
    audit.publish(cluster.table(1), 1);
  Subscription own = subscribe(cluster.table(1));
  audit.publish(cluster.table(2), 2);
  cluster.run_for(1s);
  std::string last;
  while (const auto message = own.try_next())
    last = std::max(last, message->payload);
  CHECK(last == "3");
  CHECK(audit.failed() == 0);
  audit.check();
}

}  // namespace
}  // namespace scenario::pubsub
