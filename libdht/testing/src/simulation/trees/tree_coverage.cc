#include "tree_coverage.h"

#include <algorithm>
#include <optional>

#include "hidden_keys.h"
#include "model/tree/head.h"

namespace dht::testing::simulation {

void TreeCoverage::note(const SimulatedDisk::Entries& entries, std::span<const StorageChange> changes) {
  const bool is_sweep =
      std::ranges::all_of(changes, [](const StorageChange& change) { return is_hidden_tree_key(change.key); }) &&
      std::ranges::contains(changes, kStoredTallyKey, &StorageChange::key);
  for (const StorageChange& change : changes) {
    const auto before = entries.find(change.key);
    if (change.kind == StorageChange::Kind::erase) {
      const bool is_page = is_sweep && before != entries.end() && change.key.starts_with(base::kPageKeyPrefix);
      if (is_page && base::height_of(before->second.value.view()) > 0) ++inner_sweeps;
    } else if (base::is_reserved_key(change.key)) {
      if (!is_hidden_tree_key(change.key) && change.value.contains(base::kPageKeyPrefix)) ++paged_intents;
    } else if (const std::optional<base::Head> head = base::head_in(change.version, change.value)) {
      if (base::height_of(head->root) >= 3) ++deep_trees;
      if (change.copy_of) ++marked_trees;
    } else if (before != entries.end() && base::head_in(before->second) && base::Collection::in(change.value)) {
      ++flattened_trees;
    }
  }
}

std::map<std::string, std::uint64_t> TreeCoverage::by_name() const {
  return {
      {"watched_summaries", watched_summaries}, {"joined_trees", joined_trees},   {"evicted_trees", evicted_trees},
      {"late_page_reads", late_page_reads},     {"deep_trees", deep_trees},       {"flattened_trees", flattened_trees},
      {"marked_trees", marked_trees},           {"paged_intents", paged_intents}, {"inner_sweeps", inner_sweeps}};
}

}  // namespace dht::testing::simulation
