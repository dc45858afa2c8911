#include "sound_trees.h"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <set>
#include <string_view>
#include <utility>

#include <fmt/format.h>

#include "hidden_keys.h"
#include "model/tree/page_note.h"

namespace dht::testing::simulation {
namespace {

/// A primary may first have to take over, and a tree has up to some hundred inner pages.
constexpr Duration kLongestSweep = std::chrono::seconds(60);

/// Walks all trees of one copy. It keeps the first fault.
class TreeWalk {
 public:
  explicit TreeWalk(const StorageWatch::PartitionEntries& entries) : entries_(entries) {
    for (const auto& [key, entry] : entries) {
      if (base::is_reserved_key(key)) continue;
      if (const std::optional<base::Head> head = base::head_in(entry)) walk_head(key, *head, entry.version);
    }
    walk_garbage();
  }

  const std::optional<std::string>& fault() const noexcept { return fault_; }

 private:
  /// A tree, or a part of its garbage.
  struct Walked {
    std::string_view owner{};
    base::TreeId id = 0;
    Version newest = UINT64_MAX;
    base::PageNumber next_page = UINT64_MAX;
    std::vector<base::Element> items{};  ///< of the leaves so far
  };

  void require(bool holds, const Walked& tree, std::string_view otherwise) {
    if (!holds && !fault_) fault_ = fmt::format("the tree of {} {}", tree.owner, otherwise);
  }

  void walk_head(std::string_view key, const base::Head& head, Version version) {
    Walked tree{key, head.id, version, head.next_page};
    walk_node(tree, head.root);
    const bool has_scores = head.type == ValueType::sorted_set;
    require(head.size > 0 && tree.items.size() == head.size * (has_scores ? 2 : 1), tree, "has a wrong size");
    if (fault_) return;
    // Except in a sequence, the first items have a checksum before their names. A sorted set has one more byte.
    const bool is_sequence = base::is_sequence(head.type);
    const std::size_t name_offset = is_sequence ? 0 : sizeof(std::uint32_t) + (has_scores ? 1 : 0);
    const auto is_kept = [&](const base::Element& item) { return is_sequence && base::is_bookkeeping(item.name); };
    require(std::cmp_equal(std::ranges::count_if(tree.items, is_kept), head.bookkeeping), tree,
            "has a wrong count of its bookkeeping");
    std::uint64_t bytes = base::kCollectionOverheadBytes;
    for (const base::Element& item : std::span(tree.items).first(head.size)) {
      bytes += base::size_of_item(item.name.substr(name_offset));
      if (head.type != ValueType::set) bytes += base::size_of_item(item.value);
    }
    require(bytes == head.flat_bytes, tree, "has a wrong number of bytes");
  }

  void walk_node(Walked& tree, std::string_view node) {
    require(base::count_below(node).value_or(0) > 0, tree, "has an empty or malformed node");
    if (fault_) return;
    bool is_first = true;
    for (const base::Element& item : base::NodeItems(node)) {
      const std::size_t before = tree.items.size();
      const bool is_leaf = base::height_of(node) == 0;
      const bool is_bound = !std::exchange(is_first, false) || is_leaf;
      // All keys of a list are empty.
      const bool has_order = is_bound && before > 0 && !tree.items.back().name.empty();
      require(!has_order || tree.items.back().name < item.name, tree, "has keys out of order");
      if (is_leaf) {
        tree.items.push_back(item);
        continue;
      }
      walk_page(tree, base::child_of(item).page, base::height_of(node) - 1);
      require(tree.items.size() - before == base::child_of(item).count, tree, "has a wrong count in an inner node");
      if (fault_) return;
      require(!is_bound || item.name <= tree.items[before].name, tree, "has a key below its bound");
    }
  }

  void walk_page(Walked& tree, base::PageNumber number, unsigned height) {
    const auto page = entries_.find(base::page_key({tree.owner, tree.id, number}));
    require(page != entries_.end(), tree, "lacks a page");
    if (fault_) return;
    const auto& [key, entry] = *page;
    require(reached_.insert(key).second, tree, "reaches a page twice");
    require(number < tree.next_page, tree, "would give the number of a page away again");
    require(entry.version <= tree.newest, tree, "has a page that is newer than its head");
    require(entry.expires_at_ms == 0 && !entry.copy_of, tree, "has a page with a TTL or a mark");
    const std::string_view node = entry.value.view();
    require(!node.empty() && base::height_of(node) == height, tree, "has a page of a wrong height");
    if (!fault_) walk_node(tree, node);
  }

