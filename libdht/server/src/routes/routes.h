// Route: one path of the HTTP interface, with its methods and the role that it needs.
//
// Thread rule: immutable, usable from any thread.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "access/token.h"
#include "http/read_write_set.h"
#include "metrics/request_metrics.h"
#include "routes/path_methods.h"

namespace dhtd {

/// What a request does. It selects the handler, and is the label `operation` of the metrics.
enum class HttpOperation : std::uint8_t {
  other,
  get,
  wait,
  put,
  post,
  erase,
  erase_prefix,
  expire,
  list,
  list_own,
  batch,
  export_entries,
  snapshot,
  watch,
  queue,
  queue_wait,
  client,
  root,
  healthz,
  readyz,
  metrics,
  ui,
  peers,
  status,
  partitions,
  where,
  safe_to_stop,
  join,
  leave,
  forget,
  recover,
  raise_protocol,
  set_copies,
  verify,
  doctor,
  top,
  slow,
  clients,
  peer
};

/// Has one label for each HttpOperation.
std::span<const metrics::OperationLabel> http_operation_labels() noexcept;

struct Route {
  std::string_view path;
  HttpOperation operation;  ///< `get` stands for all operations on one entry; its key follows `path`
  access::Role role;        ///< the least role for any request
  PathMethods methods;
  bool is_of_program = false;  ///< see ProgramRoutes

  bool has_key() const noexcept { return operation == HttpOperation::get; }
  /// True if the route also stands for all paths that begin with `path`.
  bool is_prefix() const noexcept { return path.size() > 1 && path.ends_with('/'); }
  bool matches(std::string_view requested) const noexcept {
    return is_prefix() ? requested.starts_with(path) : requested == path;
  }
  /// False for the routes of operators and other members.
  bool is_for_clients() const noexcept { return operation <= HttpOperation::root; }
  /// True for `/db` and `/db/KEY`.
  bool is_simple() const noexcept {
    return !is_of_program && (operation == HttpOperation::list_own || (has_key() && path[1] == 'd'));
  }
  bool takes_database() const noexcept {
    using enum HttpOperation;
    return !is_of_program && (has_key() || operation == list || operation == batch || operation == watch ||
                              operation == queue || operation == where);
  }
  access::Role role_for(http::Method method) const noexcept {
    if (method == http::Method::del && operation == HttpOperation::list) return access::Role::write;
    if (operation == HttpOperation::slow && methods.may_change(method)) return access::Role::operate;
    return (has_key() || operation == HttpOperation::queue) && methods.may_change(method) ? access::Role::write : role;
  }
  HttpOperation operation_of(const http::Request& request) const noexcept;
  http::ReadWriteSet read_write_set_of(const http::Request& request) const;
};

std::span<const Route> all_routes() noexcept;
/// Stands for all paths that do not exist.
inline constexpr Route kNoRoute{"an unknown path", HttpOperation::other, access::Role::read, {}};
/// Returns one of `all_routes()`, or kNoRoute.
const Route& find_route(std::string_view path) noexcept;

}  // namespace dhtd
