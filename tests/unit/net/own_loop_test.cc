// The order of tasks and events on an OwnLoop, and the lifetimes in its Poller.
#include "net/own_loop.h"

#include <array>
#include <functional>
#include <list>
#include <memory>
#include <string>
#include <thread>

#include <asio/executor_work_guard.hpp>
#include <asio/local/connect_pair.hpp>
#include <asio/local/stream_protocol.hpp>
#include <asio/post.hpp>
#include <asio/steady_timer.hpp>
#include <doctest/doctest.h>
#include <unistd.h>

#include "base/wake_batch.h"
#include "net/connection_strand.h"
#include "net/watched_socket.h"

namespace dht::net {
namespace {

struct TurningLoop {
  OwnLoop loop;
  asio::executor_work_guard<asio::io_context::executor_type> work = asio::make_work_guard(loop);
  ConnectionStrand strand{loop.get_executor()};
};

#ifdef __linux__
TEST_CASE_FIXTURE(TurningLoop, "a batch wakes the loop once at its end, and holds up no other thread") {
  std::string order;
  {
    const base::WakeBatch batch;
    strand.at_end_of_turn([&] { order += 'a'; });
    std::thread([&] { strand.at_end_of_turn([&] { order += 'b'; }); }).join();
    loop.poll();
    strand.at_end_of_turn([&] { order += 'c'; });
    strand.at_end_of_turn([&] { order += 'd'; });
    loop.poll();
    CHECK(order == "ab");
  }
  CHECK(loop.poll() == 1);
  CHECK(order == "abcd");
}

TEST_CASE("a loop that ends during a batch destroys its tasks") {
  const auto held = std::make_shared<int>();
  const base::WakeBatch batch;
  std::make_unique<TurningLoop>()->strand.at_end_of_turn([held] { FAIL("the loop has ended"); });
  CHECK(held.use_count() == 1);
}
#endif

TEST_CASE("a program's io_context gets no shortcuts, whatever its concurrency hint") {
  asio::io_context loop(1);
  CHECK(Poller::of(loop) == nullptr);
}

TEST_CASE_FIXTURE(TurningLoop,
                  "the end of a turn follows the ready handlers, and the loop does not sleep on its work") {
  std::string order;
  const auto last = [&] {
    order += 'd';
    asio::post(loop, [&] { loop.stop(); });
  };
  asio::post(loop, [&] {
    strand.at_end_of_turn([&] {
      order += 'c';
      strand.at_end_of_turn(last);
    });
    order += 'a';
  });
  asio::post(loop, [&] { order += 'b'; });
  loop.run();
  CHECK(order == "abcd");
}

TEST_CASE_FIXTURE(TurningLoop, "a loop with endless work still polls") {
  std::function<void()> again;
  SUBCASE("posted") {
    again = [&] { asio::post(loop, again); };
  }
  SUBCASE("at the end of each turn") {
    again = [&] { strand.at_end_of_turn(again); };
  }
  asio::steady_timer expired(loop, asio::steady_timer::time_point());
  expired.async_wait([&](std::error_code /*error*/) {
    again();
    expired.async_wait([&](std::error_code /*error*/) { loop.stop(); });
  });
  loop.run();
  CHECK(loop.stopped());
}

TEST_CASE_FIXTURE(TurningLoop, "a task that yields to a poll does so also on a loop that has just woken up") {
  asio::ip::tcp::acceptor acceptor(loop, {asio::ip::address_v4::loopback(), 0});
  asio::ip::tcp::socket sender(loop);
  sender.connect(acceptor.local_endpoint());
  asio::ip::tcp::socket receiver = acceptor.accept();
  std::string order;
  receiver.async_wait(asio::socket_base::wait_read, [&](std::error_code /*error*/) { order += 'a'; });
  asio::steady_timer expired(loop, asio::steady_timer::time_point());
  expired.async_wait([&](std::error_code /*error*/) {
    sender.send(asio::buffer("x"));
    receiver.wait(asio::socket_base::wait_read);
    strand.after_poll([&] {
      order += 'b';
      loop.stop();
    });
  });
  loop.run();
  CHECK(order == "ab");
}

TEST_CASE("a loop destroys the tasks of an unfinished turn") {
  const auto runs = std::make_shared<int>(0);
  {
    TurningLoop turning;
    asio::post(turning.loop, [&] {
      turning.strand.at_end_of_turn([runs] { ++*runs; });
      turning.loop.stop();
    });
    turning.loop.run();
  }
  CHECK(*runs == 0);
  CHECK(runs.use_count() == 1);
}

#ifdef __linux__

/// A watched socket that has one unread byte. `shared` is a second descriptor of it, as a forked child has.
struct ReadablePair {
  explicit ReadablePair(OwnLoop& loop) : peer(loop), shared(loop) {
    asio::local::connect_pair(peer, shared);
    socket = std::make_unique<WatchedSocket>(*Poller::of(loop), ::dup(shared.native_handle()));
    send();
  }
  void send() { peer.send(asio::buffer("x", 1)); }

