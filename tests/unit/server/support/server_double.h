// ServerDouble: the router with its handlers over a FakeTable and a FakeAdmin, and a Wire to speak to it. HeldDouble:
// the same over a HeldTable.
//
// Thread rule: one thread.
#pragma once

#include <algorithm>
#include <string>
#include <string_view>

#include <dht/testing/fake_table.h>

#include "fake_admin.h"
#include "held_table.h"
#include "routes/entries/key_listing.h"
#include "routes/http_router.h"
#include "wire.h"

namespace dhtd::testing {

inline std::string no_metrics() { return {}; }

/// A key that fills a piece of the answer to `GET /db`.
inline const std::string kLongKey(KeyListSource::kLeastPieceBytes - 2, 'k');

template <typename TestTable>
struct ServerOver {
  explicit ServerOver(http::Limits its_limits = {}, const SharedOptions& options = {})
      : limits(its_limits), shared(table, options) {}

  http::Limits limits;
  SharedServiceState state{ServiceState::serving};
  TestTable table;
  FakeAdmin admin;
  SharedParts shared;
  HttpRouter router{{admin, limits, state, shared.audit, shared.reporter, no_metrics, http::AllowedHosts("a")}};
  Wire wire{router, shared, limits};

  std::string exchange(std::string_view bytes) { return wire.exchange(bytes); }
};
using ServerDouble = ServerOver<dht::testing::FakeTable>;
using HeldDouble = ServerOver<HeldTable>;

/// A request, with `more` header fields.
inline std::string get(int key, std::string_view more = {}) {
  return "GET /db/" + std::to_string(key) + " HTTP/1.1\r\nHost: a\r\n" + std::string(more) + "\r\n";
}

/// A request such as `http_request("PUT /kv/key", "value")`, with `more` header fields.
inline std::string http_request(std::string_view line, std::string_view body = {}, std::string_view more = {}) {
  return std::string(line) + " HTTP/1.1\r\nHost: a\r\nContent-Length: " + std::to_string(body.size()) + "\r\n" +
         std::string(more) + "\r\n" + std::string(body);
}

/// The number after "HTTP/1.1 ", as text: "200".
inline std::string status_of(std::string_view answer) {
  return std::string(answer.substr(0, 12).substr(std::min<std::size_t>(9, answer.size())));
}

/// What follows the blank line.
inline std::string body_of(std::string_view answer) {
  const auto blank = answer.find("\r\n\r\n");
  return blank == std::string_view::npos ? "no head" : std::string(answer.substr(blank + 4));
}

inline bool contains(std::string_view text, std::string_view part) { return text.find(part) != std::string_view::npos; }

/// The value of a header field, or nothing.
inline std::string field_of(std::string_view answer, std::string_view name) {
  const auto head = answer.substr(0, answer.find("\r\n\r\n") + 2);
  const std::string start = "\r\n" + std::string(name) + ": ";
  const auto at = head.find(start);
  if (at == std::string_view::npos) return {};
  const auto value = head.substr(at + start.size());
  return std::string(value.substr(0, value.find("\r\n")));
}

}  // namespace dhtd::testing
