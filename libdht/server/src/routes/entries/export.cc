#include "routes/entries/export.h"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include <dht/export_format.h>

#include "access/account.h"
#include "coordination/snapshot_reader.h"
#include "http/request.h"
#include "routes/entries/entry_json.h"
#include "routes/entries/entry_listing.h"
#include "routes/long_answer.h"
#include "routes/table_errors.h"

namespace dhtd {
namespace {

constexpr std::uint32_t kExportSegments = 32;
constexpr std::size_t kLargestExportPieceBytes = std::size_t{2} << 20U;

/// The keys that an export or a snapshot has, as the request and its token choose them.
/// Thread rule: constant once it is made. The request's account must outlive it.
class ExportScope {
 public:
  /// Reads the last parameters of the request.
  ExportScope(ParameterReader& reader, const http::Limits& limits, const http::Request& request)
      : account_(*request.account), prefix_(read_prefix(reader, limits)) {
    // If the token limits the keys, the header must say so.
    if (account_.token().prefix.starts_with(prefix_)) prefix_ = account_.token().prefix;
    const bool covers_all = reader.flag("all_databases", /*by_default=*/true);
    if (covers_all && !prefix_.empty()) all_databases_ = account_.make_all_databases_table();
    reader.refuse_others();
  }

  dht::Table& table() const noexcept { return all_databases_ ? *all_databases_ : account_.table(); }
  const std::string& prefix() const noexcept { return prefix_; }
  /// The JSON that follows the prefix in the header.
  std::string_view header_fields() const noexcept { return all_databases_ ? R"(,"all_databases":true)" : ""; }

 private:
  access::Account& account_;
  std::string prefix_;
  std::unique_ptr<dht::Table> all_databases_;
};

/// Each piece has one page of several segments of the table, which are read in parallel. The longer a piece takes,
/// the more pages has the next one.
class ExportSource final : public http::BodySource {
 public:
  ExportSource(ExportScope scope, const ClusterAdmin& admin, const WallClock& clock, bool is_salvage)
      : scope_(std::move(scope)), admin_(admin), clock_(clock), is_salvage_(is_salvage) {
    for (std::uint32_t number = 0; number < kExportSegments; ++number)
      segments_.push_back({.number = number});
  }

  void next(http::BodyPieceHandler handler) override {
    // Only the handlers of the pages own `handler`, because it may own this object.
    const auto shared = std::make_shared<http::BodyPieceHandler>(std::move(handler));
    const std::size_t width = width_ = std::min(width_, segments_.size());
    began_ms_ = now_ms();
    missing_ = width;
    for (std::size_t i = 0; i < width; ++i) {
      Segment& segment = segments_[i];
      dht::ListOptions options{.prefix = scope_.prefix(), .segment = segment.number, .segments = kExportSegments};
      options.only_own = options.skips_damaged = is_salvage_;
      options.deadline = admin_.deadline();
      scope_.table().list(segment.from, options,
                          [this, &segment, shared](std::error_code error, const dht::TablePage& page) {
                            take(segment, error, page);
                            if (--missing_ == 0) (*shared)(make_piece());  // may destroy this object
                          });
    }
  }

 private:
  struct Segment {
    std::uint32_t number = 0;
    dht::TableCursor from = 0;
    // The last page.
    std::error_code error{};
    std::string lines{};
    std::size_t count = 0;
  };

  std::int64_t now_ms() const { return clock_().time_since_epoch() / std::chrono::milliseconds(1); }

  void take(Segment& segment, std::error_code error, const dht::TablePage& page) const {
    segment = {.number = segment.number, .from = page.next, .error = error, .count = page.entries.size()};
    const std::int64_t time_ms = now_ms();
    for (const dht::ListedEntry& listed : page.entries)
      append_exported_fields(segment.lines.append("{"), listed, time_ms);
  }

  std::string header() const {
    std::string line;
    dht::append_export_header(line, to_string(cluster_), now_ms(), scope_.prefix());
    line.insert(line.rfind('}'), scope_.header_fields());
    if (is_salvage_) line.insert(line.rfind('}'), R"(,"salvage":true)");
    return line;
  }

  http::BodyPiece make_piece() {
    const auto asked = std::span(segments_).first(width_);
    for (const Segment& segment : asked) {
      if (segment.error) return http::failed_piece(describe_table_error(segment.error, admin_));
    }
    // Fail if the cluster has changed. Otherwise the export would mix two tables, and still look complete.
    if (admin_.map()->cluster != cluster_) {
      return http::failed_piece(
          {503, "cluster_changed",
           "This node has joined or left a cluster during the export. Export again, from a member."});
    }
    http::BodyPiece piece;
    if (!std::exchange(has_begun_, true)) piece.bytes = header();
    for (Segment& segment : asked) {
      piece.bytes += std::exchange(segment.lines, {});
      count_ += segment.count;
    }
    const auto asked_end = segments_.begin() + std::ssize(asked);
    segments_.erase(std::remove_if(segments_.begin(), asked_end, [](const Segment& one) { return one.from == 0; }),
                    asked_end);
    piece.last = segments_.empty();
    checksum_ = dht::extend_export_checksum(checksum_, piece.bytes);
    if (piece.last) dht::append_export_footer(piece.bytes, count_, checksum_);
    // A page costs less than a millisecond of CPU time, so a longer piece has waited for the network.
    const auto took_ms = static_cast<std::size_t>(std::max<std::int64_t>(now_ms() - began_ms_, 0));
    const std::size_t fitting = width_ * kLargestExportPieceBytes / (piece.bytes.size() + 1);
    width_ = std::max<std::size_t>(1, std::min({4 * width_, took_ms, fitting}));
    return piece;
  }

  const ExportScope scope_;
  const ClusterAdmin& admin_;
  const WallClock& clock_;
  const bool is_salvage_;
  const dht::ClusterId cluster_ = admin_.map()->cluster;
  std::vector<Segment> segments_;  ///< those that are not complete
  std::size_t width_ = 1;
  std::atomic<std::size_t> missing_ = 0;
  std::int64_t began_ms_ = 0;
  bool has_begun_ = false;
  std::uint64_t count_ = 0;
  std::uint32_t checksum_ = 0;
};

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

void send_export(const ClusterAdmin& admin, const http::Limits& limits, const WallClock& clock,
                 const http::Request& request, http::Responder responder) {
  ParameterReader reader(request.query);
  const bool is_salvage = reader.flag("salvage");
  ExportScope scope(reader, limits, request);
  if (reader.failure()) return responder.fail(*reader.failure());
  send_long_answer(std::move(responder), http::ContentType::json_lines,
                   std::make_unique<ExportSource>(std::move(scope), admin, clock, is_salvage));
}

}  // namespace dhtd
