// dht du: entries and bytes by prefix or by hash tag. The tool adds up a listing, so a node keeps no state for it.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include <dht/export_format.h>
#include <dht/partitioner.h>
#include <dht/redis_database.h>
#include <dht/units.h>

#include "commands/commands.h"
#include "large_collection.h"
#include "listing.h"
#include "output.h"
#include "prefix_usage.h"
#include "progress_bar.h"

namespace dht_tool {
namespace {

constexpr std::uint32_t kDefaultUsageRows = 20;
constexpr std::size_t kUsageMemoryBytes = std::size_t{64} << 20U;

/// The keys without a further separator count for `call.prefix` itself.
PrefixUsage measure_usage(const Invocation& call) {
  std::string target = "/kv?values=true";
  add_parameter(target, "prefix", call.prefix);
  add_database(target, call);
  PrefixUsage usage(kUsageMemoryBytes);
  const auto count = [&](const JsonLine& entry, std::string_view line) {
    std::string_view key = entry.key;
    dht::RedisDatabase database(call.database.value_or(0));
    if (!call.database && dht::RedisDatabase::is_reserved(key)) {
      database = dht::RedisDatabase::of(key);
      if (!database.has_prefix() || !call.prefix.empty()) return;
      key.remove_prefix(database.prefix_bytes());
    }
    const std::uint64_t bytes = key.size() + content_bytes(entry, line);
    if (call.by_tags) return usage.add(database.number(), dht::hash_tag(key), bytes, key);
    const std::size_t separator = key.find_first_of(call.separators, call.prefix.size());
    usage.add(database.number(), key.substr(0, separator == key.npos ? call.prefix.size() : separator + 1), bytes);
  };
  ProgressBar progress("Counting", "entries", call.quiet);
  HttpClient client(call.server);
  read_listing(client, call.server, target, /*summarizes=*/true, count,
               [&] { progress.show(usage.total().entries, 0); });
  return usage;
}

/// Empty for the entries without a tag, and after an error, which is not worth the loss of the listing.
std::string partition_of_tag(HttpClient& client, const PrefixUsage::Row& row) try {
  if (row.prefix.empty()) return {};
  std::string target = "/dht/where";
  add_parameter(target, "key", std::string(row.example));
  if (row.database != 0) add_parameter(target, "db", std::to_string(row.database));
  return client.get_json(std::move(target)).at("partition").dump();
} catch (const CommandError&) {
  return {};
}

void print_usage_as_json(const PrefixUsage& usage, const std::vector<PrefixUsage::Row>& rows, const Invocation& call) {
  const std::string_view list = call.by_tags ? "tags" : "prefixes";
  std::string json =
      fmt::format(R"({{"entries":{},"bytes":{},"too_many_{}":{},"max_error_bytes":{},"{}":[)", usage.total().entries,
                  usage.total().bytes, list, usage.has_dropped_prefixes(), usage.max_error_bytes(), list);
  HttpClient client(call.server);
  for (const PrefixUsage::Row& row : rows) {
    json += fmt::format(R"({}{{"db":{},)", json.ends_with('[') ? "" : ",", row.database);
    dht::append_bytes_field(json, call.by_tags ? "tag" : "prefix", row.prefix);
    const std::string partition = call.by_tags ? partition_of_tag(client, row) : "";
    if (!partition.empty()) json += R"(,"partition":)" + partition;
    json += fmt::format(R"(,"entries":{},"bytes":{}}})", row.sum.entries, row.sum.bytes);
  }
  print_line(json + "]}");
}

void print_usage_as_table(const PrefixUsage& usage, const std::vector<PrefixUsage::Row>& rows, const Invocation& call) {
  TableRows table;
  const auto add_row = [&](std::vector<std::string> cells, const std::string& partition) {
    if (call.by_tags) cells.insert(cells.end() - 1, partition);
    table.push_back(std::move(cells));
  };
  const auto cells_of = [](PrefixUsage::Sum sum, const std::string& database, const std::string& name) {
    return std::vector{std::to_string(sum.entries), dht::format_byte_size(sum.bytes), database, name};
  };
  add_row({"ENTRIES", "BYTES", "DB", call.by_tags ? "TAG" : "PREFIX"}, "PARTITION");
  HttpClient client(call.server);
  PrefixUsage::Sum rest = usage.total();
  for (const PrefixUsage::Row& row : rows) {
    std::string name = row.prefix == call.prefix ? "(no separator)" : printable(row.prefix);
    if (call.by_tags) name = row.prefix.empty() ? "(no tag)" : "{" + printable(row.prefix) + "}";
    add_row(cells_of(row.sum, std::to_string(row.database), name), call.by_tags ? partition_of_tag(client, row) : "");
    rest.entries -= row.sum.entries;
    rest.bytes -= row.sum.bytes;
  }
  if (rest.entries != 0) add_row(cells_of(rest, "", "(others)"), "");
  add_row(cells_of(usage.total(), "", "(total)"), "");
  print_table(call.by_tags ? ">>>><" : ">>><", std::move(table));
}

}  // namespace

void run_du(const Invocation& call) {
  const PrefixUsage usage = measure_usage(call);
  const std::vector<PrefixUsage::Row> rows = usage.largest(call.count.value_or(kDefaultUsageRows));
  call.json ? print_usage_as_json(usage, rows, call) : print_usage_as_table(usage, rows, call);
  if (!call.prefix.empty() && !call.database && !call.quiet && !call.json)
    print_notice("Only database 0 was counted. Choose another with --db.");
  if (usage.has_dropped_prefixes()) {
    print_notice(fmt::format(
        "Warning: there are too many {0} to count each exactly. A row may lack entries of up to {1} bytes, and only "
        "{0} within that size can be overlooked. The total is exact. For exact rows, give a longer PREFIX{2}.",
        call.by_tags ? "tags" : "prefixes", usage.max_error_bytes(), call.by_tags ? "" : " or other --separators"));
  }
}

}  // namespace dht_tool
