#include "routes/entry_listing.h"

#include <algorithm>
#include <iterator>
#include <limits>
#include <memory>
#include <utility>

#include <fmt/format.h>

#include "routes/entry_json.h"
#include "routes/long_answer.h"
#include "routes/table_errors.h"

namespace dhtd {
namespace {

constexpr std::int64_t kLargestLimit = 1'000'000'000;
constexpr std::int64_t kNoLimit = std::numeric_limits<std::int64_t>::max();
constexpr std::int64_t kLargestCursor = (std::int64_t{1} << 53) - 1;

}  // namespace

void EntryListSource::next(http::BodyPieceHandler handler) {
  const dht::ListOptions options{
      .prefix = selection_.prefix,
      .with_values = selection_.with_values,
      .page_entries = static_cast<std::uint32_t>(std::min<std::uint64_t>(selection_.limit, UINT32_MAX))};
  table_.list(selection_.from, options,
              [this, handler = std::move(handler)](std::error_code error, const dht::TablePage& page) mutable {
                handler(error ? end_with(error) : take(page));  // may destroy this object
              });
}

http::BodyPiece EntryListSource::take(const dht::TablePage& page) {
  http::BodyPiece piece;
  for (const dht::ListedEntry& listed : page.entries) {
    piece.bytes.push_back('{');
    append_entry_fields(piece.bytes, listed, selection_.with_values);
    piece.bytes.append("}\n");
  }
  selection_.from = page.next;
  selection_.limit -= std::min<std::uint64_t>(selection_.limit, page.entries.size());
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
http::BodyPiece EntryListSource::end_with(std::error_code error) const {
  http::BodyPiece piece{.failure = describe_table_error(error, admin_)};
  if (error == dht::Errc::invalid_argument) {
    piece.failure->message =
        "The request was not carried out: 'cursor' must be the 'next' of an earlier answer to GET /kv.";
  }
  std::string json = http::to_json(*piece.failure);
  json.insert(1, fmt::format("\"next\":\"{}\",", selection_.from));
  piece.bytes = std::move(json);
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
  reader.refuse_others();
  if (reader.failure()) return responder.fail(*reader.failure());
  send_long_answer(std::move(responder), http::ContentType::json_lines,
                   std::make_unique<EntryListSource>(table, admin, std::move(selection)));
}

}  // namespace dhtd
