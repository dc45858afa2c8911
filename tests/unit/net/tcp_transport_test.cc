// What TcpTransport adds to the transport contract: listening, back-off, threads, shutdown at any moment.
#include <algorithm>
#include <array>
#include <atomic>
#include <cstdint>
#include <fstream>
#include <memory>
#include <optional>
#include <span>
#include <sstream>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include <asio/executor_work_guard.hpp>
#include <asio/read.hpp>
#include <dirent.h>
#include <doctest/doctest.h>
#include <linux/filter.h>
#include <malloc.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <unistd.h>

#include <dht/asio.h>

#include "net/own_threads.h"
#include "raw_stream.h"
#include "tcp_world.h"

namespace dht::testing {
namespace {

using contract::kAnna;
using contract::kBert;
using Kind = Event::Kind;

TEST_CASE("a transport listens on every address of its host, on one port") {
  TcpWorld world;
  auto transport = make_tcp_transport({&world.loop}, world.options());
  REQUIRE(transport->listening());
  CHECK(transport->listening()->host == "localhost");
  CHECK(transport->listening()->port != 0);
  asio::ip::tcp::resolver resolver(world.loop);
  std::size_t reached = 0;
  for (const auto& entry : resolver.resolve("localhost", std::to_string(transport->listening()->port))) {
    asio::ip::tcp::socket socket(world.loop);
    std::error_code error;
    socket.connect(entry.endpoint(), error);
    if (!error) ++reached;
  }
  CHECK(reached >= 1);
}

/// The new memory that this thread has read or written so far, by its page faults.
std::int64_t touched_bytes() {
  rusage usage{};
  ::getrusage(RUSAGE_THREAD, &usage);
  return usage.ru_minflt * ::getpagesize();
}

TEST_CASE("no single step of sending a long frame reads or copies a large part of it") {
#if defined(M_PERTURB)
  ::mallopt(M_PERTURB, 0);  // Meson has glibc fill each block when it is allocated, which would be a long step
#endif
  TcpWorld world;
  Party anna(world, kAnna);
  Party bert(world, kBert);
  ::prctl(PR_SET_THP_DISABLE, 1L, 0L, 0L, 0L);  // a huge page would count as a small one
  // The value is new memory, so that reading it counts, too.
  const std::shared_ptr<void> value(::mmap(nullptr, kMaxFramePayload, PROT_READ, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0),
                                    [](void* mapping) { ::munmap(mapping, kMaxFramePayload); });
  REQUIRE(value.get() != MAP_FAILED);
  const SharedBytes rest{value, {static_cast<const char*>(value.get()), kMaxFramePayload}};
  const std::int64_t start = touched_bytes();
  std::int64_t total = 0;
  std::int64_t largest_step = 0;
  anna.transport().send(bert.peer(), Lane::request, {1, "", &rest});
  // Called after each step. The last step does not count: in it the receiver of this test copies the frame.
  REQUIRE(world.run_until([&] {
    if (bert.heard.count(Kind::request) == 1) return true;
    const std::int64_t before = std::exchange(total, touched_bytes() - start);
    largest_step = std::max(largest_step, total - before);
    return false;
  }));
  CHECK(total > 0);
  // A sanitizer touches several bytes for each one, and an emulator may keep its huge pages.
  CHECK(largest_step < std::max<std::int64_t>(total, kMaxFramePayload) / 6);
}

TEST_CASE("listening on an address that is in use or does not exist throws system_error") {
  TcpWorld world;
  auto first = make_tcp_transport({&world.loop}, world.options());
  TcpTransportOptions options = world.options();
  options.listen = first->listening();
  try {
    auto second = make_tcp_transport({&world.loop}, options);
    FAIL("the port is taken");
  } catch (const std::system_error& error) {
    CHECK(error.code() == std::errc::address_in_use);
    CHECK(std::string(error.what()).find("cannot listen on localhost:") != std::string::npos);
  }
  options.listen = Address{"no.such.host.invalid", 0};
  CHECK_THROWS_AS(make_tcp_transport({&world.loop}, options), std::system_error);
}

TEST_CASE("the port is free as soon as the transport has stopped, even if no loop runs") {
  TcpWorld world;
  auto first = make_tcp_transport({&world.loop}, world.options());
  Recorder heard;
  first->start({kAnna, ClusterId{7}, *first->listening()}, heard);
  first->stop();
  TcpTransportOptions options = world.options();
  options.listen = first->listening();
  CHECK_NOTHROW(make_tcp_transport({&world.loop}, options));
}

TEST_CASE("after a failed attempt only the next send tries again, and the failure is logged once") {
  TcpWorld world;
  Party anna(world, kAnna);
  const Peer nobody{world.unused_address(), ClusterId{7}, kBert};
  ConnectionId last = 0;
  for (std::size_t attempt = 1; attempt <= 5; ++attempt) {
    SendResult sent;
    REQUIRE(contract::send_in_the_end(world, anna, nobody, Lane::control, {5, ""}, sent));
    CHECK(sent.connection > last);
    last = sent.connection;
    REQUIRE(world.run_until([&] { return anna.heard.count(Kind::broken) == attempt; }));
    CHECK(anna.heard.events.back().connection == last);
    CHECK(anna.heard.events.back().reason == Errc::unreachable);
  }
  CHECK(world.log.size() == 1);
}

TEST_CASE("a host without an address is unreachable") {
  TcpWorld world;
  Party anna(world, kAnna);
  anna.transport().send({{"no.such.host.invalid", 1}, ClusterId{7}, kBert}, Lane::control, {5, ""});
  REQUIRE(world.run_until([&] { return anna.heard.count(Kind::broken) == 1; }));
  CHECK(anna.heard.events.back().reason == Errc::unreachable);
}

/// Open file descriptors of this process.
rlim_t open_descriptors() {
  rlim_t count = 0;
  const std::unique_ptr<DIR, int (*)(DIR*)> folder(::opendir("/proc/self/fd"), &::closedir);
  while (::readdir(folder.get()) != nullptr)
    ++count;
  return count;
}

/// Lets the kernel drop the packets from the ports `first` to `last`.
void drop_packets(asio::ip::tcp::acceptor& acceptor, unsigned first, unsigned last) {
  std::array<sock_filter, 5> code{{BPF_STMT(BPF_LD | BPF_H | BPF_ABS, 0),
                                   BPF_JUMP(BPF_JMP | BPF_JGE | BPF_K, first, 0, 2),
                                   BPF_JUMP(BPF_JMP | BPF_JGT | BPF_K, last, 1, 0), BPF_STMT(BPF_RET | BPF_K, 0),
                                   BPF_STMT(BPF_RET | BPF_K, UINT32_MAX)}};
  const sock_fprog filter{code.size(), code.data()};
  REQUIRE(::setsockopt(acceptor.native_handle(), SOL_SOCKET, SO_ATTACH_FILTER, &filter, sizeof filter) == 0);
}

/// The local port of a socket that waits for `port` to answer its first packet, or zero.
unsigned find_connecting_port(std::uint16_t port) {
  const auto port_of = [](const std::string& endpoint) { return std::stoul(endpoint.substr(9), nullptr, 16); };
  std::ifstream sockets("/proc/net/tcp");
  for (std::string line; std::getline(sockets, line);) {
    std::string number;
    std::string local;
    std::string remote;
    std::string state;
    std::istringstream(line) >> number >> local >> remote >> state;
    if (state == "02" && port_of(remote) == port) return static_cast<unsigned>(port_of(local));
  }
  return 0;
}

TEST_CASE("a guest connection does not depend on its first attempt, which a stopping peer has dropped") {
  TcpWorld world;
  Party anna(world, kAnna);
  asio::ip::tcp::acceptor peer(world.loop, {asio::ip::address_v4::loopback(), 0});
  const std::uint16_t port = peer.local_endpoint().port();
  drop_packets(peer, 0, UINT16_MAX);
  anna.transport().send({.address = {"127.0.0.1", port}}, Lane::control, {5, ""});
  unsigned first = 0;
  REQUIRE(world.run_until([&] {
    first = find_connecting_port(port);
    return first != 0;
  }));
  drop_packets(peer, first, first);
  std::string request(5, ' ');
  asio::ip::tcp::socket accepted(world.loop);
  bool has_read = false;
  peer.async_accept(accepted, [&](std::error_code) {
    asio::async_read(accepted, asio::buffer(request), [&](std::error_code, std::size_t) { has_read = true; });
  });
  REQUIRE(world.run_until([&] { return has_read; }));
  CHECK(request == "GET /");
}

TEST_CASE("the pause after a failed attempt ends when that peer connects, and not when another one does") {
  TcpWorld world;
  world.backoff = std::chrono::hours(1);
  Party anna(world, kAnna);
  Party bert(world, kBert);
  Party carl(world, NodeId{3});
  const auto call_bert = [&] { return anna.transport().send(bert.peer(), Lane::replication, {1, "x"}).error; };
  bert.transport().set_identity({kBert, ClusterId{8}, bert.identity.address});
  REQUIRE_FALSE(call_bert());
  REQUIRE(world.run_until([&] { return anna.heard.count(Event::Kind::broken) == 1; }));
  bert.transport().set_identity(bert.identity);

  REQUIRE_FALSE(carl.transport().send(anna.peer(), Lane::control, {1, "x"}).error);
  REQUIRE(world.run_until([&] { return anna.heard.count(Event::Kind::request) == 1; }));
  CHECK(call_bert() == Errc::unreachable);

  REQUIRE_FALSE(bert.transport().send({.address = anna.identity.address}, Lane::control, {1, "x"}).error);
  REQUIRE(world.run_until([&] { return anna.heard.count(Event::Kind::request) == 2; }));
  REQUIRE_FALSE(call_bert());
  CHECK(world.run_until([&] { return bert.heard.count(Event::Kind::request) == 1; }));
}

TEST_CASE("without free file descriptors a transport pauses accepting, logs that once, and goes on later") {
  TcpWorld world;
  Party bert(world, kBert);
  asio::ip::tcp::socket socket(world.loop);
  socket.open(asio::ip::tcp::v4());
  rlimit before{};
  REQUIRE(::getrlimit(RLIMIT_NOFILE, &before) == 0);
  std::vector<asio::ip::tcp::socket> fillers;
  const rlimit few{open_descriptors() + 4, before.rlim_max};
  REQUIRE(::setrlimit(RLIMIT_NOFILE, &few) == 0);
  for (std::error_code full; !full;)
    fillers.emplace_back(world.loop).open(asio::ip::tcp::v4(), full);
  socket.connect({asio::ip::address_v4::loopback(), bert.identity.address.port});
  const bool logged = world.run_until([&] { return !world.log.empty(); });
  REQUIRE(::setrlimit(RLIMIT_NOFILE, &before) == 0);
  REQUIRE(logged);
  auto raw = RawStream::on(std::move(socket));
  raw->write("not a peer, but answered");
  CHECK(world.run_until([&] { return raw->closed; }));
  CHECK(world.log[0].find("cannot accept peer connections") == 0);
  CHECK(world.log.size() == 2);  // the second line is about the invalid request
}

TEST_CASE("without free file descriptors no peer can be reached, and the log says why") {
  TcpWorld world;
  Party anna(world, kAnna);
  rlimit before{};
  REQUIRE(::getrlimit(RLIMIT_NOFILE, &before) == 0);
  const rlimit none{0, before.rlim_max};
  REQUIRE(::setrlimit(RLIMIT_NOFILE, &none) == 0);
  anna.transport().send({{"127.0.0.1", 1}, ClusterId{7}, kBert}, Lane::control, {5, ""});
  const bool is_broken = world.run_until([&] { return anna.heard.count(Kind::broken) == 1; });
  REQUIRE(::setrlimit(RLIMIT_NOFILE, &before) == 0);
  REQUIRE(is_broken);
  CHECK_MESSAGE(world.log.at(0).find("too many open files") != std::string::npos, world.log[0]);
}

TEST_CASE("a peer that does not read blocks only its own connection") {
  TcpWorld world;
  Party anna(world, kAnna);
  Party bert(world, kBert);
  asio::ip::tcp::acceptor stuck(world.loop, {asio::ip::address_v4::loopback(), 0});
  const Peer nobody{{"127.0.0.1", stuck.local_endpoint().port()}, ClusterId{7}, NodeId{3}};
  const std::string payload(8000, 'x');
  while (!anna.transport().send(nobody, Lane::request, {5, payload}).error) {
  }
  CHECK(anna.transport().send(nobody, Lane::request, {5, payload}).error == Errc::overloaded);
  CHECK_FALSE(anna.transport().send(bert.peer(), Lane::request, {5, payload}).error);
  CHECK(world.run_until([&] { return bert.heard.count(Kind::request) == 1; }));
}

TEST_CASE("stop() works while the loop does not run, and no handler is called when the loop runs again") {
  TcpWorld world;
  auto anna = std::make_unique<Party>(world, kAnna);
  auto bert = std::make_unique<Party>(world, kBert);
  anna->transport().send(bert->peer(), Lane::request, {5, "delivered"});
  REQUIRE(world.run_until([&] { return bert->heard.count(Kind::request) == 1; }));
  auto raw = RawStream::connect(world.loop, bert->identity.address);
  anna->transport().send(bert->peer(), Lane::request, {5, "never"});
  anna->transport().send(bert->peer(), Lane::control, {5, "never"});
  bert->transport().reply(bert->heard.events[0].link.link, {6, "never"});
  anna->transport().stop();
  bert->transport().stop();
  anna->transport().stop();
  CHECK(anna->heard.events.empty());
  const auto heard = bert->heard.events.size();
  anna.reset();
  CHECK(bert->heard.events.size() == heard);
  bert.reset();
  CHECK(world.run_until([&] { return raw->closed; }));
}

TEST_CASE("an io_context may be destroyed while it still has work of a stopped transport") {
  auto world = std::make_unique<TcpWorld>();
  {
    Party anna(*world, kAnna);
    Party bert(*world, kBert);
    anna.transport().send(bert.peer(), Lane::request, {5, "in the middle"});
    world->loop.run_one();
  }
  world.reset();
}

TEST_CASE("frames that came together are announced before the first of them is delivered") {
  struct Announced final : Recorder {
    void expect(ClusterId cluster, Lane lane, std::span<const Frame> frames) noexcept override {
      CHECK(cluster == ClusterId{7});
      CHECK(lane == Lane::request);
      // After the end of a time slice, the frames that are left are announced again.
      CHECK(announced >= events.size());
      announced = events.size();
      for (const Frame& frame : frames)
        CHECK(frame.payload == std::to_string(announced++));
    }
    std::size_t announced = 0;
  };
  TcpWorld world;
  auto server = make_tcp_transport({&world.loop}, world.options());
  Announced heard;
  server->start({kBert, ClusterId{7}, *server->listening()}, heard);
  Party anna(world, kAnna);
  for (int i = 0; i < 40; ++i)
    anna.transport().send({*server->listening(), ClusterId{7}, kBert}, Lane::request, {1, std::to_string(i)});
  REQUIRE(world.run_until([&] { return heard.count(Kind::request) == 40; }));
  CHECK(heard.announced >= 39);  // a single last frame needs no hint
  server->stop();
}

/// Counts calls from several threads, and notices if two requests of one lane are delivered at the same time.
class CountingReceiver final : public TransportReceiver {
 public:
  Transport* answer_through = nullptr;

