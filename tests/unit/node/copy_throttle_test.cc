#include "node/join/copy_throttle.h"

#include <chrono>
#include <memory>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include <dht/testing/manual_scheduler.h>

namespace dht::node {
namespace {

using std::chrono::microseconds;

/// A scheduler on which work takes time: whatever a test adds to `worked` counts as time that has passed.
class BusyScheduler final : public Scheduler {
 public:
  Instant now() const override { return behind.now() + worked; }
  std::uint64_t wall_ms() const override { return behind.wall_ms(); }
  void post(Function<void()> task) override { behind.post(std::move(task)); }
  [[nodiscard]] std::unique_ptr<Timer> call_later(Duration delay, Function<void()> task) override {
    pauses.push_back(delay);
    return behind.call_later(delay, std::move(task));
  }
  std::uint64_t random() override { return behind.random(); }

  testing::ManualScheduler behind;
  Duration worked{0};
  std::vector<Duration> pauses;
};

/// Copies with `waiting` chunks to send. The pacer calls `on_chunk` for each of them.
struct Copies {
  explicit Copies(Scheduler& strand, std::uint64_t bytes_per_s = 0, std::uint64_t total_bytes = 0)
      : pacer(
            strand, [this] { return give(); }, bytes_per_s, total_bytes) {}

  std::optional<CopyThrottle::Chunk> give() {
    ++asked;
    if (waiting == 0) return std::nullopt;
    --waiting;
    if (on_chunk) on_chunk();
    return pace;
  }

  CopyThrottle::Chunk pace;
  int waiting = 0;
  int asked = 0;
  Function<void()> on_chunk;
  CopyThrottle pacer;
};

}  // namespace

TEST_CASE("each chunk is followed by a pause of twice the time that it took") {
  BusyScheduler strand;
  Copies copies(strand);
  copies.waiting = 3;
  copies.on_chunk = [&] { strand.worked += microseconds(100 * (3 - copies.waiting)); };
  copies.pacer.wake();
  CHECK(copies.waiting == 3);  // wake() itself gives no chunk
  strand.behind.run_for(std::chrono::seconds(1));
  CHECK(copies.waiting == 0);
  CHECK(strand.pauses == std::vector<Duration>{microseconds(200), microseconds(400), microseconds(600)});
}

TEST_CASE("quiet copies pause longer, but an interrupted chunk does not stop them for long") {
  const auto pause_after = [](Duration work, CopyThrottle::Chunk pace) {
    BusyScheduler strand;
    Copies copies(strand);
    copies.waiting = 1;
    copies.pace = pace;
    copies.on_chunk = [&] { strand.worked += work; };
    copies.pacer.wake();
    strand.behind.run_for(std::chrono::seconds(1));
    return strand.pauses.at(0);
  };
  CHECK(pause_after(microseconds(100), {.load = 1}) == microseconds(4'000));
  CHECK(pause_after(microseconds(100), {.load = 1, .is_first = true}) == microseconds(12'000));
  CHECK(pause_after(microseconds(30'000), {.load = 1}) == microseconds(100'000));
  CHECK(pause_after(microseconds(100), {.load = 0.5}) == microseconds(2'100));
  CHECK(pause_after(microseconds(100), {.load = 0, .is_first = true}) == microseconds(200));
}

TEST_CASE("a few hundred requests a second are no load, and some thousands are full load") {
  CHECK(load_at(0) == 0);
  CHECK(load_at(200) == 0);
  CHECK(load_at(1375) == 0.5);
  CHECK(load_at(2500) == 1);
  CHECK(load_at(1'000'000) == 1);
}

TEST_CASE("a given rate holds whatever the load is") {
  for (const double load : {0.0, 1.0}) {
    BusyScheduler strand;
    Copies copies(strand, 1'000'000);
    copies.waiting = 10'000;
    copies.pace = {.load = load, .is_first = true};
    copies.on_chunk = [&] { copies.pace.total_bytes += 1000; };
    copies.pacer.wake();
    strand.behind.run_for(std::chrono::seconds(5));
    CHECK(copies.pace.total_bytes >= 5'000'000);
    CHECK(copies.pace.total_bytes < 5'100'000);
  }
}

TEST_CASE("the bytes that a server has copied before its node restarted cause no pause") {
  constexpr std::uint64_t kEarlierBytes = 14'000'000'000;
  BusyScheduler strand;
  Copies copies(strand, 1'000'000, kEarlierBytes);
  copies.waiting = 100;
  copies.pace.total_bytes = kEarlierBytes;
  copies.on_chunk = [&] { copies.pace.total_bytes += 1000; };
  copies.pacer.wake();
  strand.behind.run_for(std::chrono::seconds(1));
  CHECK(copies.waiting == 0);
}

TEST_CASE("the pacer runs only while copies wait, and serves a new request at once") {
  BusyScheduler strand;
  Copies copies(strand);
  strand.behind.run_for(std::chrono::seconds(1));
  CHECK(copies.asked == 0);
  for (int round = 0; round < 2; ++round) {
    copies.waiting = 1;
    copies.pacer.wake();
    copies.pacer.wake();
    strand.behind.run_for(std::chrono::seconds(1));
    CHECK(copies.waiting == 0);
    const int asked = copies.asked;
    strand.behind.run_for(std::chrono::seconds(1));
    CHECK(copies.asked == asked);
  }
}

TEST_CASE("a copy that asks while the last chunk is being given gets its turn") {
  BusyScheduler strand;
  Copies copies(strand);
  copies.waiting = 1;
  copies.on_chunk = [&, again = true]() mutable {
    if (!std::exchange(again, false)) return;
    copies.waiting = 1;
    copies.pacer.wake();
  };
  copies.pacer.wake();
  strand.behind.run_for(std::chrono::seconds(1));
  CHECK(copies.waiting == 0);
  CHECK(strand.pauses.size() == 2);
}

}  // namespace dht::node
