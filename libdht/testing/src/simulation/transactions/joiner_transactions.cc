#include "joiner_transactions.h"

#include <string>
#include <utility>

namespace dht::testing::simulation {

void JoinerTransactions::begin_stay(std::size_t place) {
  if (dice_.percent(50)) return;
  World& world = recorder_.world();
  Stay& stay = stays_.emplace_back();
  const auto is_member = [&world, &stay, place, outside = world.cluster_of(place)](std::size_t other) {
    if (stay.is_settled) return world.standing(other) == Standing::member && world.is_at_home(other);
    return other == place && (world.is_at_home(place) || world.cluster_of(place) == outside);
  };
  stay.client.emplace(world.cluster(), recorder_.findings(),
                      SenderRules{.is_member = is_member, .recorder = &recorder_, .needs_ready = false},
                      TransactionHabits{.name = "joiner" + std::to_string(stays_.size()),
                                        .rest = setting_.duration / 3,
                                        .deadline = setting_.deadline,
                                        .is_luggage = true,
                                        // A cluster refuses a joining node's trees until its protocol is raised.
                                        .has_trees = !setting_.is_upgraded},
                      dice_.roll());
  unsettled_[place] = &stay;
  stay.client->start();
}

TransactionClient* JoinerTransactions::client_at(std::size_t place) {
  const auto found = unsettled_.find(place);
  return found == unsettled_.end() ? nullptr : &*found->second->client;
}

void JoinerTransactions::pause(std::size_t place) {
  if (TransactionClient* const client = client_at(place)) client->stop();
}

void JoinerTransactions::resume(std::size_t place) {
  TransactionClient* const client = client_at(place);
  if (client == nullptr) return;
  client->start();
  client->burst();
}

void JoinerTransactions::fail_attempt(std::size_t place) {
  const Instant now = recorder_.world().timeline().now();
  if (TransactionClient* const client = client_at(place)) client->excuse(now, now);
}

void JoinerTransactions::settle(std::size_t place) {
  pause(place);
  if (const auto stay = unsettled_.extract(place)) stay.mapped()->is_settled = true;
}

void JoinerTransactions::end_stay(std::size_t place) {
  pause(place);
  fail_attempt(place);
  unsettled_.erase(place);
}

void JoinerTransactions::stop() {
  for (Stay& stay : stays_)
    stay.client->stop();
}

void JoinerTransactions::finish() {
  for (Stay& stay : stays_) {
    if (stay.is_settled) stay.client->finish();
  }
}

std::vector<TransactionClient*> JoinerTransactions::clients() {
  std::vector<TransactionClient*> all;
  for (Stay& stay : stays_)
    all.push_back(&*stay.client);
  return all;
}

}  // namespace dht::testing::simulation
