#include "admin/known_intents.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

namespace dhtd {
namespace {

using dht::base::OldIntent;

void keep_older(std::optional<OldIntent>& oldest, const OldIntent& intent, dht::NodeId reporter,
                const dht::ClusterMap& map) {
  if (oldest && oldest->age_ms >= intent.age_ms) return;
  const dht::NodeRecord* const primary = primary_of(intent.partition, map);
  if (primary != nullptr && primary->id == reporter) oldest = intent;
}

std::string describe_home(dht::PartitionId home, const dht::ClusterMap& map) {
  const dht::NodeRecord* const primary = primary_of(home, map);
  if (primary == nullptr) return fmt::format("partition {}", home);
  const bool is_down = primary->state == dht::NodeState::down;
  return fmt::format("partition {}, whose primary is \"{}\"{}", home, primary->name, is_down ? " (down)" : "");
}

}  // namespace

void KnownIntents::set(dht::NodeId member, std::vector<OldIntent> intents, dht::Instant valid_until) {
  Report report{.intents = std::move(intents), .valid_until = valid_until};
  for (std::size_t i = 0; i < report.intents.size(); ++i) {
    for (const dht::base::KeyFingerprint key : std::exchange(report.intents[i].keys, {}))
      report.keys.push_back({key, i});
  }
  std::ranges::sort(report.keys, {}, &LockedKey::key);
  const dht::base::Lock lock(mutex_);
  if (report.intents.empty()) {
    reports_.erase(member);
  } else {
    reports_.insert_or_assign(member, std::move(report));
  }
}

void KnownIntents::erase_expired(dht::Instant now) {
  const dht::base::Lock lock(mutex_);
  std::erase_if(reports_, [now](const auto& entry) { return now >= entry.second.valid_until; });
}

bool KnownIntents::empty() const {
  const dht::base::Lock lock(mutex_);
  return reports_.empty();
}

std::optional<OldIntent> KnownIntents::of_key(std::string_view key, const dht::ClusterMap& map) const {
  const dht::base::KeyFingerprint fingerprint = dht::base::key_fingerprint(key);
  return oldest_between(fingerprint, fingerprint + 1, map);
}

std::optional<OldIntent> KnownIntents::of_slot(std::uint32_t slot, const dht::ClusterMap& map) const {
  return oldest_between(dht::base::first_fingerprint_in(slot), dht::base::first_fingerprint_in(slot + 1), map);
}

std::optional<OldIntent> KnownIntents::oldest(const dht::ClusterMap& map) const {
  std::optional<OldIntent> found;
  const dht::base::Lock lock(mutex_);
  for (const auto& [member, report] : reports_) {
    for (const OldIntent& intent : report.intents)
      keep_older(found, intent, member, map);
  }
  return found;
}

std::optional<OldIntent> KnownIntents::oldest_between(dht::base::KeyFingerprint first, dht::base::KeyFingerprint end,
                                                      const dht::ClusterMap& map) const {
  std::optional<OldIntent> found;
  const dht::base::Lock lock(mutex_);
  for (const auto& [member, report] : reports_) {
    auto locked = std::ranges::lower_bound(report.keys, first, {}, &LockedKey::key);
    for (; locked != report.keys.end() && locked->key < end; ++locked)
      keep_older(found, report.intents[locked->intent], member, map);
  }
  return found;
}

const dht::NodeRecord* primary_of(dht::PartitionId partition, const dht::ClusterMap& map) {
  return partition < map.partitions.size() ? map.find(map.partitions[partition].primary) : nullptr;
}

std::string describe_intent(const OldIntent& intent, const dht::ClusterMap& map) {
  return fmt::format(
      "The intent of transaction {:016x} has locked {} {} of partition {} for {} s. It waits for its home, {}. Start "
      "any member that is down; otherwise see 'dht status'.",
      intent.transaction, intent.key_count, intent.key_count == 1 ? "key" : "keys", intent.partition,
      intent.age_ms / 1000, describe_home(intent.home, map));
}

std::string hint_at_intents(const KnownIntents& intents, const dht::ClusterMap& map) {
  const std::optional<OldIntent> intent = intents.oldest(map);
  if (!intent) return {};
  return " It may have waited for a locked key: 'dht where KEY' tells. The oldest lock in the cluster: " +
         describe_intent(*intent, map);
}

}  // namespace dhtd
