#include "large_collection.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include <dht/export_format.h>
#include <dht/units.h>

#include "entry_request.h"
#include "file.h"
#include "line_splitter.h"
#include "output.h"
#include "value_text.h"

namespace dht_tool {
namespace {

constexpr std::uint32_t kElementsPerRequest = 2000;

Json summary_in(std::string_view line) {
  const Json entry = parse_json(line);
  if (!entry.contains("summary")) throw to_command_error(200, "");
  return entry.at("summary");
}

std::string printable_field(const Json& element, const std::string& name) {
  if (element.contains(name)) return printable(element.at(name).get<std::string>());
  return printable(dht::decode_base64(element.at(name + "64").get<std::string>()).value_or(""));
}

std::vector<std::string> row_of_element(const Json& element, std::string_view type) {
  if (type == "hash") return {printable_field(element, "field"), printable_field(element, "value")};
  if (type == "set") return {printable_field(element, "member"), ""};
  const Json& score = element.at("score");
  return {printable_field(element, "member"),
          score.is_string() ? printable(score.get<std::string>()) : fmt::format("{}", score.get<double>())};
}

struct ElementPage {
  TableRows rows;
  std::optional<std::uint64_t> next;
};

/// The cursor of a sorted set is a rank, so that its members come in their order.
ElementPage fetch_element_page(HttpClient& client, const Invocation& call, std::string_view type,
                               std::uint64_t cursor) {
  const bool is_sorted = type == "sorted_set";
  const std::uint64_t limit = call.count.value_or(kElementsPerRequest);
  NodeRequest request = entry_request("GET", call);
  add_parameter(request.target, is_sorted ? "scores" : type == "hash" ? "fields" : "members", "true");
  add_parameter(request.target, is_sorted ? "offset" : "cursor", std::to_string(cursor));
  // One more member shows whether a page follows.
  add_parameter(request.target, "limit", std::to_string(is_sorted ? limit + 1 : limit));
  ElementPage page;
  LineSplitter().feed(ask_for_entry(client, call, request).body, [&](std::string_view line) {
    const Json element = parse_json(line);
    if (!element.contains("next")) return page.rows.push_back(row_of_element(element, type));
    if (element.at("next").is_string()) page.next = dht::parse_count(element.at("next").get<std::string>());
  });
  if (is_sorted && page.rows.size() > limit) {
    page.rows.pop_back();
    page.next = cursor + limit;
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

std::string summary_as_line(const Json& summary) {
  std::string type = printable(summary.at("type").get<std::string>());
  std::ranges::replace(type, '_', ' ');
  const auto elements = summary.at("elements").get<std::uint64_t>();
  return fmt::format("({} {}) {}, {}", summary.contains("incomplete") ? "incomplete" : "large", type,
                     type == "hash" ? counted(elements, "field", "fields") : counted(elements, "member", "members"),
                     dht::format_byte_size(summary.at("bytes").get<std::uint64_t>()));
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
  // Each page is formatted with the header row, so that no column shrinks. The header is printed only once.
  std::vector<std::string> titles{type == "hash" ? "FIELD" : "MEMBER", type == "hash"  ? "VALUE"
                                                                       : type == "set" ? ""
                                                                                       : "SCORE"};
  for (bool is_first = true; cursor && (is_first || !call.count); is_first = false) {
    ElementPage page = fetch_element_page(client, call, type, *cursor);
    page.rows.insert(page.rows.begin(), titles);
    const std::vector<std::string> lines = format_table("<<", std::move(page.rows));
    std::string text;
    for (std::size_t i = is_first ? 0 : 1; i < lines.size(); ++i)
      text.append(lines[i]) += '\n';
    write_standard_output(text);
    constexpr std::size_t kColumnGap = 2;
    if (!titles[1].empty()) titles[0].resize(lines.front().rfind(titles[1]) - kColumnGap, ' ');
    cursor = page.next;
  }
  if (cursor && !call.quiet) {
    print_notice(fmt::format("{}. --cursor {} prints the next page, and --table alone prints all.",
                             summary_as_line(summary), *cursor));
  }
}

}  // namespace dht_tool
