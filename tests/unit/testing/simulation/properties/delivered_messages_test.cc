// DeliveredMessages: what a subscription must get, may get, and must not get.
#include "simulation/properties/delivered_messages.h"

#include <cstddef>
#include <string>

#include <doctest/doctest.h>

namespace dht::testing::simulation {
namespace {

/// One subscription, and a message that was published before its confirmation.
struct NewsReader {
  std::size_t publish(Operation::Outcome outcome = Operation::Outcome::done, const std::string& publisher = "node1",
                      const std::string& channel = "news") {
    const std::size_t number = messages.publish(publisher, channel);
    messages.answer(number, outcome);
    return number;
  }
  void receive(std::size_t number, const std::string& channel = "news") {
    messages.receive(subscription, {channel, std::to_string(number)});
  }

  DeliveredMessages messages{};
  std::size_t early = publish();
  std::size_t subscription = messages.subscribe("node0", {"news"});
};

TEST_CASE_FIXTURE(NewsReader, "an acknowledged message must arrive, unless the subscription ends") {
  publish(Operation::Outcome::unknown);
  publish(Operation::Outcome::not_applied);
  publish(Operation::Outcome::done, "node1", "sports");
  CHECK_FALSE(messages.unreported_gap());
  const std::size_t due = publish();
  CHECK(messages.unreported_gap() ==
        "message 4 of node1 was acknowledged, but has not arrived at the subscription on node0");
  SUBCASE("it arrives") { receive(due); }
  SUBCASE("the subscription ends") { messages.end(subscription); }
  CHECK_FALSE(messages.unreported_gap());
  CHECK_FALSE(messages.wrong_delivery());
}

TEST_CASE_FIXTURE(NewsReader, "only the acknowledged messages of one publisher have an order") {
  const std::size_t unknown = publish(Operation::Outcome::unknown);
  const std::size_t of_other = publish(Operation::Outcome::done, "node2");
  receive(publish());
  receive(of_other);
  receive(unknown);
  CHECK_FALSE(messages.unreported_gap());
  const std::size_t overtaken = publish();
  receive(publish());
  receive(overtaken);
  CHECK(messages.unreported_gap());
}

TEST_CASE_FIXTURE(NewsReader, "the end of a subscription excuses no wrong delivery") {
  receive(early);
  CHECK_FALSE(messages.wrong_delivery());
  SUBCASE("twice") { receive(early); }
  SUBCASE("refused") { receive(publish(Operation::Outcome::not_applied)); }
  SUBCASE("of another channel") { receive(publish(Operation::Outcome::done, "node1", "sports"), "sports"); }
  SUBCASE("never published") { receive(early + 1); }
  messages.end(subscription);
  CHECK(messages.wrong_delivery());
}

}  // namespace
}  // namespace dht::testing::simulation
