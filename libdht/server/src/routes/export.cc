#include "routes/export.h"

#include <cstdint>
#include <iterator>
#include <memory>
#include <string>
#include <utility>

#include <fmt/format.h>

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
    table_.list(
        from_, {.prefix = prefix_},
        [this, handler = std::move(handler)](std::error_code error, const dht::TablePage& page) mutable {
          handler(error ? end_with(describe_table_error(error, admin_)) : take(page));  // may destroy this object
        });
  }

 private:
  static http::BodyPiece end_with(const http::HttpFailure& failure) {
    return {.bytes = http::to_json(failure), .failure = failure};
  }

  http::BodyPiece take(const dht::TablePage& page) {
    // Fail if the cluster has changed. Otherwise the export would mix two tables, and still look complete.
    if (admin_.map()->cluster != cluster_) {
      return end_with({503, "cluster_changed",
                       "This node has joined or left a cluster during the export. Export again, from a member."});
    }
    const std::int64_t now_ms = clock_().time_since_epoch() / std::chrono::milliseconds(1);
    http::BodyPiece piece{.last = page.next == 0};
    if (from_ == 0) append_header(piece.bytes, now_ms);
    for (const dht::ListedEntry& listed : page.entries)
      append_entry(piece.bytes, listed, now_ms);
    from_ = page.next;
    count_ += page.entries.size();
    checksum_ = dht::extend_export_checksum(checksum_, piece.bytes);
    if (piece.last)
      fmt::format_to(std::back_inserter(piece.bytes), "{{\"count\":{},\"crc32c\":\"{:08x}\"}}\n", count_, checksum_);
    return piece;
  }

  void append_header(std::string& out, std::int64_t now_ms) const {
    fmt::format_to(std::back_inserter(out), R"({{"dht_export":1,"cluster":"{}","time_ms":{},)", to_string(cluster_),
                   now_ms);
    dht::append_bytes_field(out, "prefix", prefix_);
    out.append("}\n");
  }

  static void append_entry(std::string& out, const dht::ListedEntry& listed, std::int64_t now_ms) {
    out.push_back('{');
    append_entry_fields(out, listed, /*with_value=*/true);
    if (listed.entry.ttl) fmt::format_to(std::back_inserter(out), ",\"end_ms\":{}", now_ms + listed.entry.ttl->count());
    out.append("}\n");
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

void send_export(const ClusterAdmin& admin, const http::Limits& limits, const WallClock& clock,
                 const http::Request& request, http::Responder responder) {
  ParameterReader reader(request.query);
  std::string prefix = read_prefix(reader, limits);
  reader.refuse_others();
  if (reader.failure()) return responder.fail(*reader.failure());
  // If the token limits the keys, the header must say so.
  if (const std::string& allowed = request.account->token().prefix; allowed.starts_with(prefix)) prefix = allowed;
  send_long_answer(std::move(responder), http::ContentType::json_lines,
                   std::make_unique<ExportSource>(request.account->table(), admin, clock, std::move(prefix)));
}

}  // namespace dhtd
