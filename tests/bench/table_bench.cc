// Measures the operations of a table in a process that has the nodes and their clients: processor time for each
// operation, increments that meet on one key, entries that end while clients work, and a listing.
//
//   bench_table [--brief] [PART...]     parts: operations copies shared expiry listing; default: all
//
// Each figure is the median of several rounds. The rounds of the operations alternate, so that a change of the
// machine's speed meets all of them.
#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <cstdlib>
#include <functional>
#include <map>
#include <memory>
#include <semaphore>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include <fmt/format.h>
#include <sys/resource.h>

#include <dht/node.h>
#include <dht/waitable_event.h>

namespace {

using Clock = std::chrono::steady_clock;
using namespace std::chrono_literals;
using Done = dht::Function<void(std::error_code)>;
/// Begins operation number `i`.
using Begin = std::function<void(dht::Table&, std::uint64_t i, Done done)>;

constexpr std::uint64_t kKeys = 1'000'000;
constexpr std::uint64_t kUnderWay = 64;

double cpu_seconds() {
  rusage usage{};
  getrusage(RUSAGE_SELF, &usage);
  const auto seconds = [](const timeval& time) {
    return static_cast<double>(time.tv_sec) + 1e-6 * static_cast<double>(time.tv_usec);
  };
  return seconds(usage.ru_utime) + seconds(usage.ru_stime);
}

double seconds_since(Clock::time_point start) { return std::chrono::duration<double>(Clock::now() - start).count(); }

double median(std::vector<double> figures) {
  std::sort(figures.begin(), figures.end());
  return figures[figures.size() / 2];
}

std::string key_of(std::uint64_t i) { return fmt::format("key{:08}", i); }

/// Carries out `count` operations, of which `kUnderWay` are always under way.
class Load {
 public:
  Load(dht::Table& table, std::uint64_t count, const Begin& begin) : table_(table), count_(count), begin_(begin) {}

  void run() {
    for (std::uint64_t i = 0; i < kUnderWay; ++i)
      next();
    for (std::uint64_t i = 0; i < kUnderWay; ++i)
      ended_.acquire();
  }

 private:
  void next() {
    const std::uint64_t i = begun_++;
    if (i >= count_) return ended_.release();
    begin_(table_, i, [this](std::error_code error) {
      if (error) {
        fmt::print("an operation failed: {}\n", error.message());
        std::exit(1);
      }
      next();
    });
  }

  dht::Table& table_;
  const std::uint64_t count_;
  const Begin& begin_;
  std::atomic<std::uint64_t> begun_ = 0;
  std::counting_semaphore<> ended_{0};
};

void put(dht::Table& table, std::uint64_t i, Done done) {
  table.put(key_of(i % kKeys), "1",
            [done = std::move(done)](std::error_code error, dht::WriteResult) mutable { done(error); });
}

void get(dht::Table& table, std::uint64_t i, Done done) {
  table.get(key_of(i * 7919 % kKeys),
            [done = std::move(done)](std::error_code error, std::optional<dht::Entry>) mutable { done(error); });
}

void add(dht::Table& table, std::string_view key, Done done) {
  table.increment(key, 1, {}, [done = std::move(done)](std::error_code error, std::int64_t) mutable { done(error); });
}

struct Cluster {
  explicit Cluster(std::size_t size, std::uint32_t replicas) {
    for (std::size_t i = 0; i < size; ++i) {
      nodes.push_back(std::make_unique<dht::Node>(
          dht::NodeOptions{.name = fmt::format("n{}", i), .listen = "localhost:0", .replicas = replicas}));
      if (i > 0) nodes[i]->join(to_string(nodes[0]->address()));
    }
  }
  dht::Node& operator[](std::size_t i) { return *nodes[i]; }