  void on_request(const LinkInfo& from, Frame frame) override {
    const auto lane = static_cast<std::size_t>(from.lane);
    if (inside_[lane].exchange(true)) overlap = true;
    ++requests;
    if (answer_through != nullptr) answer_through->reply(from.link, frame);
    inside_[lane] = false;
  }
  void on_reply(const Peer&, Lane, Frame) override { ++replies; }
  void on_broken(const Peer&, Lane, ConnectionId, std::error_code) override { ++broken; }
  void on_link_closed(const LinkInfo&) override { ++closed; }

  std::atomic<std::size_t> requests = 0;
  std::atomic<std::size_t> replies = 0;
  std::atomic<std::size_t> broken = 0;
  std::atomic<std::size_t> closed = 0;
  std::atomic<bool> overlap = false;

 private:
  std::atomic<bool> inside_[kLanes] = {};
};

/// Runs a test case twice: with a loop for each thread, and with one io_context that all threads share.
class Threads {
 public:
  explicit Threads(unsigned count) : own_("dht-loop", count) {
    SUBCASE("own loops") {
      own_.start();
      loops_ = own_.loops();
    }
    SUBCASE("a shared io_context") {
      while (threads_.size() < count)
        threads_.emplace_back([this, work = asio::make_work_guard(shared_)] { shared_.run(); });
      loops_ = {&shared_};
    }
  }
  ~Threads() {
    shared_.stop();
    for (auto& thread : threads_)
      thread.join();
  }
  std::vector<asio::io_context*> loops() const { return loops_; }

