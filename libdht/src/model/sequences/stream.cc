// The edits of the entries of a stream.
#include <algorithm>
#include <expected>
#include <vector>

#include "model/sequences/stream_view.h"

namespace dht::base {
namespace {

/// Returns the number of erased entries.
std::size_t trim_stream(CollectionTree& tree, const StreamTrim& trim) {
  // An approximate trim erases in batches, as Redis does, so that few additions change the first leaf.
  constexpr std::size_t kBatchEntries = 100;
  constexpr std::size_t kBatchBytes = 4096;
  constexpr std::size_t kMostApproximateBytes = std::size_t{8} << 20U;
  StreamView stream(tree);
  std::size_t count = stream.length() - std::min<std::uint64_t>(stream.length(), trim.most_entries);
  if (const auto last = trim.least_id.previous()) count = std::max(count, stream.entry_ranks({.last = *last}).size());
  if (trim.is_approximate) {
    const std::size_t bytes = average_bytes(tree);
    count = std::min<std::uint64_t>({count, trim.most_erased, kMostApproximateBytes / bytes + 1});
    if (count < stream.length()) count -= count % std::clamp<std::size_t>(kBatchBytes / bytes, 1, kBatchEntries);
  }
  if (count == 0) return 0;
  StreamState state = stream.state();
  state.removed += count;
  stream.store(state);
  tree.erase(first_ranks(stream.entry_ranks(), count));
  return count;
}

std::expected<StreamId, EditRefusal> choose_id(NewId rule, StreamId given, StreamId last) noexcept {
  const std::optional<StreamId> next = last.next();
  if (!next) return std::unexpected(EditRefusal::ids_exhausted);
  const bool may_raise = rule == NewId::not_before || (rule == NewId::in_millisecond && given.ms == next->ms);
  if (given < *next && !may_raise) return std::unexpected(EditRefusal::id_not_above_last);
  return std::max(given, *next);
}

void add_stream_entry(SequenceRun& run, StreamView& stream) {
  const bool needs_stream = run.words.flag();
  const auto rule = static_cast<NewId>(run.words.count());
  const StreamId given = read_id(run.words);
  const StreamTrim trim = StreamTrim::read(run.words);
  const std::string_view fields = run.words.text();
  if (!run.has_valid_words()) return;
  if (needs_stream && !stream.exists()) {
    run.answer.null();
    return;
  }
  const std::expected<StreamId, EditRefusal> id = choose_id(rule, given, stream.state().last_id);
  if (!id) {
    run.answer.refusal(id.error());
    return;
  }
  if (!stream.exists()) stream.store(StreamState());
  stream.add_entry(*id, fields);
  run.answer.text(id->text());
  run.note_change<KeyEvent::xadd>();
  if (trim_stream(run.tree, trim) > 0) run.note_change<KeyEvent::xadd, KeyEvent::xtrim>();
}

void trim_stream_entries(SequenceRun& run) {
  const StreamTrim trim = StreamTrim::read(run.words);
  if (!run.has_valid_words()) return;
  const std::size_t erased = trim_stream(run.tree, trim);
  run.answer.integer(erased);
  if (erased > 0) run.note_change<KeyEvent::xtrim>();
}

void erase_stream_entries(SequenceRun& run, StreamView& stream) {
  std::vector<StreamId> ids;
  while (run.words.has_more())
    ids.push_back(read_id(run.words));
  if (!run.has_valid_words()) return;
  StreamState state = stream.state();
  std::size_t erased = 0;
  for (const StreamId id : ids) {
    if (!stream.erase_entry(id)) continue;
    state.highest_deleted = std::max(state.highest_deleted, id);
    ++erased;
  }
  run.answer.integer(erased);
  if (erased == 0) return;
  state.removed += erased;
  stream.store(state);
  run.note_change<KeyEvent::xdel>();
}

void set_stream_id(SequenceRun& run, StreamView& stream) {
  const StreamId id = read_id(run.words);
  const std::int64_t added = run.words.integer();
  const StreamId deleted = read_id(run.words);
  if (!run.has_valid_words()) return;
  StreamState state = stream.state();
  if (!stream.exists()) {
    run.answer.refusal(EditRefusal::no_key);
  } else if (id < state.highest_deleted) {
    run.answer.refusal(EditRefusal::id_below_deleted);
  } else if (id < stream.top_id()) {
    run.answer.refusal(EditRefusal::id_below_top);
  } else if (added >= 0 && std::cmp_less(added, stream.length())) {
    run.answer.refusal(EditRefusal::too_few_added);
  } else {
    state.last_id = id;
    if (added >= 0) state.removed = static_cast<std::uint64_t>(added) - stream.length();
    if (deleted != StreamId()) state.highest_deleted = deleted;
    stream.store(state);
    run.answer.ok();
    run.note_change<KeyEvent::xsetid>();
  }
}

void answer_id_range(SequenceRun& run, StreamView& stream) {
  const IdRange ids{read_id(run.words), read_id(run.words)};
  const std::uint64_t count = run.words.count();
  const bool is_reversed = run.words.flag();
  if (!run.has_valid_words()) return;
  if (count == 0 && stream.exists()) {
    run.answer.null_list();
    return;
  }
  const RankRange ranks = (is_reversed ? last_ranks : first_ranks)(stream.entry_ranks(ids), count);
  answer_entries(run, ranks, run.most_answer_bytes, is_reversed);
}

void answer_newer_entries(SequenceRun& run, StreamView& stream) {
  const std::optional<StreamId> first = read_id(run.words).next();
  const std::uint64_t count = run.words.count();
  if (!run.has_valid_words()) return;
  answer_entries(run, stream.ranks_to_read(first, count), kMostReadEntryBytes);
}

}  // namespace

void edit_stream(StreamEdit kind, SequenceRun& run) {
  StreamView stream(run.tree);
  switch (kind) {
    case StreamEdit::add:
      return add_stream_entry(run, stream);
    case StreamEdit::set_id:
      return set_stream_id(run, stream);
    case StreamEdit::trim:
      return trim_stream_entries(run);
    case StreamEdit::erase:
      return erase_stream_entries(run, stream);
    case StreamEdit::range:
      return answer_id_range(run, stream);
    case StreamEdit::read:
      return answer_newer_entries(run, stream);
    case StreamEdit::last_id:
      run.answer.text(stream.state().last_id.encode());
      return;
    default:
      return kind >= StreamEdit::pending_summary ? describe_stream(kind, run) : edit_stream_group(kind, run);
  }
}

}  // namespace dht::base
