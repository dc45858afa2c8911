#include "membership/context/map_history.h"

#include <algorithm>
#include <utility>

#include "map/map_difference.h"

namespace dht::cluster {

namespace {

constexpr std::size_t kMostDigests = 1024;

/// About the size of the encoded map. Small maps count as 4 KiB.
std::size_t estimated_bytes(const ClusterMap& map) {
  return std::max<std::size_t>(4096, 64 * map.nodes.size() + 10 * map.partitions.size());
}

}  // namespace

MapHistory::MapHistory(ClusterMapPtr chosen)
    : newest_{chosen, digest_of(*chosen)}, digests_{{chosen->revision, newest_.digest}} {}

std::optional<std::uint64_t> MapHistory::digest_at(Revision revision) const {
  const auto found = digests_.find(revision);
  return found == digests_.end() ? std::nullopt : std::optional(found->second);
}

void MapHistory::Successor::advance(ClusterMapPtr next, std::string difference) {
  const std::uint64_t digest = result.digest + change_of_digest(*result.map, *next);
  changes.push_back({{result.digest, std::move(difference)}, next->revision, digest});
  result = {std::move(next), digest};
}

void MapHistory::cache_successor(const ClusterMapPtr& map) {
  if (expected_ && expected_->result.map == map) return;
  expected_ = Successor{newest_, {}};
  expected_->advance(map, encode_difference(*newest_.map, *map));
}

void MapHistory::add(const ClusterMapPtr& chosen) {
  if (!is_newer(*chosen, *newest_.map)) {
    *this = MapHistory(chosen);
    return;
  }
  cache_successor(chosen);
  for (HistoryStep& change : expected_->changes) {
    digests_[change.revision] = change.digest;
    if (digests_.size() > kMostDigests) digests_.erase(digests_.begin());
    bytes_ += change.difference.bytes.size();
    changes_.push_back(std::move(change));
  }
  newest_ = std::move(expected_->result);
  expected_.reset();
  for (; changes_.size() > 1 && bytes_ > estimated_bytes(*chosen); changes_.pop_front())
    bytes_ -= changes_.front().difference.bytes.size();
}

std::optional<wire::MapUpdate> MapHistory::make_update(const ClusterMapPtr& map, std::optional<std::uint64_t> base) {
  if (map->cluster != newest_.map->cluster) return std::nullopt;
  if (map->revision == newest_.map->revision && (base ? base == newest_.digest : changes_.empty()))
    return wire::MapUpdate{.revision = map->revision, .digest = newest_.digest};

  // Go back from the change that made `map`, until the change that begins at `base`.
  std::optional<wire::MapUpdate> update;
  const auto completes_update = [&](const HistoryStep& change) {
    if (change.revision == map->revision) update = wire::MapUpdate{change.revision, change.digest, {}};
    if (!update) return false;
    if (change.digest == base) return true;
    update->differences.push_back(change.difference);
    return !base || change.difference.base == base;
  };
  const auto completes = [&](const auto& changes) {
    return std::find_if(changes.rbegin(), changes.rend(), completes_update) != changes.rend();
  };
  const bool is_later = is_newer(*map, *newest_.map);
  if (is_later) cache_successor(map);
  if (!(is_later && completes(expected_->changes)) && !completes(changes_)) return std::nullopt;
  std::ranges::reverse(update->differences);
  return update;
}

ClusterMapPtr MapHistory::apply(const wire::MapUpdate& update, const MapWithDigest& other_base) {
  if (update.digest == newest_.digest) return newest_.map;
  if (update.digest == other_base.digest) return other_base.map;
  if (expected_ && update.digest == expected_->result.digest) return expected_->result.map;
  if (std::optional<Successor> successor = apply_from(newest_, update)) {
    expected_ = std::move(successor);
    return expected_->result.map;
  }
  const std::optional<Successor> other = apply_from(other_base, update);
  return other ? other->result.map : nullptr;
}

std::optional<MapHistory::Successor> MapHistory::apply_from(const MapWithDigest& base, const wire::MapUpdate& update) {
  auto difference = std::ranges::find(update.differences, base.digest, &wire::MapDifference::base);
  if (difference == update.differences.end()) return std::nullopt;
  Successor successor{base, {}};
  for (; difference != update.differences.end(); ++difference) {
    std::optional<ClusterMap> next = apply_difference(*successor.result.map, difference->bytes);
    if (!next) return std::nullopt;
    successor.advance(std::make_shared<const ClusterMap>(*std::move(next)), difference->bytes);
  }
  return successor;
}

}  // namespace dht::cluster
