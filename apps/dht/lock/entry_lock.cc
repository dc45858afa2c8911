#include "lock/entry_lock.h"

#include <algorithm>
#include <array>
#include <random>

#include <fmt/format.h>
#include <unistd.h>

#include "cluster_status.h"
#include "entry_request.h"

namespace dht_tool {
namespace {

std::string unique_lock_value() {
  std::array<char, 256> host{};
  ::gethostname(host.data(), host.size() - 1);
  std::random_device random;
  return fmt::format("{}:{} {:08x}{:08x}", host.data(), ::getpid(), random(), random());
}

/// A silent node must leave time for a renewal at another node.
ServerOptions with_lock_timeout(const Invocation& call) {
  ServerOptions server = call.server;
  server.timeout_s = std::min(call.lock_ttl_s / 5, kDefaultTimeoutS);
  return server;
}

}  // namespace

EntryLock::EntryLock(const Invocation& call)
    : call_(call), client_(with_lock_timeout(call)), cluster_(fetch_cluster_id(client_)), value_(unique_lock_value()) {}

bool EntryLock::write(double ttl_s) {
  ttl_s_ = ttl_s;
  const NodeAnswer known = entry_;
  may_hold_ = true;
  try {
    const bool is_written = change(ttl_s);
    require_same_cluster();
    return may_hold_ = is_written;
  } catch (const CommandError&) {
    entry_ = known;  // the answers may be from another cluster
    throw;
  }
}

void EntryLock::await_change(double seconds) {
  if (entry_.version == "0") return;
  NodeRequest request = entry_request("GET", call_);
  wait_while_version_is(request, entry_.version, seconds);
  ask_for_entry_or_absence(client_, call_, request);
}

bool EntryLock::release(double after_s) {
  constexpr double kShortestTtlS = 0.001;
  if (!may_hold_) return false;
  entry_ = ask_for_entry_or_absence(client_, call_, entry_request("GET", call_));
  if (!is_own()) return false;
  change(after_s >= kShortestTtlS ? std::optional(after_s) : std::nullopt);
  return true;
}

bool EntryLock::change(std::optional<double> ttl_s) {
  const bool is_put = ttl_s.has_value();
  do {
    Invocation conditional = call_;
    conditional.if_version = is_own() ? entry_.version : "0";
    if (is_put) conditional.ttl = fmt::format("{:.3f}", *ttl_s);
    NodeRequest request = entry_request(is_put ? "PUT" : "DELETE", conditional);
    if (is_put) request.body = value_;
    try {
      entry_ = is_put ? ask_for_entry(client_, call_, request) : send_for_key(client_, call_.key, request);
      entry_.body = request.body;
      return true;
    } catch (const CommandError& error) {
      if (error.code() != ExitCode::negative_answer) throw;
    }
    // An earlier request whose outcome was unknown may have changed the version.
    entry_ = ask_for_entry_or_absence(client_, call_, entry_request("GET", call_));
  } while (is_own());
  return false;
}

/// A node that has left the cluster may answer from an old copy of the entry, which excludes nobody.
void EntryLock::require_same_cluster() {
  if (fetch_cluster_id(client_) == cluster_) return;
  client_.give_up_node();
  throw cluster_changed_error(call_.server);
}

}  // namespace dht_tool
