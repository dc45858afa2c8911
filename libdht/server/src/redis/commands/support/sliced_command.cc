#include "redis/commands/support/sliced_command.h"

#include <algorithm>
#include <memory>
#include <utility>

#include <dht/partitioner.h>

#include "admin/key_locator.h"
#include "model/transaction_run.h"
#include "redis/protocol/error_texts.h"

namespace dhtd::redis {
namespace {

/// A slice ends at the next hash slot after this many keys, or within a slot that has as many by itself.
constexpr std::size_t kSliceKeys = 4 * dht::kMaxTransactionSteps;

class SlicedCommand : public std::enable_shared_from_this<SlicedCommand> {
 public:
  SlicedCommand(const CommandCall& call, Replier replier)
      : arguments_(call.arguments), call_(call), replier_(std::move(replier)) {
    call_.arguments = arguments_.get();
  }

  /// A counting sort, which keeps the order of the keys in each slot.
  void sort_by_slot() {
    const std::size_t stride = call_.command.keys.stride();
    std::vector<std::uint16_t> slots;
    for (std::size_t word = 1; word < call_.size(); word += stride)
      ++slot_ends_[slots.emplace_back(static_cast<std::uint16_t>(call_.database.slot_of(call_[word])))];
    std::exclusive_scan(slot_ends_.begin(), slot_ends_.end(), slot_ends_.begin(), std::size_t{0});
    words_.resize(slots.size());
    for (std::size_t key = 0; key < slots.size(); ++key)
      words_[slot_ends_[slots[key]]++] = static_cast<std::uint32_t>(1 + key * stride);
    if (call_.service.admin.custom_partitioner() != nullptr) split_slots_by_partition();
    call_.host.post([self = shared_from_this()] { self->check_and_run(); });
  }

 private:
  /// Afterwards the part of a slot in each partition counts as a slot, because it gets its own transactions.
  void split_slots_by_partition() {
    const KeyLocator locator(call_.service.admin, call_.database);
    std::vector<std::pair<dht::PartitionId, std::uint32_t>> slot;
    std::size_t next = 0;
    for (const std::size_t end : std::exchange(slot_ends_, {})) {
      slot.clear();
      for (std::size_t key = next; key < end; ++key)
        slot.emplace_back(locator.custom_partition_of(call_[words_[key]]), words_[key]);
      std::ranges::sort(slot);
      for (std::size_t i = 0; i < slot.size(); ++i) {
        words_[next++] = slot[i].second;
        if (next == end || slot[i + 1].first != slot[i].first) slot_ends_.push_back(next);
      }
    }
  }

  /// No slice may run if the table would refuse a later one.
  void check_and_run() {
    for (std::size_t first = 0, end = 0; first < words_.size(); first = end) {
      end = std::min(*std::ranges::upper_bound(slot_ends_, first), first + dht::kMaxTransactionSteps);
      dht::base::TransactionSize size;
      for (std::size_t key = first; key < end; ++key) {
        const Arguments words = words_of(key);
        size.add(borrowed::put(words.front(), words.size() > 1 ? words.back() : ""));
      }
      if (size.is_too_large()) return take({.error = dht::Errc::too_large});
    }
    run_slice();
  }

  /// A key, and its value if it has one.
  Arguments words_of(std::size_t key) const {
    return call_.arguments.subspan(words_[key], call_.command.keys.stride());
  }

  void run_slice() {
    std::vector<std::string_view> slice{call_[0]};
    for (const std::size_t enough = next_ + kSliceKeys; next_ < std::min(enough, words_.size());) {
      const std::size_t end = std::min(*std::ranges::upper_bound(slot_ends_, next_), next_ + kSliceKeys);
      for (; next_ < end; ++next_) {
        const Arguments words = words_of(next_);
        slice.append_range(words);
      }
    }
    CommandCall part = call_;
    part.arguments = slice;
    Translation translation = call_.command.translate(part);
    translation.reply = [this](ReplyWriter& /*unused*/, StepResults results) {
      existing_in_slice_ = std::ranges::count(results, true, &dht::StepResult::existed);
    };
    run_key_job(call_.context(), std::move(translation), replier_.version(),
                [self = shared_from_this()](JobResult result) { self->take(std::move(result)); });
  }

  void take(JobResult result) {
    result.has_written = has_written_ = has_written_ || result.has_written;
    if (result.error) return replier_.send_raw(std::move(result).to_reply(replier_.admin()));
    existing_ += existing_in_slice_;
    if (next_ < words_.size()) return run_slice();
    const bool has_values = call_.command.keys.stride() > 1;
    replier_.send([&](ReplyWriter& out) { has_values ? out.ok() : out.integer(existing_); });
  }

  const OwnedArguments arguments_;
  CommandCall call_;
  Replier replier_;
  std::vector<std::uint32_t> words_;  ///< the indexes of the keys among the arguments, sorted by slot
  std::vector<std::size_t> slot_ends_ = std::vector<std::size_t>(dht::kHashSlots);  ///< positions in `words_`
  std::size_t next_ = 0;
  std::int64_t existing_ = 0;
  std::int64_t existing_in_slice_ = 0;
  bool has_written_ = false;
};

}  // namespace

bool run_in_slices(const CommandCall& call, Replier& replier) {
  const std::size_t stride = call.command.keys.stride();
  if (call.size() <= 2 * kSliceKeys || (call.size() - 1) % stride != 0) return false;
  // All keys get the same step, so the first one tells the kind.
  const CommandCall on_first_key = call.with(call.command, call.arguments.first(1 + stride));
  const KeyWork work = work_of(call, kind_of(call.command.translate(on_first_key)));
  const Execution execution = choose_execution(work, call.service);
  if (execution == Execution::one_transaction) return false;
  if (execution == Execution::refused) throw CommandError(limit_text(limits_of(work)));
  // A command is refused as a whole, or not at all.
  for (std::size_t word = 1; word < call.size(); word += stride)
    check_entry(call.service.limits, call[word], stride == 1 ? "" : call[word + 1]);
  if (!work.rules.runs_by_slot && work.kind == KeyWork::Kind::erases) call.service.unsupported.note_split_write();
  call.host.post([command = std::make_shared<SlicedCommand>(call, std::move(replier))] { command->sort_by_slot(); });
  return true;
}

}  // namespace dhtd::redis
