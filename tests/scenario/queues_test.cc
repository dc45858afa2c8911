// dht::Queue in a cluster: failovers, full nodes, and joins.
#include <chrono>
#include <optional>
#include <stop_token>
#include <string>
#include <system_error>

#include <doctest/doctest.h>

#include <dht/queue.h>
#include <dht/testing/cluster.h>

#include "model/sequences/edit_kinds.h"
#include "model/sequences/words.h"

namespace scenario::queues {
namespace {

using namespace std::chrono_literals;
using dht::testing::Cluster;

TEST_CASE("workers do each job of a large queue once, while any node crashes") {
  constexpr int kJobs = 60;
  for (std::size_t crashed = 0; crashed < 3; ++crashed) {
    CAPTURE(crashed);
    Cluster cluster{{.nodes = 3, .seed = crashed + 1}};
    dht::Table& client = cluster.add_client();
    const dht::Queue<> queue{client, "jobs"};
    for (int i = 0; i < kJobs; ++i)
      queue.push(std::string(1000, ' ') + std::to_string(i));
    std::stop_source stop;
    const auto count = [](dht::Transaction& t, const dht::Job<>& job) { t.add("done:" + job.body.substr(1000), 1); };
    const auto worker = [&] { queue.work(count, {.stop = stop.get_token()}); };
    const auto fault = [&] {
      cluster.run_for(20ms);
      CHECK(queue.counts().ready > 0);
      cluster.crash(crashed, dht::testing::MemoryNetwork::Crash::machine);
      cluster.run_for(2 * dht::kDefaultLease);
      stop.request_stop();
    };
    cluster.race({worker, worker, worker, fault});
    CHECK_FALSE(client.get("jobs"));
    for (int i = 0; i < kJobs; ++i)
      CHECK(client.get("done:" + std::to_string(i)).value().value == "1");
  }
}

TEST_CASE("a queue that has filled the memory can be drained, also by transactions that write") {
  Cluster cluster{{.nodes = 1, .node = {.max_memory_bytes = 2 << 20U}}};
  dht::Table& table = cluster.table(0);
  const dht::Queue<> queue{table, "{q}jobs"};
  const dht::TransactionStep push = queue.push_step(std::string(10'000, 'j'));
  std::error_code error;
  int pushed = -1;
  for (; !error && pushed < 1000; ++pushed)
    table.transact({&push, 1}, {}, error);
  REQUIRE(error == dht::Errc::out_of_memory);
  while (const std::optional<dht::Job<>> job = queue.take())
    table.transact({queue.ack_step(*job), dht::TransactionStep::add("{q}done", 1)});
  CHECK(table.get("{q}done").value().value == std::to_string(pushed));
  cluster.run_for(1s);
  CHECK(queue.push("further") != 0);
}

TEST_CASE("a Client may send no push that would pass a full node") {
  using enum dht::base::ListEdit;
  Cluster cluster{{.nodes = 1}};
  dht::Table& client = cluster.add_client();
  const auto error_of = [&](const std::string& edit) {
    const dht::TransactionStep step{.action = dht::TransactionStep::Action::edit, .key = "list", .value = edit};
    std::error_code error;
    client.transact({&step, 1}, {}, error);
    return error;
  };
  CHECK_FALSE(error_of(dht::base::make_edit(push, 1, "a")));
  CHECK(error_of(dht::base::make_edit(restore, 1, "a")) == dht::Errc::invalid_argument);
  CHECK(error_of(dht::base::make_edit(push_popped, 1)) == dht::Errc::invalid_argument);
}

TEST_CASE("a join brings a queue only into a cluster with protocol version 7") {
  for (const bool is_raised : {true, false}) {
    CAPTURE(is_raised);
    Cluster cluster{{.nodes = 1, .on_new_process = [&](const dht::testing::NewProcess& process) {
                       process.options.keep_protocol = !is_raised && process.node == 0;
                       return nullptr;
                     }}};
    const std::size_t joiner = cluster.add_node();
    dht::Queue<>(cluster.table(joiner), "jobs").push("a");
    const dht::Status status = cluster.join_and_wait(joiner, 0);
    CHECK(status.message.contains("\"jobs\"") == !is_raised);
    CHECK(dht::Queue<>(cluster.table(is_raised ? 0 : joiner), "jobs").take().value().body == "a");
  }
}

}  // namespace
}  // namespace scenario::queues
