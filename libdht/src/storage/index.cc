#include "storage/index.h"

#include <algorithm>
#include <new>
#include <span>
#include <utility>

#include "base/assert.h"
#include "storage/memory_total.h"

namespace dht::storage {

TrieNode::TrieNode(Leaf::Owner leaf) noexcept : bits_(reinterpret_cast<std::uintptr_t>(leaf.release())) {}

TrieNode::TrieNode(std::unique_ptr<TrieBranch> branch) noexcept
    : bits_(reinterpret_cast<std::uintptr_t>(branch.release()) | kBranchBit) {}

TrieNode::TrieNode(TrieNode&& other) noexcept : bits_(std::exchange(other.bits_, 0)) {}

TrieNode& TrieNode::operator=(TrieNode&& other) noexcept {
  // After the swap, `taken` has the old content of this node, and destroys it.
  TrieNode taken(std::move(other));
  std::swap(bits_, taken.bits_);
  return *this;
}

TrieNode::~TrieNode() {
  Leaf::Owner{leaf()};
  std::unique_ptr<TrieBranch>{branch()};
}

std::size_t Index::child_of(Position position, unsigned level) noexcept {
  return (position >> (64 - kLevelBits * (level + 1))) & (TrieBranch::kFanout - 1);
}

std::uint16_t Index::tag_of(Position position, unsigned level) noexcept {
  return static_cast<std::uint16_t>(position >> (48 - kLevelBits * level));
}

Index::Position Index::position_of(const Record& record) const noexcept {
  const std::optional<Position> stored = record.stored_position();
  return stored ? *stored : position_of(record.key());
}

std::uint32_t Index::search(const Leaf& leaf, unsigned level, Position position, std::string_view key) noexcept {
  const std::uint16_t tag = tag_of(position, level);
  const std::span<const LeafSlot> slots = leaf.slots();
  for (std::uint32_t index = leaf.lower_bound(tag); index < slots.size() && slots[index].tag() == tag; ++index) {
    const Record& record = *slots[index].record();
    const bool may_match = key.size() < Record::kLongKeyBytes || record.stored_position() == position;
    if (may_match && record.key() == key) return index;
  }
  return leaf.size();
}

LeafSlot* Index::find(Position position, std::string_view key) const noexcept {
  const TrieNode* node = &root_;
  unsigned level = 0;
  for (; const TrieBranch* branch = node->branch(); ++level)
    node = &branch->children[child_of(position, level)];
  Leaf* leaf = node->leaf();
  if (leaf == nullptr) return nullptr;
  const std::uint32_t index = search(*leaf, level, position, key);
  return index == leaf->size() ? nullptr : &leaf->slots()[index];
}

void Index::expect(PartitionStorage::ExpectedKey& expected, unsigned step) const noexcept {
  if (step == 0) {
    expected.position = position_of(expected.key);
    if (const TrieBranch* branch = root_.branch())
      __builtin_prefetch(&branch->children[child_of(expected.position, 0)]);
    return;
  }
  if (step == 1) {
    const TrieNode* node = &root_;
    expected.depth = 0;
    for (; const TrieBranch* branch = node->branch(); ++expected.depth)
      node = &branch->children[child_of(expected.position, expected.depth)];
    expected.at = node->leaf();
    return __builtin_prefetch(expected.at);
  }
  const auto* leaf = static_cast<const Leaf*>(expected.at);
  if (leaf == nullptr) return;
  const std::uint16_t tag = tag_of(expected.position, expected.depth);
  if (step == 2) return __builtin_prefetch(leaf->guess(tag));
  const std::uint32_t index = leaf->lower_bound(tag);
  if (index < leaf->size()) leaf->slots()[index].record()->prefetch();
}

[[gnu::cold]] bool Index::is_before(const Record& record, Position position, std::string_view key) const noexcept {
  return std::pair(position_of(record), record.key()) < std::pair(position, key);
}

[[gnu::noinline]] void Index::insert(Position position, Record::Owner record) {
  Path path;
  TrieNode* node = &root_;
  for (;;) {
    if (TrieBranch* branch = node->branch()) {
      node = &branch->children[child_of(position, path.size)];
      path.branches[path.size++] = branch;
    } else if (node->leaf() != nullptr && node->leaf()->size() >= kMaxLeaf && path.size < kMaxLevel) {
      split(*node, path.size);
    } else {
      break;
    }
  }
  if (node->leaf() == nullptr || node->leaf()->full()) grow(*node);
  // From here on nothing can fail.
  memory_bytes_ += record->memory_bytes();
  Leaf& leaf = *node->leaf();
  const std::uint16_t tag = tag_of(position, path.size);
  std::uint32_t index = leaf.lower_bound(tag);
  while (index < leaf.size() && leaf.slots()[index].tag() == tag &&
         is_before(*leaf.slots()[index].record(), position, record->key()))
    ++index;
  leaf.insert(index, LeafSlot(tag, record.release()));
  for (TrieBranch* branch : std::span(path.branches).first(path.size))
    ++branch->size;
}

Record::Owner Index::erase(Position position, std::string_view key) noexcept {
  Path path;
  TrieNode* node = &root_;
  TrieNode* sparse = nullptr;  // the topmost branch that will be small enough to merge
  while (TrieBranch* branch = node->branch()) {
    if (sparse == nullptr && branch->size - 1 <= kMergeAt) sparse = node;
    node = &branch->children[child_of(position, path.size)];
    path.branches[path.size++] = branch;
  }
  Leaf* leaf = node->leaf();
  if (leaf == nullptr) return nullptr;
  const std::uint32_t index = search(*leaf, path.size, position, key);
  if (index == leaf->size()) return nullptr;
  Record::Owner record = leaf->remove(index);
  memory_bytes_ -= record->memory_bytes();
  for (TrieBranch* branch : std::span(path.branches).first(path.size))
    --branch->size;
  if (sparse != nullptr) {
    merge(*sparse);
  } else {
    shrink(*node);
  }
  return record;
}

Record::Owner Index::exchange(LeafSlot& slot, Record::Owner record) noexcept {
  memory_bytes_ += record->memory_bytes();
  memory_bytes_ -= slot.record()->memory_bytes();
  record->copy_uses_of(*slot.record());
  return slot.exchange(std::move(record));
}

void Index::clear() noexcept {
  root_ = TrieNode();
  memory_bytes_ = 0;
}

/// Memory of a node and of all nodes below it, without the records.
std::size_t Index::memory_of(const TrieNode& node) noexcept {
  if (const Leaf* leaf = node.leaf()) return leaf->memory_bytes();
  const TrieBranch* branch = node.branch();
  if (branch == nullptr) return 0;
  std::size_t bytes = memory_of_block(sizeof(TrieBranch));
  for (const TrieNode& child : branch->children)
    bytes += memory_of(child);
  return bytes;
}

void Index::replace(TrieNode& node, TrieNode by) noexcept {
  memory_bytes_ += memory_of(by);
  memory_bytes_ -= memory_of(node);
  node = std::move(by);
}

void Index::grow(TrieNode& node) {
  Leaf* leaf = node.leaf();
  Leaf::Owner larger =
      leaf == nullptr ? Leaf::make(Leaf::capacity_for(1)) : Leaf::resized(*leaf, Leaf::capacity_for(leaf->size() + 1));
  if (larger == nullptr) throw std::bad_alloc();
  replace(node, TrieNode(std::move(larger)));
}

void Index::shrink(TrieNode& node) noexcept {
  constexpr std::uint32_t kSlack = 16;
  Leaf& leaf = *node.leaf();
  if (leaf.size() == 0) {
    replace(node, TrieNode());
  } else if (leaf.capacity() >= Leaf::capacity_for(leaf.size()) + kSlack) {
    // If there is no memory for the smaller leaf, the larger one stays.
    if (Leaf::Owner smaller = Leaf::resized(leaf, Leaf::capacity_for(leaf.size())))
      replace(node, TrieNode(std::move(smaller)));
  }
}

void Index::split(TrieNode& node, unsigned level) {
  Leaf& leaf = *node.leaf();
  const std::span<const LeafSlot> slots = leaf.slots();
  DHT_ASSERT(level < kMaxLevel && slots.size() == kMaxLeaf);
  // Load all records into the caches together, because the loop below reads their keys to hash them.
  for (const LeafSlot slot : slots)
    __builtin_prefetch(slot.record());
  std::array<Position, kMaxLeaf> positions;
  std::array<std::uint32_t, TrieBranch::kFanout> sizes{};
  for (std::size_t i = 0; i < slots.size(); ++i) {
    positions[i] = position_of(*slots[i].record());
    ++sizes[child_of(positions[i], level)];
  }
  auto branch = std::make_unique<TrieBranch>();
  for (std::size_t child = 0; child < TrieBranch::kFanout; ++child) {
    if (sizes[child] == 0) continue;
    Leaf::Owner part = Leaf::make(Leaf::capacity_for(sizes[child]));
    if (part == nullptr) throw std::bad_alloc();
    branch->children[child] = TrieNode(std::move(part));
  }
  // From here on nothing can fail.
  for (std::size_t i = 0; i < slots.size(); ++i) {
    Leaf& part = *branch->children[child_of(positions[i], level)].leaf();
    part.append(LeafSlot(tag_of(positions[i], level + 1), slots[i].record()));
  }
  branch->size = slots.size();
  leaf.disown();
  replace(node, TrieNode(std::move(branch)));
}

void Index::merge(TrieNode& node) noexcept {
  const std::uint64_t size = node.branch()->size;
  DHT_ASSERT(size <= kMergeAt);
  TrieNode merged;
  if (size > 0) {
    Leaf::Owner leaf = Leaf::make(Leaf::capacity_for(static_cast<std::uint32_t>(size)));
    // If there is no memory, the branch stays. The next erase tries again.
    if (leaf == nullptr) return;
    gather(node, 0, 0, *leaf);
    DHT_ASSERT(leaf->size() == size);
    merged = TrieNode(std::move(leaf));
  }
  replace(node, std::move(merged));
}

/// Moves the slots below `node` into the leaf `into`. `prefix` has the position bits of the `depth` levels between the
/// merged branch and `node`. The new tags are made of these bits and the old tags, so no key needs to be hashed.
void Index::gather(const TrieNode& node, std::uint64_t prefix, unsigned depth, Leaf& into) noexcept {
  if (const TrieBranch* branch = node.branch()) {
    for (std::size_t child = 0; child < TrieBranch::kFanout; ++child) {
      gather(branch->children[child], (prefix << kLevelBits) | child, depth + 1, into);
    }
  } else if (Leaf* leaf = node.leaf()) {
    for (const LeafSlot slot : leaf->slots()) {
      const std::uint64_t bits = ((prefix << 16) | slot.tag()) >> (kLevelBits * depth);
      into.append(LeafSlot(static_cast<std::uint16_t>(bits), slot.record()));
    }
    leaf->disown();
  }
}

ScanCursor Index::scan(ScanCursor from, Function<bool(const Record&)>& visit) const {
  bool more = true;
  while (more && from != kScanEnd) {
    const TrieNode* node = &root_;
    unsigned level = 0;
    for (; const TrieBranch* branch = node->branch(); ++level)
      node = &branch->children[child_of(from, level)];
    const Leaf* leaf = node->leaf();
    from = leaf != nullptr ? scan_leaf(*leaf, level, from, visit, more) : after_tag(from, level, kLastTag);
  }
  return from;
}

ScanCursor Index::scan_leaf(const Leaf& leaf, unsigned level, ScanCursor from, Function<bool(const Record&)>& visit,
                            bool& more) const {
  const std::span<const LeafSlot> slots = leaf.slots();
  const std::uint16_t first_tag = tag_of(from, level);
  std::size_t index = leaf.lower_bound(first_tag);
  // The records lie anywhere in memory, so load some of them ahead.
  constexpr std::size_t kAhead = 8;
  for (const LeafSlot slot : slots.subspan(index, std::min(kAhead, slots.size() - index)))
    __builtin_prefetch(slot.record());
  while (index < slots.size()) {
    const std::uint16_t tag = slots[index].tag();
    for (; index < slots.size() && slots[index].tag() == tag; ++index) {
      if (index + kAhead < slots.size()) __builtin_prefetch(slots[index + kAhead].record());
      const Record& record = *slots[index].record();
      // Skip records before `from`, which can lie between two positions with the same tag.
      if (tag == first_tag && position_of(record) < from) continue;
      more = visit(record) && more;
    }
    if (!more) return after_tag(from, level, tag);
  }
  return after_tag(from, level, kLastTag);
}

/// Returns the first position after all positions with `tag`, in the leaf to which `from` leads.
ScanCursor Index::after_tag(ScanCursor from, unsigned level, std::uint16_t tag) noexcept {
  const unsigned shift = 48 - kLevelBits * level;
  const ScanCursor next = (((from >> shift) & ~ScanCursor{kLastTag}) + tag + 1) << shift;
  return next == 0 ? kScanEnd : next;
}

}  // namespace dht::storage
