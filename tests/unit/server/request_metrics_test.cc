// RequestMeter: counts, durations, and the log of slow requests.
#include <doctest/doctest.h>

#include "support/server_double.h"

namespace dhtd::testing {
namespace {

TEST_CASE("a request is counted by its result, and timed from its first step to its last") {
  using enum metrics::RequestResult;
  HeldDouble server({{.max_value_bytes = 100}});
  metrics::RequestMeter& meter = server.wire.meter();
  server.wire.send(http_request("GET /kv/private") + http_request("GET /kv/k?wait=60", "", "If-None-Match: \"0\"\r\n") +
                   http_request("PUT /kv/secret", "v"));
  meter.end_step();
  server.shared.time = {std::chrono::milliseconds(1)};
  server.table.gets.at(0).handler({}, std::nullopt);
  server.wire.receive();
  meter.end_step();
  server.shared.time = {std::chrono::milliseconds(200)};
  server.table.answer(1, "v");
  server.table.writes.at(0).handler(dht::Errc::outcome_unknown, {});
  meter.end_step();

  const auto count = [&](HttpOperation operation, metrics::RequestResult result) {
    return meter.count(static_cast<std::size_t>(operation), result);
  };
  CHECK(count(HttpOperation::get, not_found) == 1);
  CHECK(count(HttpOperation::get, ok) == 0);
  CHECK(count(HttpOperation::put, outcome_unknown) == 1);
  CHECK(count(HttpOperation::wait, ok) == 1);
  static_assert(dht::DurationHistogram::kBoundsUs[4] == 1000);
  CHECK(meter.durations().count_in(4) == 1);
  CHECK(meter.durations().sum_us() == 201'000);
  CHECK(server.shared.log == "slow request: http put took 200.000 ms (queue 200.000) for a client at 10.0.0.7\n");
}

}  // namespace
}  // namespace dhtd::testing
