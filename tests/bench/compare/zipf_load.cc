// zipf_load: reads and writes zipfian keys over TLS. Each connection has a thread, and one request in flight.
//
//   zipf_load ports=PORT,... protocol=http|redis|grpc token=TOKEN keys=N value_bytes=N [connections=48]
//
// Each line of input has the seconds of a turn and its share of reads. With 0 seconds, the turn writes each key once.
// The output is the turn's requests, its seconds, and the p99 in milliseconds. An error or a missing value ends the
// program.
#include <algorithm>
#include <atomic>
#include <chrono>
#include <cmath>
#include <future>
#include <iostream>
#include <memory>
#include <random>
#include <string>
#include <vector>

#include <fmt/format.h>

#include "../../integration/support/deadline.h"
#include "mixed_load/options.h"
#include "mixed_load/sockets.h"
#include "tls_clients.h"

namespace {

using Clock = std::chrono::steady_clock;
using dht::integration::seconds_since;

class ZipfLoad {
 public:
  explicit ZipfLoad(const mixed_load::Options& options)
      : value_bytes_(static_cast<std::size_t>(options.number("value_bytes", 100))),
        cumulative_weights_(static_cast<std::size_t>(options.number("keys", 1))),
        clients_(static_cast<std::size_t>(options.number("connections", 48))) {
    constexpr double kYcsbSkew = 0.99;
    double sum = 0;
    for (std::size_t rank = 0; rank < cumulative_weights_.size(); ++rank)
      cumulative_weights_[rank] = sum += std::pow(static_cast<double>(rank + 1), -kYcsbSkew);
    std::ranges::generate(noise_, [random = std::mt19937()]() mutable { return static_cast<char>(random()); });
    const auto ports = options.ports();
    for (std::size_t i = 0; i < clients_.size(); ++i) {
      clients_[i] = tls_clients::open(options.text("protocol", ""), mixed_load::connect_to(ports[i % ports.size()]),
                                      options.text("token", ""));
    }
  }

  void run(double seconds, double read_share) {
    const auto begin = Clock::now();
    std::vector<std::future<std::vector<double>>> threads;
    threads.reserve(clients_.size());
    for (const auto& client : clients_)
      threads.push_back(std::async(std::launch::async, [&] { return drive(*client, begin, seconds, read_share); }));
    std::vector<double> times_s;
    for (auto& thread : threads)
      std::ranges::copy(thread.get(), std::back_inserter(times_s));
    // The last responses do not prolong the turn: without further writes, Valkey's WAITAOF can take a second.
    const double elapsed = seconds == 0 ? seconds_since(begin) : seconds;
    std::ranges::sort(times_s);
    std::cout << times_s.size() << ' ' << elapsed << ' ' << 1000 * times_s.at(times_s.size() * 99 / 100) << std::endl;
  }

 private:
  /// Returns the seconds of each request.
  std::vector<double> drive(tls_clients::Client& client, Clock::time_point begin, double seconds, double read_share) {
    std::mt19937_64 random{std::random_device{}()};
    std::uniform_real_distribution<double> share;
    std::vector<double> times_s;
    do {
      const auto drawn = std::ranges::lower_bound(cumulative_weights_, share(random) * cumulative_weights_.back());
      const auto rank = seconds == 0 ? filled_++ : static_cast<std::size_t>(drawn - cumulative_weights_.begin());
      if (rank >= cumulative_weights_.size()) break;
      // The odd factor scatters the frequent keys in an ordered store.
      const std::string key = fmt::format("{:016x}", rank * 0x9E3779B97F4A7C15U);
      const auto sent = Clock::now();
      if (share(random) >= read_share) {
        client.put(key, std::string_view(noise_).substr(random() % (noise_.size() - value_bytes_), value_bytes_));
      } else if (client.get(key) < value_bytes_) {
        throw std::runtime_error("the value of " + key + " is missing");
      }
      times_s.push_back(seconds_since(sent));
    } while (seconds == 0 || seconds_since(begin) < seconds);
    return times_s;
  }

  const std::size_t value_bytes_;
  std::vector<double> cumulative_weights_;
  std::string noise_ = std::string(std::size_t{16} << 20U, '\0');  ///< so that values do not compress
  std::vector<std::unique_ptr<tls_clients::Client>> clients_;
  std::atomic<std::size_t> filled_ = 0;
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
