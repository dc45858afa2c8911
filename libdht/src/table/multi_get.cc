// Table::multi_get with a handler.
#include <cstddef>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <string_view>
#include <system_error>
#include <utility>
#include <vector>

#include <dht/table.h>

#include "base/assert.h"
#include "base/borrowed_steps.h"
#include "base/handler_scope.h"
#include "table/table_user.h"
#include "table/time_budget.h"

namespace dht {
namespace {

OwnedSteps reads_of(std::span<const std::string_view> keys) {
  std::vector<TransactionStep> steps;
  steps.reserve(keys.size());
  for (const std::string_view key : keys)
    steps.push_back(borrowed::read(key));
  return OwnedSteps(steps);
}

/// Reads the keys in one transaction. Only the table knows the partitions and the sizes of the values, so a part that
/// it finds too large is split in halves. The last answer calls the handler.
class MultiGet final : public base::TableUser, public std::enable_shared_from_this<MultiGet> {
 public:
  /// A subspan of `reads_`.
  using Part = std::span<const TransactionStep>;

  MultiGet(Table& used, std::span<const std::string_view> keys, const ReadOptions& options, MultiGetHandler handler)
      : TableUser(used),
        reads_(reads_of(keys)),
        changed_from_(options.changed_from),
        budget_(used.time_source(), options.deadline),
        missing_(keys.size()),
        entries_(keys.size()),
        handler_(std::move(handler)) {}

  void start() { read(reads_.get()); }

 private:
  void read(Part part) {
    // A transaction cannot wait for a change.
    if (part.size() == 1 || changed_from_) return get_each(part);
    Table* const used = table();
    if (used == nullptr) return finish(part, Errc::stopped);
    used->transact(part, {budget_.left()},
                   [self = shared_from_this(), part](std::error_code error, TransactionResult result) {
                     self->on_transaction(part, error, std::move(result));
                   });
  }

  void on_transaction(Part part, std::error_code error, TransactionResult result) {
    if (error == Errc::different_slots || error == std::errc::operation_not_supported) return get_each(part);
    if (error == Errc::too_large) {
      read(part.first(part.size() / 2));
      read(part.subspan(part.size() / 2));
      return;
    }
    if (error) return finish(part, error);
    DHT_ASSERT(result.steps.size() == part.size());
    for (std::size_t i = 0; i < part.size(); ++i) {
      StepResult& step = result.steps[i];
      if (step.value) entry_of(part[i]) = Entry{*std::move(step.value), step.version, step.ttl};
    }
    finish(part, {});
  }

  void get_each(Part part) {
    Table* const used = table();
    if (used == nullptr) return finish(part, Errc::stopped);
    std::vector<std::string_view> keys;
    keys.reserve(part.size());
    for (const TransactionStep& step : part)
      keys.push_back(step.key);
    used->expect(keys);
    const ReadOptions options{budget_.left(), changed_from_};
    for (const TransactionStep& step : part) {
      used->get(step.key, options, [self = shared_from_this(), &step](std::error_code error, std::optional<Entry> got) {
        self->entry_of(step) = std::move(got);
        self->finish({&step, 1}, error);
      });
    }
  }

  std::optional<Entry>& entry_of(const TransactionStep& step) {
    return entries_[static_cast<std::size_t>(&step - reads_.get().data())];
  }

  void finish(Part part, std::error_code error) {
    {
      const std::lock_guard lock(mutex_);
      if (!error_) error_ = error;
      missing_ -= part.size();
      if (missing_ > 0) return;
    }
    if (error_) entries_.clear();
    handler_(error_, std::move(entries_));
  }

  const OwnedSteps reads_;
  const std::optional<Version> changed_from_;
  const base::TimeBudget budget_;
  std::mutex mutex_;  ///< guards `missing_` and `error_` until the last answer
  std::size_t missing_;
  std::error_code error_;
  std::vector<std::optional<Entry>> entries_;  ///< each is written by one answer only
  MultiGetHandler handler_;
};

}  // namespace

void Table::multi_get(std::span<const std::string_view> keys, const ReadOptions& options, MultiGetHandler handler) {
  if (keys.empty()) return base::HandlerScope::give([handler = std::move(handler)]() mutable { handler({}, {}); });
  base::TableUser::make<MultiGet>(*this, keys, options, std::move(handler))->start();
}

}  // namespace dht
