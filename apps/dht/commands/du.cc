// dht du: entries and bytes by prefix or by hash tag. The tool adds up a listing, so a node keeps no state for it.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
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
#include "listing.h"
#include "output.h"
#include "progress_bar.h"

namespace dht_tool {
namespace {

// Adds up entries and bytes by prefix, in limited memory.
// Thread rule: use an object from one thread at a time.
class PrefixUsage {
 public:
  struct Sum {
    std::uint64_t entries = 0;
    std::uint64_t bytes = 0;
  };
  struct Row {
    unsigned database = 0;
    std::string_view prefix;
    Sum sum;
    std::string_view example;
  };

  // If a new prefix does not fit, its entries count only for the total. So each row is exact. A row keeps the
  // `example` of its first entry.
  void add(unsigned database, std::string_view prefix, std::uint64_t bytes, std::string_view example = {}) {
    ++total_.entries;
    total_.bytes += bytes;
    std::pair name(database, std::string(prefix));
    if (used_bytes_ >= kMostBytes && !sums_.contains(name)) {
      has_dropped_prefixes_ = true;
      return;
    }
    Sum& sum = sums_.try_emplace(std::move(name), Sum{}, example).first->second.first;
    if (sum.entries++ == 0) used_bytes_ += kBytesPerRow + prefix.size() + example.size();
    sum.bytes += bytes;
  }

  // The rows with the most bytes, the largest first. They are valid as long as this object.
  std::vector<Row> largest(std::size_t count) const {
    std::vector<Row> rows;
    rows.reserve(sums_.size());
    for (const auto& [name, row] : sums_)
      rows.push_back({name.first, name.second, row.first, row.second});
    std::ranges::stable_sort(rows, std::greater<>(), [](const Row& row) { return row.sum.bytes; });
    rows.resize(std::min(count, rows.size()));
    return rows;
  }
  Sum total() const noexcept { return total_; }
  bool has_dropped_prefixes() const noexcept { return has_dropped_prefixes_; }

 private:
  static constexpr std::size_t kMostBytes = std::size_t{64} << 20U;
  static constexpr std::size_t kBytesPerRow = 192;

  std::map<std::pair<unsigned, std::string>, std::pair<Sum, std::string>> sums_;
  Sum total_;
  std::size_t used_bytes_ = 0;
  bool has_dropped_prefixes_ = false;
};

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
    const std::size_t bytes = key.size() + (entry.value ? entry.value->size() : 0);
    if (call.by_tags) return usage.add(database.number(), dht::hash_tag(key), bytes, key);
    const std::size_t separator = key.find_first_of(call.separators, call.prefix.size());
    usage.add(database.number(), key.substr(0, separator == key.npos ? call.prefix.size() : separator + 1), bytes);
  };
  ProgressBar progress("Counting", "entries", call.quiet);
  HttpClient client(call.server);
  read_listing(client, call.server, target, count, [&] { progress.show(usage.total().entries, 0); });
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
  std::string json = fmt::format(R"({{"entries":{},"bytes":{},"too_many_{}":{},"{}":[)", usage.total().entries,
                                 usage.total().bytes, list, usage.has_dropped_prefixes(), list);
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
    print_notice(
        fmt::format("Warning: there are too many {}, so a large one may be missing. The printed figures are exact. "
                    "Give a longer PREFIX{}.",
                    call.by_tags ? "tags" : "prefixes", call.by_tags ? "" : " or other --separators"));
  }
}

}  // namespace dht_tool
