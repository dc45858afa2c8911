// AttemptTable: one attempt of a transaction, as a Table. An operation reads the entries that the WriteBuffer lacks
// from the inner table, in one snapshot, and then runs in the buffer.
//
// Thread rule: as in dht/table.h.
#pragma once

#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <system_error>
#include <vector>

#include <dht/table_decorator.h>
#include <dht/transact.h>

#include "base/mutex.h"
#include "coordination/transact/key_claims.h"
#include "coordination/transact/write_buffer.h"
#include "table/time_budget.h"

namespace dht::detail {

class AttemptTable final : public TableDecorator, public std::enable_shared_from_this<AttemptTable> {
 public:
  struct Outcome {
    coordination::WriteBuffer buffer{};
    /// If this is set, the attempt does not count, even if the function has caught the error.
    std::error_code transient_error{};
    std::error_code last_error{};  ///< of any operation
  };

  /// The first read also takes `prefetched`, the keys of the former attempt. So a function that reads the same keys
  /// again needs one round trip, and claims them together.
  AttemptTable(Table& table, base::TimeBudget budget, std::shared_ptr<coordination::KeyClaims> claims,
               std::vector<std::string> prefetched);
  ~AttemptTable() override { detach_users(); }

  Transaction& transaction() noexcept { return transaction_; }
  void defer(const TransactionStep& step);
  std::string key_of(const Table& view, std::string_view key) const;
  /// Call this once, when the function has ended.
  Outcome finish();

 private:
  OperationId do_get(std::string_view key, const ReadOptions& options, GetHandler handler) override;
  OperationId do_write(const WriteRequest& request, const WriteOptions& options, WriteHandler handler) override;
  OperationId do_transact(std::span<const TransactionStep> steps, const TransactionOptions& options,
                          TransactionHandler handler) override;
  OperationId do_list(TableCursor from, const ListOptions& options, TablePageHandler handler) override;
  OperationId do_read_changes(const ChangeQuery& query, ChangePageHandler handler) override;
  std::shared_ptr<pubsub::Broker> do_broker() override { return nullptr; }
  std::string do_explain(std::error_code error) const override;

  OperationId read_for(std::span<const TransactionStep> steps, const OwnedSteps& reads,
                       std::chrono::milliseconds deadline, TransactionHandler handler);
  OwnedSteps missing_reads(std::span<const TransactionStep> steps);
  std::error_code take_reads(std::span<const TransactionStep> reads, std::error_code error, TransactionResult& result);
  void answer(std::span<const TransactionStep> steps, std::error_code error, TransactionHandler handler);

  const base::TimeBudget budget_;
  const std::shared_ptr<coordination::KeyClaims> claims_;
  Transaction transaction_{*this};
  base::Mutex mutex_;
  std::vector<std::string> prefetched_ DHT_GUARDED_BY(mutex_);
  Outcome outcome_ DHT_GUARDED_BY(mutex_);
  bool is_finished_ DHT_GUARDED_BY(mutex_) = false;
};

}  // namespace dht::detail
