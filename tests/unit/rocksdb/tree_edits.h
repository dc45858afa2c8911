// The changes that a primary makes for a random edit of a large collection, with tiny pages. The pages are read from
// the real storage. Nothing sweeps the garbage.
//
// Thread rule: one thread.
#pragma once

#include <algorithm>
#include <optional>
#include <random>
#include <string>
#include <string_view>
#include <vector>

#include "model/transaction_run.h"
#include "replica/tally.h"
#include "storage_model.h"
#include "trial.h"

namespace dht::testing {

class TreeEdits final : private base::PageStore {
 public:
  using Apply = Function<bool(std::span<const StorageChange>)>;

  /// `entries` are the present ones of `partition`.
  TreeEdits(PartitionStorage& partition, const StorageModel::Entries& entries, std::mt19937_64& random)
      : partition_(partition), entries_(entries), random_(random) {}

  /// Returns false if a read has failed, or else the result of `apply`.
  bool edit(Apply apply) {
    const TransactionStep step = draw_step();
    base::TransactionRun run({&step, 1});
    run.set_entry(0, entry_of(kKey));
    Version newest = 0;
    for (const auto& [key, entry] : entries_)
      newest = std::max(newest, entry.version);
    const auto next_version = [&newest](bool is_for_head) {
      return newest = base::version_from(newest + 1, is_for_head);
    };
    const std::error_code error =
        run.run(1, kMaxValueBytes, next_version, nullptr, {.flat_bytes = 256, .is_allowed = true, .store = this});
    if (has_read_error_) return false;
    REQUIRE_MESSAGE(!error, "an edit of a tree fails: ", error.message());
    const std::span<const StorageChange> changes = run.changes();
    if (!replica::has_page_note(changes)) return apply(changes);
    const std::optional<StoredEntry> stored = entry_of(replica::kTallyKey);
    const replica::Tally tally = stored ? replica::decode_tally(stored->value.view()).value() : replica::Tally();
    return apply(replica::TalliedChanges(changes, tally, next_version(false)).get());
  }

 private:
  static constexpr std::string_view kKey = "tree";
  static constexpr std::uint64_t kFields = 80;

  TransactionStep draw_step() {
    const std::uint64_t chance = random_() % 100;
    if (chance < 10) return TransactionStep::erase(kKey);
    const bool grows = chance < 70;
    std::vector<std::string> words;
    for (std::uint64_t left = 1 + random_() % (kFields / 2); left > 0; --left) {
      words.push_back(std::to_string(random_() % kFields));
      if (grows) words.emplace_back(random_() % 40, 'v');
    }
    const std::vector<std::string_view> views(words.begin(), words.end());
    return Edit(grows ? Edit::Kind::put_fields : Edit::Kind::erase_fields, views).on(kKey);
  }

  std::optional<StoredEntry> entry_of(std::string_view key) const {
    const auto found = entries_.find(key);
    return found == entries_.end() ? std::nullopt : std::optional(found->second);
  }

  std::optional<std::string> read(const base::PageName& page, Version /*head_version*/) override {
    const std::string key = base::page_key(page);
    StorageReadResult found = get(partition_, key);
    has_read_error_ = has_read_error_ || found.error;
    if (has_read_error_) return std::nullopt;
    REQUIRE(found.entry == entry_of(key));
    return found.entry ? std::optional(std::move(found.entry->value).release()) : std::nullopt;
  }

  PartitionStorage& partition_;
  const StorageModel::Entries& entries_;
  std::mt19937_64& random_;
  bool has_read_error_ = false;
};

}  // namespace dht::testing
