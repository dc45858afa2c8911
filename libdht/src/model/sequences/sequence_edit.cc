#include "model/sequences/sequence_edit.h"

#include <algorithm>
#include <string>
#include <utility>

#include "model/sequences/sequence_run.h"

namespace dht::base {
namespace {

/// Each insertion scans its leaf, so one leaf would make a long push quadratic.
constexpr PageSizes kScratchPageSizes{.leaf_bytes = 4096, .inner_bytes = 1024};

class NoPages final : public PageSource {
 public:
  std::optional<std::string> read(PageNumber /*page*/) override { return std::nullopt; }
};

}  // namespace

TreeEditResult edit_sequence(std::string_view edit, CollectionTree& tree, TreeEditLimits limits,
                             const EditContext& context) {
  if (effect_on_sequence(edit) == SequenceEffect::grows && tree.flat_bytes() + edit.size() > limits.flat_bytes)
    return {{Errc::too_large}};
  SequenceRun run{tree, WordReader(edit), context, limits.selected_bytes};
  const auto kind = std::to_underlying(kind_of_edit(edit));
  if (tree.type() == ValueType::list) {
    edit_list(static_cast<ListEdit>(kind), run);
  } else if (tree.type() == ValueType::stream) {
    edit_stream(static_cast<StreamEdit>(kind), run);
  } else {
    edit_queue(static_cast<QueueEdit>(kind), run);
  }
  if (run.error) return {{*run.error}};
  if (!run.has_room()) return {.exceeds_limit = true};
  return {{.is_change = !run.events.empty(), .answer = std::move(run.answer).finish(), .events = run.events},
          run.erases_all};
}

EditResult edit_flat_sequence(std::string_view edit, std::optional<std::string_view> value, std::size_t max_value_bytes,
                              const EditContext& context) {
  const std::optional<Collection> flat = Collection::in(value, sequence_edited_by(edit).value());
  if (!flat) return {Errc::wrong_type};
  NoPages pages;
  CollectionTree tree(*flat, kScratchPageSizes, pages);
  TreeEditResult result = edit_sequence(edit, tree, {max_value_bytes, most_collection_bytes(max_value_bytes)}, context);
  if (result.exceeds_limit) return {Errc::too_large};
  if (result.edited.is_change && !result.erases_all && tree.size() > 0) result.edited.value = tree.flat_form();
  return std::move(result.edited);
}

}  // namespace dht::base
