#include "routes/entries/entry_listing.h"

#include <algorithm>
#include <iterator>
#include <limits>
#include <map>
#include <memory>
#include <utility>

#include <fmt/format.h>

#include "routes/entries/entry_json.h"
#include "routes/long_answer.h"
#include "routes/table_errors.h"

namespace dhtd {
namespace {

constexpr std::int64_t kLargestLimit = 1'000'000'000;
constexpr std::int64_t kNoLimit = std::numeric_limits<std::int64_t>::max();
constexpr std::int64_t kLargestCursor = (std::int64_t{1} << 53) - 1;
constexpr std::size_t kMostSortedEntries = 50'000;
constexpr std::size_t kMostSortedBytes = std::size_t{4} << 20U;

/// Answers in one piece. With a limit it keeps only the smallest keys, so the table may have any size.
class SortedListSource final : public http::BodySource {
 public:
  SortedListSource(dht::Table& table, const ClusterAdmin& admin, EntryListSource::Selection selection)
      : table_(table), admin_(admin), selection_(std::move(selection)) {}

  void next(http::BodyPieceHandler handler) override {
    table_.list(selection_.from,
                {.prefix = selection_.prefix,
                 .with_values = selection_.with_values,
                 .deadline = admin_.deadline(),
                 .summarizes = selection_.summarizes},
                [this, handler = std::move(handler)](std::error_code error, const dht::TablePage& page) mutable {
                  if (error) return handler({.failure = describe_listing_error(error, page, admin_)});
                  if (!take(page)) return handler({.failure = too_large()});
                  page.next != 0 ? next(std::move(handler)) : handler(finish());  // may destroy this object
                });
  }

 private:
  static http::HttpFailure too_large() {
    return {413, "too_large",
            fmt::format("Nothing was listed: a sorted list has at most {} entries and {} MiB. Use a longer prefix or a "
                        "limit, leave the values out, or sort the list yourself.",
                        kMostSortedEntries, kMostSortedBytes >> 20U)};
  }

  bool take(const dht::TablePage& page) {
    selection_.from = page.next;
    for (const dht::ListedEntry& listed : page.entries) {
      if (!selection_.shows(listed.key)) continue;
      const bool is_full = lines_.size() >= selection_.limit;
      is_truncated_ |= is_full;
      if (is_full && listed.key > lines_.rbegin()->first) continue;
      std::string line = "{";
      append_listed_fields(line, listed, selection_.with_values);
      bytes_ += line.size();
      lines_.emplace(listed.key, std::move(line));
      if (lines_.size() > selection_.limit) bytes_ -= lines_.extract(std::prev(lines_.end())).mapped().size();
    }
    return lines_.size() <= kMostSortedEntries && bytes_ <= kMostSortedBytes;
  }

  http::BodyPiece finish() const {
    http::BodyPiece piece{.last = true};
    for (const auto& [key, line] : lines_)
      piece.bytes.append(line).append("}\n");
    piece.bytes.append(is_truncated_ ? "{\"next\":null,\"truncated\":true}\n" : "{\"next\":null}\n");
    return piece;
  }

  dht::Table& table_;
  const ClusterAdmin& admin_;
  EntryListSource::Selection selection_;
  std::map<std::string, std::string> lines_;
  std::size_t bytes_ = 0;
  bool is_truncated_ = false;
};

}  // namespace

void EntryListSource::next(http::BodyPieceHandler handler) {
  dht::ListOptions options{
      .prefix = selection_.prefix,
      .with_values = selection_.with_values,
      .page_entries = static_cast<std::uint32_t>(std::min<std::uint64_t>(selection_.limit, UINT32_MAX))};
  options.deadline = admin_.deadline();
  options.summarizes = selection_.summarizes;
  table_.list(selection_.from, options,
              [this, handler = std::move(handler)](std::error_code error, const dht::TablePage& page) mutable {
                handler(error ? end_with(error, page) : take(page));  // may destroy this object
              });
}

http::BodyPiece EntryListSource::take(const dht::TablePage& page) {
  http::BodyPiece piece;
  for (const dht::ListedEntry& listed : page.entries) {
    if (!selection_.shows(listed.key)) continue;
    selection_.limit -= std::min<std::uint64_t>(selection_.limit, 1);
    piece.bytes.push_back('{');
    append_listed_fields(piece.bytes, listed, selection_.with_values);
    piece.bytes.append("}\n");
  }
  selection_.from = page.next;
  piece.last = page.next == 0 || selection_.limit == 0;
  if (!piece.last) return piece;
  if (page.next == 0) {
    piece.bytes.append("{\"next\":null}\n");
  } else {
    fmt::format_to(std::back_inserter(piece.bytes), "{{\"next\":\"{}\"}}\n", page.next);
  }
  return piece;
}

/// If a part of the list is sent already, the last line tells the client why the list is incomplete, and how to go on.
http::BodyPiece EntryListSource::end_with(std::error_code error, const dht::TablePage& page) const {
  http::BodyPiece piece{.failure = describe_listing_error(error, page, admin_)};
  if (error == dht::Errc::invalid_argument) {
    piece.failure->message =
        "The request was not carried out: 'cursor' must be the 'next' of an earlier answer to GET /kv.";
  }
  piece.bytes = http::to_json(*piece.failure).insert(1, fmt::format("\"next\":\"{}\",", selection_.from));
  return piece;
}

std::string read_prefix(ParameterReader& reader, const http::Limits& limits) {
  std::string prefix = reader.text("prefix").value_or("");
  if (prefix.size() > limits.max_key_bytes) {
    reader.refuse(fmt::format("'prefix' is longer than the largest key, which has {} bytes.", limits.max_key_bytes));
  }
  return prefix;
}

void send_entry_listing(dht::Table& table, const ClusterAdmin& admin, const http::Limits& limits,
                        const http::Request& request, http::Responder responder) {
  ParameterReader reader(request.query);
  EntryListSource::Selection selection;
  selection.prefix = read_prefix(reader, limits);
  selection.limit = static_cast<std::uint64_t>(reader.integer("limit", 1, kLargestLimit).value_or(kNoLimit));
  selection.from = static_cast<dht::TableCursor>(reader.integer("cursor", 0, kLargestCursor).value_or(0));
  selection.with_values = reader.flag("values");
  selection.summarizes = reader.flag("summaries");
  selection.with_values |= selection.summarizes;
  selection.hides_reserved_keys = request.hides_reserved_keys();
  const bool is_sorted = reader.flag("sorted");
  reader.refuse_others();
  if (is_sorted && selection.from != 0) reader.refuse("A sorted list has no cursor. Leave 'cursor' or 'sorted' out.");
  if (reader.failure()) return responder.fail(*reader.failure());
  if (is_sorted) {
    return send_long_answer(std::move(responder), http::ContentType::json_lines,
                            std::make_unique<SortedListSource>(table, admin, std::move(selection)));
  }
  send_long_answer(std::move(responder), http::ContentType::json_lines,
                   std::make_unique<EntryListSource>(table, admin, std::move(selection)));
}

}  // namespace dhtd
