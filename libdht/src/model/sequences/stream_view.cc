#include "model/sequences/stream_view.h"

#include <algorithm>
#include <utility>

namespace dht::base {
namespace {

// The first byte of a name, and what follows. A group or consumer that is not the last part is an item.
constexpr std::string_view kStreamStateName = "A";
constexpr char kConsumerTag = 'C';  // group, consumer
constexpr char kGroupTag = 'G';     // group
constexpr char kOwnedTag = 'O';     // group, consumer, id
constexpr char kPendingTag = 'P';   // group, id

std::string group_name(std::string_view group) { return kGroupTag + std::string(group); }

std::string prefix_in_group(char tag, std::string_view group) {
  std::string prefix(1, tag);
  append_item(prefix, group);
  return prefix;
}

std::string consumer_name(std::string_view group, std::string_view consumer) {
  return prefix_in_group(kConsumerTag, group).append(consumer);
}

std::string pending_prefix(std::string_view group, StreamView::Owner consumer = {}) {
  std::string prefix = prefix_in_group(consumer ? kOwnedTag : kPendingTag, group);
  if (consumer) append_item(prefix, *consumer);
  return prefix;
}

std::string entry_name(StreamId id) { return id.encode({kStreamEntryTag}); }

/// Zero if it is missing.
std::uint64_t take_stored_number(std::string_view& bytes) noexcept {
  std::uint64_t number = 0;
  return wire::take_varint(bytes, number) ? number : 0;
}

StreamGroup decode_group(std::string_view name, std::string_view value) {
  StreamGroup group{std::string(name), StreamId::take(value)};
  if (!value.empty()) group.entries_read = take_stored_number(value);
  return group;
}

PendingEntry decode_pending(StreamId id, std::string_view value) {
  PendingEntry pending{.id = id, .delivered_ms = take_stored_number(value), .deliveries = take_stored_number(value)};
  pending.consumer = value;
  return pending;
}

}  // namespace

StreamState StreamView::state() {
  std::string_view value = tree_.find(kStreamStateName).value_or("");
  StreamState state{StreamId::take(value), StreamId::take(value), take_stored_number(value)};
  state.last_id = std::max(state.last_id, top_id());
  return state;
}

void StreamView::store(const StreamState& state) {
  std::string value = state.highest_deleted.encode(state.last_id.encode());
  wire::append_varint(value, state.removed);
  tree_.store(kStreamStateName, value);
}

StreamId StreamView::id_at(RankRange rank) {
  StreamId id;
  tree_.visit(rank, [&id](std::string_view name, std::string_view /*value*/) {
    id = StreamId::ending(name);
    return false;
  });
  return id;
}

RankRange StreamView::ranks_of_ids(const std::string& prefix, IdRange ids) {
  const std::size_t begin = tree_.rank_of(ids.first.encode(prefix));
  return {begin, std::max(begin, tree_.rank_of(ids.last.encode(prefix) + '\0'))};
}

bool StreamView::erase_name(const std::string& name) {
  const std::optional<std::string> value(tree_.find(name));
  if (value) tree_.erase(name, *value);
  return value.has_value();
}

// Entries.

RankRange StreamView::entry_ranks(IdRange ids) { return ranks_of_ids({kStreamEntryTag}, ids); }

RankRange StreamView::ranks_to_read(std::optional<StreamId> first, std::uint64_t count) {
  if (!first) return {};
  // A visit asks for all missing pages of its range.
  const std::size_t usual = 2 * kMostReadEntryBytes / average_bytes(tree_) + 1;
  return first_ranks({tree_.rank_of(entry_name(*first)), tree_.size()},
                     std::min<std::uint64_t>({count, usual, kMostReadEntries}));
}

std::optional<std::string_view> StreamView::find_entry(StreamId id) { return tree_.find(entry_name(id)); }

void StreamView::add_entry(StreamId id, std::string_view fields) { tree_.store(entry_name(id), fields); }

bool StreamView::erase_entry(StreamId id) { return erase_name(entry_name(id)); }

// Groups.

std::optional<StreamGroup> StreamView::find_group(std::string_view name) {
  return tree_.find(group_name(name)).transform([name](std::string_view value) { return decode_group(name, value); });
}

std::vector<StreamGroup> StreamView::groups() {
  std::vector<StreamGroup> all;
  tree_.visit(tree_.ranks_with_prefix(group_name({})), [&all](std::string_view name, std::string_view value) {
    all.push_back(decode_group(name.substr(1), value));
    return true;
  });
  return all;
}

void StreamView::store(const StreamGroup& group) {
  std::string value = group.last_delivered.encode();
  if (group.entries_read) wire::append_varint(value, *group.entries_read);
  tree_.store(group_name(group.name), value);
}

void StreamView::erase_group(std::string_view name) {
  for (const char tag : {kPendingTag, kOwnedTag, kConsumerTag})
    tree_.erase(tree_.ranks_with_prefix(prefix_in_group(tag, name)));
  erase_name(group_name(name));
}

// Consumers.

bool StreamView::has_consumer(std::string_view group, std::string_view name) {
  return tree_.find(consumer_name(group, name)).has_value();
}

std::vector<StreamConsumer> StreamView::consumers(std::string_view group) {
  const std::string prefix = consumer_name(group, {});
  std::vector<StreamConsumer> all;
  tree_.visit(tree_.ranks_with_prefix(prefix), [&](std::string_view name, std::string_view value) {
    all.push_back({std::string(name.substr(std::min(prefix.size(), name.size()))), take_stored_number(value)});
    return true;
  });
  return all;
}

std::size_t StreamView::count_consumers(std::string_view group) {
  return tree_.ranks_with_prefix(consumer_name(group, {})).size();
}

void StreamView::store(std::string_view group, const StreamConsumer& consumer) {
  std::string value;
  wire::append_varint(value, consumer.seen_ms);
  tree_.store(consumer_name(group, consumer.name), value);
}

std::size_t StreamView::erase_consumer(std::string_view group, std::string_view name) {
  const std::vector<OwnedElement> owned = copy_elements(tree_, pending_ranks(group, name));
  for (const OwnedElement& element : owned)
    erase_pending(group, StreamId::ending(element.name));
  erase_name(consumer_name(group, name));
  return owned.size();
}

// Pending entries.

RankRange StreamView::pending_ranks(std::string_view group, Owner consumer, IdRange ids) {
  return ranks_of_ids(pending_prefix(group, consumer), ids);
}

std::vector<PendingEntry> StreamView::pending_at(std::string_view group, RankRange ranks) {
  std::vector<PendingEntry> all;
  for (const auto& [name, value] : copy_elements(tree_, ranks)) {
    const StreamId id = StreamId::ending(name);
    all.push_back(name.starts_with(kPendingTag) ? decode_pending(id, value)
                                                : find_pending(group, id).value_or(PendingEntry{id}));
  }
  return all;
}

std::optional<PendingEntry> StreamView::find_pending(std::string_view group, StreamId id) {
  return tree_.find(id.encode(pending_prefix(group))).transform([id](std::string_view value) {
    return decode_pending(id, value);
  });
}

void StreamView::store(std::string_view group, const PendingEntry& pending) {
  const std::optional<PendingEntry> before = find_pending(group, pending.id);
  if (before && before->consumer != pending.consumer)
    erase_name(pending.id.encode(pending_prefix(group, before->consumer)));
  std::string value;
  wire::append_varint(value, pending.delivered_ms);
  wire::append_varint(value, pending.deliveries);
  tree_.store(pending.id.encode(pending_prefix(group)), value.append(pending.consumer));
  tree_.store(pending.id.encode(pending_prefix(group, pending.consumer)), {});
}

bool StreamView::erase_pending(std::string_view group, StreamId id) {
  const std::optional<PendingEntry> pending = find_pending(group, id);
  if (!pending) return false;
  erase_name(id.encode(pending_prefix(group, pending->consumer)));
  return erase_name(id.encode(pending_prefix(group)));
}

// Counting.

/// True if XDEL has erased an entry between the present ones, and not before `id`.
bool StreamCounter::has_hole_from(StreamId id) const noexcept {
  return length_ > 0 && state_.highest_deleted >= std::max(id, first_id_);
}

std::optional<std::uint64_t> StreamCounter::added_up_to(StreamId id) const noexcept {
  if (entries_added() == 0 || id == state_.last_id || (length_ == 0 && id < state_.last_id)) return entries_added();
  if (id > first_id_ || has_hole_from(first_id_)) return std::nullopt;
  return state_.removed + (id == first_id_ ? 1 : 0);
}

void StreamCounter::note_delivery(StreamGroup& group, StreamId id) const noexcept {
  group.entries_read = group.entries_read && !has_hole_from(id) ? *group.entries_read + 1 : added_up_to(id);
  group.last_delivered = id;
}

std::optional<std::uint64_t> StreamCounter::lag_of(const StreamGroup& group) const noexcept {
  const bool is_counted = entries_added() > 0 && group.entries_read && !has_hole_from(group.last_delivered);
  const std::optional<std::uint64_t> read = is_counted ? group.entries_read : added_up_to(group.last_delivered);
  return read.transform([this](std::uint64_t count) { return entries_added() - count; });
}

// Answers.

void answer_entry(AnswerWriter& answer, StreamId id, std::optional<std::string_view> fields) {
  answer.list(2).text(id.text());
  if (!fields) {
    answer.null_list();
    return;
  }
  std::size_t count = 0;
  walk_items(*fields, ValueType::set, [&count](const Element& /*word*/) { ++count; });
  answer.list(count);
  walk_items(*fields, ValueType::set, [&answer](const Element& word) { answer.text(word.name); });
}

std::vector<StreamId> answer_entries(SequenceRun& run, RankRange ranks, std::size_t most_bytes, bool is_reversed) {
  std::vector<Element> entries;
  std::size_t bytes = 0;
  run.tree.visit(ranks, [&](std::string_view name, std::string_view value) {
    entries.push_back({name, value});
    bytes += value.size();
    return bytes <= most_bytes;
  });
  if (is_reversed) std::ranges::reverse(entries);
  std::vector<StreamId> ids;
  run.answer.list(entries.size());
  for (const Element& entry : entries)
    answer_entry(run.answer, ids.emplace_back(StreamId::ending(entry.name)), entry.value);
  return ids;
}

}  // namespace dht::base
