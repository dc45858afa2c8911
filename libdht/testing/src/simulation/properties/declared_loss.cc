#include "declared_loss.h"

#include <algorithm>
#include <ctime>
#include <utility>

#include <fmt/chrono.h>
#include <fmt/format.h>

#include "../key_partitions.h"

namespace dht::testing::simulation {

void DeclaredLoss::on_acknowledged(Write write) { writes_.push_back(std::move(write)); }

void DeclaredLoss::on_log_line(std::string_view line) {
  constexpr std::string_view kBeforeTime = "Writes after ";
  if (line.find("may be lost") == std::string_view::npos) return;
  Declaration declaration{.write_count = writes_.size()};
  if (const std::size_t at = line.find(kBeforeTime); at != std::string_view::npos) {
    line.remove_prefix(at + kBeforeTime.size());
    declaration.after = line.substr(0, line.find(' '));
  }
  declarations_.push_back(std::move(declaration));
}

bool DeclaredLoss::covers(std::size_t index, const ClusterMap& map) const {
  const Write& write = writes_[index];
  if (write.map->table() != map.table()) return true;
  const PartitionId partition = partition_by(partitioner_, write.key, map.settings.partitions);
  if (write.map->partitions[partition].empty_from != map.partitions[partition].empty_from) return true;
  const std::string time =
      fmt::format("{:%Y-%m-%dT%H:%M:%S}Z", fmt::gmtime(static_cast<std::time_t>(write.acknowledged_ms / 1000)));
  return std::ranges::any_of(declarations_, [&](const Declaration& declaration) {
    return index < declaration.write_count && declaration.after <= time;
  });
}

}  // namespace dht::testing::simulation
