#include "routes/entries/element_request.h"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <limits>
#include <span>
#include <utility>

#include <fmt/format.h>

#include "http/target.h"
#include "http/text.h"
#include "routes/entries/scanned_slice.h"

namespace dhtd {
namespace {

using ElementQuery = dht::base::CollectionQuery;

constexpr std::size_t kSelectorsWithName = 3;
constexpr std::int64_t kMostAskedElements = 1'000'000'000'000;
constexpr std::int64_t kElementsOfPage = 1000;
constexpr double kInfiniteScore = std::numeric_limits<double>::infinity();

bool takes_name(std::string_view selector) noexcept {
  return std::ranges::contains(std::span(kElementSelectors).first(kSelectorsWithName), selector);
}

/// Returns the selector, and sets `name` if it takes one.
std::string_view read_selector(ParameterReader& reader, std::string& name) {
  std::string_view chosen;
  for (const std::string_view selector : kElementSelectors) {
    const std::optional<std::string> text = takes_name(selector) ? reader.text(selector) : std::nullopt;
    if (takes_name(selector) ? !text : !reader.flag(selector)) continue;
    if (!chosen.empty()) reader.refuse(fmt::format("'{}' and '{}' exclude each other.", chosen, selector));
    chosen = selector;
    name = text.value_or("");
  }
  return chosen;
}

struct RangeEnd {
  std::string_view parameter{};
  std::optional<std::string> text{};  ///< nullopt: the range has no such end
  bool is_excluded = false;
};

RangeEnd read_range_end(ParameterReader& reader, std::string_view included, std::string_view excluded) {
  std::optional<std::string> with = reader.text(included);
  std::optional<std::string> without = reader.text(excluded);
  if (with && without) reader.refuse(fmt::format("'{}' and '{}' exclude each other.", included, excluded));
  return without ? RangeEnd{excluded, std::move(without), true} : RangeEnd{included, std::move(with)};
}

/// `outermost` is the infinity on the side of this end. Returns nullopt if no score is within the end.
std::optional<double> score_at(const RangeEnd& end, double outermost, ParameterReader& reader) {
  if (!end.text) return outermost;
  double score = 0;
  const char* const last = end.text->data() + end.text->size();
  const auto parsed = std::from_chars(end.text->data(), last, score);
  if (parsed.ec != std::errc() || parsed.ptr != last || std::isnan(score))
    reader.refuse(fmt::format("with by=score, '{}' must be a number, such as 1.5, -2, inf or -inf.", end.parameter));
  if (!end.is_excluded) return score;
  return score == -outermost ? std::nullopt : std::optional(std::nextafter(score, -outermost));
}

std::string name_bound_at(const RangeEnd& end, const char* outermost) {
  return end.text ? (end.is_excluded ? '(' : '[') + *end.text : outermost;
}

void read_sorted_range(ParameterReader& reader, std::int64_t limit, ElementRequest& wanted) {
  ElementQuery& query = wanted.query;
  const std::optional<std::string> by = reader.text("by");
  const RangeEnd low = read_range_end(reader, "min", "above");
  const RangeEnd high = read_range_end(reader, "max", "below");
  query.is_reversed = reader.flag("reverse");
  query.first = reader.integer("offset", 0, kMostAskedElements).value_or(0);
  query.limit = static_cast<std::uint64_t>(limit);
  wanted.is_whole = !wanted.has_limit && query.first == 0 && !low.text && !high.text;
  if (by == "score") {
    query.kind = ElementQuery::Kind::by_score;
    const std::optional<double> lowest = score_at(low, -kInfiniteScore, reader);
    const std::optional<double> highest = score_at(high, kInfiniteScore, reader);
    query.scores = {lowest.value_or(0), highest.value_or(0)};
    if (!lowest || !highest) query.limit = 0;
  } else if (by == "name") {
    query.kind = ElementQuery::Kind::by_name;
    query.text = dht::base::encode_name_range({name_bound_at(low, "-"), name_bound_at(high, "+")});
  } else {
    if (by.value_or("rank") != "rank") reader.refuse("'by' must be rank, score or name.");
    if (low.text || high.text)
      reader.refuse("'min', 'max', 'above' and 'below' need by=score or by=name. For ranks use 'offset' and 'limit'.");
    query.kind = ElementQuery::Kind::by_rank;
    query.last = query.first + limit - 1;
  }
}

void read_element_listing(ParameterReader& reader, ElementRequest& wanted) {
  const std::optional<std::int64_t> limit = reader.integer("limit", 1, kMostAskedElements);
  const std::optional<std::int64_t> cursor = reader.integer("cursor", 0, UINT32_MAX);
  const bool is_sorted = wanted.type == dht::ValueType::sorted_set;
  wanted.has_limit = limit || cursor;
  reader.refuse_if_present("pop", "a pop changes the entry, so send it with POST.");
  if (cursor) reader.refuse_if_present("reverse", "the pages of a cursor have no order. Use 'offset' and 'limit'.");
  if (cursor || (limit && !is_sorted) || dht::base::is_sequence(wanted.type)) {
    wanted.kind = ElementRequest::Kind::page;
    wanted.query = scan_query(static_cast<std::uint64_t>(cursor.value_or(0)),
                              static_cast<std::uint64_t>(limit.value_or(kElementsOfPage)));
    return;
  }
  wanted.kind = ElementRequest::Kind::range;
  if (is_sorted) return read_sorted_range(reader, limit.value_or(kMostAskedElements), wanted);
  wanted.query = {.kind = ElementQuery::Kind::summary, .limit = UINT64_MAX};
  wanted.is_whole = true;
}

void read_pop(ParameterReader& reader, ElementRequest& wanted) {
  const std::optional<std::int64_t> count = reader.integer("pop", 1, kMostAskedElements);
  if (!count) reader.refuse("a POST with ?members or ?scores needs pop=N. A GET lists the members.");
  wanted.kind = ElementRequest::Kind::pop;
  wanted.query.limit = static_cast<std::uint64_t>(count.value_or(0));
  if (wanted.type == dht::ValueType::sorted_set) wanted.query.is_reversed = reader.flag("reverse");
}

void read_element_write(http::Method method, ParameterReader& reader, ElementRequest& wanted) {
  if (method != http::Method::put && method != http::Method::post) return;
  if (const auto ttl = reader.seconds("ttl", dht::Ttl::kLongest)) wanted.ttl = *ttl;
  if (reader.flag("keep-ttl")) reader.refuse("a field or member keeps the entry's expiry without 'keep-ttl'.");
  if (method == http::Method::post && wanted.type == dht::ValueType::hash)
    wanted.add = reader.integer("add", INT64_MIN, INT64_MAX);
}

}  // namespace

bool asks_for_elements(std::string_view query) noexcept {
  while (!query.empty()) {
    const auto [name, value] = http::take_query_item(query);
    if (!std::ranges::contains(kElementSelectors, name)) continue;
    if (takes_name(name) || !http::equal_ignoring_case(value, "false")) return true;
  }
  return false;
}

ElementRequest read_element_request(http::Method method, ParameterReader& reader) {
  ElementRequest wanted;
  const std::string_view selector = read_selector(reader, wanted.name);
  if (selector.starts_with("member")) wanted.type = dht::ValueType::set;
  if (selector == "scores" || selector == "rank") wanted.type = dht::ValueType::sorted_set;
  if (selector == "elements") wanted.type = dht::ValueType::list;
  if (selector == "field" || selector == "member") {
    read_element_write(method, reader, wanted);
  } else if (method == http::Method::post && (selector == "members" || selector == "scores")) {
    read_pop(reader, wanted);
  } else if (!http::is_read(method)) {
    reader.refuse(
        fmt::format("this method takes no '{}'. Name one element, as in ?field=NAME or ?member=NAME.", selector));
  } else if (selector == "size") {
    wanted.kind = ElementRequest::Kind::size;
  } else if (selector == "rank") {
    wanted.kind = ElementRequest::Kind::rank;
    wanted.query = {.kind = ElementQuery::Kind::rank, .is_reversed = reader.flag("reverse"), .text = wanted.name};
  } else {
    read_element_listing(reader, wanted);
  }
  reader.refuse_others();
  return wanted;
}

}  // namespace dhtd
