#include "activity_report.h"

#include <fmt/format.h>

#include <dht/export_format.h>

#include "output.h"

namespace dht_tool {

Json fetch_report(HttpClient& client, const NodeRequest& request) {
  const NodeAnswer answer = client.send(request);
  Json report = parse_json(answer.body);
  if (!report.contains("members")) throw to_command_error(answer.status, "");
  return report;
}

std::vector<std::string> missing_members(const Json& report) {
  std::vector<std::string> sentences;
  for (const Json& member : report.at("members")) {
    if (member.contains("error"))
      sentences.push_back(fmt::format("Without \"{}\", which {}.", cell_of(member, "name"), cell_of(member, "error")));
  }
  return sentences;
}

std::string cell_of(const Json& row, const char* name) {
  const std::string text = row.value(name, "");
  return text.empty() ? "-" : printable(text);
}

std::string key_cell_of(const Json& row, const std::string& name) {
  const std::string bytes =
      row.contains(name) ? row.value(name, "") : dht::decode_base64(row.value(name + "64", "")).value_or("");
  if (bytes.empty()) return "-";
  const int database = row.value("db", 0);
  return (database == 0 ? "" : fmt::format("[db {}] ", database)) + printable(bytes) +
         (row.value("truncated", false) ? "..." : "");
}

}  // namespace dht_tool
