#include "doctor/heavy_collections.h"

#include <algorithm>
#include <chrono>
#include <memory>
#include <string>
#include <utility>

#include <fmt/format.h>

#include <dht/collections.h>
#include <dht/redis_database.h>
#include <dht/text.h>
#include <dht/units.h>

namespace dhtd::doctor {
namespace {

/// The leader does not even out a smaller excess either.
constexpr std::uint64_t kLeastExcessBytes = std::uint64_t{4} << 20U;
/// For all partitions together. `dht doctor` waits twice as long for its report.
constexpr std::chrono::seconds kHeavySearchTime{15};
/// A collection is named if its flat form has this fraction of the partition. Its pages take up to three times as much.
constexpr std::uint64_t kLeastFraction = 4;

std::string key_with_database(std::string_view key) {
  const dht::RedisDatabase database = dht::RedisDatabase::of(key);
  if (database.has_prefix()) key.remove_prefix(database.prefix_bytes());
  const std::string quoted = '"' + dht::escape_as_text(key, "\\\"") + '"';
  return database.has_prefix() ? fmt::format("{} of database {}", quoted, database.number()) : quoted;
}

/// Lists the heavy partitions one after the other, from the back.
struct HeavySearch : std::enable_shared_from_this<HeavySearch> {
  HeavySearch(dht::Table& its_table, dht::Scheduler& its_scheduler) : table(its_table), scheduler(its_scheduler) {}

  void list(dht::TableCursor from) {
    if (imbalance.heavy.empty()) return handler(std::move(report));
    if (scheduler.now() >= deadline) return give_up("it has too many entries");
    const dht::ListOptions options{.page_bytes = std::size_t{1} << 20U,
                                   .segment = imbalance.heavy.back().partition,
                                   .segments = map->settings.partitions,
                                   .summarizes = true};
    table.list(from, options, [self = shared_from_this()](std::error_code error, dht::TablePage page) {
      self->scheduler.post([self, error, page = std::move(page)] { self->take(error, page); });
    });
  }

  void take(std::error_code error, const dht::TablePage& page) {
    if (error) return give_up(error.message());
    for (const dht::ListedEntry& listed : page.entries) {
      const auto summary = dht::summary_of(listed.entry);
      if (summary && summary->bytes >= imbalance.heavy.back().bytes / kLeastFraction) add_finding(listed.key, *summary);
    }
    if (page.next == 0) imbalance.heavy.pop_back();
    list(page.next);
  }

  void add_finding(std::string_view key, const dht::CollectionSummary& summary) {
    const dht::PartitionSize size = imbalance.heavy.back();
    const dht::PartitionRecord& record = map->partitions[size.partition];
    std::vector<std::string> holders{map->find(record.primary)->name};
    for (const dht::NodeId backup : record.backups)
      holders.push_back(map->find(backup)->name);
    std::ranges::sort(holders);
    report.findings.push_back(
        {"heavy_collection", holders,
         fmt::format("The collection {} is too heavy to balance: it has {} elements with {}, and cannot be split. Its "
                     "partition {} takes {} on {}, but the even share of a member is {}. More members do not help. "
                     "Spread the elements over several keys, remove some, or give every member room for it.",
                     key_with_database(key), summary.size, dht::format_byte_size(summary.bytes), size.partition,
                     dht::format_byte_size(size.bytes), list_names(holders),
                     dht::format_byte_size(imbalance.share_bytes))});
  }

  void give_up(const std::string& reason) {
    report.not_checked.push_back(
        fmt::format("Partition {} is too heavy to balance, and the search for its collections has not ended: {}. 'dht "
                    "du' shows what takes the space.",
                    imbalance.heavy.back().partition, reason));
    imbalance.heavy.pop_back();
    list(0);
  }

  dht::Table& table;
  dht::Scheduler& scheduler;
  dht::Instant deadline = scheduler.now() + kHeavySearchTime;
  dht::ClusterMapPtr map;
  Imbalance imbalance;
  Report report;
  dht::Function<void(Report)> handler;
};

}  // namespace

Imbalance find_imbalance(const dht::ClusterMap& map, const dht::ClusterStatistics& statistics) {
  const auto members =
      static_cast<std::uint64_t>(std::ranges::count(map.nodes, dht::NodeState::active, &dht::NodeRecord::state));
  if (members <= map.replicas()) return {};  // each member holds everything
  std::uint64_t copy_bytes = 0;
  for (const dht::MemberStatistics& member : statistics.members)
    copy_bytes += footprint_bytes(member.statistics);
  Imbalance imbalance{.share_bytes = copy_bytes * map.replicas() / members};
  for (const dht::PartitionSize& size : statistics.largest) {
    if (size.partition < map.partitions.size() && size.bytes >= imbalance.share_bytes + kLeastExcessBytes)
      imbalance.heavy.push_back(size);
  }
  return imbalance;
}

void add_heavy_collections(ClusterAdmin& admin, dht::Table& table, dht::Scheduler& scheduler, Report report,
                           dht::Function<void(Report)> handler) {
  const auto search = std::make_shared<HeavySearch>(table, scheduler);
  search->map = admin.map();
  search->report = std::move(report);
  search->handler = std::move(handler);
  // Without a leader there are no statistics. The report then says that this node is not ready.
  admin.fetch_statistics([search](std::error_code /*error*/, const dht::ClusterStatisticsPtr& statistics) {
    if (statistics && search->map) search->imbalance = find_imbalance(*search->map, *statistics);
    search->scheduler.post([search] { search->list(0); });
  });
}

}  // namespace dhtd::doctor
