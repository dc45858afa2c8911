#include "model/tree/page_note.h"

namespace dht::base {

Garbage Garbage::below(std::string_view node, std::string_view owner, TreeId tree) {
  if (node.empty() || height_of(node) == 0) return {};
  Garbage garbage{std::string(owner), tree, height_of(node) - 1};
  for (const Element& item : NodeItems(node))
    garbage.pages.push_back(child_of(item).page);
  return garbage;
}

std::string encode(const Garbage& garbage) {
  std::string bytes;
  append_item(bytes, garbage.owner);
  wire::append_varint(bytes, garbage.tree);
  wire::append_varint(bytes, garbage.height);
  for (const PageNumber page : garbage.pages)
    wire::append_varint(bytes, page);
  return bytes;
}

std::optional<Garbage> decode_garbage(std::string_view bytes) {
  Garbage garbage{std::string(take_item(bytes).value_or(""))};
  std::uint64_t height = 0;
  if (!wire::take_varint(bytes, garbage.tree) || !wire::take_varint(bytes, height)) return std::nullopt;
  garbage.height = static_cast<unsigned>(height);
  while (!bytes.empty()) {
    if (!wire::take_varint(bytes, garbage.pages.emplace_back())) return std::nullopt;
  }
  return garbage;
}

PageNote PageNote::decode(std::string_view bytes) {
  PageNote note;
  std::uint64_t added = 0;
  std::uint64_t ends = 0;
  if (!wire::take_varint(bytes, added) || !wire::take_varint(bytes, ends)) return note;
  note.added_pages_ = static_cast<std::int64_t>(added);
  note.ends_first_garbage_ = ends != 0;
  while (const std::optional<std::string_view> garbage = take_item(bytes))
    note.garbage_.emplace_back(*garbage);
  return note;
}

void PageNote::add_garbage(const Garbage& garbage) {
  if (!garbage.pages.empty()) garbage_.push_back(encode(garbage));
}

void PageNote::end_entry(std::string_view key, const StoredEntry& entry) {
  if (const std::optional<Head> head = head_in(entry)) add_garbage(Garbage::below(head->root, key, head->id));
}

void PageNote::append_to(std::vector<StorageChange>& changes) {
  if (added_pages_ == 0 && !ends_first_garbage_ && garbage_.empty()) return;
  encoded_.clear();
  wire::append_varint(encoded_, static_cast<std::uint64_t>(added_pages_));
  wire::append_varint(encoded_, ends_first_garbage_ ? 1 : 0);
  for (const std::string& garbage : garbage_)
    append_item(encoded_, garbage);
  changes.push_back({.key = kPageNoteKey, .value = encoded_, .version = 1});
}

}  // namespace dht::base
