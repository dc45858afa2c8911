#include "model/tree/collection_tree.h"

#include <algorithm>
#include <bit>
#include <tuple>
#include <utility>
#include <vector>

#include "base/big_endian.h"
#include "base/crc32c.h"

namespace dht::base {
namespace {

// The first byte of the keys of a sorted set.
constexpr char kByName = 'n';
constexpr char kByScore = 's';
constexpr std::size_t kScoreKeyBytes = 1 + kScoreBytes;
constexpr std::uint64_t kSignBit = std::uint64_t{1} << 63U;

/// What a key by name has before the name.
std::size_t checksum_key_bytes(ValueType type) noexcept {
  if (is_sequence(type)) return 0;
  return sizeof(std::uint32_t) + (type == ValueType::sorted_set ? 1 : 0);
}

std::string checksum_key(ValueType type, std::uint32_t checksum, std::string_view name) {
  std::string key;
  key.reserve(checksum_key_bytes(type) + name.size());
  if (type == ValueType::sorted_set) key += kByName;
  append_big_endian(key, checksum, sizeof checksum);
  key += name;
  return key;
}

std::string name_key(ValueType type, std::string_view name) {
  return is_sequence(type) ? std::string(name) : checksum_key(type, crc32c(name), name);
}

/// The bytes of the score sort like the number. Negative zero counts as zero.
std::string score_key(double score, std::string_view name) {
  const auto bits = std::bit_cast<std::uint64_t>(score == 0 ? 0.0 : score);
  std::string key;
  key.reserve(kScoreKeyBytes + name.size());
  key += kByScore;
  append_big_endian(key, (bits & kSignBit) != 0 ? ~bits : bits | kSignBit, kScoreBytes);
  key += name;
  return key;
}

double score_in_key(std::string_view key) noexcept {
  const std::uint64_t bits = std::byteswap(std::bit_cast<std::uint64_t>(decode_score(key.substr(1))));
  return std::bit_cast<double>((bits & kSignBit) != 0 ? bits & ~kSignBit : ~bits);
}

std::size_t flat_bytes_of(ValueType type, std::string_view name, std::string_view value) noexcept {
  return size_of_item(name) + (type == ValueType::set ? 0 : size_of_item(value));
}

/// One leaf with all items. Counts the elements in `head`.
std::string leaf_of(const Collection& flat, Head& head) {
  if (is_sequence(flat.type())) {
    head.size = flat.size();
    head.bookkeeping = flat.size() - flat.length();
    head.flat_bytes += flat.items().size();
    return empty_node(0).append(flat.items());
  }
  struct Named {
    std::uint32_t checksum;
    std::uint32_t rank;
    std::string_view name;
    std::string_view value;
  };
  std::vector<Named> elements;
  elements.reserve(flat.size());
  for (const Element& element : flat)
    elements.push_back(
        {crc32c(element.name), static_cast<std::uint32_t>(elements.size()), element.name, element.value});
  std::ranges::sort(elements, {}, [](const Named& one) { return std::tie(one.checksum, one.name, one.rank); });
  elements.erase(std::ranges::unique(elements, {}, &Named::name).begin(), elements.end());
  std::string leaf = empty_node(0);
  for (const Named& element : elements) {
    append_to_node(leaf, checksum_key(flat.type(), element.checksum, element.name), element.value);
    head.flat_bytes += flat_bytes_of(flat.type(), element.name, element.value);
  }
  head.size = elements.size();
  if (flat.type() != ValueType::sorted_set) return leaf;
  std::ranges::sort(elements, {}, &Named::rank);
  for (const Named& member : elements)
    append_to_node(leaf, score_key(decode_score(member.value), member.name), {});
  return leaf;
}

std::string sound_root(const Head& head) {
  const bool is_sound = count_below(head.root).value_or(0) > 0;
  return is_sound ? std::string(head.root) : empty_node(0);
}

}  // namespace

CollectionTree::CollectionTree(const Head& head, PageSizes sizes, PageSource& source)
    : head_(head), tree_(sound_root(head), head.next_page, sizes, source) {
  head_.root = {};
  is_unsound_ = tree_.size() != head.size * (head.type == ValueType::sorted_set ? 2 : 1);
}

CollectionTree::CollectionTree(const Collection& flat, PageSizes sizes, PageSource& source)
    : head_{.type = flat.type(), .flat_bytes = kCollectionOverheadBytes},
      tree_(leaf_of(flat, head_), head_.next_page, sizes, source) {}

Head CollectionTree::head() const noexcept {
  Head head = head_;
  head.next_page = tree_.next_page();
  head.root = tree_.root();
  return head;
}

/// The rank in the tree at which the order of the flat form begins.
std::uint64_t CollectionTree::first_rank() const noexcept {
  return type() == ValueType::sorted_set ? tree_.size() - std::min(tree_.size(), head_.size) : 0;
}

std::optional<std::string_view> CollectionTree::find(std::string_view name) {
  const std::optional<std::string_view> value = tree_.find(name_key(type(), name));
  if (!value || type() != ValueType::sorted_set || value->size() == kScoreBytes) return value;
  is_unsound_ = true;
  return std::nullopt;
}

void CollectionTree::visit(RankRange ranks, Visitor visitor) {
  const bool has_scores = type() == ValueType::sorted_set;
  const std::size_t key_bytes = has_scores ? kScoreKeyBytes : checksum_key_bytes(type());
  tree_.visit(first_rank() + ranks.begin, first_rank() + ranks.end, [&](std::string_view key, std::string_view value) {
    const bool is_sound = key.size() >= key_bytes && (!has_scores || key.front() == kByScore);
    is_unsound_ |= !is_sound;
    if (!is_sound) return false;
    return has_scores ? visitor(key.substr(key_bytes), encode_score(score_in_key(key)))
                      : visitor(key.substr(key_bytes), value);
  });
}

void CollectionTree::visit(std::span<const std::size_t> ranks, Visitor visitor) {
  bool goes_on = true;
  for (std::size_t i = 0; i < ranks.size() && goes_on && !tree_.has_many_gaps(); ++i) {
    visit(RankRange{ranks[i], ranks[i] + 1},
          [&](std::string_view name, std::string_view value) { return goes_on = visitor(name, value); });
  }
}

std::size_t CollectionTree::rank_of_checksum(std::uint32_t checksum) {
  return std::min(tree_.rank_of(checksum_key(type(), checksum, {})), head_.size);
}

void CollectionTree::visit_by_checksum(RankRange ranks, Visitor visitor) {
  const bool has_scores = type() == ValueType::sorted_set;
  tree_.visit(ranks.begin, ranks.end, [&](std::string_view key, std::string_view value) {
    const bool is_sound = key.size() >= checksum_key_bytes(type()) && (!has_scores || value.size() == kScoreBytes);
    is_unsound_ |= !is_sound;
    return is_sound && visitor(key.substr(checksum_key_bytes(type())), value);
  });
}

std::string CollectionTree::flat_form() {
  CollectionWriter out(type(), std::min(flat_bytes(), kMaxValueBytes));
  if (is_sequence(type()) && height_of(tree_.root()) == 0) {
    out.add_items(std::string_view(tree_.root()).substr(1));
  } else {
    visit(RankRange{0, size()}, [&out](std::string_view name, std::string_view value) {
      out.add(name, value);
      return true;
    });
  }
  return std::move(out).finish().value_or("");
}

std::size_t CollectionTree::rank_of(double score, std::string_view name) {
  const std::uint64_t rank = tree_.rank_of(score_key(score, name));
  return std::min(rank - std::min(rank, first_rank()), head_.size);
}

void CollectionTree::put(std::string_view name, std::string_view value, std::optional<std::string_view> before) {
  if (before == value) return;
  tree_.put(name_key(type(), name), value);
  if (type() == ValueType::sorted_set) {
    if (before) tree_.erase(score_key(decode_score(*before), name));
    tree_.put(score_key(decode_score(value), name), {});
  }
  count_added(name, value);
  if (before) count_erased(name, *before);
}

void CollectionTree::erase(std::string_view name, std::string_view before) {
  tree_.erase(name_key(type(), name));
  if (type() == ValueType::sorted_set) tree_.erase(score_key(decode_score(before), name));
  count_erased(name, before);
}

void CollectionTree::count_added(std::string_view name, std::string_view value) noexcept {
  head_.flat_bytes += flat_bytes_of(type(), name, value);
  ++head_.size;
  if (is_sequence(type()) && is_bookkeeping(name)) ++head_.bookkeeping;
}

void CollectionTree::count_erased(std::string_view name, std::string_view value) noexcept {
  head_.flat_bytes -= flat_bytes_of(type(), name, value);
  --head_.size;
  if (is_sequence(type()) && is_bookkeeping(name)) --head_.bookkeeping;
}

RankRange CollectionTree::ranks_with_prefix(std::string_view prefix) {
  const std::size_t begin = rank_of(prefix);
  std::string above(prefix.substr(0, prefix.find_last_not_of('\377') + 1));
  if (above.empty()) return {begin, size()};
  above.back() = static_cast<char>(static_cast<unsigned char>(above.back()) + 1);
  return {begin, std::max(begin, rank_of(above))};
}

void CollectionTree::store(std::string_view name, std::string_view value) {
  const std::optional<std::string> before(find(name));
  put(name, value, before);
}

void CollectionTree::insert(std::size_t rank, std::string_view value) {
  tree_.insert(rank, value);
  count_added({}, value);
}

void CollectionTree::erase(RankRange ranks) {
  tree_.visit(ranks.begin, ranks.end, [this](std::string_view name, std::string_view value) {
    count_erased(name, value);
    return true;
  });
  tree_.erase(ranks.begin, ranks.end);
}

std::optional<std::string> read_flat_form(std::string_view key, const Head& head, Version version, PageStore& store) {
  struct Source final : PageSource {
    Source(PageName name, Version newest, PageStore& pages) : page(name), head_version(newest), from(pages) {}
    std::optional<std::string> read(PageNumber number) override {
      page.number = number;
      return from.read(page, head_version);
    }

    PageName page;
    Version head_version;
    PageStore& from;
  } source({key, head.id}, version, store);
  CollectionTree tree(head, {SIZE_MAX, SIZE_MAX}, source);
  std::string flat = tree.flat_form();
  return tree.has_gap() ? std::nullopt : std::optional(std::move(flat));
}

}  // namespace dht::base
