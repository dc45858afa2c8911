// The bytes of the client protocol, and the server's side of a connection.
#include <memory>
#include <random>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include <dht/asio.h>
#include <dht/client.h>
#include <dht/table_decorator.h>
#include <dht/testing/fake_table.h>

#include "client/request.h"
#include "client/upgrade.h"
#include "client_server/request_server.h"

namespace dht::client::protocol {
namespace {

using wire::MessageType;

ClusterMapPtr map_of(std::uint64_t cluster) {
  return std::make_shared<const ClusterMap>(
      found_cluster(ClusterId{cluster}, {.partitions = 4}, NodeId{1}, "node", {"host", 1}));
}

/// A node that leaves its cluster after `checks_in_cluster` calls of `map`.
struct LeavingHost : RequestHost {
  Table& table() override { return entries; }
  ClusterMapPtr map() override { return map_of(checks_in_cluster-- > 0 ? 1 : 2); }
  NodeId node_id() override { return NodeId{1}; }
  wire::ServerState state() override { return wire::ServerState::ready; }
  std::shared_ptr<RequestHost> share() override { return {std::shared_ptr<void>(), this}; }
  bool runs_here() const noexcept override { return true; }
  void post(Function<void()> task) override { tasks.push_back(std::move(task)); }

  /// Returns the type and the header of each reply.
  std::vector<std::pair<MessageType, wire::ReplyHeader>> ask(
      const std::vector<std::pair<MessageType, std::string>>& requests) {
    std::vector<Frame> frames;
    frames.reserve(requests.size());
    for (const auto& [type, payload] : requests)
      frames.push_back({static_cast<std::uint16_t>(type), payload});
    server.handle(frames);
    for (Function<void()>& task : std::exchange(tasks, {}))
      task();
    std::vector<std::pair<MessageType, wire::ReplyHeader>> replies;
    std::string_view rest = output;
    while (const auto frame = wire::take_client_frame(rest))
      replies.emplace_back(MessageType{frame->type},
                           wire::decode_reply_header(frame->payload).value_or(wire::ReplyHeader{}));
    output.clear();
    return replies;
  }
  void greet() { ask({{MessageType::routes, wire::encode(wire::RoutesRequest{{.request = 77}})}}); }