 private:
  net::OwnThreads own_;
  asio::io_context shared_;
  std::vector<asio::io_context*> loops_;
  std::vector<std::thread> threads_;
};

struct ThreadedParty {
  ThreadedParty(const Threads& threads, NodeId node)
      : transport(make_tcp_transport(threads.loops(), {.listen = Address{"localhost", 0},
                                                       .backoff_min = std::chrono::milliseconds(1),
                                                       .backoff_max = std::chrono::milliseconds(4)})) {
    peer = {*transport->listening(), ClusterId{7}, node};
    heard.answer_through = transport.get();
    transport->start({node, ClusterId{7}, peer.address}, heard);
  }
  Peer peer;
  CountingReceiver heard;
  std::unique_ptr<TcpTransport> transport;
};

TEST_CASE("several threads send over several loops, and every frame is answered") {
  Threads threads(2);
  ThreadedParty anna(threads, kAnna);
  ThreadedParty bert(threads, kBert);
  constexpr std::size_t kEach = 2000;
  std::vector<std::thread> senders;
  for (const Lane lane : {Lane::control, Lane::request, Lane::replication}) {
    senders.emplace_back([&, lane] {
      for (std::size_t at = 0; at < kEach; ++at) {
        anna.transport->send(bert.peer, lane, {5, "question"});
        bert.transport->send(anna.peer, lane, {5, "question"});
      }
    });
  }
  for (std::thread& sender : senders)
    sender.join();
  while (anna.heard.replies < kLanes * kEach || bert.heard.replies < kLanes * kEach)
    std::this_thread::yield();
  anna.transport->stop();
  bert.transport->stop();
  CHECK(anna.heard.requests == kLanes * kEach);
  CHECK(bert.heard.requests == kLanes * kEach);
  CHECK_FALSE(anna.heard.overlap);
  CHECK_FALSE(bert.heard.overlap);
}

TEST_CASE("stop, disconnect and restart in the middle of traffic") {
  Threads threads(2);
  ThreadedParty bert(threads, kBert);
  for (int round = 0; round < 20; ++round) {
    auto anna = std::make_unique<ThreadedParty>(threads, kAnna);
    std::atomic<bool> go_on = true;
    std::thread sender([&] {
      while (go_on) {
        anna->transport->send(bert.peer, Lane::request, {5, "question"});
        bert.transport->send(anna->peer, Lane::request, {5, "question"});
      }
    });
    while (anna->heard.replies + anna->heard.requests < 100)
      std::this_thread::yield();
    if (round % 2 == 0) anna->transport->disconnect(bert.peer);
    if (round % 3 == 0) bert.transport->disconnect(anna->peer);
    anna->transport->stop();
    const std::size_t heard = anna->heard.replies + anna->heard.requests + anna->heard.broken + anna->heard.closed;
    go_on = false;
    sender.join();
    CHECK(anna->heard.replies + anna->heard.requests + anna->heard.broken + anna->heard.closed == heard);
    CHECK(anna->transport->send(bert.peer, Lane::request, {5, ""}).error == Errc::stopped);
  }
  bert.transport->stop();
}

TEST_CASE("requests of a node that restarts again and again are never delivered at the same time") {
  Threads threads(2);
  ThreadedParty bert(threads, kBert);
  std::vector<std::unique_ptr<ThreadedParty>> incarnations;
  for (std::size_t round = 1; round <= 30; ++round) {
    incarnations.push_back(std::make_unique<ThreadedParty>(threads, kAnna));
    incarnations.back()->transport->send(bert.peer, Lane::replication, {5, "question"});
    if (round % 3 != 0) continue;  // some connections overtake earlier ones
    while (incarnations.back()->heard.replies == 0) {
      incarnations.back()->transport->send(bert.peer, Lane::replication, {5, "question"});
      std::this_thread::yield();
    }
  }
  for (auto& incarnation : incarnations)
    incarnation->transport->stop();
  bert.transport->stop();
  CHECK_FALSE(bert.heard.overlap);
}

}  // namespace
}  // namespace dht::testing
