// The load of the part "client" of compare.sh: GETs of 100 bytes through dht::Client or hiredis, 64 in flight, on one
// connection for each node. Prints this process's CPU time for each GET, in microseconds.
//
//   bench_client client GETS KEYS PORT          the port of any node
//   bench_client hiredis GETS KEYS PORT         the Redis Cluster port of any node
//   bench_client first TIMES 0 PORT             prints the median time from construction to the first answer instead
//
// The load of the part "interfaces". table_calls.h describes its input and output.
//
//   bench_client remote ELEMENTS KEYS PORT      through a dht::Client
//   bench_client embedded ELEMENTS KEYS 0       through a dht::Node in this process
#include <algorithm>
#include <chrono>
#include <cstdint>
#include <ctime>
#include <iostream>
#include <map>
#include <memory>
#include <span>
#include <stdexcept>
#include <string>
#include <vector>

#include <fmt/format.h>
#include <hiredis/hiredis.h>

#include <dht/client.h>
#include <dht/node.h>

#include "table_calls.h"

namespace {

constexpr std::size_t kInFlight = 64;
using Keys = std::vector<std::string>;

/// A stride that is prime visits the keys in an order that caches cannot predict.
const std::string& nth_key(const Keys& keys, std::size_t n) { return keys[n * 7919 % keys.size()]; }

/// Sends 64 requests, and the next 64 when all are answered, as a pipeline of hiredis does.
class ClientLoad {
 public:
  ClientLoad(const std::string& server, const Keys& keys) : keys_(keys), client_({.servers = server}) {}

  void run(std::size_t gets) {
    dht::WaitableEvent done;
    done_ = &done;
    end_ = sent_ + gets;
    // All requests begin on the client's thread.
    client_.get(keys_.front(), [this](std::error_code, const std::optional<dht::Entry>&) { send_batch(); });
    done.wait();
    if (has_failed_) throw std::runtime_error("a get has failed");
  }

 private:
  void send_batch() {
    if (sent_ >= end_) return done_->signal();
    missing_ = kInFlight;
    for (std::size_t i = 0; i < kInFlight; ++i) {
      client_.get(nth_key(keys_, sent_++), [this](std::error_code, const std::optional<dht::Entry>& entry) {
        has_failed_ = has_failed_ || !entry;
        if (--missing_ == 0) send_batch();
      });
    }
  }

  const Keys& keys_;
  std::size_t sent_ = 0;
  std::size_t end_ = 0;
  std::size_t missing_ = 0;
  bool has_failed_ = false;
  dht::WaitableEvent* done_ = nullptr;
  dht::Client client_;
};

class HiredisLoad {
 public:
  HiredisLoad(int port, const Keys& keys) : keys_(keys), by_slot_(dht::kHashSlots) {
    redisAppendCommand(connection_to(port), "CLUSTER SLOTS");
    const Reply slots = next_reply(connection_to(port));
    for (const redisReply* range : std::span(slots->element, slots->elements)) {
      redisContext* const primary = connection_to(static_cast<int>(range->element[2]->element[1]->integer));
      std::fill(by_slot_.begin() + range->element[0]->integer, by_slot_.begin() + range->element[1]->integer + 1,
                primary);
    }
  }

  void run(std::size_t gets) {
    std::vector<redisContext*> batch(kInFlight);
    for (std::size_t sent = 0; sent < gets;) {
      for (redisContext*& connection : batch) {
        const std::string& key = nth_key(keys_, sent++);
        connection = by_slot_[dht::hash_slot(key)];
        redisAppendCommand(connection, "GET %b", key.data(), key.size());
      }
      for (const auto& [port, connection] : connections_)
        redisBufferWrite(connection.get(), nullptr);
      for (redisContext* connection : batch) {
        if (next_reply(connection)->type != REDIS_REPLY_STRING) throw std::runtime_error("a GET has failed");
      }
    }
  }

 private:
  using Reply = std::unique_ptr<redisReply, decltype(&freeReplyObject)>;

  static Reply next_reply(redisContext* connection) {
    void* reply = nullptr;
    if (redisGetReply(connection, &reply) != REDIS_OK) throw std::runtime_error("the connection has failed");
    return {static_cast<redisReply*>(reply), freeReplyObject};
  }
  redisContext* connection_to(int port) {
    std::shared_ptr<redisContext>& connection = connections_[port];
    if (!connection) connection.reset(redisConnect("127.0.0.1", port), redisFree);
    return connection.get();
  }

  const Keys& keys_;
  std::map<int, std::shared_ptr<redisContext>> connections_;
  std::vector<redisContext*> by_slot_;
};

template <typename Load>
double cpu_us_per_get(Load load, std::size_t gets) {
  const std::clock_t start = std::clock();
  load.run(gets);
  return static_cast<double>(std::clock() - start) * 1e6 / CLOCKS_PER_SEC / static_cast<double>(gets);
}

double median_first_answer_us(const std::string& server, std::size_t times) {
  std::vector<double> all_us;
  for (std::size_t i = 0; i < times; ++i) {
    const auto start = std::chrono::steady_clock::now();
    dht::Client client{{.servers = server}};
    client.get(std::to_string(i));
    all_us.push_back(std::chrono::duration<double, std::micro>(std::chrono::steady_clock::now() - start).count());
  }
  std::ranges::sort(all_us);
  return all_us.at(times / 2);
}

}  // namespace

int main(int argc, char** argv) try {
  const std::vector<std::string> arguments(argv + 1, argv + argc);
  if (arguments.size() != 4)
    throw std::invalid_argument("usage: bench_client client|hiredis|first|remote|embedded COUNT KEYS PORT");
  const std::size_t count = std::stoul(arguments[1]);
  Keys keys(std::stoul(arguments[2]));
  for (std::size_t i = 0; i < keys.size(); ++i)
    keys[i] = fmt::format("key:{:012}", i);
  const std::string server = "127.0.0.1:" + arguments[3];
  if (arguments[0] == "client") std::cout << cpu_us_per_get(ClientLoad(server, keys), count) << '\n';
  if (arguments[0] == "hiredis") std::cout << cpu_us_per_get(HiredisLoad(std::stoi(arguments[3]), keys), count) << '\n';
  if (arguments[0] == "first") std::cout << median_first_answer_us(server, count) << '\n';
  if (arguments[0] == "remote") {
    dht::Client client{{.servers = server}};
    table_calls::take_turns(client, count, keys);
  }
  if (arguments[0] == "embedded") {
    dht::Node node{{.listen = "127.0.0.1:0"}};
    table_calls::take_turns(node, count, keys);
  }
} catch (const std::exception& error) {
  std::cerr << error.what() << '\n';
  return 1;
}
