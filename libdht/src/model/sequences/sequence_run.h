// SequenceRun: one edit of a list, stream or queue while it runs.
//
// After a gap of the tree an edit sees wrong elements, and its result is dropped. It must end all the same, and it
// should end soon. A plain put can store any bytes as a sequence, so no edit may rely on the form of an element.
//
// Thread rule: use an object from one thread at a time.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "model/key_events.h"
#include "model/sequences/answer.h"
#include "model/sequences/edit_kinds.h"
#include "model/sequences/words.h"
#include "model/tree/collection_tree.h"

namespace dht::base {

/// A copy of an element, which stays valid while the tree changes.
struct OwnedElement {
  std::string name{};
  std::string value{};
};

struct SequenceRun {
  CollectionTree& tree;
  WordReader words;
  const EditContext& context;
  std::size_t most_answer_bytes = 0;

  AnswerWriter answer{};
  std::optional<Errc> error{};  ///< only if nothing was changed
  std::string_view events{};    ///< empty if nothing was changed
  bool erases_all = false;      ///< see TreeEditResult

  /// Call this after the last word was read. Sets the error if it returns false.
  bool has_valid_words() noexcept {
    if (!words.is_whole()) error = Errc::invalid_argument;
    return !error;
  }
  bool has_room() const noexcept { return answer.size() <= most_answer_bytes; }
  template <KeyEvent... kEvents>
  void note_change() noexcept {
    events = event_list<kEvents...>();
  }
};

inline std::vector<OwnedElement> copy_elements(CollectionTree& tree, RankRange ranks) {
  std::vector<OwnedElement> elements;
  tree.visit(ranks, [&elements](std::string_view name, std::string_view value) {
    elements.push_back({std::string(name), std::string(value)});
    return true;
  });
  return elements;
}

/// The first ranks of a range.
inline RankRange first_ranks(RankRange ranks, std::uint64_t count) noexcept {
  return {ranks.begin, ranks.begin + std::min<std::uint64_t>(count, ranks.size())};
}

inline RankRange last_ranks(RankRange ranks, std::uint64_t count) noexcept {
  return {ranks.end - std::min<std::uint64_t>(count, ranks.size()), ranks.end};
}

/// The bytes of the average element, at least one.
inline std::size_t average_bytes(const CollectionTree& tree) noexcept {
  return tree.flat_bytes() / (tree.size() + 1) + 1;
}

void edit_list(ListEdit kind, SequenceRun& run);
void edit_stream(StreamEdit kind, SequenceRun& run);
void edit_queue(QueueEdit kind, SequenceRun& run);

}  // namespace dht::base
