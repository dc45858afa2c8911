// The kinds of the edits of lists, streams and queues. Their numbers travel between nodes, and need
// kSharedKeysProtocol. In each type the kinds that may grow the collection come first, then those that drain it, and
// then the searches.
//
// Each comment names the words (sequences/words.h), and then the answer (sequences/answer.h).
//
// Thread rule: pure functions.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <utility>

#include "model/edit.h"

namespace dht::base {

/// An *end* is 0 for the head, and 1 for the tail. A negative index counts from the tail.
enum class ListEdit : std::uint8_t {
  push = 96,        ///< end, elements: the new length
  push_if_present,  ///< the same
  insert,           ///< 1 for after or else 0, pivot, element: the new length, or -1 without the pivot
  set,              ///< index, element: `ok`

  restore = 104,  ///< like `push`; see `is_restoration`
  push_popped,    ///< end: like `push`, with the elements that the step before has popped
  rotate,         ///< end to pop, end to push: like `pop`
  pop,            ///< end, count: the list of the elements
  erase,          ///< count as for LREM, element: the number of erased elements
  trim,           ///< first index, last index: `ok`

  range = 112,  ///< first index, last index: the list of the elements
  at,           ///< index: the element, or null
  find,         ///< element, and the rank, count and most comparisons of LPOS: the list of the indexes
};

/// The answers are the replies of Redis' commands. A *trim* is a StreamTrim. `now` is the sender's wall clock in
/// milliseconds, so that an edit does the same on a copy and at the primary.
enum class StreamEdit : std::uint8_t {
  add = 128,        ///< 1 if the stream must exist, NewId, id, trim, the fields and values as items
  set_id,           ///< id, entries added or -1, highest deleted id or zero
  create_group,     ///< group, id or empty for the last, entries read or -1, 1 if it may create the stream
  set_group_id,     ///< group, id or empty for the last, entries read or -1
  create_consumer,  ///< group, consumer, now

  trim = 136,      ///< trim
  erase,           ///< ids
  erase_group,     ///< group
  erase_consumer,  ///< group, consumer
  /// group, consumer, now, count, 1 for NOACK, id or empty for new entries: the list of the entries. Without the group
  /// it fails with Errc::precondition_failed, so that it can fail the reads of further streams.
  read_group,
  acknowledge,  ///< group, ids
  /// group, consumer, now, least idle time, delivery time, deliveries or -1, 1 for FORCE, 1 for JUSTID, LASTID, ids
  claim,
  claim_idle,  ///< group, consumer, now, least idle time, first id, count, 1 for JUSTID

  range = 152,         ///< first id, last id, count, 1 for reversed
  read,                ///< the id before the first, count: the list of the entries
  last_id,             ///< no words: the encoded id
  find_group,          ///< group: fails like `read_group`
  pending_summary,     ///< group
  pending,             ///< group, now, least idle time, first id, last id, count, and perhaps a consumer
  describe,            ///< 1 for FULL, count
  describe_groups,     ///< no words
  describe_consumers,  ///< group, now
};

/// Times are milliseconds. A *receipt* is the id and the attempt of a job. If the job has another attempt, or is gone,
/// the edit fails with Errc::precondition_failed.
enum class QueueEdit : std::uint8_t {
  push = 176,  ///< delay, body: the id
  renew,       ///< receipt, lease
  retry,       ///< receipt, delay
  revive,      ///< receipt
  revive_all,  ///< no words: the number of revived jobs. It revives only as many as fit into one change

  take = 184,  ///< lease, most attempts: id, attempt and body; or null, and the time until a job is due or -1
  ack,         ///< receipt
  undo_take,   ///< a receipt that no worker has got. The attempt does not count

  counts = 192,  ///< no words: the numbers of dht::QueueCounts
  dead_letters,  ///< offset, count: id, attempts and body of each
};

enum class SequenceEffect : std::uint8_t {
  grows,
  drains,  ///< it passes a full node, although it may note a lease or a pending entry
  none,
};

inline bool is_edit(std::string_view edit, auto kind) noexcept {
  return std::to_underlying(kind_of_edit(edit)) == std::to_underlying(kind);
}

/// Also takes unknown kinds within the numbers of a type.
inline std::optional<ValueType> sequence_edited_by(std::string_view edit) noexcept {
  const auto kind = std::to_underlying(kind_of_edit(edit));
  if (kind < std::to_underlying(ListEdit::push) || kind > std::to_underlying(QueueEdit::dead_letters))
    return std::nullopt;
  if (kind < std::to_underlying(StreamEdit::add)) return ValueType::list;
  return kind < std::to_underlying(QueueEdit::push) ? ValueType::stream : ValueType::queue;
}

/// Nullopt for an edit of another type.
inline std::optional<SequenceEffect> effect_on_sequence(std::string_view edit) noexcept {
  const auto effect = [kind = std::to_underlying(kind_of_edit(edit))](auto first_drain, auto first_search) {
    if (kind >= std::to_underlying(first_search)) return SequenceEffect::none;
    return kind >= std::to_underlying(first_drain) ? SequenceEffect::drains : SequenceEffect::grows;
  };
  const std::optional<ValueType> type = sequence_edited_by(edit);
  if (!type) return std::nullopt;
  if (type == ValueType::list) return effect(ListEdit::restore, ListEdit::range);
  if (type == ValueType::stream) return effect(StreamEdit::trim, StreamEdit::range);
  return effect(QueueEdit::take, QueueEdit::counts);
}

}  // namespace dht::base
