#include "pubsub_client.h"

#include <chrono>
#include <set>
#include <utility>

#include <fmt/format.h>

#include <dht/error.h>

namespace dht::testing::simulation {
namespace {

constexpr const char* kFirstChannel = "news.a";
constexpr const char* kSecondChannel = "news.b";
constexpr std::size_t kLongestBurst = 3;
constexpr unsigned kRemotePubSubPercent = 25;
/// Enough to give up a connection that a fault has left half open.
constexpr Duration kDeliveryPatience = std::chrono::seconds(60);

}  // namespace

PubSubClient::PubSubClient(OperationRecorder& recorder, const Losses& losses, const Setting& setting,
                           std::vector<Table*> remotes, std::uint64_t seed)
    : MemberClient(recorder, losses, setting, seed),
      remotes_(std::move(remotes)),
      has_faults_(!setting.faults.empty()) {
  set_rest(setting.rest * 2);
}

void PubSubClient::act(std::size_t place) {
  const Endpoint at = draw_endpoint(place);
  if (!subscriptions_.contains(at.name) && dice_.percent(50)) return subscribe(at);
  for (std::size_t left = dice_.between(1, kLongestBurst); left > 0; --left)
    publish(at);
}

PubSubClient::Endpoint PubSubClient::draw_endpoint(std::size_t place) {
  if (!remotes_.empty() && dice_.percent(kRemotePubSubPercent)) {
    const std::size_t drawn = dice_.below(remotes_.size());
    return {remotes_[drawn], kRemote, fmt::format("dht::Client {}", drawn)};
  }
  World& world = recorder_.world();
  return {&world.cluster().table(place), place,
          fmt::format("{} (process {})", world.name(place), world.incarnation(place))};
}

void PubSubClient::publish(const Endpoint& at) {
  const char* const channel = dice_.percent(70) ? kFirstChannel : kSecondChannel;
  const std::size_t number = messages_.publish(at.name, channel);
  at.table->publish(channel, std::to_string(number), {.deadline = deadline_},
                    [this, number, call = begin(at.place, "publication"), was_split = is_split(),
                     alive = std::weak_ptr(lifetime_)](std::error_code error, std::uint64_t /*receivers*/) {
                      if (alive.expired()) return;
                      const bool may_stray = was_split || is_split();
                      if (may_stray) recorder_.findings().excuse(Excuse::message_to_former_cluster);
                      const bool is_for_home = end(call, error) && !may_stray;
                      if (error || is_for_home) messages_.answer(number, outcome_of(Operation::Kind::put, error));
                    });
}

/// After a forced recovery some nodes are still in the former cluster, and their messages stay there.
bool PubSubClient::is_split() {
  World& world = recorder_.world();
  std::set<ClusterId> clusters;
  for (const std::size_t place : world.running()) {
    if (world.is_at_home(place)) clusters.insert(world.cluster_of(place));
  }
  return clusters.size() > 1;
}

void PubSubClient::subscribe(const Endpoint& at) {
  SubscriptionOptions options{.deadline = deadline_};
  std::set<std::string> channels{kFirstChannel};
  if (dice_.percent(50)) {
    options.channels = {kFirstChannel};
  } else {
    options.patterns = {"news.*"};
    channels.insert(kSecondChannel);
  }
  Subscription::open(*at.table, options,
                     [this, name = at.name, channels, call = begin(at.place, "subscription"),
                      alive = std::weak_ptr(lifetime_)](std::error_code error, Subscription opened) {
                       if (alive.expired() || !end(call, error)) return;
                       subscriptions_[name] = std::move(opened);
                       const std::string now = in_seconds(recorder_.world().timeline().now());
                       read(name, messages_.subscribe(fmt::format("{} since {} s", name, now), channels));
                     });
}

void PubSubClient::read(const std::string& name, std::size_t subscription) {
  subscriptions_.at(name).next([this, name, subscription, alive = std::weak_ptr(lifetime_)](
                                   std::error_code error, const ChannelMessage& message) {
    if (alive.expired()) return;
    if (!error) {
      messages_.receive(subscription, message);
      return read(name, subscription);
    }
    if (!has_faults_ && error != Errc::stopped)
      recorder_.findings().add("no needless gap", fmt::format("without a fault the subscription on {} ends", name));
    messages_.end(subscription);
    subscriptions_.erase(name);
  });
}

/// Messages are not stored, so a loss of entries excuses nothing.
void PubSubClient::check_at_rest(Table& /*table*/) {
  Cluster& cluster = recorder_.world().cluster();
  const Instant limit = cluster.timeline().now() + kDeliveryPatience;
  while (messages_.unreported_gap() && cluster.timeline().now() < limit)
    cluster.run_for(std::chrono::milliseconds(20));
  recorder_.findings().add("delivered messages", messages_.wrong_delivery());
  recorder_.findings().add("delivered messages", messages_.unreported_gap());
  lifetime_.reset();
  subscriptions_.clear();
}

}  // namespace dht::testing::simulation
