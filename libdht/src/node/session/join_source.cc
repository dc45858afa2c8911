#include "node/session/join_source.h"

#include <utility>

#include "base/assert.h"

namespace dht::node {

void JoinSource::scan(PartitionId partition, ScanCursor from, std::size_t max_bytes, std::size_t most_flat_bytes,
                      StorageScanHandler handler) {
  // Also an immediate result is posted: with many small partitions, direct calls would overflow the stack.
  StorageScanHandler post = [&strand = strand_, handler = std::move(handler)](StorageScanResult result) mutable {
    strand.post([handler = std::move(handler), result = std::move(result)]() mutable { handler(std::move(result)); });
  };
  std::optional<StorageScanResult> scanned = StorageScanResult{};
  table_.step_primary(partition, [&](PrimaryRole& primary, ReplicaActions& effects) {
    scanned = primary.keys().scan(from, max_bytes, post, effects, {}, {}, most_flat_bytes);
  });
  if (scanned) post(std::move(*scanned));
}

Version JoinSource::last_version(PartitionId partition) const {
  return table_.with_slot(partition, [](const PartitionSlot& slot) -> Version {
    if (!slot.replica) return 0;
    const PrimaryRole* const primary = slot.as_primary();
    const std::optional<Version> unapplied =
        primary != nullptr ? primary->ledger().intents().lowest_version() : std::nullopt;
    return unapplied ? *unapplied - 1 : slot.replica->last_version();
  });
}

Version JoinSource::clock(PartitionId partition) const {
  return table_.with_slot(
      partition, [](const PartitionSlot& slot) -> Version { return slot.replica ? slot.replica->last_version() : 0; });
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

bool JoinSource::has_second_mark(const std::string& key, Version version, ClusterId cluster) const {
  if (second_marks_.empty()) return false;  // saves a copy of the key
  const auto found = second_marks_.find({cluster, key});
  return found != second_marks_.end() && found->second == version;
}

void JoinSource::mark_copy(const std::string& key, Version version, ClusterId marked, ClusterId cluster) {
  if (marked && marked != cluster) {
    second_marks_[{cluster, key}] = version;
    return;
  }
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
