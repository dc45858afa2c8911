// ProgramRoutes: the HTTP routes that a program has added to its server.
//
// Thread rule: `find` and `handle` from any thread. Call `close` when no request is handled any more, and before the
// connections are destroyed.
#pragma once

#include <map>
#include <memory>
#include <mutex>
#include <span>
#include <string_view>
#include <vector>

#include <dht/http_route.h>
#include <dht/log.h>

#include "http/responder.h"
#include "routes/routes.h"

namespace dhtd {

/// Throws std::invalid_argument for the first route that cannot be served.
void check_program_routes(std::span<const dht::HttpRoute> routes);

class ProgramRoutes {
 public:
  /// `routes` must be checked. `table` is the program's table. The references must be valid while requests are handled.
  ProgramRoutes(std::span<const dht::HttpRoute> routes, dht::Table& table, access::AuditLog& audit, dht::LogSink log);
  ~ProgramRoutes() { close(); }
  ProgramRoutes(const ProgramRoutes&) = delete;
  ProgramRoutes& operator=(const ProgramRoutes&) = delete;

  /// Returns null if no route has the path. If none has the method, returns a route that refuses the method.
  const Route* find(std::string_view path, http::Method method) const;
  /// `route` is a result of `find` that takes the request's method.
  void handle(const Route& route, const http::Request& request, http::Responder responder);
  /// Answers all waiting requests with 503. The program's responders do nothing from now on.
  void close();

 private:
  class Waiting;
  class Ticket;

  /// Returns the program's table with the rights of `client`.
  dht::Table& table_for(const access::Account& client);

  std::span<const dht::HttpRoute> given_;
  dht::Table& table_;
  access::AuditLog& audit_;
  std::vector<Route> routes_;         ///< one for each of `given_`
  std::shared_ptr<Waiting> waiting_;  ///< shared, because the program may keep a responder for ever
  std::mutex mutex_;                  // guards `accounts_`
  std::map<const access::Account*, access::Account> accounts_;
};

}  // namespace dhtd
