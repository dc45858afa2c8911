// Look-ups of host names: a name that hangs delays no other name, no connection to a known address, and no shutdown.
#include "net/name_resolver.h"

#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <system_error>
#include <utility>
#include <vector>

#include <asio/error.hpp>
#include <asio/ip/address.hpp>
#include <asio/ip/tcp.hpp>
#include <asio/steady_timer.hpp>
#include <doctest/doctest.h>

#include "net/source_addresses.h"
#include "net/tcp_transport.h"
#include "tcp_world.h"

namespace dht::testing {
namespace {

using net::NameResolver;

NameResolver::Answer answer_with(const char* address) { return {.addresses = {asio::ip::make_address(address)}}; }

/// Answers with 127.0.0.1, unless the test has set another answer or lets the name hang.
class FakeNameServer : public std::enable_shared_from_this<FakeNameServer> {
 public:
  NameResolver::LookUp look_up() {
    return [self = shared_from_this()](const std::string& host) { return self->answer(host); };
  }
  void set(const std::string& host, NameResolver::Answer answer) {
    const std::lock_guard lock(mutex_);
    answers_[host] = std::move(answer);
  }
  void hang(const std::string& host) {
    const std::lock_guard lock(mutex_);
    hanging_.insert(host);
  }
  void release(const std::string& host) {
    const std::lock_guard lock(mutex_);
    hanging_.erase(host);
    released_.notify_all();
  }
  void release_all() {
    const std::lock_guard lock(mutex_);
    hanging_.clear();
    released_.notify_all();
  }
  /// The number of look-ups that have begun.
  std::size_t look_ups() const {
    const std::lock_guard lock(mutex_);
    return look_ups_;
  }

 private:
  NameResolver::Answer answer(const std::string& host) {
    std::unique_lock lock(mutex_);
    ++look_ups_;
    released_.wait(lock, [&] { return !hanging_.contains(host); });
    const auto found = answers_.find(host);
    return found == answers_.end() ? answer_with("127.0.0.1") : found->second;
  }

  mutable std::mutex mutex_;
  std::condition_variable released_;
  std::map<std::string, NameResolver::Answer> answers_;
  std::set<std::string> hanging_;
  std::size_t look_ups_ = 0;
};

struct ResolverFixture {
  ~ResolverFixture() { names->release_all(); }

  NameResolver::RequestId ask(const std::string& host) {
    return resolver.resolve(host, world.loop.get_executor(),
                            [this](const NameResolver::Answer& answer) { answers.push_back(answer); });
  }
  bool wait_for_answers(std::size_t count) {
    return world.run_until([&] { return answers.size() == count; });
  }
  NameResolver::Answer ask_and_wait(const std::string& host) {
    ask(host);
    REQUIRE(wait_for_answers(answers.size() + 1));
    return answers.back();
  }

