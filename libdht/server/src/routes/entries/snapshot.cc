#include "routes/entries/snapshot.h"

#include <chrono>
#include <memory>
#include <string>
#include <utility>

#include <fmt/format.h>

#include <dht/export_format.h>

#include "coordination/snapshot_reader.h"
#include "model/tree/head.h"
#include "routes/entries/entry_json.h"
#include "routes/entries/export_scope.h"
#include "routes/long_answer.h"
#include "routes/table_errors.h"

namespace dhtd {
namespace {

/// Keeps the connection alive while no key has the prefix.
constexpr std::chrono::milliseconds kSnapshotProgressInterval{2000};

/// The opening brace of an event's line, and the fields before its key.
std::string begin_snapshot_line(const dht::WatchEvent& event) {
  if (!event.page.empty()) return fmt::format(R"({{"event":"page","page":"{}",)", event.page);
  if (dht::base::head_in(event.entry)) return R"({"event":"head",)";
  return event.cause == dht::ChangeCause::listing ? "{" : fmt::format(R"({{"event":"{}",)", to_string(event.kind));
}

http::HttpFailure describe_snapshot_error(const dht::Status& status, const ClusterAdmin& admin) {
  if (status.code != dht::Errc::too_large) return describe_watch_error(status, admin);
  return {409, "incompatible",
          "A collection is larger than a value, incomplete or corrupt, and this client cannot export it, not even with "
          "--plain. Use the dht of the node's release."};
}

class SnapshotSource final : public http::BodySource {
 public:
  SnapshotSource(access::Account& account, ClusterAdmin& admin, const WallClock& clock, ExportScope scope,
                 std::string audit_subject, std::size_t max_value_bytes, bool with_pages)
      : account_(account),
        audit_subject_(std::move(audit_subject)),
        admin_(admin),
        clock_(clock),
        max_value_bytes_(max_value_bytes),
        scope_(std::move(scope)),
        reader_(
            scope_.table(), {.prefix = scope_.prefix(), .deadline = admin.deadline()},
            [&admin](dht::CutHandler handler) { admin.find_cut(std::move(handler)); }, with_pages) {}

  void next(http::BodyPieceHandler handler) override {
    reader_.next(
        [this, handler = std::move(handler)](const dht::Status& status, dht::client::SnapshotPage page) mutable {
          http::BodyPiece piece =
              status ? http::failed_piece(describe_snapshot_error(status, admin_)) : take(std::move(page));
          if (piece.failure || piece.last)
            account_.audit().log_result(audit_subject_, piece.failure ? piece.failure->code : "");
          handler(std::move(piece));  // may destroy this object
        });
  }

 private:
  http::BodyPiece take(dht::client::SnapshotPage page) {
    if (account_.is_revoked()) return http::failed_piece(token_revoked());
    const std::int64_t now_ms = milliseconds_of(clock_);
    http::BodyPiece piece{.last = page.is_last};
    std::string& out = piece.bytes;
    for (dht::WatchEvent& event : page.events) {
      out += begin_snapshot_line(event);
      if (event.kind == dht::WatchEvent::Kind::put) {
        append_exported_fields(out, {std::move(event.key), std::move(event.entry)}, now_ms);
      } else {
        dht::append_bytes_field(out, "key", event.key);
        out += "}\n";
      }
    }
    if (page.is_last) {
      out += fmt::format(R"({{"event":"cut","cluster":"{}","time_ms":{},"max_value_bytes":{},)",
                         to_string(admin_.map()->cluster), now_ms, max_value_bytes_);
      dht::append_bytes_field(out, "prefix", scope_.prefix());
      out.append(scope_.header_fields()).append("}\n");
    } else if (until_progress_.is_spent()) {
      out += "{\"event\":\"progress\"}\n";
      until_progress_ = {nullptr, kSnapshotProgressInterval};
    }
    return piece;
  }

  access::Account& account_;
  const std::string audit_subject_;
  const ClusterAdmin& admin_;
  const WallClock& clock_;
  const std::size_t max_value_bytes_;
  const ExportScope scope_;
  dht::client::SnapshotReader reader_;
  dht::base::TimeBudget until_progress_{nullptr, kSnapshotProgressInterval};
};

}  // namespace

void send_snapshot(ClusterAdmin& admin, const http::Limits& limits, const WallClock& clock,
                   const http::Request& request, http::Responder responder) {
  ParameterReader reader(request.query);
  // Below protocol version 7 the feed has no pages, so it must send values instead of heads.
  const bool with_pages = reader.flag("pages") && admin.map()->least_protocol >= dht::kSharedKeysProtocol;
  ExportScope scope(reader, limits, request);
  if (reader.failure()) return responder.fail(*reader.failure());
  std::string subject = request.account->audit().log_request("consistent export", request.client_name());
  send_long_answer(std::move(responder), http::ContentType::json_lines,
                   std::make_unique<SnapshotSource>(*request.account, admin, clock, std::move(scope),
                                                    std::move(subject), limits.max_value_bytes, with_pages));
}

}  // namespace dhtd
