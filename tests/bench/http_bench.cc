// Benchmarks of dhtd's HTTP code without sockets: parser, session, router and handlers, from the bytes of requests to
// the bytes of answers. The table is a fake that always returns the same value, so that only HTTP is measured.
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>

#include <benchmark/benchmark.h>

#include <dht/error.h>
#include <dht/table.h>
#include <dht/testing/manual_scheduler.h>

#include "http/request_batch.h"
#include "http/session.h"
#include "routes/http_router.h"

namespace {

using namespace dhtd;

/// Returns the same entry for every key, and ignores writes.
class OneEntryTable final : public dht::Table {
 private:
  dht::OperationId do_get(std::string_view, const dht::ReadOptions&, dht::GetHandler handler) override {
    handler({}, dht::Entry{dht::Value(value_), 0x19'0000'0000'0001});
    return 1;
  }
  dht::OperationId do_write(const dht::WriteRequest&, const dht::WriteOptions&, dht::WriteHandler handler) override {
    handler({}, {0x19'0000'0000'0002, true});
    return 1;
  }
  // These benchmarks make no transactions and no listings.
  dht::OperationId do_transact(std::span<const dht::TransactionStep>, const dht::TransactionOptions&,
                               dht::TransactionHandler handler) override {
    handler(dht::Errc::not_applied, {});
    return 1;
  }
  dht::OperationId do_list(dht::TableCursor, const dht::ListOptions&, dht::TablePageHandler handler) override {
    handler(dht::Errc::not_applied, {});
    return 1;
  }
  void do_cancel(dht::OperationId) override {}

  const std::string_view value_ =
      "0123456789012345678901234567890123456789012345678901234567890123456789012345678901234567890123456789";
};

/// Required by the router. These benchmarks never call it.
class NoAdmin final : public ClusterAdmin {
 public:
  dht::ScrubRequest verify() override { return 0; }
  void set_copies(dht::CopyCounts /*counts*/, dht::StatusHandler /*handler*/) override {}
  void raise_protocol(dht::StatusHandler /*handler*/) override {}
  void find_cut(dht::CutHandler /*handler*/) override {}
  void join(std::string_view, dht::JoinGoal, dht::StatusHandler handler) override { handler({dht::Errc::stopped, {}}); }
  void leave(dht::StatusHandler handler) override { handler({}); }
  void leave_for_good(dht::StatusHandler handler) override { handler({}); }
  void step_aside(dht::StatusHandler handler) override { handler({}); }
  void forget(std::string_view, dht::StatusHandler handler) override { handler({}); }
  void recover(dht::StatusHandler handler) override { handler({}); }
  void fetch_statistics(dht::StatisticsHandler handler) override { handler(dht::Errc::stopped, nullptr); }
  dht::NodeId id() const override { return {}; }
  dht::NodeStatus status() const override { return {}; }
  dht::ClusterMapPtr map() const override { return {}; }
  bool is_ready() const override { return true; }
  std::vector<std::string> peers() const override { return {}; }
};

class SessionSink final : public http::ResponseSink {
 public:
  explicit SessionSink(http::HttpSession& session) : session_(session) {}
  void respond(http::RequestTag tag, const http::Response& response) override { session_.respond(tag, response); }
  void stream(http::RequestTag, http::ContentType, http::BodyPiece, std::unique_ptr<http::BodySource>) override {}
  void send_piece(http::RequestTag, http::BodyPiece) override {}
  void post(dht::Function<void()> /*task*/) override {}
  void upgrade(http::RequestTag, std::string_view) override {}

 private:
  http::HttpSession& session_;
};

dht::Instant steady_now() { return {std::chrono::steady_clock::now().time_since_epoch()}; }

/// Everything that the metrics add to a request. The argument is the number of requests in a step, of which every
/// tenth is a put.
void count_requests(benchmark::State& state) {
  metrics::RequestMeter meter("http", http_operation_labels(), {steady_now});
  for (auto _ : state) {
    for (std::int64_t i = 0; i < state.range(0); ++i) {
      auto ticket = meter.begin(static_cast<std::size_t>(i % 10 == 9 ? HttpOperation::put : HttpOperation::get));
      benchmark::DoNotOptimize(ticket);
      meter.end(ticket, metrics::RequestResult::ok);
    }
    meter.end_step();
  }
  state.counters["per_request"] = {static_cast<double>(state.range(0)),
                                   benchmark::Counter::kIsIterationInvariantRate | benchmark::Counter::kInvert};
}
BENCHMARK(count_requests)->Arg(1)->Arg(4)->Arg(8)->Arg(16)->Arg(64);

void serve(benchmark::State& state, const std::string& request) {
  http::Limits limits;
  SharedServiceState service{ServiceState::serving};
  OneEntryTable table;
  NoAdmin admin;
  access::AuditLog audit({}, steady_now);
  access::AccessControl control(table, audit, {.insecure = true});
  access::Login login(control, {});
  dht::RequestMemory pool(dht::kDefaultRequestMemoryBytes);
  listener::MemoryShare memory(pool, audit);
  metrics::RequestMeter meter("http", http_operation_labels(), {steady_now});
  activity::Activity activity({.now = steady_now, .wall_ms = [] { return std::int64_t{0}; }});
  activity::Client client(activity.add_recorder(), login.account(), "127.0.0.1", 0);
  const dht::base::LargeValues large_values;
  dht::testing::ManualScheduler reports;
  activity::Reporter reporter(activity, large_values, reports, {});
  HttpRouter router({admin, limits, service, audit, reporter, {}});
  http::DateLine date(limits);
  http::HttpSession session(limits, login, client, memory, meter, date);
  http::RequestBatch requests(router);
  const auto sink = std::make_shared<SessionSink>(session);
  const auto depth = state.range(0);
  std::string batch;
  // Each request has its own key, because the writes of one key would wait for each other.
  for (std::int64_t i = 0; i < depth; ++i)
    batch += std::string(request).replace(request.find("0001"), 4, std::to_string(1000 + i));
  for (auto _ : state) {
    for (std::string_view rest = batch; !rest.empty(); requests.handle()) {
      const std::size_t taken = session.take(rest, sink, requests);
      if (taken == 0) return state.SkipWithError("the session stopped reading");
      rest.remove_prefix(taken);
    }
    benchmark::DoNotOptimize(session.output().data());
    session.output_written(session.output().size(), sink);
    meter.end_step();
  }
  state.SetItemsProcessed(state.iterations() * depth);
}

void get_entry(benchmark::State& state) {
  serve(state, "GET /db/key:00000001 HTTP/1.1\r\nHost: localhost:9876\r\n\r\n");
}
BENCHMARK(get_entry)->Arg(1)->Arg(16)->Arg(64);

void get_entry_with_many_fields(benchmark::State& state) {
  serve(state,
        "GET /db/key:00000001 HTTP/1.1\r\nHost: localhost:9876\r\nUser-Agent: Mozilla/5.0 (X11; Linux x86_64)\r\n"
        "Accept: text/html,application/xhtml+xml,*/*;q=0.8\r\nAccept-Language: en-US,en;q=0.5\r\n"
        "Accept-Encoding: gzip, deflate\r\nConnection: keep-alive\r\nSec-Fetch-Site: none\r\n\r\n");
}
BENCHMARK(get_entry_with_many_fields)->Arg(16);

void put_entry(benchmark::State& state) {
  serve(state,
        "PUT /db/key:00000001 HTTP/1.1\r\nHost: localhost:9876\r\nContent-Length: 100\r\n\r\n" + std::string(100, 'x'));
}
BENCHMARK(put_entry)->Arg(1)->Arg(16);

}  // namespace

BENCHMARK_MAIN();