  TcpWorld world;
  std::shared_ptr<FakeNameServer> names = std::make_shared<FakeNameServer>();
  std::vector<NameResolver::Answer> answers;
  NameResolver resolver{names->look_up()};
};

TEST_CASE_FIXTURE(ResolverFixture, "a name that hangs delays no other name") {
  names->hang("slow");
  names->set("fast", answer_with("127.0.0.2"));
  ask("slow");
  CHECK(ask_and_wait("fast").addresses == answer_with("127.0.0.2").addresses);
}

TEST_CASE_FIXTURE(ResolverFixture, "requests for one name share a look-up, and a cancelled request gets no answer") {
  names->hang("slow");
  resolver.cancel("slow", ask("slow"));
  ask("slow");
  ask("slow");
  names->release("slow");
  world.loop.restart();
  world.loop.run();  // waiting requests count as work
  CHECK(answers.size() == 2);
  CHECK(names->look_ups() == 1);
}

TEST_CASE_FIXTURE(ResolverFixture, "a numeric address needs no look-up") {
  CHECK(ask_and_wait("::1").addresses == answer_with("::1").addresses);
  CHECK(names->look_ups() == 0);
}

TEST_CASE_FIXTURE(ResolverFixture, "names above the limit of threads wait for a free thread") {
  for (std::size_t at = 0; at < NameResolver::kMaxThreads; ++at) {
    names->hang("slow" + std::to_string(at));
    ask("slow" + std::to_string(at));
  }
  names->set("queued", answer_with("127.0.0.2"));
  ask("queued");
  REQUIRE(world.run_until([&] { return names->look_ups() >= NameResolver::kMaxThreads; }));
  CHECK(names->look_ups() == NameResolver::kMaxThreads);
  names->release("slow0");
  REQUIRE(wait_for_answers(2));
  CHECK(answers.back().addresses == answer_with("127.0.0.2").addresses);
}

TEST_CASE_FIXTURE(ResolverFixture, "the last known addresses survive a failed look-up, but not a deleted name") {
  const auto addresses = ask_and_wait("peer").addresses;
  names->set("peer", {.error = asio::error::host_not_found_try_again});
  CHECK(ask_and_wait("peer").error == asio::error::host_not_found_try_again);
  CHECK(resolver.last_known("peer") == addresses);
  names->set("peer", {.error = asio::error::host_not_found});
  CHECK(ask_and_wait("peer").error == asio::error::host_not_found);
  CHECK(resolver.last_known("peer").empty());
}

TEST_CASE_FIXTURE(ResolverFixture, "a full resolver forgets the name whose last request is the oldest") {
  ask_and_wait("used");
  ask_and_wait("unused");
  ask_and_wait("used");
  for (std::size_t at = 1; at < NameResolver::kMaxKnownNames; ++at)
    ask(std::to_string(at) + ".test");
  REQUIRE(wait_for_answers(NameResolver::kMaxKnownNames + 2));
  CHECK(resolver.last_known("unused").empty());
  CHECK_FALSE(resolver.last_known("used").empty());
}

TEST_CASE_FIXTURE(ResolverFixture, "a stopped resolver answers no request, and leaves no work in the io_context") {
  names->hang("slow");
  ask("slow");
  resolver.stop();
  ask("fast");
  world.loop.restart();
  world.loop.run();
  CHECK(answers.empty());
}

/// A transport that finds its peers through a FakeNameServer, and a peer on 127.0.0.1 that has the name "bert".
struct NamedPeerFixture {
  NamedPeerFixture() {
    TcpTransportOptions options = world->options();
    options.listen = Address{"127.0.0.1", 0};
    options.connect_timeout = std::chrono::hours(1);  // no test may depend on this deadline
    bert = make_tcp_transport({&world->loop}, options);
    bert->start({contract::kBert, ClusterId{7}, *bert->listening()}, bert_heard);
    anna = net::make_transport({&world->loop}, options, names->look_up());
    anna->start({contract::kAnna, ClusterId{7}, *anna->listening()}, anna_heard);
  }
  ~NamedPeerFixture() {
    if (names) names->release_all();
  }

  Peer peer(const std::string& host) const { return {{host, bert->listening()->port}, ClusterId{7}, contract::kBert}; }
  /// Each lane has a connection of its own.
  bool reaches_bert(Lane lane) {
    return world->run_until([&] {
      return !anna->send(peer("bert"), lane, {5, ""}).error;
    }) && world->run_until([&] { return !bert_heard.all_of(lane).empty(); });
  }

  void let_bert_call_as(const Address& advertised) {
    bert->set_identity({contract::kBert, ClusterId{7}, advertised});
    bert->send({*anna->listening(), ClusterId{7}, contract::kAnna}, Lane::control, {5, ""});
    REQUIRE(world->run_until([&] { return !anna_heard.all_of(Lane::control).empty(); }));
  }

