// The operations of a Queue on the bytes of its jobs. The blocking calls, dht/async_queue.h and the server share them.
//
// Thread rule: as in dht/table.h.
#pragma once

#include <chrono>
#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <system_error>
#include <vector>

#include <dht/jobs.h>
#include <dht/table.h>

namespace dht::coordination {
class WaitLines;
}

namespace dht::detail {

struct QueueInternals;

/// An operation of one step.
template <typename Result>
struct QueueCall {
  TransactionStep step;  ///< owns its bytes
  /// Makes the result. It may clear `error`.
  Result (*read)(std::error_code& error, const TransactionResult& answer);
};

namespace queue_calls {

QueueCall<JobId> push(std::string_view key, std::string_view body, const PushOptions& options);
// These five give false if the receipt is no longer valid.
QueueCall<bool> ack(std::string_view key, JobReceipt receipt);
QueueCall<bool> renew(std::string_view key, JobReceipt receipt, std::chrono::milliseconds lease);
QueueCall<bool> retry(std::string_view key, JobReceipt receipt, std::chrono::milliseconds delay);
QueueCall<bool> revive(std::string_view key, JobReceipt receipt);
/// For a job that has not reached its worker.
QueueCall<bool> undo_take(std::string_view key, JobReceipt receipt);
/// Revives as many dead letters as fit into one change, and gives their number.
QueueCall<std::size_t> revive_some(std::string_view key);
QueueCall<QueueCounts> counts(std::string_view key);
QueueCall<std::vector<Job<>>> dead_letters(std::string_view key, std::size_t offset, std::size_t limit);

}  // namespace queue_calls

/// A queue's key, and the workers that wait for it together.
struct QueuePlace {
  QueuePlace(Table& its_table, std::string its_key);
  QueuePlace(Table& its_table, std::string its_key, std::shared_ptr<coordination::WaitLines> its_lines) noexcept
      : table(&its_table), key(std::move(its_key)), lines(std::move(its_lines)) {}

  Table* table;
  std::string key;
  std::shared_ptr<coordination::WaitLines> lines;
};

using TakeHandler = Function<void(std::error_code, std::optional<Job<>>)>;

struct TakeCall {
  TakeOptions options{};
  TakeHandler handler{};
  std::stop_token stop{};  ///< like `options.stop`, but the error is Errc::cancelled
  std::chrono::milliseconds deadline = TransactionOptions().deadline;  ///< of each request
  Function<void(Function<void()>)> run{};  ///< if set, it gets each task that follows a wait
};

/// A stop waits for a request in flight, so the handler may still get a job.
void start_take(const QueuePlace& queue, TakeCall call);
/// Blocks.
std::optional<Job<>> take_job(const QueuePlace& queue, const TakeOptions& options, std::error_code& error);
/// `acks` is true if `function` acknowledges the job itself.
void run_worker(const QueuePlace& queue, const WorkOptions& options, bool acks, Function<void(const Job<>&)> function);
[[noreturn]] void throw_queue_error(const QueuePlace& queue, std::error_code error, std::string_view operation);

}  // namespace dht::detail
