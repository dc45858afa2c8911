// HttpRouter: passes each request to the handler of its Route. It refuses clients without the route's role, methods
// that the route does not take, and requests that web pages of other sites must not send.
//
// Thread rule: called from many threads at once.
#pragma once

#include <atomic>
#include <chrono>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <utility>

#include "access/audit_log.h"
#include "activity/reporter.h"
#include "admin/cluster_admin.h"
#include "admin/service_state.h"
#include "http/allowed_hosts.h"
#include "http/limits.h"
#include "http/responder.h"
#include "routes/cluster/cluster.h"
#include "routes/entries/entry.h"
#include "routes/entries/export.h"
#include "routes/program_routes.h"
#include "routes/routes.h"

namespace dhtd {

/// The referenced objects must outlive the router. The table comes with each request: see access::Account.
struct RouterParts {
  ClusterAdmin& admin;
  const http::Limits& limits;
  const SharedServiceState& state;
  access::AuditLog& audit;
  activity::Reporter& reporter;
  std::function<std::string()> metrics_page;
  http::AllowedHosts hosts{};
  WallClock wall_clock = [] { return std::chrono::system_clock::now(); };
  ProgramRoutes* program_routes = nullptr;
  std::function<void()> before_database_write = [] {};  ///< for a database other than 0
  bool flush_needs_operate = false;
  std::optional<bool> query_plus_is_blank{};
  doctor::Doctor* doctor = nullptr;
  OwnTableParts own_table{};
  const std::atomic<bool>* defers_routes = nullptr;  ///< see `dht::ServerParts::defers_routes`
};

class HttpRouter final : public http::RequestHandler {
 public:
  explicit HttpRouter(RouterParts parts) noexcept : parts_(std::move(parts)) {}

  http::RequestKind classify(const http::Request& request) const override;
  void handle(const http::Request& request, http::Responder responder) override;
  void expect(std::span<const http::Request> requests) override;

 private:
  const Route& route_of(const http::Request& request) const;
  bool defers_routes() const noexcept { return parts_.defers_routes != nullptr && *parts_.defers_routes; }
  void deny(const Route& route, const http::Request& request, http::Responder& responder);
  void handle_with_blanks(http::Request request, http::Responder responder);
  void handle_with_key_in_query(http::Request request, http::Responder responder);
  void serve_simple(const Route& route, const http::Request& request, http::Responder&& responder);
  void serve_in_database(const Route& route, http::Request request, http::Responder responder);
  void serve(HttpOperation operation, const http::Request& request, http::Responder&& responder);

  const RouterParts parts_;
  EntryHandler entry_{parts_.admin, parts_.limits, parts_.audit};
  ClusterHandler cluster_{parts_.admin, parts_.state, parts_.audit, parts_.doctor, parts_.own_table};
};

}  // namespace dhtd
