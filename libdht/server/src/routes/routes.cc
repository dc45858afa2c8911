#include "routes/routes.h"

#include <string>

#include <dht/peer_protocol.h>

#include "base/crc32c.h"
#include "http/target.h"
#include "wire/client.h"

namespace dhtd {
namespace {

using access::Role;
using http::Method;

constexpr PathMethods kGet{.reads = PathMethods::set_of(Method::get, Method::head)};
constexpr PathMethods kGetForAnyHost{.reads = kGet.reads, .any_host = true};
constexpr PathMethods kPost{.changes = PathMethods::set_of(Method::post)};
constexpr PathMethods kEntry{.reads = kGet.reads,
                             .changes = PathMethods::set_of(Method::put, Method::post, Method::del)};
constexpr PathMethods kStrictEntry{.reads = kGet.reads, .changes = kEntry.changes | PathMethods::set_of(Method::patch)};

constexpr Route kRoutes[] = {
    {"/db/", HttpOperation::get, Role::read, kEntry},
    {"/kv/", HttpOperation::get, Role::read, kStrictEntry},
    {"/db", HttpOperation::list_own, Role::read, kGet},
    {"/kv", HttpOperation::list, Role::read, {.reads = kGet.reads, .changes = PathMethods::set_of(Method::del)}},
    // A batch may have only reads. The account's table refuses each line that writes.
    {"/batch", HttpOperation::batch, Role::read, kPost},
    {"/watch", HttpOperation::watch, Role::read, kGet},
    {"/queue/",
     HttpOperation::queue,
     Role::read,
     {.reads = kGet.reads, .changes = PathMethods::set_of(Method::post, Method::del)}},
    {"/", HttpOperation::root, Role::nobody, kGetForAnyHost},
    {"/healthz", HttpOperation::healthz, Role::nobody, kGetForAnyHost},
    {"/readyz", HttpOperation::readyz, Role::nobody, kGetForAnyHost},
    {"/metrics", HttpOperation::metrics, Role::read, kGet},
    {"/ui", HttpOperation::ui, Role::nobody, kGet},
    {"/ui/", HttpOperation::ui, Role::nobody, kGet},
    {"/dht/peers", HttpOperation::peers, Role::read, kGet},
    {"/dht/status", HttpOperation::status, Role::read, kGet},
    {"/dht/partitions", HttpOperation::partitions, Role::read, kGet},
    {"/dht/where", HttpOperation::where, Role::read, kGet},
    {"/dht/export", HttpOperation::export_entries, Role::read, kGet},
    // It delays the clients of all members, so a web page must not be able to ask for it.
    {"/dht/snapshot", HttpOperation::snapshot, Role::observe, kPost},
    {"/dht/safe-to-stop", HttpOperation::safe_to_stop, Role::read, kGet},
    {"/dht/join", HttpOperation::join, Role::operate, {.changes = PathMethods::set_of(Method::post, Method::put)}},
    {"/dht/leave", HttpOperation::leave, Role::operate, {.changes = PathMethods::set_of(Method::get, Method::post)}},
    {"/dht/forget", HttpOperation::forget, Role::operate, kPost},
    {"/dht/recover", HttpOperation::recover, Role::operate, kPost},
    {"/dht/raise-protocol", HttpOperation::raise_protocol, Role::operate, kPost},
    {"/dht/doctor", HttpOperation::doctor, Role::operate, kGet},
    {"/dht/set-copies", HttpOperation::set_copies, Role::operate, kPost},
    {"/dht/verify", HttpOperation::verify, Role::operate, kPost},
    {"/dht/top", HttpOperation::top, Role::observe, kGet},
    {"/dht/slow", HttpOperation::slow, Role::observe, {.reads = kGet.reads, .changes = kPost.changes}},
    {"/dht/clients", HttpOperation::clients, Role::operate, {.reads = kGet.reads, .changes = kPost.changes}},
    // The transport checks the cluster secret. Nodes send no real host name, and no browser can ask for this upgrade.
    {dht::kPeerPath, HttpOperation::peer, Role::nobody, {.reads = PathMethods::set_of(Method::get), .any_host = true}},
    {dht::wire::kClientPath,
     HttpOperation::client,
     Role::read,
     {.reads = PathMethods::set_of(Method::get), .any_host = true}},
    // `OPTIONS *` asks about the server as a whole.
    {"*", HttpOperation::other, Role::read, {.any_host = true}},
};

/// For requests that are meant to take long, or only watch the cluster. Both would distort the clients' latency.
constexpr bool kUntimed = false;
constexpr metrics::OperationLabel kLabels[] = {{"other"},
                                               {"get"},
                                               {"wait", kUntimed},
                                               {"put"},
                                               {"post"},
                                               {"delete"},
                                               {"delete_prefix", kUntimed},
                                               {"expire"},
                                               {"list", kUntimed},
                                               {"list_own", kUntimed},
                                               {"batch", kUntimed},
                                               {"export", kUntimed},
                                               {"snapshot", kUntimed},
                                               {"watch", kUntimed},
                                               {"queue"},
                                               {"queue_wait", kUntimed},
                                               {"client", kUntimed},
                                               {"root"},
                                               {"healthz"},
                                               {"readyz"},
                                               {"metrics", kUntimed},
                                               {"ui", kUntimed},
                                               {"peers"},
                                               {"status", kUntimed},
                                               {"partitions", kUntimed},
                                               {"where", kUntimed},
                                               {"safe_to_stop"},
                                               {"join", kUntimed},
                                               {"leave", kUntimed},
                                               {"forget", kUntimed},
                                               {"recover", kUntimed},
                                               {"raise_protocol", kUntimed},
                                               {"set_copies", kUntimed},
                                               {"verify", kUntimed},
                                               {"doctor", kUntimed},
                                               {"top", kUntimed},
                                               {"slow", kUntimed},
                                               {"clients", kUntimed},
                                               {"peer", kUntimed}};
static_assert(std::size(kLabels) == static_cast<std::size_t>(HttpOperation::peer) + 1);

}  // namespace

std::span<const metrics::OperationLabel> http_operation_labels() noexcept { return kLabels; }

std::span<const Route> all_routes() noexcept { return kRoutes; }

const Route& find_route(std::string_view path) noexcept {
  static_assert(kRoutes[0].path == "/db/" && kRoutes[1].path == "/kv/");
  if (http::is_entry_path(path)) return kRoutes[path[1] == 'd' ? 0 : 1];
  for (const Route& route : kRoutes) {
    if (route.matches(path)) return route;
  }
  return kNoRoute;
}

http::ReadWriteSet Route::read_write_set_of(const http::Request& request) const {
  http::ReadWriteSet read_write_set{.writes = methods.may_change(request.method)};
  const HttpOperation asked = request.query.empty() ? operation : operation_of(request);
  read_write_set.is_endless =
      asked == HttpOperation::watch || asked == HttpOperation::wait || asked == HttpOperation::queue_wait;
  if (!has_key() || request.path.size() == path.size()) return read_write_set;
  const std::string_view encoded = request.path.substr(path.size());
  std::string space;
  read_write_set.key_hash = dht::base::crc32c(http::percent_decode(encoded, space).value_or(encoded)) | 1U;
  return read_write_set;
}

HttpOperation Route::operation_of(const http::Request& request) const noexcept {
  if (operation == HttpOperation::queue) return request.query.contains("wait=") ? HttpOperation::queue_wait : operation;
  if (!has_key())
    return operation == HttpOperation::list && request.method == Method::del ? HttpOperation::erase_prefix : operation;
  if (http::is_read(request.method))
    return request.query.find("wait=") == std::string_view::npos ? HttpOperation::get : HttpOperation::wait;
  if (request.method == Method::put) return HttpOperation::put;
  if (request.method == Method::post) return HttpOperation::post;
  if (request.method == Method::patch && methods.takes(Method::patch)) return HttpOperation::expire;
  return request.method == Method::del ? HttpOperation::erase : HttpOperation::other;
}

}  // namespace dhtd
