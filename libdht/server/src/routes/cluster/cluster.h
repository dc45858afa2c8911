// ClusterHandler: answers requests to `/dht/...`, such as status, join and leave.
//
// Thread rule: called from many threads at once; keeps no state of its own.
#pragma once

#include <atomic>
#include <functional>
#include <string_view>

#include "admin/cluster_admin.h"
#include "admin/service_state.h"
#include "doctor/doctor.h"
#include "http/responder.h"
#include "routes/routes.h"

namespace dhtd {

/// True if the request asks to change the connection to `protocol`.
bool asks_for_upgrade(const http::Request& request, std::string_view protocol) noexcept;

/// For `GET /dht/leave`, after which the node is a table of its own under `/db`; see dht::detail::OwnTable.
struct OwnTableParts {
  dht::Table* table = nullptr;
  const std::atomic<bool>* is_open = nullptr;
  std::function<void(bool is_forced, dht::StatusHandler)> leave{};  ///< empty with --refuse-after-leave
};

class ClusterHandler {
 public:
  /// All arguments must outlive the handler. `doctor` may be null.
  ClusterHandler(ClusterAdmin& admin, const SharedServiceState& state, access::AuditLog& audit, doctor::Doctor* doctor,
                 const OwnTableParts& own_table) noexcept
      : admin_(admin), state_(state), audit_(audit), doctor_(doctor), own_table_(own_table) {}

  /// `operation` must be that of a route below /dht/.
  void handle(HttpOperation operation, const http::Request& request, http::Responder responder);

 private:
  dht::StatusHandler audited(const std::string& change, const http::Request& request, dht::StatusHandler handler);
  doctor::Observations observations() const;
  void peers(http::Responder responder);
  void status(http::Responder responder);
  void partitions(http::Responder responder);
  void where(const http::Request& request, http::Responder responder);
  void safe_to_stop(http::Responder responder);
  void join(const http::Request& request, http::Responder responder);
  void leave(const http::Request& request, http::Responder responder);
  void forget(const http::Request& request, http::Responder responder);
  void recover(const http::Request& request, http::Responder responder);
  void raise_protocol(const http::Request& request, http::Responder responder);
  void set_copies(const http::Request& request, http::Responder responder);
  void verify(const http::Request& request, http::Responder responder);
  static void take_client(const http::Request& request, http::Responder responder);
  void take_peer(const http::Request& request, http::Responder responder);

  ClusterAdmin& admin_;
  const SharedServiceState& state_;
  access::AuditLog& audit_;
  doctor::Doctor* const doctor_;
  const OwnTableParts& own_table_;
};

}  // namespace dhtd
