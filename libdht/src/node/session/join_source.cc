#include "node/session/join_source.h"

#include <utility>

#include "base/assert.h"

namespace dht::node {

std::optional<StorageScanResult> JoinSource::scan(PartitionId partition, ScanCursor from, std::size_t max_bytes,
                                                  StorageScanHandler& handler) {
  std::optional<StorageScanResult> scanned = StorageScanResult{};
  table_.step_primary(partition, [&](PrimaryRole& primary, ReplicaActions& effects) {
    const ScanId id = ++last_scan_;
    StorageScanHandler later = [this, id](StorageScanResult late) { end_scan(id, std::move(late)); };
    scanned = primary.keys().scan(from, max_bytes, later, effects);
    const base::Lock lock(mutex_);
    if (!scanned) scans_.emplace(id, std::move(handler));
  });
  return scanned;
}

void JoinSource::end_scan(ScanId id, StorageScanResult scanned) {
  const base::Lock lock(mutex_);
  auto found = scans_.extract(id);
  if (found.empty()) return;
  strand_.post(
      [handler = std::move(found.mapped()), scanned = std::move(scanned)]() mutable { handler(std::move(scanned)); });
}

void JoinSource::end_scans() {
  const base::Lock lock(mutex_);
  for (auto& scan : std::exchange(scans_, {}))
    strand_.post([handler = std::move(scan.second)]() mutable { handler({}); });
}

Version JoinSource::last_version(PartitionId partition) const {
  return table_.with_slot(partition,
                          [](const PartitionSlot& slot) { return slot.replica ? slot.replica->last_version() : 0; });
}

void JoinSource::peek(std::string_view key, Function<void(std::error_code, std::optional<StoredEntry>)> handler) {
  const ClusterTime time = table_.cluster_time(table_.now());
  GetHandler on_read = [now_ms = replica::upper_bound_ms(time), handler = std::move(handler)](
                           std::error_code error, std::optional<Entry> entry) mutable {
    if (!entry) return handler(error, std::nullopt);
    StoredEntry stored{.value = std::move(entry->value), .version = entry->version};
    if (entry->ttl) stored.expires_at_ms = now_ms + static_cast<std::uint64_t>(entry->ttl->count());
    handler(error, std::move(stored));
  };
  table_.step(table_.partition_of(key), [&](PartitionSlot& slot, ReplicaActions& effects) {
    DHT_ASSERT(slot.replica && slot.replica->takes_joins());
    if (!slot.replica->is_serving()) return effects.reads.push_back({std::move(on_read), {.error = Errc::not_applied}});
    effects.answer(on_read, slot.as_primary()->keys().get({.key = key}, time, on_read, effects));
  });
}

void JoinSource::mark_copy(std::string_view key, Version version, ClusterId cluster) {
  table_.step_primary(table_.partition_of(key), [&](PrimaryRole& primary, ReplicaActions& effects) {
    if (primary.takes_joins()) primary.joins().mark_copy(key, version, cluster, effects);
  });
}

void JoinSource::note_written_keys(bool note) {
  take_written_keys();
  table_.note_written_keys(note);
}

void JoinSource::add_written_keys(const std::vector<ReplicaActions::WrittenKey>& keys) {
  const base::Lock lock(mutex_);
  for (const auto& written : keys)
    written_keys_.try_emplace(written.key, written);
}

JoinSource::WrittenKeys JoinSource::take_written_keys() {
  const base::Lock lock(mutex_);
  return std::exchange(written_keys_, {});
}

std::size_t JoinSource::written_keys() const {
  const base::Lock lock(mutex_);
  return written_keys_.size();
}

}  // namespace dht::node
