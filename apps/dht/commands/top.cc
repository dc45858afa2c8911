// The command `top`. On a terminal it draws each report over the last one, and changes no mode of the terminal. So
// nothing must be restored when a signal ends it.
#include <algorithm>
#include <chrono>
#include <cstdint>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include <dht/units.h>

#include "activity_report.h"
#include "commands/commands.h"
#include "file.h"
#include "output.h"

namespace dht_tool {
namespace {

using ScreenLines = std::vector<std::string>;

constexpr std::size_t kTopTables = 5;
constexpr std::size_t kUsualTopRows = 10;

std::string rate_cell(double per_s) { return fmt::format("{:.{}f}", per_s, per_s < 10 && per_s > 0 ? 1 : 0); }

std::string client_cell(const Json& row) {
  if (row.value("address", "").empty()) return "(others)";
  return cell_of(row, "address") + (row.value("name", "").empty() ? "" : " " + cell_of(row, "name"));
}

ScreenLines heat_table(const Json& report, const char* list, const char* field, const char* title,
                       std::size_t key_width) {
  TableRows rows{{"OPS/S", "SHARE", "WRITES", title, "MOSTLY BY"}};
  for (const Json& row : report.at(list)) {
    const double per_s = row.at("operations_per_s");
    const auto share_of = [](double part, double all) {
      return fmt::format("{:.0f}%", all > 0 ? 100 * part / all : 0);
    };
    const Json& sender = row.at("senders").at(0);
    const std::string token = sender.value("token", "").empty() ? "" : cell_of(sender, "token") + " at ";
    rows.push_back({rate_cell(per_s), share_of(per_s, report.at("operations_per_s")),
                    share_of(row.at("writes_per_s"), per_s), shortened(key_cell_of(row, field), key_width),
                    token + client_cell(sender)});
  }
  return format_table(">>><<", std::move(rows));
}

ScreenLines value_table(const Json& report) {
  TableRows rows{{"SIZE", "LARGEST VALUES (last minute)"}};
  for (const Json& row : report.at("values"))
    rows.push_back({dht::format_byte_size(row.at("bytes")), key_cell_of(row, "key")});
  return format_table("><", std::move(rows));
}

ScreenLines usage_table(const Json& list, bool has_clients) {
  TableRows rows{{"REQUESTS/S", "BYTES/S", "CPU", has_clients ? "CLIENTS" : "TOKENS", has_clients ? "TOKEN" : ""}};
  for (const Json& row : list) {
    rows.push_back({rate_cell(row.at("requests_per_s")),
                    dht::format_byte_size(static_cast<std::uint64_t>(row.at("bytes_per_s").get<double>())),
                    fmt::format("{:.1f}%", row.at("cpu_ms_per_s").get<double>() / 10),
                    has_clients ? client_cell(row) : cell_of(row, "token"), has_clients ? cell_of(row, "token") : ""});
  }
  return format_table(">>><<", std::move(rows));
}

/// Shortens the longest tables until the lines fit into `height`.
ScreenLines lay_out(const Json& report, std::size_t key_width, std::size_t height) {
  ScreenLines lines = missing_members(report);
  const std::size_t answered = report.at("members").size() - lines.size();
  if (lines.size() > 2) lines = {lines.front(), fmt::format("Without {} other members.", lines.size() - 1)};
  lines.insert(lines.begin(),
               fmt::format("{} operations a second on {}, in the last 5 seconds.",
                           rate_cell(report.at("operations_per_s")), counted(answered, "member", "members")));
  std::vector<ScreenLines> tables{heat_table(report, "keys", "key", "HOT KEYS", key_width),
                                  heat_table(report, "prefixes", "prefix", "HOT PREFIXES", key_width),
                                  value_table(report), usage_table(report.at("tokens"), false),
                                  usage_table(report.at("clients"), true)};
  std::size_t total = lines.size() + kTopTables;
  for (const ScreenLines& table : tables)
    total += table.size();
  for (; total > height; --total) {
    ScreenLines& longest = *std::ranges::max_element(tables, {}, &ScreenLines::size);
    if (longest.size() <= 2) break;
    longest.pop_back();
  }
  for (const ScreenLines& table : tables) {
    lines.emplace_back();
    lines.append_range(table);
  }
  return lines;
}

struct ScreenSize {
  std::size_t width = 80;
  std::size_t height = 23;  ///< without the line of the cursor
};

ScreenSize screen_size() {
  winsize size{};
  if (::ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) != 0 || size.ws_row < 2 || size.ws_col < 4) return {};
  return {size.ws_col, size.ws_row - std::size_t{1}};
}

void draw(ScreenLines lines, ScreenSize size) {
  lines.resize(std::min(lines.size(), size.height));
  std::string text = "\x1b[H";
  for (std::size_t i = 0; i < lines.size(); ++i) {
    const bool is_title = i > 0 && lines[i - 1].empty();
    text += "\x1b[K" +
            (is_title ? "\x1b[1m" + shortened(lines[i], size.width) + "\x1b[m" : shortened(lines[i], size.width)) +
            '\n';
  }
  write_standard_output(text + "\x1b[J");
}

}  // namespace

void run_top(const Invocation& call) {
  NodeRequest request{.target = "/dht/top"};
  add_parameter(request.target, "sort", call.order);
  add_parameter(request.target, "limit", call.limit.value_or(std::to_string(kUsualTopRows)));
  HttpClient client(call.server);
  const bool is_live = !call.once && (call.json || ::isatty(STDOUT_FILENO) == 1);
  for (bool is_first = true; is_first || is_live; is_first = false) {
    if (!is_first) std::this_thread::sleep_for(std::chrono::seconds(1));
    Json report;
    try {
      report = fetch_report(client, request);
    } catch (const CommandError& error) {
      if (is_first || !error.is_temporary()) throw;
      const std::string notice = "No report, trying again. " + printable(error.what());
      call.json ? print_notice(notice) : draw({notice}, screen_size());
      continue;
    }
    if (call.json) {
      print_line(report.dump());
    } else if (is_live) {
      const ScreenSize size = screen_size();
      draw(lay_out(report, std::max<std::size_t>(size.width, 76) - 52, size.height), size);
    } else {
      std::ranges::for_each(lay_out(report, SIZE_MAX, SIZE_MAX), print_line);
    }
  }
}

}  // namespace dht_tool