  std::unique_ptr<TcpWorld> world = std::make_unique<TcpWorld>();
  std::shared_ptr<FakeNameServer> names = std::make_shared<FakeNameServer>();
  Recorder anna_heard;
  Recorder bert_heard;
  std::unique_ptr<TcpTransport> anna;
  std::unique_ptr<TcpTransport> bert;
};

TEST_CASE_FIXTURE(NamedPeerFixture, "a transport connects and resolves while another name hangs") {
  names->hang("slow");
  anna->send(peer("slow"), Lane::control, {5, ""});
  anna->resolve({"slow", 1}, [](std::error_code, const std::vector<Address>&) { FAIL("the name hangs"); });
  CHECK(reaches_bert(Lane::control));
  std::vector<Address> found;
  anna->resolve({"other", 1}, [&](std::error_code, std::vector<Address> addresses) { found = std::move(addresses); });
  REQUIRE(world->run_until([&] { return !found.empty(); }));
  CHECK(found == std::vector<Address>{{"127.0.0.1", 1}});
}

TEST_CASE_FIXTURE(NamedPeerFixture, "a transport connects to the last known address while a look-up hangs or fails") {
  REQUIRE(reaches_bert(Lane::control));
  SUBCASE("hangs") { names->hang("bert"); }
  SUBCASE("fails") { names->set("bert", {.error = asio::error::host_not_found_try_again}); }
  CHECK(reaches_bert(Lane::request));
  CHECK(anna_heard.events.empty());
}

TEST_CASE_FIXTURE(NamedPeerFixture, "Transport::resolve reports a failed look-up, although it knows addresses") {
  REQUIRE(reaches_bert(Lane::control));
  names->set("bert", {.error = asio::error::host_not_found_try_again});
  std::error_code failure;
  anna->resolve({"bert", 1}, [&](std::error_code error, const std::vector<Address>& addresses) {
    CHECK(addresses.empty());
    failure = error;
  });
  CHECK(world->run_until([&] { return failure == asio::error::host_not_found_try_again; }));
}

TEST_CASE_FIXTURE(NamedPeerFixture, "a late answer with a new address ends the wait for a silent old address") {
  // Linux drops further attempts to connect while the queue of a listening socket is full.
  const asio::ip::tcp::endpoint old_endpoint(asio::ip::make_address("127.0.0.2"), bert->listening()->port);
  asio::ip::tcp::acceptor silent(world->loop, old_endpoint);
  silent.listen(0);
  asio::ip::tcp::socket filler(world->loop);
  filler.connect(old_endpoint);
  names->set("bert", answer_with("127.0.0.2"));
  bool is_known = false;
  anna->resolve({"bert", 1}, [&](std::error_code, const std::vector<Address>&) { is_known = true; });
  REQUIRE(world->run_until([&] { return is_known; }));

  names->hang("bert");
  anna->send(peer("bert"), Lane::control, {5, ""});
  // Timers fire in the order of their deadlines, so the connection stops waiting for the look-up before this one fires.
  REQUIRE(world->run_until([&] { return names->look_ups() == 2; }));
  asio::steady_timer later(world->loop, std::chrono::milliseconds(200));
  later.async_wait([&](std::error_code) {
    names->set("bert", answer_with("127.0.0.1"));
    names->release("bert");
  });
  REQUIRE(world->run_until([&] { return anna_heard.count(Event::Kind::broken) == 1; }));
  CHECK(anna_heard.events.front().reason == Errc::unreachable);
  CHECK(reaches_bert(Lane::control));
}

TEST_CASE_FIXTURE(NamedPeerFixture,
                  "a peer whose name is outdated is reached at the address from which it has called") {
  const asio::ip::tcp::endpoint old_endpoint(asio::ip::make_address("127.0.0.2"), bert->listening()->port);
  asio::ip::tcp::acceptor silent(world->loop);
  asio::ip::tcp::socket filler(world->loop);
  names->set("bert", answer_with("127.0.0.2"));
  SUBCASE("the old address refuses") {}
  SUBCASE("the name does not exist yet") { names->set("bert", {.error = asio::error::host_not_found}); }
  SUBCASE("the look-up hangs") { names->hang("bert"); }
  SUBCASE("the old address is silent, and the attempt has begun before the call") {
    silent = {world->loop, old_endpoint};
    silent.listen(0);
    filler.connect(old_endpoint);
    anna->send(peer("bert"), Lane::control, {5, ""});
    REQUIRE(world->run_until([&] { return names->look_ups() == 1; }));
  }
  let_bert_call_as(peer("bert").address);
  CHECK(reaches_bert(Lane::control));
  CHECK(reaches_bert(Lane::request));
  CHECK(anna_heard.count(Event::Kind::broken) == 0);
}

TEST_CASE_FIXTURE(NamedPeerFixture,
                  "a source address gets the usual handshake, and is forgotten if another node answers") {
  names->set("carl", answer_with("127.0.0.2"));
  Peer carl = peer("carl");
  carl.node = NodeId{99};
  let_bert_call_as(carl.address);
  const auto send_to_carl = [&](Lane lane) {
    anna_heard.events.clear();
    anna->send(carl, lane, {5, ""});
    REQUIRE(world->run_until([&] { return anna_heard.count(Event::Kind::broken) == 1; }));
    return anna_heard.events.back().reason;
  };
  bert->set_identity({NodeId{98}, ClusterId{7}, carl.address});
  SUBCASE("a member") { CHECK(send_to_carl(Lane::control) == Errc::incompatible); }
  SUBCASE("a guest") {
    carl = {.address = carl.address};
    CHECK(send_to_carl(Lane::control) == Errc::unreachable);
  }
  CHECK(send_to_carl(Lane::request) == Errc::unreachable);
  CHECK(bert_heard.all_of(Lane::control).empty());
}

TEST_CASE_FIXTURE(NamedPeerFixture, "a source address is kept if the node that has called refuses a connection") {
  names->set("bert", answer_with("127.0.0.2"));
  Peer refused = peer("bert");
  SUBCASE("for its predecessor under the same name") { refused.node = NodeId{99}; }
  SUBCASE("for another cluster") { refused.cluster = ClusterId{8}; }
  let_bert_call_as(refused.address);
  anna->send(refused, Lane::control, {5, ""});
  REQUIRE(world->run_until([&] { return anna_heard.count(Event::Kind::broken) == 1; }));
  CHECK(anna_heard.events.back().reason == Errc::incompatible);
  anna->send(peer("bert"), Lane::request, {5, ""});
  REQUIRE(world->run_until(
      [&] { return !bert_heard.all_of(Lane::request).empty() || anna_heard.count(Event::Kind::broken) == 2; }));
  CHECK(bert_heard.all_of(Lane::request).size() == 1);
}

TEST_CASE("source addresses are kept only for names, and only for a while") {
  net::SourceAddresses sources;
  const net::SourceAddresses::Clock::time_point now{};
  const auto later = now + net::SourceAddresses::kLifetime;
  const asio::ip::address source = asio::ip::make_address("10.0.0.2");
  sources.note({"10.0.0.1", 1}, contract::kBert, source, now);
  CHECK_FALSE(sources.find({"10.0.0.1", 1}, now));
  for (std::uint16_t port = 0; port <= net::SourceAddresses::kMostPeers; ++port)
    sources.note({"bert", port}, contract::kBert, asio::ip::make_address("::ffff:10.0.0.2"), now);
  CHECK(sources.find({"bert", 1}, now).value().address == source);
  CHECK_FALSE(sources.find({"bert", net::SourceAddresses::kMostPeers}, now));
  CHECK_FALSE(sources.find({"bert", 1}, later));
  sources.note({"carl", 1}, contract::kBert, source, later);
  CHECK(sources.find({"carl", 1}, later).value().address == source);
}

TEST_CASE_FIXTURE(NamedPeerFixture, "a look-up may outlive its transport and its io_context") {
  names->hang("slow");
  anna->send(peer("slow"), Lane::control, {5, ""});
  anna->resolve({"slow", 1}, [](std::error_code, const std::vector<Address>&) { FAIL("the transport has stopped"); });
  REQUIRE(world->run_until([&] { return names->look_ups() == 1; }));
  anna.reset();
  bert.reset();
  world.reset();
  SUBCASE("it ends later, and its thread frees the rest") {
    const std::weak_ptr<FakeNameServer> held_by_thread = names;
    std::exchange(names, nullptr)->release_all();
    CHECK(TcpWorld().run_until([&] { return held_by_thread.expired(); }));
  }
  SUBCASE("it still hangs when the process exits") { names.reset(); }
}

}  // namespace
}  // namespace dht::testing
