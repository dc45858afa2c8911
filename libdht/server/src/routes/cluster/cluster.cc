#include "routes/cluster/cluster.h"

#include <iterator>
#include <optional>
#include <string>
#include <utility>

#include <fmt/format.h>

#include <dht/cluster_map.h>
#include <dht/peer_protocol.h>

#include "admin/key_locator.h"
#include "base/assert.h"
#include "base/refusal_notice.h"
#include "base/url_scheme.h"
#include "http/target.h"
#include "http/text.h"
#include "routes/cluster/doctor_report.h"
#include "routes/cluster/partition_json.h"
#include "routes/cluster/status_json.h"
#include "routes/parameter_reader.h"
#include "routes/readiness.h"
#include "routes/table_errors.h"
#include "wire/client.h"

namespace dhtd {
namespace {

using http::ContentType;
using http::Field;
using http::Method;
using http::Responder;

const char* const kForgetUsage =
    "Nothing was changed. Name the member to remove, percent-encoded: POST /dht/forget?name=NAME. Separate several "
    "names with commas.";
const char* const kRecoverUsage =
    "Nothing was changed. Recover only if a majority of the voters is lost for good. This node then decides alone, and "
    "the other members that run follow it. If the missing voters still run, there are two clusters, and both take "
    "writes. To recover: POST /dht/recover?force=true.";
const char* const kFoundedAlone =
    "This node had no cluster, and has founded a new one alone. It is empty, and the other nodes that look for a "
    "cluster join it.";
const char* const kSettledAlone = "This node is a cluster of its own now, with the entries that it has.";
const char* const kRefusalEnded =
    "This node serves its entries again, beside the other cluster. Repeat this at each member that still refuses.";
const char* const kRecovered =
    "This node decides alone now. The other members that run follow it within seconds, with their copies: see 'dht "
    "status'. When all of them are ready, remove the members that are lost for good: 'dht forget NAME NAME', or POST "
    "/dht/forget?name=NAME,NAME. If fewer members remain than the minimum of copies, see recovery.md.";
const char* const kSingleCopyWarning =
    "Nothing was changed: this would delete all backups, and the loss of any member would then lose entries. To do it, "
    "add force=true (dht: --force).";
const char* const kForcedLeaveHint =
    ". To leave anyway, add force=true (dht: --force). Partitions then lack a copy until there is room. Last copies "
    "are never dropped, so the leave waits for their room.";
const char* const kOtherNode =
    "Nothing was changed: this request is meant for another node. Use that node's own address, and not a load "
    "balancer.";

const char* const kPrefixedOperator =
    "Nothing was changed: this request acts on the whole cluster. Use a token without a prefix.";

bool acts_on_cluster(HttpOperation operation) noexcept {
  using enum HttpOperation;
  return operation == join || operation == leave || operation == forget || operation == recover ||
         operation == raise_protocol || operation == set_copies || operation == verify;
}

/// Reads the parameters of a join, a leave or a recovery. Returns `force`, or answers with a failure.
std::optional<bool> read_force(const http::Request& request, dht::NodeId self, Responder& responder) {
  ParameterReader reader(request.query);
  const bool is_forced = reader.flag("force");
  const std::optional<std::string> meant = reader.text("node-id");
  reader.refuse_others();
  if (reader.failure()) {
    responder.fail(*reader.failure());
  } else if (meant && meant != to_string(self)) {
    responder.fail({409, "conflict", kOtherNode});
  } else {
    return is_forced;
  }
  return std::nullopt;
}

http::HttpFailure describe_forget_error(const dht::Status& status) {
  if (status.code == dht::Errc::invalid_argument) return {404, "no_such_member", status.message};
  return describe_cluster_error(status);
}

/// Returns a handler that answers with `done` and the node's message, or with the failure from `describe`.
dht::StatusHandler answer_with(Responder responder, std::string done,
                               http::HttpFailure (*describe)(const dht::Status&)) {
  return [responder = std::move(responder), done = std::move(done), describe](const dht::Status& status) mutable {
    if (status) return send_failure(responder, describe(status));
    responder.send({200, ContentType::text, 0, {}, done + status.message + "\n"});
  };
}

}  // namespace

bool asks_for_upgrade(const http::Request& request, std::string_view protocol) noexcept {
  const bool asks = http::list_contains(request.field(Field::connection).value_or(""), "upgrade") &&
                    http::list_contains(request.field(Field::upgrade).value_or(""), protocol);
  return asks && request.method == Method::get && request.keep_alive && !request.http_1_0 && request.body.empty();
}

void ClusterHandler::handle(HttpOperation operation, const http::Request& request, Responder responder) {
  if (acts_on_cluster(operation) && !request.account->token().prefix.empty()) {
    audit_.log_refusal(access::RefusalReason::prefix, request.client_name(), request.path);
    return responder.fail({403, "forbidden", kPrefixedOperator});
  }
  switch (operation) {
    case HttpOperation::peers:
      return peers(std::move(responder));
    case HttpOperation::status:
      return status(std::move(responder));
    case HttpOperation::partitions:
      return partitions(std::move(responder));
    case HttpOperation::where:
      return where(request, std::move(responder));
    case HttpOperation::safe_to_stop:
      return safe_to_stop(std::move(responder));
    case HttpOperation::client:
      return take_client(request, std::move(responder));
    case HttpOperation::join:
      return join(request, std::move(responder));
    case HttpOperation::leave:
      return leave(request, std::move(responder));
    case HttpOperation::forget:
      return forget(request, std::move(responder));
    case HttpOperation::recover:
      return recover(request, std::move(responder));
    case HttpOperation::raise_protocol:
      return raise_protocol(request, std::move(responder));
    case HttpOperation::set_copies:
      return set_copies(request, std::move(responder));
    case HttpOperation::verify:
      return verify(request, std::move(responder));
    case HttpOperation::doctor:
      if (doctor_ == nullptr) return responder.fail({503, "not_applied", "This server cannot ask the other members."});
      return send_doctor_report(*doctor_, request, std::move(responder));
    default:
      DHT_ASSERT(operation == HttpOperation::peer);
      return take_peer(request, std::move(responder));
  }
}

/// Logs who asks for a change. Returns a handler that logs the result, and then calls `handler`.
dht::StatusHandler ClusterHandler::audited(const std::string& change, const http::Request& request,
                                           dht::StatusHandler handler) {
  std::string subject = audit_.log_request(change, request.client_name());
  return
      [&audit = audit_, subject = std::move(subject), handler = std::move(handler)](const dht::Status& status) mutable {
        audit.log_result(subject, status ? status.code.message() : "");
        handler(status);
      };
}

/// Passes the connection of another node to the transport. Any other request gets a 426.
void ClusterHandler::take_peer(const http::Request& request, Responder responder) {
  if (asks_for_upgrade(request, dht::kPeerUpgrade)) return responder.upgrade();
  responder.fail({426, "upgrade_required", "This path is only for connections between nodes."},
                 "Connection: Upgrade\r\nUpgrade: dht/1\r\n");
}

/// Changes the connection of a dht::Client to its own protocol. Any other request gets a 426.
void ClusterHandler::take_client(const http::Request& request, Responder responder) {
  if (!asks_for_upgrade(request, dht::wire::kClientUpgrade)) {
    return responder.fail({426, "upgrade_required", "This path is only for the C++ class dht::Client."},
                          "Connection: Upgrade\r\nUpgrade: dht-client/1\r\n");
  }
  if (responder.is_last()) return responder.fail({503, "stopped", "This node is stopping."}, http::kTryAgainSoon);
  responder.upgrade(dht::wire::kClientUpgradeResponse);
}

void ClusterHandler::raise_protocol(const http::Request& request, Responder responder) {
  ParameterReader reader(request.query);
  reader.refuse_others();
  if (reader.failure()) return responder.fail(*reader.failure());
  const std::string done = fmt::format("The cluster uses protocol version {}. No member can go back to release 0.8.0.",
                                       dht::kNewestProtocol);
  admin_.raise_protocol(
      audited("raise-protocol", request, answer_with(std::move(responder), done, describe_cluster_error)));
}

void ClusterHandler::join(const http::Request& request, Responder responder) {
  const std::optional<bool> is_forced = read_force(request, admin_.id(), responder);
  if (!is_forced) return;
  const bool has_https = dht::base::has_https_scheme(request.body);
  auto answer = [has_https, responder = std::move(responder)](dht::Status status) mutable {
    if (!status) return responder.send({});
    auto failure = describe_cluster_error(status);
    if (failure.status == 400 && !has_https) {
      failure.message += " (curl -d @FILE removes line ends; --data-binary @FILE keeps them.)";
    }
    send_failure(responder, failure);
  };
  admin_.join(request.body, *is_forced ? dht::JoinGoal::one_peer_by_force : dht::JoinGoal::one_peer,
              audited(*is_forced ? "join (forced)" : "join", request, std::move(answer)));
}

void ClusterHandler::leave(const http::Request& request, Responder responder) {
  const std::optional<bool> is_forced = read_force(request, admin_.id(), responder);
  if (!is_forced) return;
  auto answer = [responder = std::move(responder)](dht::Status status) mutable {
    if (!status) return responder.send({});
    if (status.code == dht::Errc::out_of_memory) status.message += kForcedLeaveHint;
    send_failure(responder, describe_cluster_error(status));
  };
  dht::StatusHandler done = audited(*is_forced ? "leave (forced)" : "leave", request, std::move(answer));
  if (request.method == Method::get && own_table_.leave) return own_table_.leave(*is_forced, std::move(done));
  *is_forced ? admin_.leave(std::move(done)) : admin_.leave_if_it_fits(std::move(done));
}

void ClusterHandler::forget(const http::Request& request, Responder responder) {
  ParameterReader reader(request.query);
  const auto name = reader.text("name");
  const bool is_forced = reader.flag("force");
  reader.refuse_others();
  if (!name || name->empty()) return responder.fail({400, "bad_request", kForgetUsage});
  if (reader.failure()) return responder.fail(*reader.failure());
  dht::StatusHandler answer = audited(
      fmt::format("forget \"{}\"{}", name->substr(0, dht::kMaxNameBytes), is_forced ? " (forced)" : ""), request,
      answer_with(std::move(responder), fmt::format("Removed \"{}\": ", *name), describe_forget_error));
  is_forced ? admin_.force_forget(*name, std::move(answer)) : admin_.forget(*name, std::move(answer));
}

void ClusterHandler::recover(const http::Request& request, Responder responder) {
  const std::optional<bool> is_forced = read_force(request, admin_.id(), responder);
  if (!is_forced) return;
  if (!*is_forced) return responder.fail({400, "bad_request", kRecoverUsage});
  const dht::NodeStatus status = admin_.status();
  const char* done = status.search ? kFoundedAlone : status.members.size() == 1 ? kSettledAlone : kRecovered;
  if (status.outage.starts_with(dht::base::kRefusalNotice)) done = kRefusalEnded;
  admin_.recover(audited("recover", request, answer_with(std::move(responder), done, describe_cluster_error)));
}

void ClusterHandler::set_copies(const http::Request& request, Responder responder) {
  ParameterReader reader(request.query);
  const auto count = [&reader](std::string_view name) {
    const auto given = reader.integer(name, 1, dht::kMostReplicas);
    return given ? std::optional(static_cast<std::uint32_t>(*given)) : std::nullopt;
  };
  const dht::CopyCounts counts{.replicas = count("replicas"), .min_copies = count("min")};
  const bool is_forced = reader.flag("force");
  reader.refuse_others();
  if (!counts.replicas && !counts.min_copies)
    reader.refuse("Name at least one number: POST /dht/set-copies?replicas=3&min=2.");
  if (reader.failure()) return responder.fail(*reader.failure());
  if (counts.replicas == 1U && !is_forced) return responder.fail({409, "conflict", kSingleCopyWarning});
  const auto text_of = [](std::optional<std::uint32_t> number) {
    return number ? std::to_string(*number) : "as before";
  };
  const std::string numbers =
      fmt::format("copies {}, minimum {}", text_of(counts.replicas), text_of(counts.min_copies));
  admin_.set_copies(counts, audited("set-copies (" + numbers + ")", request,
                                    answer_with(std::move(responder),
                                                "Set: " + numbers + ". GET /dht/status shows when all copies are made.",
                                                describe_cluster_error)));
}

void ClusterHandler::verify(const http::Request& request, Responder responder) {
  ParameterReader reader(request.query);
  reader.refuse_others();
  if (reader.failure()) return responder.fail(*reader.failure());
  const std::string subject = audit_.log_request("verify", request.client_name());
  const dht::ScrubRequest scrub = admin_.has_cluster() ? admin_.verify() : 0;
  audit_.log_result(subject, scrub == 0 ? "this node holds no lease" : "");
  if (scrub == 0) {
    return send_failure(responder, {503, "not_applied",
                                    "No scrub has begun, because this node holds no lease. GET /readyz tells why."});
  }
  responder.send({200, ContentType::json, 0, {}, fmt::format("{{\"request\":{}}}\n", scrub)});
}

void ClusterHandler::peers(Responder responder) {
  std::string text;
  for (const std::string& name : admin_.peers())
    text.append(name).append("\r\n");
  responder.send({200, ContentType::text, 0, {}, text});
}

void ClusterHandler::partitions(Responder responder) {
  const dht::NodeStatus status = admin_.status();
  if (!status.map) return send_failure(responder, describe_table_error(dht::Errc::no_cluster, admin_));
  responder.send({200, ContentType::json, 0, {}, partitions_to_json(status)});
}

void ClusterHandler::where(const http::Request& request, Responder responder) {
  ParameterReader reader(request.query);
  const std::string key = reader.text("key").value_or("");
  reader.refuse_others();
  if (key.empty()) reader.refuse("'key' is missing. Ask for /dht/where?key=KEY, with the key percent-encoded.");
  if (reader.failure()) return responder.fail(*reader.failure());
  const dht::NodeStatus status = admin_.status();
  if (!status.map) return send_failure(responder, describe_table_error(dht::Errc::no_cluster, admin_));
  const access::Database database = request.database.value_or(access::Database());
  const KeyLocator locator(admin_, database);
  const dht::PartitionId partition = partition_of(locator.group_of(key), admin_, *status.map);
  if (partition >= status.map->partitions.size()) {
    return responder.fail(
        {500, "internal",
         "The partitioner gives this key a partition that does not exist. Partitioner::partition_of must return "
         "less than the number of partitions."});
  }
  // A lock shows that the key is in use, which an access token may learn only of its own keys.
  std::optional<dht::base::OldIntent> intent;
  if (request.account->may_use(key)) intent = admin_.intents().of_key(database.prefix().append(key), *status.map);
  responder.send({200, ContentType::json, 0, {}, partition_to_json(status, partition, intent)});
}

doctor::Observations ClusterHandler::observations() const {
  doctor::Observations observed = doctor_ != nullptr ? doctor_->observations() : doctor::Observations();
  observed.has_left = admin_.has_left() && !admin_.is_ready();
  return observed;
}

void ClusterHandler::safe_to_stop(Responder responder) {
  // The cluster then depends on its open connections, which a restart would close.
  for (const doctor::Finding& warning : observations().certificates) {
    if (warning.kind != doctor::kCertificateExpiring) return responder.fail({503, "not_safe_to_stop", warning.message});
  }
  const std::string reason = why_not_safe_to_stop(current_status(admin_, state_));
  if (!reason.empty()) return responder.fail({503, "not_safe_to_stop", reason});
  responder.send({200, ContentType::text, 0, {}, "safe\n"});
}

void ClusterHandler::status(Responder responder) {
  admin_.fetch_statistics([this, responder = std::move(responder)](
                              std::error_code error, const dht::ClusterStatisticsPtr& statistics) mutable {
    if (error == dht::Errc::stopped) return;  // the responder's destructor answers
    const dht::ClusterStatistics none;
    const std::string json = to_json(current_status(admin_, state_), statistics ? *statistics : none, observations());
    responder.send({200, ContentType::json, 0, {}, json});
  });
}

}  // namespace dhtd
