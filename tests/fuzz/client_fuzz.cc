// Fuzzes the server's side of the client protocol over a table in memory, and the client's decoders. The first byte
// chooses the token, and how the rest is split into reads. Each further record is a type, a length of one byte, and a
// body, to which this file adds a valid header. A type from 128 on passes the body as it is.
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <deque>
#include <memory>
#include <string>
#include <string_view>

#include <dht/testing/fake_table.h>

#include "client/upgrade.h"
#include "client_server/request_server.h"
#include "foreign_entry.h"
#include "native/native_protocol.h"
#include "support/fake_admin.h"

namespace {

using namespace dhtd;
namespace wire = dht::wire;

struct FuzzedHost final : listener::SessionHost {
  explicit FuzzedHost(testing::SharedParts& shared)
      : its_login(shared.control, {"10.0.0.7"}),
        its_memory(shared.memory, shared.audit),
        listed(shared, its_login, "client") {}

  bool runs_here() const noexcept override { return true; }
  void post(dht::Function<void()> task) override { tasks.push_back(std::move(task)); }
  void wake() override {}
  bool admit_client() override { return true; }
  access::Login& login() noexcept override { return its_login; }
  activity::Client& client() noexcept override { return *listed.client; }
  listener::MemoryShare& memory() noexcept override { return its_memory; }
  void log_refusal(std::string_view /*reason*/) override {}

  /// Aborts unless the output consists of whole replies.
  void read_replies() {
    for (dht::Function<void()>& task : std::exchange(tasks, {}))
      task();
    std::string_view rest = session->output();
    while (const auto frame = wire::take_client_frame(rest)) {
      if (!wire::decode_reply_header(frame->payload)) std::abort();
    }
    if (!rest.empty()) std::abort();
    session->output_written(session->output().size());
  }

  access::Login its_login;
  listener::MemoryShare its_memory;
  testing::ListedClient listed;
  std::unique_ptr<listener::ProtocolSession> session;
  std::deque<dht::Function<void()>> tasks;
};

std::string frames_in(std::string_view records) {
  std::string bytes;
  wire::append_client_frame(bytes, wire::MessageType::routes, wire::encode(wire::RoutesRequest{{.request = 1}}));
  for (std::uint64_t number = 0; records.size() >= 2; ++number) {
    const auto type = static_cast<std::uint8_t>(records[0]);
    const std::string_view body = records.substr(2, static_cast<std::uint8_t>(records[1]));
    records.remove_prefix(2 + body.size());
    if (type >= 128) {
      bytes.append(body);
      continue;
    }
    wire::append_client_frame(bytes, {static_cast<std::uint16_t>(type % 64),
                                      encode_request({number % 8, 1000}, dht::request::BrokerCall{body})});
  }
  return bytes;
}

void serve(std::string_view input, std::size_t read_size, std::string_view token) {
  dht::testing::FakeTable table{{.max_key_bytes = 32, .max_value_bytes = 64}};
  testing::SharedParts shared(table, {.policy = {.has_tokens = true}, .request_memory_bytes = 65'536});
  const testing::ForeignEntry foreign(table, shared);
  const testing::FakeAdmin admin;
  const SharedServiceState state{ServiceState::serving};
  const listener::ConnectionLimits limits{.max_value_bytes = 64, .max_in_flight = 4, .max_output_bytes = 64};
  metrics::RequestMetrics counted{"client", native::operation_labels(), shared.meter_options()};
  native::NativeProtocol protocol({admin, state, limits}, counted);
  const auto host = std::make_shared<FuzzedHost>(shared);
  host->login().present_token({}, token);
  host->session = protocol.open(*host);
  while (!input.empty() && host->session->wants_input()) {
    input.remove_prefix(host->session->take(input.substr(0, read_size)));
    host->read_replies();
  }
  host->session->end_of_input();
  host->read_replies();
  if (host->session->end() == listener::SessionEnd::none) std::abort();  // a request has no reply
  host->client().close();
}

}  // namespace

// NOLINTNEXTLINE(readability-identifier-naming): libFuzzer sets the name
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size < 2) return 0;
  const std::string input(data + 1, data + size);
  wire::decode_routes_reply(input);
  dht::client::read_upgrade_response(input, data[0] % 2 == 0);
  serve(frames_in(input), data[0] % 4 == 0 ? SIZE_MAX : 1 + data[0] % 64U, data[0] < 224 ? "shop" : "read");
  return 0;
}
