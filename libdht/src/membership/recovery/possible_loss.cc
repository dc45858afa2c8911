#include "membership/recovery/possible_loss.h"

#include <algorithm>
#include <ctime>
#include <span>
#include <utility>

#include <fmt/chrono.h>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/loss_notice.h"
#include "map/node_roles.h"

namespace dht::cluster {
namespace {

/// The log names all partitions.
constexpr std::size_t kMostPartitionsInStatus = 32;

std::string utc_text(std::uint64_t wall_ms) {
  return fmt::format("{:%Y-%m-%dT%H:%M:%S}Z", fmt::gmtime(static_cast<std::time_t>(wall_ms / 1000)));
}

std::string list_of(std::span<const PartitionId> partitions, std::size_t most) {
  std::string text;
  for (const PartitionId partition : partitions.first(std::min(most, partitions.size())))
    text += fmt::format("{} {}", text.empty() ? "" : ",", partition);
  return text + (most < partitions.size() ? " and more." : ".");
}

}  // namespace

void PossibleLoss::update(bool holds_lease) {
  if (const ClusterMapPtr map = member_.map(); map != seen_) on_new_map(map);
  if (!holds_lease) return;
  // The grant came with the newest map, at most a lease ago.
  const std::uint64_t now_ms = member_.scheduler().wall_ms();
  informed_until_ms_ = now_ms - std::min<std::uint64_t>(now_ms, seen_->settings.lease_ms);
}

void PossibleLoss::note_forks(const std::vector<Warning>& warnings) {
  for (const Warning& warning : warnings) {
    const NodeRecord* const node = warning.kind == Warning::Kind::forked_member ? seen_->find(warning.node) : nullptr;
    if (node != nullptr && forked_.insert('"' + node->name + '"').second) publish();
  }
}

std::string PossibleLoss::text() const {
  const std::lock_guard lock(mutex_);
  return text_;
}

void PossibleLoss::on_new_map(const ClusterMapPtr& map) {
  const ClusterMapPtr previous = std::exchange(seen_, map);
  if (map->table() != previous->table() || map->partitions.size() != previous->partitions.size()) {
    informed_until_ms_.reset();
    before_recovery_ = nullptr;
    unsynced_.clear();
    forked_.clear();
    return publish();
  }
  const bool is_recovery = map->cluster != previous->cluster;
  if (is_recovery) {
    before_recovery_ = previous;
    lost_after_ms_ = informed_until_ms_;
  } else {
    note_suspect_primaries(*previous, *map);
  }
  if (!before_recovery_) return;
  std::vector<PartitionId> begun_empty;
  for (PartitionId p = 0; p < map->partitions.size(); ++p) {
    if (map->partitions[p].empty_from != before_recovery_->partitions[p].empty_from) begun_empty.push_back(p);
  }
  if (!is_recovery && begun_empty == begun_empty_) return;
  begun_empty_ = std::move(begun_empty);
  member_.log(LogLevel::warning, describe(begun_empty_.size()));
  publish();
}

/// A force-removal raises the floor, too, but the former primary is then gone, or down and replaced by no holder.
void PossibleLoss::note_suspect_primaries(const ClusterMap& before, const ClusterMap& map) {
  bool is_news = false;
  for (const std::size_t index : map.partitions.differing_indices(before.partitions)) {
    const auto p = static_cast<PartitionId>(index);
    const PartitionRecord& was = before.partitions[p];
    const PartitionRecord& record = map.partitions[p];
    const bool may_be_forced =
        (!was.is_held_by(record.primary) && is_down(map, was.primary)) || map.find(was.primary) == nullptr;
    const bool concerns_own_copy = member_.skips_syncs() || was.is_held_by(member_.id());
    if (record.floor == was.floor || (may_be_forced && !concerns_own_copy)) continue;
    is_news = true;
    if (!std::ranges::binary_search(unsynced_, p)) unsynced_.insert(std::ranges::lower_bound(unsynced_, p), p);
  }
  if (!is_news) return;
  unsynced_before_ms_ = member_.scheduler().wall_ms();
  member_.log(LogLevel::warning, describe_unsynced(unsynced_.size()));
  publish();
}

std::string PossibleLoss::describe_unsynced(std::size_t most_partitions) const {
  return fmt::format(
      "If a machine lost power before {}, its last writes may be lost: with --sync none, or if its disk loses synced "
      "data. If only processes crashed, nothing is lost. {} of {} partitions continued with a copy whose process had "
      "not stopped in order:{}",
      utc_text(unsynced_before_ms_), unsynced_.size(), seen_->partitions.size(), list_of(unsynced_, most_partitions));
}

std::string PossibleLoss::describe(std::size_t most_partitions) const {
  std::string text = "The cluster was recovered from the loss of a majority. ";
  if (lost_after_ms_) {
    text += fmt::format("Writes after {} may be lost.", utc_text(*lost_after_ms_));
  } else {
    text += "Writes since this node last served in it may be lost.";
  }
  if (begun_empty_.empty()) return text;
  const std::size_t total = seen_->partitions.size();
  const double percent = 100.0 * static_cast<double>(begun_empty_.size()) / static_cast<double>(total);
  return fmt::format(
      "{}: all entries of {} of {} partitions ({:.1f}%), whatever their age. Restore them from a backup file if you "
      "need them. {} These partitions began empty:{}",
      base::kEntriesWereLost, begun_empty_.size(), total, percent, text, list_of(begun_empty_, most_partitions));
}

void PossibleLoss::publish() {
  std::string text = before_recovery_ ? describe(kMostPartitionsInStatus) : "";
  if (!unsynced_.empty()) text += (text.empty() ? "" : " ") + describe_unsynced(kMostPartitionsInStatus);
  if (!forked_.empty()) {
    text = fmt::format(
        "Acknowledged writes may be lost, because the cluster has continued from an older state than {0} "
        "had. Keep the data directory of {0}.{1}{2}",
        fmt::join(forked_, " and "), text.empty() ? "" : " ", text);
  }
  const std::lock_guard lock(mutex_);
  text_ = std::move(text);
}

}  // namespace dht::cluster
