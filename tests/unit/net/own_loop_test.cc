// The order of tasks on an OwnLoop.
#include "net/own_loop.h"

#include <functional>
#include <memory>
#include <string>

#include <asio/executor_work_guard.hpp>
#include <asio/post.hpp>
#include <asio/steady_timer.hpp>
#include <doctest/doctest.h>

#include "net/connection_strand.h"

namespace dht::net {
namespace {

struct TurningLoop {
  OwnLoop loop;
  asio::executor_work_guard<asio::io_context::executor_type> work = asio::make_work_guard(loop);
  ConnectionStrand strand{loop.get_executor()};
};

TEST_CASE("a program's io_context gets no shortcuts, whatever its concurrency hint") {
  asio::io_context loop(1);
  CHECK(LoopTurns::of(loop) == nullptr);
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

}  // namespace
}  // namespace dht::net
