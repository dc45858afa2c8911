#include "model/tree/tree.h"

#include <algorithm>
#include <utility>

namespace dht::base {
namespace {

/// Most keys differ within a few bytes, which a call of memcmp would take longer to find.
bool is_lower(std::string_view one, std::string_view other) noexcept {
  constexpr std::size_t kInlineBytes = 6;
  const std::size_t common = std::min({one.size(), other.size(), kInlineBytes});
  for (std::size_t i = 0; i < common; ++i) {
    if (one[i] != other[i]) return static_cast<std::uint8_t>(one[i]) < static_cast<std::uint8_t>(other[i]);
  }
  return one < other;
}

/// The first item of a leaf whose key is not lower than `key`. At the end, an item without bytes.
Element lower_bound(std::string_view leaf, std::string_view key, std::uint64_t& rank) noexcept {
  for (const Element& item : NodeItems(leaf)) {
    if (!is_lower(item.name, key)) return item;
    ++rank;
  }
  return {.bytes = leaf.substr(leaf.size())};
}

bool has_key(const Element& item, std::string_view key) noexcept { return !item.bytes.empty() && item.name == key; }

/// The item of an inner node under which `key` belongs.
Element route(std::string_view node, std::string_view key) noexcept {
  auto at = NodeItems(node).begin();
  Element found = *at;
  for (++at; at != NodeItems::end() && !is_lower(key, (*at).name); ++at)
    found = *at;
  return found;
}

/// The item of a leaf at this rank. At the end, an item without bytes.
Element item_at(std::string_view leaf, std::uint64_t rank) noexcept {
  for (const Element& item : NodeItems(leaf)) {
    if (rank-- == 0) return item;
  }
  return {.bytes = leaf.substr(leaf.size())};
}

/// The item of an inner node under which `rank` belongs. Afterwards `rank` counts from the first item of that child.
Element route_rank(std::string_view node, std::uint64_t& rank) noexcept {
  auto at = NodeItems(node).begin();
  Element found = *at;
  for (++at; at != NodeItems::end(); ++at) {
    const std::uint64_t count = child_of(found).count;
    if (rank < count) break;
    rank -= count;
    found = *at;
  }
  return found;
}

std::size_t offset_of(std::string_view part, std::string_view node) noexcept {
  return static_cast<std::size_t>(part.data() - node.data());
}
bool is_first(const Element& item, std::string_view node) noexcept { return offset_of(item.bytes, node) == 1; }
bool is_last(const Element& item, std::string_view node) noexcept {
  return offset_of(item.bytes, node) + item.bytes.size() == node.size();
}

void replace(std::string& node, std::string_view old_items, std::string_view items) {
  node.replace(offset_of(old_items, node), old_items.size(), items);
}

void set_count(std::string& node, const Element& item, std::uint64_t count) {
  std::string value;
  append_item(value, encode_child({child_of(item).page, count}));
  replace(node, item.bytes.substr(offset_of(item.name, item.bytes) + item.name.size()), value);
}

/// The shortest key that is above `lower`, and not above `upper`.
std::string_view separator(std::string_view lower, std::string_view upper) noexcept {
  const auto common = static_cast<std::size_t>(std::ranges::mismatch(lower, upper).in2 - upper.begin());
  return upper.substr(0, common + 1);
}

/// A split leaves two children together, or long keys could make the tree grow for ever.
std::size_t least_items(std::string_view node) noexcept { return height_of(node) == 0 ? 1 : 2; }

}  // namespace

Tree::Tree(std::string root, PageNumber next_page, PageSizes sizes, PageSource& source)
    : root_(std::move(root)),
      next_page_(next_page),
      sizes_(sizes),
      source_(source),
      size_(count_below(root_).value_or(0)) {
  if (height_of(root_) == 0) grow({.is_last = true});
}

/// Null at a gap.
Tree::Page* Tree::load_child(std::string_view parent, const Element& item) {
  const Child child = child_of(item);
  const auto known = pages_.find(child.page);
  if (known != pages_.end()) {
    const std::string& node = known->second.node;
    if (!node.empty() && height_of(node) + 1 == height_of(parent)) return &known->second;
  } else if (std::optional<std::string> node = source_.read(child.page)) {
    const bool fits = !node->empty() && height_of(*node) + 1 == height_of(parent) && count_below(*node) == child.count;
    if (fits) return &(pages_[child.page] = {.node = *std::move(node), .is_stored = true});
  }
  note_gap(parent, child.page);
  return nullptr;
}

void Tree::note_gap(std::string_view parent, PageNumber missing) {
  if (++gaps_ > kGapsWithNeighbours) return;
  std::vector<PageNumber> children;
  for (const Element& item : NodeItems(parent))
    children.push_back(child_of(item).page);
  const auto at = static_cast<std::size_t>(std::ranges::find(children, missing) - children.begin());
  std::vector<PageNumber> neighbours;
  for (std::size_t distance = 1; distance < children.size(); ++distance) {
    if (at + distance < children.size()) neighbours.push_back(children[at + distance]);
    if (distance <= at) neighbours.push_back(children[at - distance]);
  }
  // The source does not have the pages that a split has just made.
  std::erase_if(neighbours, [this](PageNumber page) { return pages_.contains(page); });
  source_.note_neighbours(neighbours);
}

// Reading.

std::optional<std::string_view> Tree::find(std::string_view key) {
  std::string_view node = root_;
  while (height_of(node) > 0) {
    const Page* const child = load_child(node, route(node, key));
    if (child == nullptr) return std::nullopt;
    node = child->node;
  }
  std::uint64_t rank = 0;
  const Element item = lower_bound(node, key, rank);
  return has_key(item, key) ? std::optional(item.value) : std::nullopt;
}

std::uint64_t Tree::rank_of(std::string_view key) {
  std::uint64_t rank = 0;
  std::string_view node = root_;
  while (height_of(node) > 0) {
    const Element item = route(node, key);
    for (auto before = NodeItems(node).begin(); (*before).bytes.data() != item.bytes.data(); ++before)
      rank += child_of(*before).count;
    const Page* const child = load_child(node, item);
    if (child == nullptr) return rank;
    node = child->node;
  }
  lower_bound(node, key, rank);
  return rank;
}

void Tree::visit(std::uint64_t begin, std::uint64_t end, Visitor visitor) {
  if (begin < end) visit_in(root_, begin, end, visitor);
}

/// The ranks count from the node's first item. Returns false if the visitor has ended the visit.
bool Tree::visit_in(std::string_view node, std::uint64_t begin, std::uint64_t end, Visitor& visitor) {
  const bool is_leaf = height_of(node) == 0;
  std::uint64_t next = 0;
  for (const Element& item : NodeItems(node)) {
    const std::uint64_t first = std::exchange(next, next + (is_leaf ? 1 : child_of(item).count));
    if (first >= end) break;
    if (next <= begin) continue;
    if (is_leaf) {
      if (!visitor(item.name, item.value)) return false;
    } else if (const Page* const child = load_child(node, item)) {
      if (!visit_in(child->node, begin - std::min(begin, first), end - first, visitor)) return false;
    }
  }
  return true;
}

// Inserting.

void Tree::put(std::string_view key, std::string_view value) { put_at({key}, value); }

void Tree::insert(std::uint64_t rank, std::string_view value) { put_at({.rank = rank}, value); }

void Tree::put_at(const Place& place, std::string_view value) {
  const Insertion insertion = put_in(root_, place, value, {.is_first = true, .is_last = true});
  if (insertion.is_new) ++size_;
  if (insertion.changes_node) grow(insertion.ends);
}

Tree::Insertion Tree::put_in(std::string& node, Place place, std::string_view value, Ends ends) {
  const std::string_view key = place.key;
  if (height_of(node) == 0) {
    std::uint64_t rank = place.rank.value_or(0);
    const Element next = place.rank ? item_at(node, rank) : lower_bound(node, key, rank);
    const bool is_new = place.rank || !has_key(next, key);
    ends = {ends.is_first && is_new && rank == 0, ends.is_last && next.bytes.empty()};
    std::string item;
    item.reserve(key.size() + value.size() + 2 * wire::kMaxVarintBytes);
    append_to_node(item, key, value);
    replace(node, next.bytes.substr(0, is_new ? 0 : next.bytes.size()), item);
    return {.is_new = is_new, .changes_node = true, .ends = ends};
  }
  const Element item = place.rank ? route_rank(node, *place.rank) : route(node, key);
  Page* const child = load_child(node, item);
  if (child == nullptr) return {};
  const Ends child_ends{ends.is_first && is_first(item, node), ends.is_last && is_last(item, node)};
  const Insertion below = put_in(child->node, place, value, child_ends);
  child->is_changed |= below.changes_node;
  const bool splits = below.changes_node && is_too_large(child->node);
  if (splits) {
    const std::string whole = std::exchange(child->node, {});
    replace(node, item.bytes, store_parts(split(whole, item.name, below.ends), child_of(item).page));
  } else if (below.is_new) {
    set_count(node, item, child_of(item).count + 1);
  }
  return {.is_new = below.is_new, .changes_node = splits || below.is_new, .ends = below.ends};
}

bool Tree::is_too_large(std::string_view node) const noexcept {
  if (node.size() <= (height_of(node) == 0 ? sizes_.leaf_bytes : sizes_.inner_bytes)) return false;
  std::size_t items = 0;
  for (auto at = NodeItems(node).begin(); at != NodeItems::end() && items < 2 * least_items(node); ++at)
    ++items;
  return items == 2 * least_items(node);
}

/// Returns parts that are not too large. `key` is the node's lower bound. A split at an end of the tree leaves the old
/// items together, so that ascending or descending keys fill their pages.
std::vector<Tree::Part> Tree::split(std::string_view node, std::string_view key, Ends ends) const {
  const unsigned height = height_of(node);
  const std::size_t limit = height == 0 ? sizes_.leaf_bytes : sizes_.inner_bytes;
  std::size_t most_bytes = ends.is_last ? limit : ends.is_first ? 0 : std::min(limit, node.size() / 2);
  std::vector<Part> parts{{key, empty_node(height)}};
  std::size_t items = 0;
  std::string_view last_key;
  for (const Element& item : NodeItems(node)) {
    if (items >= least_items(node) && parts.back().node.size() + item.bytes.size() > most_bytes) {
      parts.push_back({height == 0 ? separator(last_key, item.name) : item.name, empty_node(height)});
      items = 0;
      most_bytes = limit;
    }
    parts.back().node += item.bytes;
    last_key = item.name;
    ++items;
  }
  return parts;
}

/// Returns the items for their parent. All parts get new pages, except for the first if it has one.
std::string Tree::store_parts(std::vector<Part> parts, std::optional<PageNumber> first_page) {
  std::string items;
  for (Part& part : parts) {
    const PageNumber number = first_page ? *first_page : next_page_++;
    first_page.reset();
    append_to_node(items, part.key, encode_child({number, count_below(part.node).value_or(0)}));
    Page& page = pages_[number];
    page.node = std::move(part.node);
    page.is_changed = true;
  }
  return items;
}

void Tree::grow(Ends ends) {
  while (is_too_large(root_))
    root_ = empty_node(height_of(root_) + 1) + store_parts(split(root_, {}, ends), std::nullopt);
}

// Erasing.

void Tree::erase(std::string_view key) {
  if (!erase_in(root_, key)) return;
  --size_;
  shrink();
}

/// Returns true if the key existed. An empty page is erased.
bool Tree::erase_in(std::string& node, std::string_view key) {
  if (height_of(node) == 0) {
    std::uint64_t rank = 0;
    const Element item = lower_bound(node, key, rank);
    if (!has_key(item, key)) return false;
    replace(node, item.bytes, {});
    return true;
  }
  const Element item = route(node, key);
  Page* const child = load_child(node, item);
  if (child == nullptr || !erase_in(child->node, key)) return false;
  child->is_changed = true;
  if (const std::uint64_t left = child_of(item).count - 1; left > 0) {
    set_count(node, item, left);
  } else {
    child->node.clear();
    replace(node, item.bytes, {});
  }
  return true;
}

void Tree::erase(std::uint64_t begin, std::uint64_t end) {
  if (begin >= end) return;
  size_ -= erase_in(root_, begin, end);
  shrink();
}

/// The ranks count from the node's first item. Returns the number of erased items.
std::uint64_t Tree::erase_in(std::string& node, std::uint64_t begin, std::uint64_t end) {
  const bool is_leaf = height_of(node) == 0;
  std::string_view touched;  // the items that have ranks of the range
  std::string kept;          // what is left of them
  std::uint64_t erased = 0;
  std::uint64_t next = 0;
  for (const Element& item : NodeItems(node)) {
    const std::uint64_t first = std::exchange(next, next + (is_leaf ? 1 : child_of(item).count));
    if (first >= end) break;
    if (next <= begin) continue;
    touched = {touched.empty() ? item.bytes.data() : touched.data(), touched.size() + item.bytes.size()};
    std::uint64_t gone = is_leaf ? 1 : 0;
    if (Page* const child = is_leaf ? nullptr : load_child(node, item)) {
      gone = erase_in(child->node, begin - std::min(begin, first), end - first);
      child->is_changed = true;
      if (gone == next - first) child->node.clear();
    }
    if (gone < next - first) append_to_node(kept, item.name, encode_child({child_of(item).page, next - first - gone}));
    erased += gone;
  }
  if (!touched.empty()) replace(node, touched, kept);
  return erased;
}

/// Replaces a root that has only one child.
void Tree::shrink() {
  if (size_ == 0) root_ = empty_node(0);
  while (height_of(root_) > 0) {
    const Element first = *NodeItems(root_).begin();
    Page* const child = is_last(first, root_) ? load_child(root_, first) : nullptr;
    if (child == nullptr) return;
    root_ = std::exchange(child->node, {});
    child->is_changed = true;
  }
}

}  // namespace dht::base