  void walk_garbage() {
    const std::optional<StoredTally> tally = tally_in(entries_);
    if (!tally) return fail("the tally is malformed");
    for (std::uint64_t number = tally->first_garbage; number < tally->next_garbage; ++number) {
      const auto found = entries_.find(fmt::format("{}{}", kStoredGarbagePrefix, number));
      const auto garbage = found == entries_.end() ? std::nullopt : base::decode_garbage(found->second.value.view());
      if (!garbage) return fail("the tally names a garbage entry that is missing or malformed");
      for (const base::PageNumber page : garbage->pages) {
        Walked part{garbage->owner, garbage->tree};
        walk_page(part, page, garbage->height);
      }
    }
    std::uint64_t hidden = 0;
    for (const auto& [key, entry] : entries_) {
      if (is_hidden_tree_key(key)) ++hidden;
      if (const std::optional<base::PageName> page = base::page_of_key(key))
        require(reached_.contains(key), {page->owner}, "has left a page that nothing refers to");
    }
    const std::uint64_t counted = tally->pages + tally->next_garbage - tally->first_garbage;
    // The tally is stored only beside other hidden entries.
    if (tally->pages != reached_.size() || hidden != counted + (counted == 0 ? 0 : 1)) {
      fail(fmt::format("the tally counts {} pages and {} entries, but there are {} pages and {} hidden entries",
                       tally->pages, counted, reached_.size(), hidden));
    }
    if (entries_.contains(base::kPageNoteKey)) fail("a page note is stored");
  }

  void fail(std::string reason) {
    if (!fault_) fault_ = std::move(reason);
  }

  const StorageWatch::PartitionEntries& entries_;
  std::set<std::string_view> reached_;
  std::optional<std::string> fault_;
};

/// The first reason that `judge` gives for a copy that the node holds.
std::optional<std::string> judge_held_copies(Cluster& cluster, const StorageWatch& storage_watch, std::size_t place,
                                             const auto& judge) {
  const ClusterMapPtr map = cluster.node(place).map();
  for (const auto& [name, entries] : storage_watch.room(place)) {
    if (name.first != map->table() || !map->partitions[name.second].is_held_by(cluster.node(place).id())) continue;
    if (const std::optional<std::string> reason = judge(entries))
      return fmt::format("in partition {} of node{} {}", name.second, place, *reason);
  }
  return std::nullopt;
}

std::optional<std::string> garbage_in(const StorageWatch::PartitionEntries& entries) {
  const StoredTally tally = tally_in(entries).value_or(StoredTally());
  return tally.first_garbage != tally.next_garbage ? std::optional("garbage stays") : std::nullopt;
}

/// Compares a count of the whole table with the storages of the primaries. They may differ while an entry expires.
std::optional<std::string> wrong_count(Cluster& cluster, const StorageWatch& storage_watch,
                                       const std::vector<std::size_t>& members) {
  std::uint64_t counted = 0;
  TablePage page;
  do {
    std::error_code error;
    page = cluster.table(members.front()).list(page.next, {.only_counts = true}, error);
    if (error) return "a count of the table fails with: " + error.message();
    counted += page.count;
  } while (page.next != 0);
  std::uint64_t stored = 0;
  for (const std::size_t place : members) {
    if (!cluster.is_running(place)) continue;
    const ClusterMapPtr map = cluster.node(place).map();
    for (const auto& [name, entries] : storage_watch.room(place)) {
      if (name.first != map->table() || map->partitions[name.second].primary != cluster.node(place).id()) continue;
      stored += static_cast<std::uint64_t>(
          std::ranges::count_if(entries, [](const auto& entry) { return !base::is_reserved_key(entry.first); }));
    }
  }
  if (counted == stored) return std::nullopt;
  return fmt::format("a count of the table gives {}, but the primaries have {} entries", counted, stored);
}

}  // namespace

std::optional<std::string> fault_of_trees(const StorageWatch::PartitionEntries& entries) {
  return TreeWalk(entries).fault();
}

std::optional<std::string> fault_of_trees(Cluster& cluster, const StorageWatch& storage_watch, std::size_t place) {
  const bool may_page = cluster.node(place).map()->least_protocol >= kSharedKeysProtocol;
  return judge_held_copies(cluster, storage_watch, place, [may_page](const StorageWatch::PartitionEntries& entries) {
    const bool is_early = !may_page && entries.contains(kStoredTallyKey);
    return is_early ? "there are pages before the protocol is raised" : fault_of_trees(entries);
  });
}

void check_trees_at_rest(Cluster& cluster, const StorageWatch& storage_watch, Findings& findings,
                         Function<std::vector<std::size_t>()> members) {
  const Instant limit = cluster.timeline().now() + kLongestSweep;
  while (findings.empty()) {
    const std::vector<std::size_t> places = members();
    std::optional<Finding> obstacle;
    // The count comes first, because it lets time pass.
    if (auto reason = places.empty() ? std::nullopt : wrong_count(cluster, storage_watch, places))
      obstacle = {Ending::wrong_answer, "hidden pages", *std::move(reason), {}};
    for (const std::size_t place : members()) {
      findings.add("sound trees", fault_of_trees(cluster, storage_watch, place));
      if (auto reason = judge_held_copies(cluster, storage_watch, place, garbage_in))
        obstacle = {Ending::stall, "garbage goes", *std::move(reason), {}};
    }
    if (!obstacle) return;
    if (cluster.timeline().now() >= limit) findings.add(*std::move(obstacle));
    cluster.run_for(std::chrono::milliseconds(250));
  }
}

}  // namespace dht::testing::simulation