  int checks_in_cluster = 1000;
  std::vector<Function<void()>> tasks;
  std::string output;
  RequestServer server{*this, output};
  testing::FakeTable entries;
};

std::pair<MessageType, std::string> get(std::uint64_t request, std::optional<Version> changed_from = {}) {
  return {MessageType::get, encode_request({request, 1000}, request::Get{"key", changed_from})};
}

std::pair<MessageType, std::string> put(std::uint64_t request) {
  return {MessageType::write,
          encode_request({request, 1000}, request::Write{{WriteRequest::Kind::put, "key", "value"}})};
}

TEST_CASE("the claim of a client reaches the table only if the client may write") {
  struct ClaimHost final : LeavingHost, TableDecorator {
    ClaimHost() : TableDecorator(LeavingHost::entries) {}
    Table& table() override { return *this; }
    bool may_write(std::string_view key) override { return key == "own"; }
    OperationId do_transact(std::span<const TransactionStep> steps, const TransactionOptions& options,
                            TransactionHandler handler) override {
      claims.push_back(options.extras.claim);
      return TableDecorator::do_transact(steps, options, std::move(handler));
    }

    std::vector<std::uint64_t> claims;
  } host;
  host.greet();
  for (const std::string_view key : {"own", "other"}) {
    const TransactionStep read{.key = key};
    const request::Transact claiming{.borrowed = {&read, 1}, .extras = {.claim = 7}};
    host.ask({{MessageType::transact, encode_request({1, 1000}, claiming)}});
  }
  CHECK(host.claims == std::vector<std::uint64_t>{7, 0});
}

TEST_CASE("a read with a claim counts as waiting, so it leaves the connection's room to the holder's commit") {
  struct SlowHost final : LeavingHost {
    Table& table() override { return slow; }

    testing::ManualScheduler scheduler;
    testing::FakeTable slow{scheduler};
  } host;
  host.greet();
  const TransactionStep read{.key = "key"};
  host.ask({{MessageType::transact, encode_request({1, 1000}, request::Transact{.borrowed = {&read, 1}})},
            {MessageType::transact,
             encode_request({2, 1000}, request::Transact{.borrowed = {&read, 1}, .extras = {.claim = 7}})}});
  CHECK(host.server.in_flight() == 2);
  CHECK(host.server.waiting_reads() == 1);
  host.scheduler.run_until_idle();
  CHECK(host.ask({}).size() == 2);
  CHECK(host.server.waiting_reads() == 0);
}

TEST_CASE("a connection serves nothing before its greeting") {
  LeavingHost host;
  CHECK((host.ask({put(1)}).at(0).second.code == wire::ReplyHeader::Code::wrong_node));
  CHECK(host.entries.size() == 0);
  host.greet();
  CHECK_FALSE(host.ask({put(2)}).at(0).second.error_code());
}

TEST_CASE("results do not count if the node leaves while their operations begin") {
  LeavingHost host;
  host.greet();
  host.checks_in_cluster = 1;
  const auto replies = host.ask({put(1), get(2), get(3, 0), get(4, version_of(host.entries.get("key")))});
  REQUIRE(replies.size() == 5);
  CHECK(replies[0].second.error_code() == Errc::outcome_unknown);
  for (std::size_t i = 1; i < 4; ++i)
    CHECK((replies[i].second.code == wire::ReplyHeader::Code::wrong_node));
  CHECK((replies[4].first == MessageType::goodbye));
}

TEST_CASE("a stopping server ends waiting reads, refuses new requests, and then says goodbye") {
  LeavingHost host;
  host.greet();
  CHECK(host.ask({get(1, 0)}).empty());
  host.server.stop();
  const auto replies = host.ask({put(2)});
  REQUIRE(replies.size() == 3);
  CHECK((replies[0].second.code == wire::ReplyHeader::Code::wrong_node));
  CHECK(replies[1].second.error_code() == Errc::cancelled);
  CHECK((replies[2] == std::pair(MessageType::goodbye, wire::ReplyHeader{.request = 77})));
  CHECK(host.entries.size() == 0);
}

TEST_CASE("a malformed or unknown request is refused, and a repeated number ends the connection") {
  LeavingHost host;
  host.greet();
  const auto replies = host.ask({{MessageType::write, get(1).second}, {MessageType{99}, get(2).second}});
  CHECK(replies.at(0).second.error_code() == Errc::invalid_argument);
  CHECK(replies.at(1).second.error_code() == Errc::incompatible);
  CHECK((host.ask({get(3, 0), put(3)}).back().first == MessageType::goodbye));
  CHECK(host.entries.size() == 0);
}

TEST_CASE("a cancelled waiting read still counts for the limits") {
  LeavingHost host;
  host.greet();
  host.ask({get(1, 0), {MessageType::cancel, get(1).second}});
  CHECK(host.server.waiting_reads() == 1);
}

TEST_CASE("a result that does not fit the steps of its transaction is an unknown outcome") {
  const StepResult sum{.is_done = true, .value = Value("7")};
  const auto error_after = [](TransactionResult result) {
    const TransactionStep step = TransactionStep::add("key", 1);
    std::error_code seen;
    make_request(request::Transact{{&step, 1}}, {},
                 [&](std::error_code error, const TransactionResult&) { seen = error; })
        .complete({static_cast<std::uint16_t>(MessageType::transact_reply),
                   request::encode_reply<request::Transact>({}, result).bytes()});
    return seen;
  };
  CHECK_FALSE(error_after({.steps = {sum}}));
  CHECK(error_after({.steps = {sum, sum}}) == Errc::outcome_unknown);
  CHECK(error_after({.steps = {sum}, .failed_step = 1}) == Errc::outcome_unknown);
  CHECK(error_after({.steps = {StepResult{}}}) == Errc::outcome_unknown);
  CHECK(error_after({.steps = {{.value = Value("seven")}}}) == Errc::outcome_unknown);
}

TEST_CASE("damaged routes are refused, or have only valid indices") {
  const wire::RoutesReply reply{.routes = wire::routes_in(*map_of(1))};
  const std::string bytes = wire::encode(reply);
  CHECK((wire::decode_routes_reply(bytes + "a later field") == reply));
  std::mt19937 random(1);
  for (std::size_t i = 0; i < 5000; ++i) {
    CHECK_FALSE(wire::decode_routes_reply(bytes.substr(0, i % bytes.size())));
    std::string damaged = bytes;
    damaged[random() % damaged.size()] = static_cast<char>(random());
    const wire::Routes routes = wire::decode_routes_reply(damaged).value_or(reply).routes.value_or(wire::Routes{});
    for (const std::uint32_t primary : routes.primaries)
      CHECK((primary < routes.members.size() || primary == wire::Routes::kNoPrimary));
  }
}

TEST_CASE("the response to the upgrade has the same meaning wherever it is split") {
  const std::string refusal =
      "HTTP/1.1 404 Not Found\r\nContent-Type: application/json\r\n\r\n{\"error\":\"no_such_route\"}";
  for (const std::string& response : {std::string(wire::kClientUpgradeResponse), refusal}) {
    for (std::size_t size = 0; size < response.size(); ++size) {
      CHECK_FALSE(read_upgrade_response(response.substr(0, size), false));
      CHECK(read_upgrade_response(response.substr(0, size), true).value_or(UpgradeResult{}).refusal);
    }
  }
  CHECK(
      read_upgrade_response(refusal, false).value_or(UpgradeResult{}).refusal.message.starts_with("is no dht server"));
  CHECK(read_upgrade_response("HTTP/1." + std::string(20'000, 'x'), false).value_or(UpgradeResult{}).refusal);
}

TEST_CASE("a token loses the line end of its file, and cannot add a header") {
  CHECK(checked_token(" secret\r\n") == "secret");
  CHECK(checked_token("\n").empty());
  CHECK_THROWS_AS(checked_token("a\r\nHost: b"), std::invalid_argument);
}

TEST_CASE("beyond loopback a client sends its token in plain text only with http://") {
  asio::io_context never_runs;
  const auto make = [&](const char* servers, const char* token = "secret") {
    return make_client_transport(never_runs, {.servers = servers, .token = token});
  };
  for (const char* servers : {"db.invalid:1", "localhost:1,db.invalid:1", "127.0.0.1.invalid:1"})
    CHECK_THROWS_WITH_AS(make(servers), doctest::Contains("in plain text"), std::invalid_argument);
  CHECK_THROWS_AS(Client({.servers = "db.invalid:1", .token = "secret"}), std::invalid_argument);
  for (const char* servers : {"http://db.invalid:1", "localhost:1", "127.0.0.2:1", "[::1]:1"})
    CHECK_NOTHROW(make(servers));
  CHECK_NOTHROW(make("db.invalid:1", ""));
  // A local server may name a member on another machine.
  CHECK(make("localhost:1")->send({.address = {"db.invalid", 1}}, Lane::request, {}).error == Errc::unreachable);
}

}  // namespace
}  // namespace dht::client::protocol
