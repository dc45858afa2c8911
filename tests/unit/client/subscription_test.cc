// Subscription on a fake table, and the bytes of pub/sub.
#include <chrono>
#include <random>
#include <string>

#include <doctest/doctest.h>

#include <dht/subscription.h>
#include <dht/testing/fake_table.h>

#include "pubsub/frames.h"

namespace dht::subscription_test {
namespace {

using namespace std::chrono_literals;

std::error_code error_of_opening(Table& table, const SubscriptionOptions& options) {
  std::error_code result;
  Subscription::open(table, options, [&](std::error_code error, Subscription /*opened*/) { result = error; });
  return result;
}

TEST_CASE("a subscription has its messages until it is destroyed") {
  testing::FakeTable table;
  CHECK(table.publish("news", "early") == 0);
  Subscription news{table, {.channels = {"news", "news"}}};
  CHECK(table.publish("news", "") == 1);
  CHECK(news.try_next() == ChannelMessage{"news", ""});
  CHECK_FALSE(news.next(0ms).has_value());
  news = {};
  CHECK(table.publish("news", "late") == 0);
  CHECK_THROWS_AS(news.next(), std::system_error);
}

TEST_CASE("a cancelled next loses no message, and a handler may destroy its subscription") {
  testing::FakeTable table;
  Subscription news{table, {.patterns = {"*"}}};
  std::error_code error;
  news.next([&](std::error_code result, const ChannelMessage&) { error = result; });
  news.cancel();
  CHECK(error == Errc::cancelled);
  std::string payload;
  news.next([&](std::error_code, const ChannelMessage& message) {
    news = {};
    payload = message.payload;
  });
  table.publish("any", "hello");
  CHECK(payload == "hello");
}

TEST_CASE("a gap ends a subscription after its messages, and the limit ends it at once") {
  testing::FakeTable table;
  Subscription patient{table, {.channels = {"news"}}};
  Subscription limited{table, {.channels = {"news"}, .max_unread_bytes = 1000}};
  CHECK(table.publish("news", std::string(2000, 'x')) == 2);
  CHECK(table.publish("news", "second") == 1);
  table.lose_messages();
  std::error_code error;
  limited.next(error);
  CHECK(error == Errc::overloaded);
  CHECK(patient.next().payload.size() == 2000);
  CHECK(patient.next().payload == "second");
  patient.next(error);
  CHECK(error == Errc::message_gap);
}

TEST_CASE("a subscription that is refused keeps no channel") {
  testing::FakeTable table;
  CHECK(error_of_opening(table, {}) == Errc::invalid_argument);
  CHECK(error_of_opening(table, {.channels = {"a"}, .patterns = {std::string(300, '?')}}) == Errc::invalid_argument);
  CHECK(error_of_opening(table, {.channels = {"a", std::string(1025, 'b')}}) == Errc::too_large);
  CHECK(table.publish("a", "") == 0);
}

TEST_CASE("each frame of pub/sub is read back, and no part of it is taken for a whole one") {
  const auto check = [](auto decode, const std::string& bytes, const auto& frame) {
    CHECK((decode(bytes) == frame));
    CHECK_FALSE(decode(bytes + 'x').has_value());
    for (std::size_t size = 0; size < bytes.size(); ++size)
      CHECK((decode(bytes.substr(0, size)) != frame));
  };
  for (unsigned seed = 1; seed <= 20; ++seed) {
    std::minstd_rand random(seed);
    const auto text = [&] { return std::string(random() % 20, static_cast<char>(random())); };
    const pubsub::StreamPosition position{random(), random()};
    const pubsub::Message message{pubsub::TopicKind::shard_channel, text(), text()};
    check(pubsub::decode_publication, encode_publication_head(position, seed, &message) + message.payload,
          pubsub::PublicationFrame{position, seed, message});
    const pubsub::CensusFrame census{random(), {pubsub::TopicKind::pattern, true, {text(), text()}}};
    check(pubsub::decode_census, encode(census), census);
    const pubsub::CensusReplyFrame reply{
        random(), pubsub::CensusReplyFrame::Status::complete, position, {{text(), random()}, {text(), random()}}};
    check(pubsub::decode_census_reply, encode(reply), reply);
    const pubsub::SubscriptionFrame subscription{random(), {{pubsub::TopicKind::pattern, text()}}};
    check(pubsub::decode_subscription, encode(subscription), subscription);
  }
}

}  // namespace
}  // namespace dht::subscription_test
