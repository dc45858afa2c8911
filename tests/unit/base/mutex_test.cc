#include "base/mutex.h"

#include <array>
#include <thread>

#include <doctest/doctest.h>

TEST_CASE("Mutex: one thread holds it at a time, and every waiting thread is woken") {
  dht::base::Mutex mutex;
  int count = 0;
  std::array<std::thread, 4> threads;
  for (std::thread& thread : threads) {
    thread = std::thread([&] {
      for (int i = 0; i < 20'000; ++i) {
        const dht::base::Lock lock(mutex);
        const int before = count;
        if (i % 500 == 0) std::this_thread::yield();
        count = before + 1;
      }
    });
  }
  for (std::thread& thread : threads)
    thread.join();
  CHECK(count == 80'000);
}

TEST_CASE("Mutex: try_lock fails while another thread holds it") {
  dht::base::PlainMutex mutex;
  REQUIRE(mutex.try_lock());
  std::thread([&mutex] { CHECK_FALSE(mutex.try_lock()); }).join();
  mutex.unlock();
}
