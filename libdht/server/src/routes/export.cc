#include "routes/export.h"

#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include <dht/export_format.h>

#include "routes/entry_json.h"
#include "routes/entry_listing.h"
#include "routes/long_answer.h"
#include "routes/table_errors.h"

namespace dhtd {
namespace {

class ExportSource final : public http::BodySource {
 public:
  ExportSource(dht::Table& table, const ClusterAdmin& admin, const WallClock& clock, std::string prefix)
      : table_(table), admin_(admin), clock_(clock), prefix_(std::move(prefix)) {}

  void next(http::BodyPieceHandler handler) override {
    table_.list(from_, {.prefix = prefix_},
                [this, handler = std::move(handler)](std::error_code error, const dht::TablePage& page) mutable {
                  handler(error ? http::failed_piece(describe_table_error(error, admin_))
                                : take(page));  // may destroy this object
                });
  }

 private:
  http::BodyPiece take(const dht::TablePage& page) {
    // Fail if the cluster has changed. Otherwise the export would mix two tables, and still look complete.
    if (admin_.map()->cluster != cluster_) {
      return http::failed_piece(
          {503, "cluster_changed",
           "This node has joined or left a cluster during the export. Export again, from a member."});
    }
    const std::int64_t now_ms = clock_().time_since_epoch() / std::chrono::milliseconds(1);
    http::BodyPiece piece{.last = page.next == 0};
    if (from_ == 0) dht::append_export_header(piece.bytes, to_string(cluster_), now_ms, prefix_);
    for (const dht::ListedEntry& listed : page.entries)
      append_exported_fields(piece.bytes.append("{"), listed, now_ms);
    from_ = page.next;
    count_ += page.entries.size();
    checksum_ = dht::extend_export_checksum(checksum_, piece.bytes);
    if (piece.last) dht::append_export_footer(piece.bytes, count_, checksum_);
    return piece;
  }

  dht::Table& table_;
  const ClusterAdmin& admin_;
  const WallClock& clock_;
  const std::string prefix_;
  const dht::ClusterId cluster_ = admin_.map()->cluster;
  dht::TableCursor from_ = 0;
  std::uint64_t count_ = 0;
  std::uint32_t checksum_ = 0;
};

}  // namespace

std::string read_exported_prefix(ParameterReader& reader, const http::Limits& limits, const http::Request& request) {
  const std::string prefix = read_prefix(reader, limits);
  reader.refuse_others();
  // If the token limits the keys, the header must say so.
  const std::string& allowed = request.account->token().prefix;
  return allowed.starts_with(prefix) ? allowed : prefix;
}

void send_export(const ClusterAdmin& admin, const http::Limits& limits, const WallClock& clock,
                 const http::Request& request, http::Responder responder) {
  ParameterReader reader(request.query);
  std::string prefix = read_exported_prefix(reader, limits, request);
  if (reader.failure()) return responder.fail(*reader.failure());
  send_long_answer(std::move(responder), http::ContentType::json_lines,
                   std::make_unique<ExportSource>(request.account->table(), admin, clock, std::move(prefix)));
}

}  // namespace dhtd
