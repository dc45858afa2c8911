// exchange: sends one operation over HTTP and records it in the form that the linearizability checker reads.
//
// Thread rule: one thread at a time, each with connections of its own.
#pragma once

#include <string>
#include <string_view>

#include <dht/scheduler.h>
#include <dht/testing/history.h>

#include "support/http_client.h"

namespace dht::integration {

/// Time since the storm began.
struct StormClock {
  SteadyClock::time_point start;
  Instant now() const { return {SteadyClock::now() - start}; }
};

struct Exchange {
  std::string_view outcome;  ///< "done", "412", "503", "504", "timed out", "broken" or "unlawful"
  std::string trouble = {};  ///< what is wrong with the answer; empty if the server may give it

  bool has_lost_connection() const { return outcome == "timed out" || outcome == "broken"; }
};

/// Sends `operation` (its kind, value, ttl and precondition) for this key, and fills in its other fields except `by`. A
/// read that fails for any reason is recorded as "not applied", since it tells nothing.
Exchange exchange(HttpClient& http, std::string_view key, const StormClock& clock, testing::Operation& operation);

/// Adds 1 to a counter, and records this in `operation` as a put of the returned sum.
Exchange exchange_increment(HttpClient& http, std::string_view key, const StormClock& clock,
                            testing::Operation& operation);

/// Records the answer to a GET in `operation`. Returns what is wrong with the answer; empty if nothing is.
std::string take_answer_to_get(const Response& response, testing::Operation& operation);

/// The number in a header `ETag: "<version>"`; zero if there is none.
Version version_of(const Response& response);

}  // namespace dht::integration
