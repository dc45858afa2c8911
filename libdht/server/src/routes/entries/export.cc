#include "routes/entries/export.h"

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include <dht/export_format.h>

#include "routes/entries/entry_json.h"
#include "routes/entries/export_scope.h"
#include "routes/entries/export_trees.h"
#include "routes/long_answer.h"
#include "routes/table_errors.h"

namespace dhtd {
namespace {

constexpr std::uint32_t kExportSegments = 32;
constexpr std::size_t kLargestExportPieceBytes = std::size_t{2} << 20U;

/// Each piece has one page of several segments of the table, which are read in parallel. The longer a piece takes,
/// the more pages has the next one. The trees of these pages follow in further pieces.
class ExportSource final : public http::BodySource {
 public:
  ExportSource(ExportScope scope, const ClusterAdmin& admin, const WallClock& clock, std::size_t max_value_bytes,
               bool is_salvage)
      : scope_(std::move(scope)),
        admin_(admin),
        clock_(clock),
        is_salvage_(is_salvage),
        trees_(scope_.table(), admin, clock, max_value_bytes, is_salvage) {
    for (std::uint32_t number = 0; number < kExportSegments; ++number)
      segments_.push_back({.number = number});
  }

  void next(http::BodyPieceHandler handler) override {
    if (!trees_.is_done()) {
      return trees_.next([this, handler = std::move(handler)](TreeExport::Lines lines) mutable {
        handler(lines.failure ? http::failed_piece(*lines.failure) : make_piece(std::move(lines.text), lines.entries));
      });
    }
    // Only the handlers of the pages own `handler`, because it may own this object.
    const auto shared = std::make_shared<http::BodyPieceHandler>(std::move(handler));
    const std::size_t width = width_ = std::min(width_, segments_.size());
    began_ms_ = now_ms();
    missing_ = width;
    for (std::size_t i = 0; i < width; ++i) {
      Segment& segment = segments_[i];
      dht::ListOptions options{.prefix = scope_.prefix(), .segment = segment.number, .segments = kExportSegments};
      options.only_own = options.skips_damaged = is_salvage_;
      options.summarizes = true;
      options.deadline = admin_.deadline();
      scope_.table().list(segment.from, options,
                          [this, &segment, shared](std::error_code error, const dht::TablePage& page) {
                            take(segment, error, page);
                            if (--missing_ == 0) (*shared)(take_pages());  // may destroy this object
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
    std::vector<dht::ListedEntry> heads{};
  };

  std::int64_t now_ms() const { return milliseconds_of(clock_); }

  void take(Segment& segment, std::error_code error, const dht::TablePage& page) const {
    segment = {.number = segment.number, .from = page.next, .error = error};
    const std::int64_t time_ms = now_ms();
    for (const dht::ListedEntry& listed : page.entries) {
      if (dht::base::head_in(listed.entry)) {
        segment.heads.push_back(listed);
      } else {
        append_exported_fields(segment.lines.append("{"), listed, time_ms);
        ++segment.count;
      }
    }
  }

  std::string header() const {
    std::string line;
    dht::append_export_header(line, to_string(cluster_), now_ms(), scope_.prefix());
    line.insert(line.rfind('}'), scope_.header_fields());
    if (is_salvage_) line.insert(line.rfind('}'), R"(,"salvage":true)");
    return line;
  }

  http::BodyPiece take_pages() {
    const auto asked = std::span(segments_).first(width_);
    std::string lines = std::exchange(has_begun_, true) ? "" : header();
    std::uint64_t entries = 0;
    for (Segment& segment : asked) {
      if (segment.error) return http::failed_piece(describe_table_error(segment.error, admin_));
      lines += std::exchange(segment.lines, {});
      entries += segment.count;
      for (dht::ListedEntry& listed : std::exchange(segment.heads, {}))
        trees_.add(std::move(listed.key), listed.entry.version, dht::base::head_in(listed.entry).value());
    }
    const auto asked_end = segments_.begin() + std::ssize(asked);
    segments_.erase(std::remove_if(segments_.begin(), asked_end, [](const Segment& one) { return one.from == 0; }),
                    asked_end);
    // A page costs less than a millisecond of CPU time, so a longer piece has waited for the network.
    const auto took_ms = static_cast<std::size_t>(std::max<std::int64_t>(now_ms() - began_ms_, 0));
    const std::size_t fitting = width_ * kLargestExportPieceBytes / (lines.size() + 1);
    width_ = std::max<std::size_t>(1, std::min({4 * width_, took_ms, fitting}));
    return make_piece(std::move(lines), entries);
  }

  http::BodyPiece make_piece(std::string lines, std::uint64_t entries) {
    // Fail if the cluster has changed. Otherwise the export would mix two tables, and still look complete.
    if (admin_.map()->cluster != cluster_) {
      return http::failed_piece(
          {503, "cluster_changed",
           "This node has joined or left a cluster during the export. Export again, from a member."});
    }
    http::BodyPiece piece{.bytes = std::move(lines), .last = segments_.empty() && trees_.is_done()};
    count_ += entries;
    checksum_ = dht::extend_export_checksum(checksum_, piece.bytes);
    if (piece.last) dht::append_export_footer(piece.bytes, count_, checksum_);
    return piece;
  }

  const ExportScope scope_;
  const ClusterAdmin& admin_;
  const WallClock& clock_;
  const bool is_salvage_;
  TreeExport trees_;
  const dht::ClusterId cluster_ = admin_.map()->cluster;
  std::vector<Segment> segments_;  ///< those that are not complete
  std::size_t width_ = 1;
  std::atomic<std::size_t> missing_ = 0;
  std::int64_t began_ms_ = 0;
  bool has_begun_ = false;
  std::uint64_t count_ = 0;
  std::uint32_t checksum_ = 0;
};

}  // namespace

void send_export(const ClusterAdmin& admin, const http::Limits& limits, const WallClock& clock,
                 const http::Request& request, http::Responder responder) {
  ParameterReader reader(request.query);
  const bool is_salvage = reader.flag("salvage");
  ExportScope scope(reader, limits, request);
  if (reader.failure()) return responder.fail(*reader.failure());
  send_long_answer(std::move(responder), http::ContentType::json_lines,
                   std::make_unique<ExportSource>(std::move(scope), admin, clock, limits.max_value_bytes, is_salvage));
}

}  // namespace dhtd
