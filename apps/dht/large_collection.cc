#include "large_collection.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include <dht/export_format.h>
#include <dht/units.h>

#include "entry_request.h"
#include "line_splitter.h"
#include "output.h"
#include "paged_table.h"
#include "value_text.h"

namespace dht_tool {
namespace {

constexpr std::uint32_t kElementsPerRequest = 2000;

Json summary_in(std::string_view line) {
  const Json entry = parse_json(line);
  if (!entry.contains("summary")) throw to_command_error(200, "");
  return entry.at("summary");
}

std::string printable_field(const Json& element, const std::string& name) { return printable(bytes_in(element, name)); }

std::vector<std::string> row_of_stream_entry(const Json& entry) {
  std::vector<std::pair<std::string, std::string>> fields;
  for (const Json& field : entry.at("fields"))
    fields.emplace_back(bytes_in(field, "field"), bytes_in(field, "value"));
  return {printable_field(entry, "id"), fields_as_line(fields)};
}

/// Only a list uses `index`.
std::vector<std::string> row_of_element(const Json& element, std::string_view type, std::uint64_t index) {
  if (type == "hash") return {printable_field(element, "field"), printable_field(element, "value")};
  if (type == "set") return {printable_field(element, "member")};
  if (type == "list") return {std::to_string(index), printable_field(element, "value")};
  if (type == "stream") return row_of_stream_entry(element);
  if (type == "queue") {
    return {printable_field(element, "id"), printable_field(element, "state"), element.at("attempts").dump(),
            printable_field(element, "value")};
  }
  const Json& score = element.at("score");
  return {printable_field(element, "member"),
          score.is_string() ? printable(score.get<std::string>()) : fmt::format("{}", score.get<double>())};
}

const char* selector_of_type(std::string_view type) {
  if (type == "hash") return "fields";
  if (type == "set") return "members";
  return type == "sorted_set" ? "scores" : "elements";
}

std::string counted_elements(std::uint64_t count, std::string_view type) {
  if (type == "hash") return counted(count, "field", "fields");
  if (type == "list") return counted(count, "element", "elements");
  if (type == "stream") return counted(count, "entry", "entries");
  return type == "queue" ? counted(count, "job", "jobs") : counted(count, "member", "members");
}

struct ElementPage {
  TableRows rows;
  std::optional<std::uint64_t> next;

  bool has_only_bookkeeping() const noexcept { return rows.empty() && next; }
};

/// The cursor of a sorted set is a rank, so that its members come in their order.
ElementPage fetch_element_page(HttpClient& client, const Invocation& call, std::string_view type, std::uint64_t cursor,
                               std::uint64_t limit) {
  const bool is_sorted = type == "sorted_set";
  NodeRequest request = entry_request("GET", call);
  add_parameter(request.target, selector_of_type(type), "true");
  add_parameter(request.target, is_sorted ? "offset" : "cursor", std::to_string(cursor));
  // One more member shows whether a page follows.
  add_parameter(request.target, "limit", std::to_string(is_sorted ? limit + 1 : limit));
  ElementPage page;
  LineSplitter().feed(ask_for_entry(client, call, request).body, [&](std::string_view line) {
    const Json element = parse_json(line);
    if (!element.contains("next")) return page.rows.push_back(row_of_element(element, type, cursor + page.rows.size()));
    if (element.at("next").is_string()) page.next = dht::parse_count(element.at("next").get<std::string>());
  });
  if (is_sorted && page.rows.size() > limit) {
    page.rows.pop_back();
    page.next = cursor + limit;
  }
  return page;
}

/// The first ranks of a stream or queue are its bookkeeping, which has no rows. A stream may have millions of them, so
/// this searches for their end.
ElementPage fetch_page_with_rows(HttpClient& client, const Invocation& call, std::string_view type,
                                 std::uint64_t cursor) {
  const std::uint64_t limit = call.count.value_or(kElementsPerRequest);
  ElementPage page = fetch_element_page(client, call, type, cursor, limit);
  while (page.has_only_bookkeeping()) {
    cursor = page.next.value_or(0);
    for (std::uint64_t step = limit; step > 0 && (type == "stream" || type == "queue");) {
      const bool may_skip = fetch_element_page(client, call, type, cursor + step - 1, 1).has_only_bookkeeping();
      if (may_skip) cursor += step;
      step = may_skip ? 2 * step : step / 2;
    }
    page = fetch_element_page(client, call, type, cursor, limit);
  }
  return page;
}

}  // namespace

NodeAnswer send_with_flag(NodeRequest request, std::string_view flag,
                          const std::function<NodeAnswer(const NodeRequest&)>& send) {
  const std::string plain_target = request.target;
  add_parameter(request.target, flag, "true");
  try {
    return send(request);
  } catch (const CommandError& error) {
    const bool is_unknown = std::string_view(error.what()).contains(fmt::format("has the parameter '{}'", flag));
    if (error.http_status() != 400 || !is_unknown) throw;
  }
  request.target = plain_target;
  return send(request);
}

std::string bytes_in(const Json& line, const std::string& name) {
  if (line.contains(name)) return line.at(name).get<std::string>();
  return dht::decode_base64(line.at(name + "64").get<std::string>()).value_or("");
}

std::string summary_as_line(const Json& summary) {
  std::string type = printable(summary.at("type").get<std::string>());
  std::ranges::replace(type, '_', ' ');
  const auto elements = summary.at("elements").get<std::uint64_t>();
  return fmt::format("({} {}) {}, {}", summary.contains("incomplete") ? "incomplete" : "large", type,
                     counted_elements(elements, type), dht::format_byte_size(summary.at("bytes").get<std::uint64_t>()));
}

std::string content_as_line(const JsonLine& entry, std::string_view line) {
  return entry.value ? value_as_line(*entry.value) : summary_as_line(summary_in(line));
}

std::uint64_t content_bytes(const JsonLine& entry, std::string_view line) {
  return entry.value ? entry.value->size() : summary_in(line).at("bytes").get<std::uint64_t>();
}

void print_by_pages(HttpClient& client, const Invocation& call, const Json& summary) {
  const std::string type = summary.at("type").get<std::string>();
  std::optional<std::uint64_t> cursor = call.from.empty() ? 0 : dht::parse_count(call.from);
  if (!cursor)
    throw CommandError(ExitCode::bad_usage, "--cursor takes the number that an earlier 'dht get' has printed.");
  PagedTable table(titles_of_table(type));
  for (bool is_first = true; cursor && (is_first || !call.count); is_first = false) {
    ElementPage page = fetch_page_with_rows(client, call, type, *cursor);
    table.print(std::move(page.rows));
    cursor = page.next;
  }
  if (cursor && !call.quiet) {
    print_notice(fmt::format("{}. --cursor {} prints the next page, and --table alone prints all.",
                             summary_as_line(summary), *cursor));
  }
}

}  // namespace dht_tool
