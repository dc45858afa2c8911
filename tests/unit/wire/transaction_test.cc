#include <algorithm>
#include <chrono>
#include <random>
#include <string>
#include <tuple>
#include <vector>

#include <doctest/doctest.h>

#include "../../request_bytes.h"

namespace dht::wire {
namespace {

using namespace std::chrono_literals;
using namespace request;

constexpr RequestHeader kRequestHeader{.request = 1, .deadline_ms = 2, .partition = 3, .revision = 4};
constexpr ReplyHeader kReplyHeader{.request = 5, .code = ReplyHeader::Code::done, .revision = 6};

std::vector<TransactionStep> sample_steps() {
  return {TransactionStep::read("{u}a"),
          TransactionStep::put("{u}b", "value", Precondition::equals("old"), 1500ms),
          TransactionStep::erase("{u}c", Precondition::matches(9)),
          TransactionStep::add("{u}d", -7, Ttl::keep()),
          {.action = TransactionStep::Action::expire,
           .key = "{u}e",
           .skips = true,
           .ttl = 2s,
           .only_if = TransactionStep::OnlyIf::later,
           .returns = TransactionStep::Returns::value_before}};
}

std::string bytes_of(std::span<const TransactionStep> steps) {
  return encode(Request<Transact>{kRequestHeader, {steps}});
}

TransactionResult sample_result() {
  return {.steps = {{.is_done = true, .existed = true, .version = 7, .ttl = 12ms, .value = Value(std::string("v"))},
                    {.is_done = false}}};
}

}  // namespace

TEST_CASE("steps are decoded as they were encoded") {
  const std::string bytes = bytes_of(sample_steps());
  const auto message = decode_request<Transact>(bytes);
  REQUIRE(message);
  CHECK(message->header == kRequestHeader);
  const std::vector<TransactionStep>& steps = message->body.owned;
  CHECK(bytes_of(steps) == bytes);
  CHECK(steps.at(1).ttl == Ttl(1500ms));
  CHECK(steps.at(1).condition == Precondition::equals("old"));
  CHECK(steps.at(4).only_if == TransactionStep::OnlyIf::later);
}

TEST_CASE("flags travel in the amount, and the amount of an addition is never read as flags") {
  const std::vector<TransactionStep> steps{{.key = "k", .flags = base::kMarksAbsence | base::kAsksPrimary},
                                           TransactionStep::add("k", INT64_MIN + 20)};
  CHECK(amount_on_wire(steps[0]) == INT64_MIN + 20);
  const std::string bytes = bytes_of(steps);
  const auto message = decode_request<Transact>(bytes);
  REQUIRE(message);
  const std::vector<TransactionStep>& decoded = message->body.owned;
  CHECK(decoded.at(0).flags == steps[0].flags);
  CHECK(decoded.at(0).amount == 0);
  CHECK(decoded.at(1).flags == 0);
  CHECK(decoded.at(1).amount == INT64_MIN + 20);
}

TEST_CASE("members, events, flags and extras are decoded as they were encoded, and cost nothing if they are absent") {
  const std::string plain = bytes_of(sample_steps());
  std::string records;
  append(records, {{.id = 1, .term = 2}, "result"});
  for (unsigned seed = 0; seed < 200; ++seed) {
    CAPTURE(seed);
    std::mt19937_64 random(seed);
    const auto sometimes = [&random] { return random() % 2 == 0 ? random() : 0; };
    std::vector<TransactionStep> steps = sample_steps();
    for (TransactionStep& step : steps) {
      const unsigned base_flags = step.action == TransactionStep::Action::add ? 0 : base::kBaseStepFlags;
      step.flags = static_cast<std::uint8_t>(sometimes() & (base_flags | base::kSharedKeysFlags));
      step.member = static_cast<std::uint16_t>(sometimes());
      step.events = std::string_view("\1\2\3").substr(0, sometimes() % 4);
    }
    const std::uint64_t claim = sometimes();
    const detail::TransactionExtras extras{claim, claim % 2 != 0, sometimes() != 0,
                                           sometimes() != 0 ? records : std::string_view()};
    const std::string bytes = encode(Request<Transact>{kRequestHeader, {.borrowed = steps, .extras = extras}});
    const auto message = decode_request<Transact>(bytes);
    REQUIRE(message);
    const auto fields = [](const TransactionStep& step) {
      return std::tuple(step.flags, step.member, step.events, step.skips, step.amount);
    };
    REQUIRE(std::ranges::equal(message->body.owned, steps, {}, fields, fields));
    const detail::TransactionExtras& read = message->body.extras;
    REQUIRE((read.claim == claim && read.ends_claim == extras.ends_claim));
    REQUIRE((read.fails_if_locked == extras.fails_if_locked && read.records == extras.records));
    REQUIRE_FALSE(decode_request<Transact>(std::string_view(bytes).substr(0, random() % bytes.size())));
    std::ranges::for_each(steps, base::drop_extras);
    REQUIRE(bytes_of(steps).size() == plain.size());
  }
}

TEST_CASE("a malformed list of caller records is refused") {
  const std::vector<TransactionStep> steps = sample_steps();
  std::string records;
  SUBCASE("it has the id zero") { append(records, {{.id = 0, .term = 2}, "result"}); }
  SUBCASE("it is truncated") {
    append(records, {{.id = 1, .term = 2}, "result"});
    records.pop_back();
  }
  const Transact request{.borrowed = steps, .extras = {.records = records}};
  CHECK_FALSE(decode_request<Transact>(encode(Request<Transact>{kRequestHeader, request})));
}

TEST_CASE("steps without a key, with an impossible time to live, or of another length are refused") {
  CHECK_FALSE(decode_request<Transact>(bytes_of(std::vector{TransactionStep::read("")})));
  CHECK_FALSE(decode_request<Transact>(bytes_of(std::vector{TransactionStep::expire("k", -1s)})));
  CHECK_FALSE(decode_request<Transact>(bytes_of(std::vector<TransactionStep>{})));
  const std::string body = bytes_of(sample_steps());
  for (std::size_t size = 0; size < body.size(); ++size)
    CHECK_FALSE(decode_request<Transact>(std::string_view(body).substr(0, size)));
  CHECK_FALSE(decode_request<Transact>(body + "x"));
}

TEST_CASE("the results of a transaction are decoded as they were encoded") {
  const std::string bytes(encode(Reply<Transact>{kReplyHeader, sample_result()}));
  const auto reply = decode_reply<Transact>(bytes);
  REQUIRE(reply);
  CHECK(reply->header == kReplyHeader);
  CHECK(reply->result == sample_result());
  const std::string failed(encode(Reply<Transact>{kReplyHeader, {.failed_step = 0}}));
  CHECK(decode_reply<Transact>(failed)->result == TransactionResult{.failed_step = 0});
}

TEST_CASE("a part of a listing is decoded as it was encoded") {
  const std::string body =
      encode(Request<ListPartition>{{}, {.from = 5, .page_bytes = 6, .with_values = false, .prefix = "user:"}});
  const auto request = decode_request<ListPartition>(body);
  REQUIRE(request);
  CHECK(request->body.from == 5);
  CHECK(request->body.page_bytes == 6);
  CHECK_FALSE(request->body.with_values);
  CHECK(request->body.prefix == "user:");
  const PartitionPage page{.entries = {{"k", {.value = Value(std::string("v")), .version = 3, .ttl = 4ms}}, {"l", {}}},
                           .next = 99};
  const auto reply = decode_reply<ListPartition>(encode(Reply<ListPartition>{kReplyHeader, page}));
  REQUIRE(reply);
  CHECK(reply->result.entries == page.entries);
  CHECK(reply->result.next == page.next);
}

TEST_CASE("flipped bytes in a reply never crash the decoder") {
  std::mt19937_64 random(1);
  const std::string sound(encode(Reply<Transact>{kReplyHeader, sample_result()}));
  for (int round = 0; round < 20000; ++round) {
    std::string bytes = sound;
    for (int flips = 0; flips < 3; ++flips)
      bytes[random() % bytes.size()] = static_cast<char>(random());
    const auto reply = decode_reply<Transact>(bytes);
    if (reply) CHECK(reply->result.steps.size() < 100);
  }
}

}  // namespace dht::wire
