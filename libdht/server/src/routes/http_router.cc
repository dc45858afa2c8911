#include "routes/http_router.h"

#include <algorithm>
#include <array>
#include <memory>

#include <fmt/format.h>

#include <dht/peer_protocol.h>

#include "http/target.h"
#include "routes/cluster/activity.h"
#include "routes/cluster/health.h"
#include "routes/entries/batch.h"
#include "routes/entries/entry_listing.h"
#include "routes/entries/key_listing.h"
#include "routes/entries/prefix_deletion.h"
#include "routes/entries/queue.h"
#include "routes/entries/snapshot.h"
#include "routes/entries/watch.h"
#include "routes/long_answer.h"
#include "routes/parameter_reader.h"
#include "routes/table_errors.h"
#include "routes/ui.h"
#include "routes/web_pages.h"

namespace dhtd {
namespace {

/// Senders mean a blank or a plus sign, so the request could delete other keys than its sender has meant.
constexpr const char* kAmbiguousPlus =
    "The request was not carried out: a + in 'prefix' is ambiguous. Write %20 for a blank, and %2B for a plus sign.";

constexpr const char* kRoutesAreDeferred =
    "The request was not carried out, because this program is still starting. Send it again when GET /readyz says "
    "ready.";

/// Of the routes that need no role, only the built-in ones are served without a required TLS: they have no secrets.
bool is_denied(const Route& route, const http::Request& request) noexcept {
  return !request.account->has_role(route.role_for(request.method)) ||
         (route.is_of_program && request.account->refusal_reason() == access::RefusalReason::tls_required);
}

/// Returns the query without the parameter `name`.
std::string query_without(std::string_view name, std::string_view query) {
  std::string others;
  while (!query.empty()) {
    const std::string_view item = query.substr(0, query.find('&'));
    if (http::take_query_item(query).name != name) others.append(others.empty() ? "" : "&").append(item);
  }
  return others;
}

}  // namespace

const Route& HttpRouter::route_of(const http::Request& request) const {
  const Route* const added =
      parts_.program_routes ? parts_.program_routes->find(request.path, request.method) : nullptr;
  const Route& built_in = find_route(request.path);
  return added != nullptr && (added->methods.takes(request.method) || &built_in == &kNoRoute) ? *added : built_in;
}

http::RequestKind HttpRouter::classify(const http::Request& request) const {
  const Route& route = route_of(request);
  http::ReadWriteSet keys = route.read_write_set_of(request);
  if (keys.writes && EntryHandler::reads_before_write(request)) keys.key_hash = 0;
  return {.operation = static_cast<std::size_t>(route.operation_of(request)),
          .is_for_clients = route.is_for_clients(),
          .is_denied = is_denied(route, request),
          .is_upgrade = route.operation == HttpOperation::peer && asks_for_upgrade(request, dht::kPeerUpgrade) &&
                        parts_.state != ServiceState::left,
          .route = &route,
          .read_write_set = keys};
}

void HttpRouter::handle(const http::Request& request, http::Responder responder) {
  const Route& route = *request.route;
  if (is_denied(route, request)) return deny(route, request, responder);
  const bool is_health_check = route.operation == HttpOperation::healthz || route.operation == HttpOperation::readyz;
  if (!is_health_check && parts_.state.load(std::memory_order_acquire) == ServiceState::left) {
    return send_failure(responder, describe_table_error(dht::Errc::stopped, parts_.admin));
  }
  if (&route == &kNoRoute) {
    return responder.fail(
        {404, "no_such_route",
         "There is nothing at this path; entries are at /kv/KEY and /db/KEY, queues at /queue/KEY, and GET "
         "/dht/status describes the cluster."});
  }
  const bool asks_for_methods = request.method == http::Method::options;
  if (!asks_for_methods && !route.methods.takes(request.method))
    return send_method_not_allowed(responder, route.methods);
  if (const auto refusal = refuse_web_page(request, route.methods, parts_.hosts)) {
    parts_.audit.log_refusal(access::RefusalReason::web_page, request.client_name(), route.path);
    return responder.fail(*refusal);
  }
  if (is_health_check)
    return answer_health_check(parts_.admin, parts_.state, defers_routes(), route, request, std::move(responder));
  if (route.is_of_program && defers_routes())
    return responder.fail({503, "not_applied", kRoutesAreDeferred}, http::kTryAgainSoon);
  if (asks_for_methods) return send_methods(responder, route.methods);
  if (!request.query.empty() && request.query.find('+') != std::string_view::npos) {
    if (!parts_.query_plus_is_blank && route.operation_of(request) == HttpOperation::erase_prefix)
      return responder.fail({400, "bad_request", kAmbiguousPlus});
    if (parts_.query_plus_is_blank.value_or(true)) return handle_with_blanks(request, std::move(responder));
  }
  if (route.is_of_program) return parts_.program_routes->handle(route, request, std::move(responder));
  if (route.is_simple()) return serve_simple(route, request, std::move(responder));
  if (!request.query.empty() && request.path == "/kv/" && http::query_value(request.query, "key"))
    return handle_with_key_in_query(request, std::move(responder));
  if (!request.query.empty() && route.takes_database() && request.query.find("db=") != std::string_view::npos)
    return serve_in_database(route, request, std::move(responder));
  serve(route.operation, request, std::move(responder));
}

/// Rewrites the query, so that no handler needs to know the option, not even that of a program.
void HttpRouter::handle_with_blanks(http::Request request, http::Responder responder) {
  const std::string query = http::with_plus_as_blank(request.query);
  request.query = query;
  handle(request, std::move(responder));
}

/// Proxies normalize a path, but leave a query alone.
void HttpRouter::handle_with_key_in_query(http::Request request, http::Responder responder) {
  const std::string path = http::path_of_key_in(request.query);
  const std::string others = query_without("key", request.query);
  request.path = path;
  request.query = others;
  handle(request, std::move(responder));
}

/// A read of `/db` ignores unknown parameters, such as those against caches, but none that would select other data.
void HttpRouter::serve_simple(const Route& route, const http::Request& request, http::Responder&& responder) {
  constexpr std::string_view kSelectors[] = {"db",     "field", "fields", "member", "members",
                                             "prefix", "key",   "scores", "rank"};
  for (std::string_view rest = request.query; !rest.empty();) {
    const std::string_view name = http::take_query_item(rest).name;
    if (std::ranges::count(kSelectors, name) == 0) continue;
    return responder.fail(
        {400, "bad_request", fmt::format("The request was not carried out: only /kv takes the parameter '{}'.", name)});
  }
  const OwnTableParts& own = parts_.own_table;
  if (own.is_open == nullptr || !*own.is_open) return serve(route.operation, request, std::move(responder));
  http::Request in_own_table = request;
  in_own_table.account = &request.account->in_own_table(*own.table);
  serve(route.operation, in_own_table, std::move(responder));
}

/// Takes the parameter `db` out of the query, so that the handlers need not know it.
void HttpRouter::serve_in_database(const Route& route, http::Request request, http::Responder responder) {
  ParameterReader reader(request.query);
  const auto number = reader.integer("db", 0, access::Database::kCount - 1);
  if (reader.failure()) return responder.fail(*reader.failure());
  const std::string others = query_without("db", request.query);
  request.query = others;
  if (number) {
    request.database = access::Database(static_cast<unsigned>(*number));
    const bool may_write = route.methods.may_change(request.method) && request.account->has_role(access::Role::write);
    if (*number != 0 && may_write) parts_.before_database_write();
    request.account = &request.account->in(*request.database);
  }
  serve(route.operation, request, std::move(responder));
}

void HttpRouter::deny(const Route& route, const http::Request& request, http::Responder& responder) {
  using enum access::RefusalReason;
  const access::RefusalReason reason = request.account->refusal_reason();
  parts_.audit.log_refusal(reason, request.client_name(), route.path);
  const std::string message =
      "The request was not carried out: " + request.account->explain_refusal(route.role_for(request.method));
  if (reason == no_token || reason == unknown_token) {
    return responder.fail({401, "unauthorized", message},
                          "WWW-Authenticate: Basic realm=\"dhtd\"\r\nWWW-Authenticate: Bearer realm=\"dhtd\"\r\n");
  }
  responder.fail({403,
                  reason == tls_required   ? "tls_required"
                  : reason == not_loopback ? "protected"
                                           : "forbidden",
                  message});
}

void HttpRouter::serve(HttpOperation operation, const http::Request& request, http::Responder&& responder) {
  dht::Table& table = request.account->table();
  switch (operation) {
    case HttpOperation::get:
      return entry_.handle(request, std::move(responder));
    case HttpOperation::list:
      if (request.method == http::Method::del) {
        return delete_prefix(parts_.admin, parts_.limits, parts_.audit, parts_.flush_needs_operate, request,
                             std::move(responder));
      }
      return send_entry_listing(table, parts_.admin, parts_.limits, request, std::move(responder));
    case HttpOperation::list_own:
      return send_long_answer(std::move(responder), http::ContentType::text,
                              std::make_unique<KeyListSource>(*request.account, parts_.admin));
    case HttpOperation::batch:
      return run_batch(table, parts_.admin, parts_.limits, request, std::move(responder));
    case HttpOperation::export_entries:
      return send_export(parts_.admin, parts_.limits, parts_.wall_clock, request, std::move(responder));
    case HttpOperation::snapshot:
      return send_snapshot(parts_.admin, parts_.limits, parts_.wall_clock, request, std::move(responder));
    case HttpOperation::watch:
      return send_watch(parts_.admin, parts_.limits, request, std::move(responder));
    case HttpOperation::queue:
      return serve_queue({parts_.admin, parts_.limits, parts_.audit}, request, std::move(responder));
    case HttpOperation::root:
      return send_root(request, std::move(responder));
    case HttpOperation::metrics:
      return responder.send({200, http::ContentType::metrics, 0, {}, parts_.metrics_page()});
    case HttpOperation::top:
    case HttpOperation::slow:
    case HttpOperation::clients:
      return serve_activity(parts_.reporter, operation, request, std::move(responder));
    case HttpOperation::ui:
      return send_ui_file(request.path, std::move(responder));
    default:
      return cluster_.handle(operation, request, std::move(responder));
  }
}

void HttpRouter::expect(std::span<const http::Request> requests) {
  std::array<std::string_view, http::kMostTogether> keys;
  std::size_t count = 0;
  for (const http::Request& request : requests.first(std::min(requests.size(), keys.size()))) {
    // The key is still percent-encoded here. If it has escapes, the hint names a wrong key, which costs little.
    if (http::is_entry_path(request.path)) keys[count++] = EntryHandler::key_in(request.path);
  }
  if (count > 0) requests.front().account->table().expect(std::span(keys).first(count));  // a hint needs no rights
}

}  // namespace dhtd
