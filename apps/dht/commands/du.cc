// dht du: entries and bytes by prefix. The tool adds up a listing, so a node keeps no state for it.
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include <dht/export_format.h>
#include <dht/redis_database.h>
#include <dht/units.h>

#include "commands/commands.h"
#include "listing.h"
#include "output.h"
#include "prefix_usage.h"
#include "progress_bar.h"

namespace dht_tool {
namespace {

constexpr std::uint32_t kDefaultUsageRows = 20;

/// The keys without a further separator count for `call.prefix` itself.
PrefixUsage measure_usage(const Invocation& call) {
  std::string target = "/kv?values=true";
  add_parameter(target, "prefix", call.prefix);
  add_database(target, call);
  PrefixUsage usage;
  const auto count = [&](const JsonLine& entry, std::string_view /*line*/) {
    std::string_view key = entry.key;
    dht::RedisDatabase database(call.database.value_or(0));
    if (!call.database && dht::RedisDatabase::is_reserved(key)) {
      database = dht::RedisDatabase::of(key);
      if (!database.has_prefix() || !call.prefix.empty()) return;
      key.remove_prefix(database.prefix_bytes());
    }
    const std::size_t separator = key.find_first_of(call.separators, call.prefix.size());
    usage.add(database.number(), key.substr(0, separator == key.npos ? call.prefix.size() : separator + 1),
              key.size() + (entry.value ? entry.value->size() : 0));
  };
  ProgressBar progress("Counting", "entries", call.quiet);
  HttpClient client(call.server);
  read_listing(client, call.server, target, count, [&] { progress.show(usage.total().entries, 0); });
  return usage;
}

void print_usage_as_json(const PrefixUsage& usage, const std::vector<PrefixUsage::Row>& rows) {
  std::string json = fmt::format(R"({{"entries":{},"bytes":{},"too_many_prefixes":{},"prefixes":[)",
                                 usage.total().entries, usage.total().bytes, usage.has_dropped_prefixes());
  for (const PrefixUsage::Row& row : rows) {
    json += fmt::format(R"({}{{"db":{},)", json.ends_with('[') ? "" : ",", row.database);
    dht::append_bytes_field(json, "prefix", row.prefix);
    json += fmt::format(R"(,"entries":{},"bytes":{}}})", row.sum.entries, row.sum.bytes);
  }
  print_line(json + "]}");
}

void print_usage_as_table(const PrefixUsage& usage, const std::vector<PrefixUsage::Row>& rows,
                          std::string_view parent) {
  TableRows table{{"ENTRIES", "BYTES", "DB", "PREFIX"}};
  const auto add_row = [&table](PrefixUsage::Sum sum, const std::string& database, const std::string& name) {
    table.push_back({std::to_string(sum.entries), dht::format_byte_size(sum.bytes), database, name});
  };
  PrefixUsage::Sum rest = usage.total();
  for (const PrefixUsage::Row& row : rows) {
    add_row(row.sum, std::to_string(row.database), row.prefix == parent ? "(no separator)" : printable(row.prefix));
    rest.entries -= row.sum.entries;
    rest.bytes -= row.sum.bytes;
  }
  if (rest.entries != 0) add_row(rest, "", "(others)");
  add_row(usage.total(), "", "(total)");
  print_table(">>><", std::move(table));
}

}  // namespace

void run_du(const Invocation& call) {
  const PrefixUsage usage = measure_usage(call);
  const std::vector<PrefixUsage::Row> rows = usage.largest(call.count.value_or(kDefaultUsageRows));
  call.json ? print_usage_as_json(usage, rows) : print_usage_as_table(usage, rows, call.prefix);
  if (!call.prefix.empty() && !call.database && !call.quiet && !call.json)
    print_notice("Only database 0 was counted. Choose another with --db.");
  if (usage.has_dropped_prefixes()) {
    print_notice(
        "Warning: there are too many prefixes, so a large one may be missing. The printed figures are exact. Give a "
        "longer PREFIX or other --separators.");
  }
}

}  // namespace dht_tool
