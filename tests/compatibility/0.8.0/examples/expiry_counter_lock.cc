// An entry that ends by itself, a counter, and a lock.
#include <chrono>
#include <iostream>
#include <optional>

#include <dht/lock.h>
#include <dht/node.h>

int main() {
  using namespace std::chrono_literals;
  dht::Node node{{.listen = "localhost:0"}};

  // A session that ends after half an hour.
  node.put("session:7", "anna", {.ttl = 30min});

  // A limit of 100 requests a minute. The first request makes the counter, which ends a minute later.
  const bool is_allowed = node.increment("requests:anna", 1, {.ttl = 1min}) <= 100;

  // A lock that is renewed until the end of this scope. It is empty if somebody else has the lock.
  const std::optional<dht::Lock> lock = dht::Lock::try_acquire(node, "lock:report");

  std::cout << (is_allowed ? "allowed" : "too many requests") << (lock ? ", locked\n" : ", the lock is taken\n");
}
