// PubSubClient publishes bursts of messages, and keeps a subscription on each member and each dht::Client. When a
// subscription ends, it soon makes a new one. DeliveredMessages judges what arrives.
//
// Thread rule: that of the timeline.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <system_error>
#include <vector>

#include <dht/subscription.h>

#include "member_client.h"
#include "properties/delivered_messages.h"

namespace dht::testing::simulation {

class PubSubClient final : public MemberClient {
 public:
  /// `remotes` are dht::Clients.
  PubSubClient(OperationRecorder& recorder, const Losses& losses, const Setting& setting, std::vector<Table*> remotes,
               std::uint64_t seed);

  void check_at_rest(Table& table) override;

 private:
  /// A member or a dht::Client.
  struct Endpoint {
    Table* table = nullptr;
    std::size_t place = 0;
    std::string name{};  ///< differs for each process
  };

  void act(std::size_t place) override;
  Endpoint draw_endpoint(std::size_t place);
  void publish(const Endpoint& at);
  void subscribe(const Endpoint& at);
  void read(const std::string& name, std::size_t subscription);
  bool is_split();

  const std::vector<Table*> remotes_;
  const bool has_faults_;
  DeliveredMessages messages_;
  std::map<std::string, Subscription> subscriptions_;  ///< by the name of the endpoint
  /// Guards the handlers that a dht::Client or a subscription calls later. Destroyed before the subscriptions.
  std::shared_ptr<void> lifetime_ = std::make_shared<bool>();
};

}  // namespace dht::testing::simulation
