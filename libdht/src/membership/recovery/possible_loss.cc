#include "membership/recovery/possible_loss.h"

#include <algorithm>
#include <ctime>
#include <span>
#include <utility>

#include <fmt/chrono.h>
#include <fmt/format.h>

namespace dht::cluster {
namespace {

/// The log names all partitions.
constexpr std::size_t kMostPartitionsInStatus = 32;

}  // namespace

void PossibleLoss::update(bool holds_lease) {
  if (const ClusterMapPtr map = member_.map(); map != seen_) on_new_map(map);
  if (!holds_lease) return;
  // The grant came with the newest map, at most a lease ago.
  const std::uint64_t now_ms = member_.scheduler().wall_ms();
  informed_until_ms_ = now_ms - std::min<std::uint64_t>(now_ms, seen_->settings.lease_ms);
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
    return publish({});
  }
  const bool is_recovery = map->cluster != previous->cluster;
  if (is_recovery) {
    before_recovery_ = previous;
    lost_after_ms_ = informed_until_ms_;
  }
  if (!before_recovery_) return;
  std::vector<PartitionId> begun_empty;
  for (PartitionId p = 0; p < map->partitions.size(); ++p) {
    if (map->partitions[p].empty_from != before_recovery_->partitions[p].empty_from) begun_empty.push_back(p);
  }
  if (!is_recovery && begun_empty == begun_empty_) return;
  begun_empty_ = std::move(begun_empty);
  member_.log(LogLevel::warning, describe(begun_empty_.size()));
  publish(describe(kMostPartitionsInStatus));
}

std::string PossibleLoss::describe(std::size_t most_partitions) const {
  std::string text = "The cluster was recovered from the loss of a majority. ";
  if (lost_after_ms_) {
    text += fmt::format("Writes after {:%Y-%m-%dT%H:%M:%S}Z may be lost.",
                        fmt::gmtime(static_cast<std::time_t>(*lost_after_ms_ / 1000)));
  } else {
    text += "Writes since this node last served in it may be lost.";
  }
  if (begun_empty_.empty()) return text;
  text += fmt::format(" {} of {} partitions began empty:", begun_empty_.size(), seen_->partitions.size());
  const auto named = std::span(begun_empty_).first(std::min(most_partitions, begun_empty_.size()));
  for (const PartitionId partition : named)
    text += fmt::format("{} {}", partition == named.front() ? "" : ",", partition);
  return text + (named.size() < begun_empty_.size() ? " and more." : ".");
}

void PossibleLoss::publish(std::string text) {
  const std::lock_guard lock(mutex_);
  text_ = std::move(text);
}

}  // namespace dht::cluster
