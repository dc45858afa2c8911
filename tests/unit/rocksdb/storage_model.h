// StorageModel: what the partitions of a durable storage have held after each call, and so what a crash may leave.
//
// Thread rule: one thread.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include <dht/storage.h>

namespace dht::testing {

/// Equal contents have equal summaries. The digests are sums, so they do not depend on the order.
struct PartitionSummary {
  std::string state{};
  StorageStatistics statistics{};
  std::uint64_t entry_digest = 0;
  std::uint64_t expiry_digest = 0;

  bool operator==(const PartitionSummary&) const = default;

  static std::uint64_t digest_of(std::string_view key, const StoredEntry& entry) {
    return std::hash<std::string>()(
        fmt::format("{} {} {} {}", key, entry.version, entry.expires_at_ms, entry.value.view()));
  }
  static std::uint64_t digest_of_expiry(std::string_view key, std::uint64_t expires_at_ms) {
    return expires_at_ms == 0 ? 0 : std::hash<std::string>()(fmt::format("{} {}", key, expires_at_ms));
  }
  std::string text() const {
    return fmt::format("state '{}', {} entries of {} bytes, digests {:x} and {:x}", state, statistics.entries,
                       statistics.bytes, entry_digest, expiry_digest);
  }
};

class StorageModel {
 public:
  static constexpr PartitionId kPartitions = 4;
  using Entries = std::map<std::string, StoredEntry, std::less<>>;
  using Summaries = std::array<PartitionSummary, kPartitions>;

  /// The storage after one call.
  struct Moment {
    Summaries partitions{};
    /// While a copy is staged: the state from before it, which a crash may keep with any part of the copy.
    std::array<std::optional<std::string>, kPartitions> state_before_staging{};

    bool allows_any_part(PartitionId id, const PartitionSummary& found) const {
      return state_before_staging[id] == found.state;
    }
  };

  const Entries& entries(PartitionId id) const { return entries_[id]; }
  const Moment& now() const { return history_.back(); }
  /// The index of `now` in the history.
  std::size_t calls() const { return history_.size() - 1; }

  void apply(PartitionId id, std::span<const StorageChange> changes, std::string_view state) {
    PartitionSummary& summary = add_moment(id).partitions[id];
    summary.state = state;
    for (const StorageChange& change : changes) {
      erase(id, change.key, summary);
      if (change.kind == StorageChange::Kind::erase) continue;
      const StoredEntry& entry = entries_[id][std::string(change.key)] = entry_of(change);
      summary.statistics += {1, change.key.size() + change.value.size()};
      summary.entry_digest += PartitionSummary::digest_of(change.key, entry);
      summary.expiry_digest += PartitionSummary::digest_of_expiry(change.key, entry.expires_at_ms);
    }
  }
  void drop(PartitionId id) {
    Moment& moment = add_moment(id);
    moment.partitions[id] = {};
    moment.state_before_staging[id].reset();
    entries_[id].clear();
  }
  void begin_staging(PartitionId id) {
    if (now().state_before_staging[id]) return;
    Moment& moment = add_moment(id);
    moment.state_before_staging[id] = moment.partitions[id].state;
  }
  /// Call this when a sync has completed.
  void note_sync(PartitionId id) {
    if (now().state_before_staging[id]) add_moment(id).state_before_staging[id].reset();
    synced_ = std::max(synced_, last_call_[id]);
  }
  /// After this call any earlier moment may come back.
  void forget_syncs() { synced_ = 0; }

  /// Goes back to the newest moment that explains `found`. Returns false if there is none since the last sync.
  bool recover(const Summaries& found, std::array<Entries, kPartitions> entries) {
    for (std::size_t at = history_.size(); at-- > synced_;) {
      if (!explains(history_[at], found)) continue;
      Moment recovered{.partitions = found};
      for (PartitionId id = 0; id < kPartitions; ++id) {
        if (history_[at].allows_any_part(id, found[id])) recovered.state_before_staging[id] = found[id].state;
      }
      history_.resize(at + 1);
      history_.push_back(std::move(recovered));
      entries_ = std::move(entries);
      synced_ = calls();
      last_call_.fill(synced_);
      return true;
    }
    return false;
  }
  /// Says for each partition at which moments it had the contents in `found`.
  std::string describe(const Summaries& found) const {
    std::string text = fmt::format("{} calls, synced up to {}", calls(), synced_);
    for (PartitionId id = 0; id < kPartitions; ++id) {
      std::vector<std::size_t> moments;
      for (std::size_t at = 0; at < history_.size(); ++at) {
        if (explains(history_[at], id, found[id])) moments.push_back(at);
      }
      const std::string when = moments.empty() ? "never" : fmt::format("{} to {}", moments.front(), moments.back());
      text += fmt::format("\npartition {} has {}; it had that: {}", id, found[id].text(), when);
    }
    return text;
  }

 private:
  static bool explains(const Moment& moment, PartitionId id, const PartitionSummary& found) {
    return moment.partitions[id] == found || moment.allows_any_part(id, found);
  }
  static bool explains(const Moment& moment, const Summaries& found) {
    for (PartitionId id = 0; id < kPartitions; ++id) {
      if (!explains(moment, id, found[id])) return false;
    }
    return true;
  }
  Moment& add_moment(PartitionId id) {
    history_.push_back(history_.back());
    last_call_[id] = calls();
    return history_.back();
  }
  void erase(PartitionId id, std::string_view key, PartitionSummary& summary) {
    const auto old = entries_[id].find(key);
    if (old == entries_[id].end()) return;
    --summary.statistics.entries;
    summary.statistics.bytes -= key.size() + old->second.value.size();
    summary.entry_digest -= PartitionSummary::digest_of(key, old->second);
    summary.expiry_digest -= PartitionSummary::digest_of_expiry(key, old->second.expires_at_ms);
    entries_[id].erase(old);
  }

  std::vector<Moment> history_{1};
  std::size_t synced_ = 0;  ///< no earlier moment may come back
  std::array<std::size_t, kPartitions> last_call_{};
  std::array<Entries, kPartitions> entries_{};
};

}  // namespace dht::testing
