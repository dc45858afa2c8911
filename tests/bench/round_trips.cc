// Listings, watches, exports and joins with the round trip of a real network. The real node code runs on virtual time,
// so the figures hold on any machine. Exits with 1 if one is above its limit.
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <system_error>

#include <fmt/format.h>

#include <dht/testing/cluster.h>
#include <dht/watch.h>

namespace {

using namespace std::chrono_literals;
using dht::testing::Cluster;

constexpr int kConfigKeys = 50;
constexpr int kLargeEntries = 50'000;
constexpr std::size_t kLargeValueBytes = 2000;

class Bench {
 public:
  bool is_within_limits() const noexcept { return is_within_limits_; }

  void run() {
    fill("config/", kConfigKeys, 1);
    measure_small_listings("alone");
    fill("session/", kLargeEntries, kLargeValueBytes);
    measure_small_listings("beside 100 MB, indexed");
    set_round_trip(30ms);
    measure("read 100 MB in 32 segments, as an export does", 10s, [this] { read_segments(); });
    set_round_trip(2ms);
    cluster_.run_for(5s);
    int number = 0;
    const auto read = [&] {
      cluster_.table(0).get(fmt::format("session/{}", ++number),
                            [](std::error_code, const std::optional<dht::Entry>&) {});
      cluster_.run_for(20ms);
    };
    while (number < 100)
      read();
    measure("join that moves 50 MB, beside 50 reads a second", 300ms, [&] {
      for (const auto joined = cluster_.join(cluster_.add_node(), 0); !joined.is_done();)
        read();
    });
  }

 private:
  void set_round_trip(std::chrono::microseconds time) {
    round_trip_ = time;
    cluster_.network().set_latency(time * 475 / 1000, time * 525 / 1000);
  }

  void fill(std::string_view prefix, int count, std::size_t value_bytes) {
    set_round_trip(100us);
    int open = 0;
    for (int i = 0; i < count; ++i) {
      ++open;
      cluster_.table(0).put(fmt::format("{}{}", prefix, i), std::string(value_bytes, 'v'),
                            [&open](std::error_code, dht::WriteResult) { --open; });
      if (open > 2000 || i + 1 == count) cluster_.run_until([&open] { return open == 0; });
    }
    entries_ += static_cast<std::uint64_t>(count);
  }

  void measure(std::string_view what, dht::Duration limit, const auto& task) {
    const dht::Instant begin = cluster_.timeline().now();
    task();
    const dht::Duration took = cluster_.timeline().now() - begin;
    is_within_limits_ &= took <= limit;
    fmt::print("{:>2} ms  {:<52} {:>8.3f} s{}\n", round_trip_ / 1ms, what, std::chrono::duration<double>(took).count(),
               took <= limit ? "" : "  ABOVE THE LIMIT");
  }

  void expect(std::uint64_t found, std::uint64_t wanted) {
    is_within_limits_ &= found == wanted;
    if (found != wanted) fmt::print("found {} entries, and not {}\n", found, wanted);
  }

  std::uint64_t list(const dht::ListOptions& options) {
    std::uint64_t count = 0;
    dht::TablePage page;
    do {
      page = cluster_.table(0).list(page.next, options);
      count += page.count + page.entries.size();
    } while (page.next != 0);
    return count;
  }

  void measure_small_listings(std::string_view where) {
    for (const std::chrono::milliseconds time : {1ms, 2ms, 30ms}) {
      cluster_.run_for(15s);  // the polls of the last watch end
      set_round_trip(time);
      const dht::Duration limit = time == 30ms ? 1s : 30 * time;
      measure(fmt::format("list 50 keys, {}", where), limit,
              [this] { expect(list({.prefix = "config/"}), kConfigKeys); });
      measure(fmt::format("count all keys, {}", where), limit,
              [this] { expect(list({.only_counts = true}), entries_); });
      measure(fmt::format("watch 50 keys, {}", where), limit, [this] {
        dht::Watch watch{cluster_.table(0), {.prefix = "config/"}};
        std::uint64_t count = 0;
        for (dht::WatchEvent event; (event = watch.next()).kind != dht::WatchEvent::Kind::synced;)
          count += event.kind == dht::WatchEvent::Kind::put ? 1 : 0;
        expect(count, kConfigKeys);
      });
    }
  }

  void read_segments() {
    std::uint64_t count = 0;
    for (std::uint32_t segment = 0; segment < kSegments; ++segment)
      read_segment(segment, 0, count);
    cluster_.run_until([this] { return open_segments_ == 0; }, 10min);
    expect(count, entries_);
  }

  void read_segment(std::uint32_t segment, dht::TableCursor from, std::uint64_t& count) {
    ++open_segments_;
    cluster_.table(0).list(from, {.segment = segment, .segments = kSegments},
                           [this, segment, &count](std::error_code, const dht::TablePage& page) {
                             count += page.entries.size();
                             if (page.next != 0) read_segment(segment, page.next, count);
                             --open_segments_;
                           });
  }

  static constexpr std::uint32_t kSegments = 32;

  Cluster cluster_{{.nodes = 3, .node = {.partitions = 1024, .index_prefixes = {"config/"}}}};
  std::chrono::microseconds round_trip_{0};
  std::uint64_t entries_ = 0;
  int open_segments_ = 0;
  bool is_within_limits_ = true;
};

}  // namespace

int main() {
  Bench bench;
  bench.run();
  return bench.is_within_limits() ? 0 : 1;
}
