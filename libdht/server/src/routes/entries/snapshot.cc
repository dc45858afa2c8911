#include "routes/entries/snapshot.h"

#include <chrono>
#include <memory>
#include <string>
#include <utility>

#include <fmt/format.h>

#include <dht/export_format.h>

#include "coordination/snapshot_reader.h"
#include "routes/entries/entry_json.h"
#include "routes/entries/export_scope.h"
#include "routes/long_answer.h"
#include "routes/table_errors.h"

namespace dhtd {
namespace {

/// Keeps the connection alive while no key has the prefix.
constexpr std::chrono::milliseconds kSnapshotProgressInterval{2000};

class SnapshotSource final : public http::BodySource {
 public:
  SnapshotSource(access::Account& account, ClusterAdmin& admin, const WallClock& clock, ExportScope scope,
                 std::string audit_subject)
      : account_(account),
        audit_subject_(std::move(audit_subject)),
        admin_(admin),
        clock_(clock),
        scope_(std::move(scope)),
        reader_(scope_.table(), {.prefix = scope_.prefix(), .deadline = admin.deadline()},
                [&admin](dht::CutHandler handler) { admin.find_cut(std::move(handler)); }) {}

  void next(http::BodyPieceHandler handler) override {
    reader_.next([this, handler = std::move(handler)](const dht::Status& status,
                                                      dht::client::SnapshotPage page) mutable {
      http::BodyPiece piece = status ? http::failed_piece(describe_watch_error(status, admin_)) : take(std::move(page));
      if (piece.failure || piece.last)
        account_.audit().log_result(audit_subject_, piece.failure ? piece.failure->code : "");
      handler(std::move(piece));  // may destroy this object
    });
  }

 private:
  http::BodyPiece take(dht::client::SnapshotPage page) {
    if (account_.is_revoked()) return http::failed_piece(token_revoked());
    const std::int64_t now_ms = clock_().time_since_epoch() / std::chrono::milliseconds(1);
    http::BodyPiece piece{.last = page.is_last};
    std::string& out = piece.bytes;
    for (dht::WatchEvent& event : page.events) {
      out += event.cause == dht::ChangeCause::listing ? "{" : fmt::format(R"({{"event":"{}",)", to_string(event.kind));
      if (event.kind == dht::WatchEvent::Kind::put) {
        append_exported_fields(out, {std::move(event.key), std::move(event.entry)}, now_ms);
      } else {
        dht::append_bytes_field(out, "key", event.key);
        out += "}\n";
      }
    }
    if (page.is_last) {
      out += fmt::format(R"({{"event":"cut","cluster":"{}","time_ms":{},)", to_string(admin_.map()->cluster), now_ms);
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
  const ExportScope scope_;
  dht::client::SnapshotReader reader_;
  dht::base::TimeBudget until_progress_{nullptr, kSnapshotProgressInterval};
};

}  // namespace

void send_snapshot(ClusterAdmin& admin, const http::Limits& limits, const WallClock& clock,
                   const http::Request& request, http::Responder responder) {
  ParameterReader reader(request.query);
  ExportScope scope(reader, limits, request);
  if (reader.failure()) return responder.fail(*reader.failure());
  std::string subject = request.account->audit().log_request("consistent export", request.client_name());
  send_long_answer(
      std::move(responder), http::ContentType::json_lines,
      std::make_unique<SnapshotSource>(*request.account, admin, clock, std::move(scope), std::move(subject)));
}

}  // namespace dhtd
