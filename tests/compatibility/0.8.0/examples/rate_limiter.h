// RateLimiter: allows each client a number of requests in a period of time, counted over all servers of a site.
//
// Errors of the table are thrown, as std::system_error. The caller decides whether it then serves the request.
//
// Thread rule: as for dht::Table.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>

#include <dht/table.h>

class RateLimiter {
 public:
  RateLimiter(dht::Table& table, std::int64_t limit, std::chrono::milliseconds period)
      : table_(table), limit_(limit), period_(period) {}

  /// Counts a request of the client. Returns false if the client has used up its limit.
  bool allows(std::string_view client) {
    // The first request makes the counter, which ends after the period. Later requests do not change that end.
    return table_.increment("requests:" + std::string(client), 1, {.ttl = period_}) <= limit_;
  }

 private:
  dht::Table& table_;
  const std::int64_t limit_;
  const std::chrono::milliseconds period_;
};