  asio::local::stream_protocol::socket peer;
  asio::local::stream_protocol::socket shared;
  std::unique_ptr<WatchedSocket> socket;
};

TEST_CASE_FIXTURE(TurningLoop, "a long task runs between the flushes of its turn") {
  const ReadablePair pair(loop);
  std::string order;
  const auto flush = [&] { order += 'f'; };
  REQUIRE_FALSE(pair.socket->watch([&] {
    Poller::of(loop)->last_in_turn([&] {
      order += 'L';
      strand.at_end_of_turn(flush);
    });
    strand.at_end_of_turn(flush);
  }));
  loop.poll();
  CHECK(order == "fLf");
}

TEST_CASE_FIXTURE(TurningLoop, "a turn runs its events, then two passes of tasks, and posts further tasks") {
  const ReadablePair first(loop);
  const ReadablePair second(loop);
  std::string order;
  std::function<void()> again = [&] {
    order += 't';
    if (order.size() < 6) strand.at_end_of_turn(again);
  };
  REQUIRE_FALSE(first.socket->watch([&] {
    order += 'e';
    asio::post(loop, [&] { order += 'p'; });
    strand.at_end_of_turn(again);
  }));
  REQUIRE_FALSE(second.socket->watch([&] { order += 'e'; }));
  loop.poll();
  CHECK(order == "eettpt");
}

TEST_CASE_FIXTURE(TurningLoop, "a task from another thread is posted, even during a turn") {
  const ReadablePair pair(loop);
  std::string order;
  REQUIRE_FALSE(pair.socket->watch([&] {
    std::thread([&] { strand.at_end_of_turn([&] { order += 'b'; }); }).join();
    strand.at_end_of_turn([&] { order += 'a'; });
  }));
  loop.poll();
  CHECK(order == "ab");
}

TEST_CASE_FIXTURE(TurningLoop, "a socket with endless input gets one event before a task that yields to a poll") {
  ReadablePair pair(loop);
  int events = 0;
  REQUIRE_FALSE(pair.socket->watch([&] {
    pair.send();
    if (++events == 1) strand.after_poll([&] { loop.stop(); });
  }));
  loop.run();
  CHECK(events == 2);
}

TEST_CASE_FIXTURE(TurningLoop, "events that do not fit into one turn follow the posted tasks") {
  constexpr int kSockets = 150;
  std::list<ReadablePair> pairs;
  int events = 0;
  int events_before_task = 0;
  for (int i = 0; i < kSockets; ++i) {
    REQUIRE_FALSE(pairs.emplace_back(loop).socket->watch([&] {
      if (++events == 1) asio::post(loop, [&] { events_before_task = events; });
      if (events == kSockets) loop.stop();
    }));
  }
  loop.run();
  CHECK(events_before_task == 128);
}

TEST_CASE_FIXTURE(TurningLoop, "a destroyed socket gets no event of its turn, and none through a shared descriptor") {
  ReadablePair first(loop);
  ReadablePair second(loop);
  const ReadablePair remaining(loop);
  int events = 0;
  const auto destroy_both = [&] {
    first.socket.reset();
    second.socket.reset();
    ++events;
  };
  REQUIRE_FALSE(first.socket->watch(destroy_both));
  REQUIRE_FALSE(second.socket->watch(destroy_both));
  REQUIRE_FALSE(remaining.socket->watch([] {}));
  loop.poll();
  second.send();
  loop.poll();
  CHECK(events == 1);
  std::array<char, 1> byte{};
  std::error_code error;
  second.peer.read_some(asio::buffer(byte), error);
  CHECK(error == asio::error::eof);
}

TEST_CASE_FIXTURE(TurningLoop, "an event tells that the peer has closed, although input is unread") {
  ReadablePair pair(loop);
  REQUIRE_FALSE(pair.socket->watch([] {}));
  loop.poll();
  CHECK_FALSE(pair.socket->has_peer_closed());
  pair.peer.shutdown(asio::socket_base::shutdown_send);
  loop.poll();
  CHECK(pair.socket->has_peer_closed());
}

TEST_CASE("a loop runs until its last watched socket is closed") {
  OwnLoop loop;
  const ReadablePair first(loop);
  const ReadablePair second(loop);
  REQUIRE_FALSE(first.socket->watch([] {}));
  first.socket->close();
  REQUIRE_FALSE(second.socket->watch([] {}));
  loop.poll();
  CHECK_FALSE(loop.stopped());
  second.socket->close();
  CHECK(WatchedSocket(*Poller::of(loop), -1).watch([] {}) == asio::error::bad_descriptor);
  loop.poll();
  CHECK(loop.stopped());
}

TEST_CASE("a loop destroys the sockets that only its handlers own") {
  std::array<std::weak_ptr<ReadablePair>, 3> pairs;
  {
    OwnLoop loop;
    for (std::weak_ptr<ReadablePair>& weak : pairs) {
      const auto pair = std::make_shared<ReadablePair>(loop);
      weak = pair;
      REQUIRE_FALSE(pair->socket->watch([pair] {}));
      pair->socket->wait_writable([pair] {});
    }
    asio::post(loop, [pair = pairs.front().lock()] {});
  }
  for (const std::weak_ptr<ReadablePair>& pair : pairs)
    CHECK(pair.expired());
}

#endif

}  // namespace
}  // namespace dht::net
