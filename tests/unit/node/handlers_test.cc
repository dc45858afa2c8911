// Programs that call a node from inside its handlers.

#include <atomic>
#include <chrono>
#include <functional>
#include <future>
#include <memory>
#include <optional>
#include <string>
#include <system_error>
#include <thread>

#include <asio/executor_work_guard.hpp>
#include <asio/io_context.hpp>
#include <asio/post.hpp>
#include <doctest/doctest.h>

#include <dht/asio.h>
#include <dht/error.h>
#include <dht/node.h>

namespace dht {
namespace {

using namespace std::chrono_literals;

/// Begins `links` operations, each in the handler of the previous one.
template <typename Begin>
void run_chain(int links, Begin begin) {
  std::promise<void> ended;
  std::function<void()> next = [&] {
    if (--links == 0) return ended.set_value();
    begin([&](auto&&...) { next(); });
  };
  next();
  REQUIRE(ended.get_future().wait_for(10min) == std::future_status::ready);
}

TEST_CASE("a chain of handlers may be of any length") {
  constexpr int kLinks = 200'000;
  Node node{{.listen = "localhost:0", .partitions = 4}};
  node.put("key", "value");
  SUBCASE("gets") {
    run_chain(kLinks, [&](auto next) { node.get("key", next); });
  }
  SUBCASE("puts") {
    run_chain(kLinks, [&](auto next) { node.put("key", "value", next); });
  }
  SUBCASE("gets that are refused") {
    run_chain(kLinks, [&](auto next) { node.get("", next); });
  }
  SUBCASE("puts that are refused") {
    run_chain(kLinks, [&](auto next) { node.put("", "value", next); });
  }
  SUBCASE("pages of a listing") {
    run_chain(kLinks, [&](auto next) { node.list(0, {.page_entries = 1}, next); });
  }
}

TEST_CASE("a chain of handlers that ignores errors runs to its end while its node is destroyed") {
  std::atomic<int> links = 0;
  std::function<void()> next;
  {
    Node node{{.listen = "localhost:0", .partitions = 4}};
    SUBCASE("gets") {
      next = [&] {
        if (++links < 200'000) node.get("key", [&](std::error_code, std::optional<Entry>) { next(); });
      };
    }
    SUBCASE("pages of a listing") {
      next = [&] {
        if (++links < 200'000) node.list(0, {}, [&](std::error_code, const TablePage&) { next(); });
      };
    }
    SUBCASE("pages that are refused") {
      next = [&] {
        if (++links < 200'000) node.list(1, {}, [&](std::error_code, const TablePage&) { next(); });
      };
    }
    next();  // returns after some links; the node's thread goes on with the others
  }
  CHECK(links == 200'000);
}

/// Checks that every kind of blocking call fails with `would_deadlock` on this thread.
void require_refused(Node& node) {
  std::error_code error;
  CHECK_FALSE(node.get("key", error));
  CHECK(error == Errc::would_deadlock);
  node.put("key", "changed", error);
  CHECK(error == Errc::would_deadlock);
  node.erase("key", error);
  CHECK(error == Errc::would_deadlock);
  CHECK_THROWS_AS(static_cast<void>(node.get("key")), std::system_error);
  CHECK_THROWS_AS(node.join("localhost:1"), std::system_error);
  CHECK_THROWS_AS(node.leave(), std::system_error);
}

TEST_CASE("a blocking call inside a handler fails at once, on whatever thread the handler runs") {
  Node first{{.listen = "localhost:0", .partitions = 64}};
  Node second{{.listen = "localhost:0", .partitions = 64}};
  first.put("key", "value");
  second.join(to_string(first.address()));
  for (Node* const node : {&first, &second}) {
    std::promise<void> ended;
    node->get("key", [&](std::error_code, std::optional<Entry>) {
      require_refused(*node);
      ended.set_value();
    });
    REQUIRE(ended.get_future().wait_for(10min) == std::future_status::ready);
    CHECK(node->get("key")->value.view() == "value");
  }
}

TEST_CASE("a handler that is called because the node stops may start operations, and they fail at once") {
  std::error_code blocking;
  std::error_code later;
  {
    Node node{{.listen = "localhost:0", .partitions = 4}};
    node.join("localhost:1", [&](const Status& status) {
      CHECK(status.code == Errc::stopped);
      try {
        node.leave();
      } catch (const std::system_error& error) {
        blocking = error.code();
      }
      node.leave([&](const Status& left) { later = left.code; });
    });
  }
  CHECK(blocking == Errc::would_deadlock);
  CHECK(later == Errc::stopped);
}

TEST_CASE("a deadline may be as large as its type allows") {
  Node node{{.listen = "localhost:0", .partitions = 4}};
  Node other{{.listen = "localhost:0", .partitions = 4}};
  other.join(to_string(node.address()));
  for (int i = 0; i < 100; ++i) {
    const std::string key = std::to_string(i);
    node.put(key, "value", {.deadline = std::chrono::milliseconds::max()});
    CHECK(node.get(key, {.deadline = std::chrono::milliseconds::max()}));
  }
}

TEST_CASE("a blocking call on the io_context that runs the node fails at once") {
  asio::io_context loop;
  const auto work = asio::make_work_guard(loop);
  AsioScheduler scheduler(loop);
  const auto transport = make_tcp_transport({&loop}, {});
  Node node{{.listen = "localhost:9876", .partitions = 4}, {.scheduler = &scheduler, .transport = transport.get()}};
  std::promise<void> ended;
  asio::post(loop, [&] {
    require_refused(node);
    ended.set_value();
  });
  std::thread thread([&] { loop.run(); });
  CHECK(ended.get_future().wait_for(10min) == std::future_status::ready);
  node.put("key", "value");  // another thread may block
  loop.stop();
  thread.join();
}

}  // namespace
}  // namespace dht
