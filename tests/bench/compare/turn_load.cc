// turn_load: sends pipelines of requests as fast as the servers respond, and keeps its connections between turns.
//
//   turn_load ports=PORT,... keys=FILE request=BYTES [NAME=VALUE...]
//
//   keys=FILE           a line "INDEX KEY" for each key. INDEX picks the port; with -1, each port gets the key
//   request=BYTES       in HTTP or in Redis' protocol. A random key of 16 bytes replaces kPlaceholder
//   tenth=BYTES         replaces a tenth of the requests
//   trailer=BYTES       a command after each pipeline, such as WAIT, which does not count as a request
//   connections=64      in total
//   depth=1             requests in a pipeline
//
// Each line of input has the seconds of a turn; with 0, the turn uses every key. The output is the turn's requests and
// seconds. An error or a missing value ends the program.
#include <array>
#include <charconv>
#include <chrono>
#include <fstream>
#include <iostream>
#include <map>
#include <random>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

#include <sys/epoll.h>
#include <sys/socket.h>

#include "mixed_load/options.h"
#include "mixed_load/sockets.h"

namespace {

using mixed_load::checked;
using Key = std::array<char, 16>;
constexpr std::string_view kPlaceholder = "################";
constexpr int kPatienceMs = 20'000;

std::size_t number_at(std::string_view text, std::size_t at) {
  std::size_t number = 0;
  std::from_chars(text.data() + at, text.data() + text.size(), number);
  return number;
}

/// The size of the first response, or zero if it is incomplete.
std::size_t response_size(std::string_view input) {
  const bool is_http = input.starts_with('H');
  const std::string_view separator = is_http ? "\r\n\r\n" : "\r\n";
  const std::string_view head = input.substr(0, input.find(separator));
  if (head.size() == input.size()) return 0;
  if (is_http ? !head.starts_with("HTTP/1.1 2") : head.find_first_of("+:$") != 0 || head == "$-1")
    throw std::runtime_error("a request has failed: " + std::string(input.substr(0, 500)));
  constexpr std::string_view kLength = "Content-Length: ";
  std::size_t size = head.size() + separator.size();
  if (head.starts_with('$')) size += number_at(head, 1) + separator.size();
  if (const std::size_t at = head.find(kLength); at != std::string_view::npos)
    size += number_at(head, at + kLength.size());
  return size <= input.size() ? size : 0;
}

class TurnLoad {
 public:
  explicit TurnLoad(const mixed_load::Options& options)
      : request_(options.text("request", "")),
        tenth_(options.text("tenth", request_)),
        trailer_(options.text("trailer", "")),
        depth_(static_cast<std::size_t>(options.number("depth", 1))),
        connections_(static_cast<std::size_t>(options.number("connections", 64))) {
    std::ifstream file(options.text("keys", ""));
    int index = 0;
    for (std::string key; file >> index >> key;)
      key.copy(shards_[index].keys.emplace_back().data(), sizeof(Key));
    const auto ports = options.ports();
    for (std::size_t i = 0; i < connections_.size(); ++i) {
      const auto shard = shards_.find(shards_.contains(-1) ? -1 : static_cast<int>(i % ports.size()));
      if (shard == shards_.end()) throw std::runtime_error("keys=FILE must have keys for each port");
      connections_[i].shard = &shard->second;
      connections_[i].handle = mixed_load::connect_to(ports[i % ports.size()]);
      epoll_event wanted{.events = EPOLLIN, .data = {.ptr = &connections_[i]}};
      checked(epoll_ctl(epoll_, EPOLL_CTL_ADD, connections_[i].handle, &wanted), "epoll_ctl");
    }
  }

  void run(double seconds) {
    const auto begin = std::chrono::steady_clock::now();
    const auto elapsed = [&] {
      return std::chrono::duration<double>(std::chrono::steady_clock::now() - begin).count();
    };
    const bool in_order = seconds == 0;
    std::size_t requests = 0;
    for (Connection& connection : connections_)
      send_pipeline(connection, in_order);
    std::array<epoll_event, 64> ready{};
    for (std::size_t busy = connections_.size(); busy > 0;) {
      const int count = checked(epoll_wait(epoll_, ready.data(), ready.size(), kPatienceMs), "epoll_wait");
      if (count == 0) throw std::runtime_error("the servers do not respond");
      for (std::size_t i = 0; i < static_cast<std::size_t>(count); ++i) {
        Connection& connection = *static_cast<Connection*>(ready[i].data.ptr);
        receive(connection);
        if (connection.awaited > 0) continue;
        requests += depth_;
        if (in_order ? connection.shard->used < connection.shard->keys.size() : elapsed() < seconds) {
          send_pipeline(connection, in_order);
        } else {
          --busy;
        }
      }
    }
    std::cout << requests << ' ' << elapsed() << std::endl;
  }

 private:
  struct Shard {
    std::vector<Key> keys;
    std::size_t used = 0;
  };
  struct Connection {
    int handle = -1;
    Shard* shard = nullptr;
    std::size_t awaited = 0;
    std::string input;
  };

  void send_pipeline(Connection& connection, bool in_order) {
    Shard& shard = *connection.shard;
    output_.clear();
    for (std::size_t i = 0; i < depth_; ++i) {
      const std::size_t begin = output_.size();
      const Key& key = shard.keys[(in_order ? shard.used++ : random_()) % shard.keys.size()];
      output_ += random_() % 10 == 0 ? tenth_ : request_;
      output_.replace(output_.find(kPlaceholder, begin), key.size(), key.data(), key.size());
    }
    output_ += trailer_;
    connection.awaited = depth_ + (trailer_.empty() ? 0 : 1);
    if (send(connection.handle, output_.data(), output_.size(), MSG_NOSIGNAL) != std::ssize(output_))
      throw std::runtime_error("a request could not be sent");
  }

  void receive(Connection& connection) {
    const ssize_t received = recv(connection.handle, buffer_.data(), buffer_.size(), 0);
    if (received <= 0) throw std::runtime_error("a server has closed a connection");
    std::string_view rest = connection.input.append(buffer_.data(), static_cast<std::size_t>(received));
    for (std::size_t size = response_size(rest); size > 0; size = response_size(rest)) {
      rest.remove_prefix(size);
      --connection.awaited;
    }
    connection.input.erase(0, connection.input.size() - rest.size());
  }

  const std::string request_;
  const std::string tenth_;
  const std::string trailer_;
  const std::size_t depth_;
  const int epoll_ = checked(epoll_create1(0), "epoll_create1");
  std::map<int, Shard> shards_;
  std::vector<Connection> connections_;
  std::mt19937_64 random_{std::random_device{}()};
  std::string output_;
  std::array<char, 65536> buffer_{};
};

}  // namespace

int main(int argc, char** argv) try {
  TurnLoad load{mixed_load::Options(argc, argv)};
  for (double seconds = 0; std::cin >> seconds;)
    load.run(seconds);
} catch (const std::exception& error) {
  std::cerr << "turn_load: " << error.what() << '\n';
  return 1;
}
