#include "model/indexed_collection.h"

#include <algorithm>
#include <new>
#include <utility>

#include "base/name_index.h"

namespace dht::base {
namespace {

static_assert(kMaxValueBytes <= UINT32_MAX / 4, "an offset must reach all bytes that are not compacted yet");

/// Keeps a small collection from being compacted every few changes.
constexpr std::size_t kToleratedGarbageBytes = 1024;

char name_fingerprint(std::string_view name) { return static_cast<char>(NameIndex::process_hash()(name)); }

}  // namespace

std::optional<IndexedCollection> IndexedCollection::take(Value& value) {
  const std::optional<Collection> collection = Collection::in(value.view());
  if (!collection) return std::nullopt;
  IndexedCollection indexed(collection->type());
  indexed.item_bytes_ = collection->items().size();
  indexed.offsets_.resize(collection->size());
  indexed.fingerprints_.resize(collection->size());
  const char* const start = value.view().data();
  auto offset = indexed.offsets_.begin();
  auto fingerprint = indexed.fingerprints_.begin();
  walk_items(collection->items(), collection->type(), [&](const Element& element) {
    *offset++ = static_cast<std::uint32_t>(element.bytes.data() - start);
    *fingerprint++ = name_fingerprint(element.name);
  });
  auto original = std::make_shared<std::string>();
  *original = std::move(value).release();
  indexed.original_ = std::move(original);
  return indexed;
}

std::size_t IndexedCollection::overhead_bytes() const noexcept {
  const std::size_t index_bytes = offsets_.capacity() * sizeof(std::uint32_t) + fingerprints_.capacity();
  return index_bytes + original_->size() + appended_.capacity() - value_bytes();
}

Element IndexedCollection::element_at(std::uint32_t offset) const noexcept {
  const bool is_original = offset < original_->size();
  std::string_view items = is_original ? *original_ : appended_;
  items.remove_prefix(is_original ? offset : offset - original_->size());
  return front_of(items, type_);
}

std::optional<std::size_t> IndexedCollection::rank_of(std::string_view name, std::size_t begin) const noexcept {
  const char wanted = name_fingerprint(name);
  for (auto rank = fingerprints_.find(wanted, begin); rank < size(); rank = fingerprints_.find(wanted, rank + 1)) {
    if (at(rank).name == name) return rank;
  }
  return std::nullopt;
}

RankRange IndexedCollection::ranks_within(ScoreRange scores) const noexcept {
  const auto score_at = [this](std::uint32_t offset) { return decode_score(element_at(offset).value); };
  const auto end = std::ranges::upper_bound(offsets_, scores.highest, {}, score_at);
  const auto begin = std::ranges::lower_bound(offsets_.begin(), end, scores.lowest, {}, score_at);
  return {static_cast<std::size_t>(begin - offsets_.begin()), static_cast<std::size_t>(end - offsets_.begin())};
}

std::optional<std::string> IndexedCollection::encode(RankRange ranks) const {
  const bool is_whole = ranks.size() == size();
  if (is_whole && appended_.empty() && value_bytes() == original_->size()) return *original_;
  CollectionWriter out(type_, is_whole ? item_bytes_ : 0);
  // Adjacent elements are copied together. The checksum separates the original elements from the appended ones.
  for (std::size_t rank = ranks.begin; rank < ranks.end;) {
    const std::uint32_t offset = offsets_[rank];
    const std::string_view first = at(rank).bytes;
    std::size_t bytes = first.size();
    for (++rank; rank < ranks.end && offsets_[rank] == offset + bytes; ++rank)
      bytes += at(rank).bytes.size();
    out.add_items({first.data(), bytes});
  }
  return std::move(out).finish();
}

void IndexedCollection::reserve_for(const Collection& added) {
  const auto reserve = [](auto& container, std::size_t more) {
    const std::size_t needed = container.size() + more;
    if (needed > container.capacity()) container.reserve(needed + needed / 8);
  };
  reserve(appended_, added.items().size());
  reserve(offsets_, added.size());
  reserve(fingerprints_, added.size());
}

std::uint32_t IndexedCollection::append(std::string_view items) {
  const auto offset = static_cast<std::uint32_t>(original_->size() + appended_.size());
  appended_.append(items);
  item_bytes_ += items.size();
  return offset;
}

void IndexedCollection::insert(const Element& element) {
  const auto order_of = [](const Element& member) { return std::pair(decode_score(member.value), member.name); };
  const auto order_at = [&](std::uint32_t offset) { return order_of(element_at(offset)); };
  const auto next = type_ == ValueType::sorted_set ? std::ranges::lower_bound(offsets_, order_of(element), {}, order_at)
                                                   : offsets_.end();
  fingerprints_.insert(static_cast<std::size_t>(next - offsets_.begin()), 1, name_fingerprint(element.name));
  offsets_.insert(next, append(element.bytes));
}

void IndexedCollection::replace(std::size_t rank, const Element& element) {
  item_bytes_ -= at(rank).bytes.size();
  offsets_[rank] = append(element.bytes);
}

void IndexedCollection::erase(RankRange ranks) noexcept {
  for (std::size_t rank = ranks.begin; rank < ranks.end; ++rank)
    item_bytes_ -= at(rank).bytes.size();
  const auto first = offsets_.begin() + static_cast<std::ptrdiff_t>(ranks.begin);
  offsets_.erase(first, first + static_cast<std::ptrdiff_t>(ranks.size()));
  fingerprints_.erase(ranks.begin, ranks.size());
}

void IndexedCollection::compact() noexcept try {
  // Appended bytes count twice, because a string doubles its capacity.
  if (original_->size() + 2 * appended_.size() <= item_bytes_ + item_bytes_ / 4 + kToleratedGarbageBytes) return;
  Value value(encode());
  if (auto compacted = take(value)) std::swap(*this, *compacted);  // an assignment may keep a string's capacity
} catch (const std::bad_alloc&) {
  return;  // the next change tries again
}

}  // namespace dht::base