  std::vector<std::unique_ptr<dht::Node>> nodes{};
};

/// Prints the processor time that each kind of operation takes.
void measure_operations(dht::Table& table, std::uint64_t count, int rounds) {
  const std::vector<std::pair<std::string, Begin>> kinds = {
      {"put", put},
      {"get", get},
      {"increment, many keys",
       [](dht::Table& on, std::uint64_t i, Done done) { add(on, key_of(i % kKeys), std::move(done)); }},
      {"increment, one key", [](dht::Table& on, std::uint64_t, Done done) { add(on, "counter", std::move(done)); }},
  };
  Load(table, std::min(count, kKeys), put).run();
  std::map<std::string, std::vector<double>> figures;
  for (int round = 0; round < rounds; ++round) {
    for (const auto& [name, begin] : kinds) {
      const double before = cpu_seconds();
      Load(table, count, begin).run();
      figures[name].push_back(1e6 * (cpu_seconds() - before) / static_cast<double>(count));
    }
  }
  const double of_put = median(figures["put"]);
  for (const auto& kind : kinds) {
    const double taken = median(figures[kind.first]);
    fmt::print("  {:22} {:6.2f} us of processor time, {:.2f} of a put\n", kind.first, taken, taken / of_put);
  }
}

/// Prints how many increments of one key succeed in a second, from 16 threads through three nodes.
void measure_shared_key(std::uint64_t count) {
  constexpr std::uint64_t kThreads = 16;
  Cluster cluster(3, 2);
  const Begin begin = [](dht::Table& table, std::uint64_t, Done done) { add(table, "counter", std::move(done)); };
  const auto start = Clock::now();
  std::vector<std::thread> threads;
  for (std::uint64_t i = 0; i < kThreads; ++i)
    threads.emplace_back([&, i] { Load(cluster[i % 3], count / kThreads, begin).run(); });
  for (std::thread& thread : threads)
    thread.join();
  const double seconds = seconds_since(start);
  const std::uint64_t total = count / kThreads * kThreads;
  const dht::Value sum = cluster[0].get("counter")->value;
  if (sum != std::to_string(total)) {
    fmt::print("the counter has the value {} after {} increments\n", sum.view(), total);
    std::exit(1);
  }
  fmt::print("  {:.0f} increments/s\n", static_cast<double>(total) / seconds);
}

/// Reads and writes `per_second` times a second for `time`, and returns the 99th percentile of the time that this
/// takes.
double percentile_us(dht::Table& table, double per_second, Clock::duration time) {
  const auto start = Clock::now();
  std::vector<double> taken;
  for (std::uint64_t i = 0; Clock::now() - start < time; ++i) {
    const auto due = start + std::chrono::duration_cast<Clock::duration>(
                                 std::chrono::duration<double>(static_cast<double>(i) / per_second));
    std::this_thread::sleep_until(due);
    if (i % 2 == 0) {
      table.get("steady" + std::to_string(i % 1000));
    } else {
      table.put("steady" + std::to_string(i % 1000), "value");
    }
    taken.push_back(1e6 * seconds_since(due));
  }
  std::sort(taken.begin(), taken.end());
  return taken[taken.size() * 99 / 100];
}

/// Prints how long entries outlive their ends, and what a client notices of it.
void measure_expiry(std::uint64_t count) {
  dht::Node node{{.listen = "localhost:0", .replicas = 1}};
  constexpr double kPerSecond = 5000;
  const double quiet_us = percentile_us(node, kPerSecond, 3s);
  const std::uint64_t without_end = node.status().statistics.entries;
  const auto start = Clock::now();
  constexpr std::uint64_t kSpanMs = 10'000;
  std::vector<std::uint32_t> ended_by_ms(60'000);  // the number of entries that end in each millisecond
  const auto ttl_of = [&](std::uint64_t i) { return std::chrono::milliseconds(10'000 + i * 7919 % kSpanMs); };
  Load(node, count, [&](dht::Table& table, std::uint64_t i, Done done) {
    const auto end = std::chrono::duration_cast<std::chrono::milliseconds>(Clock::now() - start) + ttl_of(i);
    std::atomic_ref(ended_by_ms[static_cast<std::size_t>(end.count())]).fetch_add(1);
    table.put(key_of(i), "1", {.ttl = ttl_of(i)},
              [done = std::move(done)](std::error_code error, dht::WriteResult) mutable { done(error); });
  }).run();
  std::this_thread::sleep_until(start + 10s);
  std::atomic<bool> is_over = false;
  double busy_us = 0;
  std::thread client([&] { busy_us = percentile_us(node, kPerSecond, 8s); });
  std::uint64_t latest_ms = 0;
  while (!is_over) {
    const std::uint64_t kept = node.status().statistics.entries - without_end;
    const auto now_ms = std::chrono::duration_cast<std::chrono::milliseconds>(Clock::now() - start).count();
    // Of the entries, those with the latest ends are kept. The first of them that is over is the oldest.
    std::uint64_t later = 0;
    std::size_t ms = ended_by_ms.size();
    while (ms > 0 && later < kept)
      later += ended_by_ms[--ms];
    if (later > 0 && static_cast<std::int64_t>(ms) < now_ms)
      latest_ms = std::max(latest_ms, static_cast<std::uint64_t>(now_ms) - ms);
    is_over = kept == 0;
    std::this_thread::sleep_for(20ms);
  }
  client.join();
  fmt::print("  gone at most {} ms after their end; p99 of a client {:.0f} us, without ends {:.0f} us\n", latest_ms,
             busy_us, quiet_us);
}

void measure_listing(std::uint64_t count) {
  Cluster cluster(1, 1);
  Load(cluster[0], count, put).run();
  const auto start = Clock::now();
  std::uint64_t listed = 0;
  for (const dht::ListedEntry& entry : cluster[0].entries({}, false))
    listed += entry.key.empty() ? 0 : 1;
  fmt::print("  {} keys in {:.2f} s\n", listed, seconds_since(start));
  if (listed != std::min(count, kKeys)) std::exit(1);
}

}  // namespace

int main(int argc, char** argv) {
  std::vector<std::string_view> parts(argv + 1, argv + argc);
  const bool is_brief = std::erase(parts, "--brief") > 0;
  const std::uint64_t count = is_brief ? 20'000 : kKeys;
  const int rounds = is_brief ? 1 : 7;
  const auto is_wanted = [&](std::string_view part) {
    const bool is_named = std::find(parts.begin(), parts.end(), part) != parts.end();
    if (parts.empty() || is_named) fmt::print("{}\n", part);
    return parts.empty() || is_named;
  };
  if (is_wanted("operations")) measure_operations(Cluster(1, 1)[0], count, rounds);
  if (is_wanted("copies")) {
    Cluster cluster(2, 2);
    measure_operations(cluster[0], count, rounds);
  }
  if (is_wanted("shared")) measure_shared_key(count);
  if (is_wanted("expiry")) measure_expiry(count);
  if (is_wanted("listing")) measure_listing(count);
}
