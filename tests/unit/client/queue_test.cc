// dht::Queue on a FakeTable with virtual time.
#include <chrono>
#include <exception>
#include <optional>
#include <stdexcept>
#include <stop_token>
#include <string>
#include <system_error>
#include <vector>

#include <asio/bind_cancellation_slot.hpp>
#include <asio/bind_executor.hpp>
#include <asio/cancellation_signal.hpp>
#include <asio/io_context.hpp>
#include <doctest/doctest.h>

#include <dht/async_queue.h>
#include <dht/queue.h>
#include <dht/testing/fake_table.h>
#include <dht/testing/manual_scheduler.h>

namespace dht::queue_test {
namespace {

using namespace std::chrono_literals;

struct Mails {
  std::string next(const TakeOptions& options = {}) const { return queue.take(options).value_or(Job<>{}).body; }
  static std::error_code error_of(const auto& call) {
    try {
      call();
    } catch (const std::system_error& error) {
      return error.code();
    }
    return {};
  }

  testing::ManualScheduler scheduler;
  testing::FakeTable table{scheduler};
  Queue<> queue{table, "mails"};
};

TEST_CASE_FIXTURE(Mails, "jobs come in the order in which they are due, and the last ack erases the queue") {
  queue.push("late", {.delay = 10s});
  queue.push("first");
  queue.push("second");
  scheduler.run_for(2s);
  CHECK(queue.counts() == QueueCounts{.ready = 2, .delayed = 1, .oldest = 2s});
  scheduler.run_for(10s);
  queue.push("last");
  for (const char* body : {"first", "second", "late", "last"}) {
    const Job<> job = queue.take().value();
    CHECK(job.body == body);
    CHECK(job.attempt == 1);
    CHECK(queue.ack(job));
    CHECK_FALSE(queue.ack(job));
  }
  CHECK_FALSE(table.get("mails"));
}

TEST_CASE_FIXTURE(Mails, "a receipt is valid until another worker takes its job") {
  queue.push("a");
  const Job<> first = queue.take({.lease = 10s}).value();
  scheduler.run_for(11s);
  CHECK(queue.renew(first, 10s));
  CHECK(next({.wait = 9s}).empty());
  const Job<> second = queue.take({.wait = 2s}).value();
  CHECK(second == Job<>{first.id, 2, "a"});
  CHECK_FALSE(queue.renew(first));
  CHECK_FALSE(queue.retry(first));
  CHECK_FALSE(queue.ack(first));
  CHECK(queue.retry(second, 5s));
  CHECK(next({.wait = 4s}).empty());
  CHECK(next({.wait = 2s}) == "a");
}

TEST_CASE_FIXTURE(Mails, "a job that has had its attempts is a dead letter, which can be revived") {
  queue.push("poison");
  CHECK(queue.retry(queue.take({.max_attempts = 1}).value()));
  scheduler.run_for(1s);
  queue.push("good");
  CHECK(next({.max_attempts = 1}) == "good");
  const std::vector<Job<>> dead = queue.dead_letters();
  REQUIRE(dead.size() == 1);
  CHECK(dead[0].body == "poison");
  CHECK(queue.counts() == QueueCounts{.leased = 1, .dead = 1});
  CHECK(queue.revive(dead[0]));
  CHECK(queue.take({.max_attempts = 1}) == Job<>{dead[0].id, 2, "poison"});
  CHECK_FALSE(queue.ack(dead[0]));
}

TEST_CASE_FIXTURE(Mails, "a retried job goes behind the others, but one whose take is undone stays as it was") {
  queue.push("a");
  queue.push("b");
  const Job<> first = queue.take().value();
  table.transact({detail::queue_calls::undo_take("mails", first).step});
  CHECK(queue.take() == first);
  CHECK(queue.retry(first));
  CHECK(next() == "b");
  CHECK(next() == "a");
}

TEST_CASE_FIXTURE(Mails, "a push replaces and overtakes no job that has come from another partition") {
  for (int i = 0; i < 20; ++i)
    queue.push("old");
  for (int i = 0; i < 10; ++i)
    queue.take();
  testing::FakeTable behind{scheduler};
  behind.put("mails", table.get("mails").value().value);
  const Queue<> moved{behind, "mails"};
  for (int i = 0; i < 20; ++i)
    moved.push("new");
  for (int i = 0; i < 10; ++i)
    CHECK(moved.take().value().body == "old");
  for (int i = 0; i < 20; ++i)
    CHECK(moved.take().value().body == "new");
  moved.push("newer");
  CHECK(moved.take().value().body == "newer");
  CHECK(moved.counts() == QueueCounts{.leased = 41});
}

TEST_CASE_FIXTURE(Mails, "a worker goes on after a commit in doubt, and after another worker has finished its job") {
  for (const char* body : {"in doubt", "lost", "last"})
    queue.push(body);
  std::stop_source stop;
  const auto send = [&](Transaction& t, const Job<>& job) {
    t.add("sent", 1);
    if (job.body == "in doubt") table.apply_and_fail_next_write(Errc::outcome_unknown);
    if (job.body == "lost") queue.ack(job);
    if (job.body == "last") stop.request_stop();
  };
  queue.work(send, {.stop = stop.get_token()});
  CHECK(table.get("sent").value().value == "2");
  CHECK_FALSE(table.get("mails"));
}

TEST_CASE_FIXTURE(Mails, "the writes beside an ack happen once") {
  queue.push("a");
  const Job<> slow = queue.take({.lease = 1s}).value();
  const Job<> fast = queue.take({.wait = 2s}).value();
  const auto finish = [&](const Job<>& job) { table.transact({queue.ack_step(job), TransactionStep::add("sent", 1)}); };
  CHECK(error_of([&] { finish(slow); }) == Errc::precondition_failed);
  finish(fast);
  CHECK(error_of([&] { finish(fast); }) == Errc::precondition_failed);
  CHECK(table.get("sent").value().value == "1");
}

TEST_CASE_FIXTURE(Mails, "a bad call of a queue names its cause, and keeps the jobs") {
  table.put("text", "v");
  CHECK(error_of([&] { Queue<>(table, "text").push("a"); }) == Errc::wrong_type);
  CHECK(error_of([&] { Queue<>(table, "text").take({.wait = 1s}); }) == Errc::wrong_type);
  CHECK(error_of([&] { queue.push("a", {.delay = -1s}); }) == Errc::invalid_argument);
  CHECK(error_of([&] { queue.push(std::string(2 * kDefaultMaxValueBytes, 'a')); }) == Errc::too_large);
  queue.push("no number");
  CHECK(error_of([&] { queue.take({.lease = 0s}); }) == Errc::invalid_argument);
  CHECK(error_of([&] { Queue<int>(table, "mails").take(); }) == Errc::corrupt);
  CHECK(queue.counts() == QueueCounts{.leased = 1});
}

TEST_CASE_FIXTURE(Mails, "a worker renews its lease, retries a failed job later, and stops after a job") {
  queue.push("a");
  std::stop_source stop;
  std::vector<Instant> begun;
  int errors = 0;
  const auto send = [&](const Job<>& job) {
    begun.push_back(scheduler.now());
    if (job.attempt < 3) throw std::runtime_error("no mail server");
    CHECK_FALSE(Queue<>(table, "mails").take({.wait = 10 * kDefaultLease}));
    stop.request_stop();
  };
  queue.work(send, {.stop = stop.get_token(), .on_error = [&](JobReceipt, const std::exception_ptr&) { ++errors; }});
  CHECK(errors == 2);
  REQUIRE(begun.size() == 3);
  CHECK(begun[1] - begun[0] >= 1s);
  CHECK(begun[2] - begun[1] >= 2s);
  CHECK_FALSE(table.get("mails"));
}

TEST_CASE_FIXTURE(Mails, "waiting takes get the jobs in their order, and a cancelled one takes none") {
  asio::io_context loop;
  asio::cancellation_signal cancellation;
  std::vector<std::string> results(3);
  const auto handler = [&](std::size_t index) {
    return asio::bind_executor(loop, [&results, index](std::error_code error, const std::optional<Job<>>& job) {
      results[index] = error ? "cancelled" : job.value().body;
    });
  };
  const auto run = [&] {
    scheduler.run_for(1s);
    loop.poll();
  };
  async_take(queue, {.wait = 1h}, asio::bind_cancellation_slot(cancellation.slot(), handler(0)));
  async_take(queue, {.wait = 1h}, handler(1));
  async_take(queue, {.wait = 1h}, handler(2));
  run();
  cancellation.emit(asio::cancellation_type::terminal);
  run();
  table.transact({queue.push_step("a"), queue.push_step("b")});
  run();
  CHECK(results == std::vector<std::string>{"cancelled", "a", "b"});
}

}  // namespace
}  // namespace dht::queue_test
