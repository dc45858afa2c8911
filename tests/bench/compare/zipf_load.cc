// zipf_load: reads and writes zipfian keys over TLS. Each connection has a thread, and one round in flight.
//
//   zipf_load ports=PORT,... protocol=http|redis|grpc token=TOKEN keys=N value_bytes=N [NAME=VALUE...]
//
//   connections=48      in total
//   way=single          a round is one request, a `pipeline`, or a `batch` of writes: MSET, or POST /batch
//   depth=1             requests in a round
//   replicas=0          a Redis pipeline or batch waits for so many. With Redis and an empty token, there is no TLS
//   skew=0.99           as in YCSB. With 0, all keys are equally likely
//   prefix=             of each key
//   pause_ms=0          after each round
//
// Each line of input has the seconds of a turn and its share of reads. With 0 seconds, the turn writes each key once.
// The output is the turn's requests, its seconds, and the p99 of its rounds in milliseconds. An error or a missing
// value ends the program.
#include <algorithm>
#include <atomic>
#include <chrono>
#include <cmath>
#include <cstdint>
#include <future>
#include <iostream>
#include <memory>
#include <random>
#include <span>
#include <stdexcept>
#include <string>
#include <thread>
#include <vector>

#include <fmt/format.h>

#include "../../integration/support/deadline.h"
#include "mixed_load/options.h"
#include "mixed_load/sockets.h"
#include "tls_clients.h"

namespace {

using Clock = std::chrono::steady_clock;
using dht::integration::seconds_since;
using tls_clients::Request;

enum class Way : std::uint8_t { single, pipeline, batch };

Way way_named(std::string_view name) {
  if (name == "single") return Way::single;
  if (name == "pipeline") return Way::pipeline;
  if (name == "batch") return Way::batch;
  throw std::runtime_error("way= must be single, pipeline or batch");
}

class ZipfLoad {
 public:
  explicit ZipfLoad(const mixed_load::Options& options)
      : value_bytes_(static_cast<std::size_t>(options.number("value_bytes", 100))),
        way_(way_named(options.text("way", "single"))),
        depth_(static_cast<std::size_t>(options.number("depth", 1))),
        prefix_(options.text("prefix", "")),
        pause_(options.number("pause_ms", 0)),
        cumulative_weights_(static_cast<std::size_t>(options.number("keys", 1))),
        clients_(static_cast<std::size_t>(options.number("connections", 48))) {
    const double skew = options.number("skew", 0.99);
    double sum = 0;
    for (std::size_t rank = 0; rank < cumulative_weights_.size(); ++rank)
      cumulative_weights_[rank] = sum += std::pow(static_cast<double>(rank + 1), -skew);
    std::ranges::generate(noise_, [random = std::mt19937()]() mutable { return static_cast<char>(random()); });
    if (way_ == Way::batch) std::ranges::transform(noise_, noise_.begin(), to_letter);
    const auto ports = options.ports();
    for (std::size_t i = 0; i < clients_.size(); ++i) {
      clients_[i] = tls_clients::open(options.text("protocol", ""), mixed_load::connect_to(ports[i % ports.size()]),
                                      options.text("token", ""), static_cast<int>(options.number("replicas", 0)));
    }
  }

  void run(double seconds, double read_share) {
    const auto begin = Clock::now();
    requests_ = 0;
    std::vector<std::future<std::vector<double>>> threads;
    threads.reserve(clients_.size());
    for (const auto& client : clients_)
      threads.push_back(std::async(std::launch::async, [&] { return drive(*client, begin, seconds, read_share); }));
    std::vector<double> times_s;
    for (auto& thread : threads)
      std::ranges::copy(thread.get(), std::back_inserter(times_s));
    // The last single responses do not prolong the turn: without further writes, Valkey's WAITAOF can take a second.
    const double elapsed = seconds == 0 || way_ != Way::single ? seconds_since(begin) : seconds;
    std::ranges::sort(times_s);
    std::cout << requests_ << ' ' << elapsed << ' ' << 1000 * times_s.at(times_s.size() * 99 / 100) << std::endl;
  }

 private:
  static char to_letter(char byte) { return static_cast<char>('a' + (static_cast<unsigned char>(byte) % 26)); }

  /// Returns the seconds of each round.
  std::vector<double> drive(tls_clients::Client& client, Clock::time_point begin, double seconds, double read_share) {
    std::mt19937_64 random{std::random_device{}()};
    std::vector<double> times_s;
    do {
      const std::vector<Request> round = draw_round(random, seconds == 0, read_share);
      if (round.empty()) break;
      const auto sent = Clock::now();
      exchange(client, round);
      times_s.push_back(seconds_since(sent));
      requests_ += round.size();
      std::this_thread::sleep_for(pause_);
    } while (seconds == 0 || seconds_since(begin) < seconds);
    return times_s;
  }

  /// The last rounds of a fill are short or empty.
  std::vector<Request> draw_round(std::mt19937_64& random, bool is_fill, double read_share) {
    std::uniform_real_distribution<double> share;
    std::vector<Request> round;
    while (round.size() < depth_) {
      const auto drawn = std::ranges::lower_bound(cumulative_weights_, share(random) * cumulative_weights_.back());
      const auto rank = is_fill ? filled_++ : static_cast<std::size_t>(drawn - cumulative_weights_.begin());
      if (rank >= cumulative_weights_.size()) break;
      // The odd factor scatters the frequent keys in an ordered store.
      Request& request = round.emplace_back(fmt::format("{}{:016x}", prefix_, rank * 0x9E3779B97F4A7C15U));
      if (share(random) >= read_share)
        request.value = std::string_view(noise_).substr(random() % (noise_.size() - value_bytes_), value_bytes_);
    }
    return round;
  }

  void exchange(tls_clients::Client& client, std::span<const Request> round) const {
    if (way_ == Way::pipeline) return client.pipeline(round);
    if (way_ == Way::batch) return client.batch(round);
    for (const auto& [key, value] : round) {
      if (value) {
        client.put(key, *value);
      } else if (client.get(key) < value_bytes_) {
        throw std::runtime_error("the value of " + key + " is missing");
      }
    }
  }

  const std::size_t value_bytes_;
  const Way way_;
  const std::size_t depth_;
  const std::string prefix_;
  const std::chrono::duration<double, std::milli> pause_;
  std::vector<double> cumulative_weights_;
  std::string noise_ = std::string(std::size_t{16} << 20U, '\0');  ///< so that values do not compress
  std::vector<std::unique_ptr<tls_clients::Client>> clients_;
  std::atomic<std::size_t> filled_ = 0;
  std::atomic<std::size_t> requests_ = 0;  ///< of the present turn
};

}  // namespace

int main(int argc, char** argv) try {
  ZipfLoad load{mixed_load::Options(argc, argv)};
  for (double seconds = 0, read_share = 0; std::cin >> seconds >> read_share;)
    load.run(seconds, read_share);
} catch (const std::exception& error) {
  std::cerr << "zipf_load: " << error.what() << '\n';
  return 1;
}
