// Table: the blocking calls. Each begins an asynchronous call and waits for its handler.
#include <algorithm>
#include <charconv>
#include <string>
#include <utility>

#include <dht/table.h>

#include "base/assert.h"
#include "base/borrowed_steps.h"
#include "base/handler_scope.h"
#include "model/reserved_keys.h"
#include "table/blocking_call.h"
#include "table/time_budget.h"

namespace dht {

namespace {

using base::BlockingCall;

/// The answer to a read that waits for a change is sent only at its deadline, and must still arrive.
std::chrono::milliseconds time_for(const ReadOptions& options) {
  return std::min(options.deadline, base::kLongestTime) + (options.changed_from ? 1 : 0) * BlockingCall::kGrace;
}

/// The sum in the result of an `add` step. The primary has written it, so it is a valid number.
std::int64_t sum_in(const TransactionResult& result) {
  const std::string_view text = result.steps.front().value->view();
  std::int64_t sum = 0;
  const auto parsed = std::from_chars(text.data(), text.data() + text.size(), sum);
  DHT_ASSERT(parsed.ec == std::errc());
  return sum;
}

[[noreturn]] void throw_with_cause(std::error_code error, std::string_view operation, std::string_view key,
                                   std::string_view cause) {
  constexpr std::size_t kShownBytes = 64;
  std::string message(operation);
  if (!key.empty())
    message.append(" of key \"").append(key.substr(0, kShownBytes)).append(key.size() > kShownBytes ? "...\"" : "\"");
  if (!cause.empty()) message.append(": ").append(cause);
  throw std::system_error(error, message);
}

/// Throws if `error` is about one of these arguments.
void blame_arguments(std::error_code error, std::string_view operation, std::string_view key, Ttl ttl) {
  if (error != Errc::invalid_argument) return;
  if (key.empty()) throw_with_cause(error, operation, key, "the key is empty");
  if (!ttl.is_valid()) throw_with_cause(error, operation, key, "the TTL must be from 1 ms to 100 years");
  if (base::is_reserved_key(key))
    throw_with_cause(error, operation, key, "keys that begin with the byte 0xFF and \"dht-transaction-\" are reserved");
}

/// Returns the result of `call`, or throws the error that `call` sets.
auto or_throw(const Table& table, std::string_view operation, std::string_view key, Ttl ttl, auto call) {
  std::error_code error;
  auto result = call(error);
  if (!error) return result;
  blame_arguments(error, operation, key, ttl);
  throw_table_error(table, error, operation, key);
}

[[noreturn]] void fail(const Table& table, std::error_code error, std::span<const TransactionStep> steps,
                       const TransactionResult& result) {
  if (steps.empty() && error == Errc::invalid_argument) throw_with_cause(error, "transaction", {}, "it has no steps");
  for (std::size_t i = 0; i < steps.size() && error == Errc::invalid_argument; ++i)
    blame_arguments(error, "transaction, step " + std::to_string(i), steps[i].key, steps[i].ttl);
  const std::string_view key = steps.empty() ? std::string_view() : steps[result.failed_step.value_or(0)].key;
  throw_table_error(table, error, "transaction", key);
}

}  // namespace

void throw_table_error(const Table& table, std::error_code error, std::string_view operation, std::string_view key) {
  throw_with_cause(error, operation, key, table.explain(error));
}

void base::throw_step_error(const Table& table, std::error_code error, const TransactionStep& step) {
  blame_arguments(error, "transaction", step.key, step.ttl);
  throw_table_error(table, error, "transaction", step.key);
}

bool Table::may_block() const noexcept { return !base::HandlerScope::is_inside() && !runs_on_this_thread(); }

OperationId Table::do_read_changes(const ChangeQuery& /*query*/, ChangePageHandler handler) {
  base::HandlerScope::give([handler = std::move(handler)]() mutable {
    handler(std::make_error_code(std::errc::operation_not_supported),
            {.refusal = "This table has no watches: its class must override do_read_changes."});
  });
  return 0;
}

// Operations that consist of others.

OperationId Table::increment(std::string_view key, std::int64_t amount, const IncrementOptions& options,
                             IncrementHandler handler) {
  const Bounds bounds{options.min, options.max};
  const TransactionStep step = bounds == Bounds() ? borrowed::add(key, amount, options.ttl)
                                                  : TransactionStep::add(key, amount, bounds, options.ttl);
  return do_transact({&step, 1}, {.deadline = options.deadline},
                     [handler = std::move(handler)](std::error_code error, const TransactionResult& result) mutable {
                       handler(error, error ? 0 : sum_in(result));
                     });
}

OperationId Table::expire(std::string_view key, Ttl ttl, const TransactionOptions& options, ExpireHandler handler) {
  const TransactionStep step = borrowed::expire(key, ttl);
  return do_transact({&step, 1}, options,
                     [handler = std::move(handler)](std::error_code error, const TransactionResult& result) mutable {
                       handler(error, !error && result.steps.front().existed);
                     });
}

// Blocking calls that set an error.

std::optional<Entry> Table::get(std::string_view key, const ReadOptions& options, std::error_code& error) {
  return BlockingCall::run<std::optional<Entry>>(
      *this, time_for(options), Errc::not_applied, error,
      [&](GetHandler handler) { return do_get(key, options, std::move(handler)); });
}

ChangeResult Table::wait_for_change(std::string_view key, Version known, std::chrono::milliseconds time,
                                    std::error_code& error) {
  return wait_for_change(key, known, time, std::stop_token(), error);
}

ChangeResult Table::wait_for_change(std::string_view key, Version known, std::chrono::milliseconds time,
                                    const std::stop_token& stop, std::error_code& error) {
  const ReadOptions options{.deadline = time, .changed_from = known};
  std::optional<std::stop_callback<Function<void()>>> on_stop;
  ChangeResult result;
  result.entry = BlockingCall::run<std::optional<Entry>>(
      *this, time_for(options), Errc::not_applied, error, [&](GetHandler handler) {
        const OperationId operation = do_get(key, options, std::move(handler));
        if (operation != 0) on_stop.emplace(stop, [this, operation] { cancel(operation); });
        return operation;
      });
  result.is_changed = !error;
  if (error == Errc::unchanged || (error == Errc::cancelled && stop.stop_requested())) error.clear();
  return result;
}

std::vector<std::optional<Entry>> Table::multi_get(std::span<const std::string_view> keys, const ReadOptions& options,
                                                   std::error_code& error) {
  return BlockingCall::run<std::vector<std::optional<Entry>>>(*this, time_for(options), Errc::not_applied, error,
                                                              [&](MultiGetHandler handler) {
                                                                multi_get(keys, options, std::move(handler));
                                                                return OperationId{0};
                                                              });
}

WriteResult Table::write(const WriteRequest& request, const WriteOptions& options, std::error_code& error) {
  return BlockingCall::run<WriteResult>(
      *this, options.deadline, Errc::outcome_unknown, error,
      [&](WriteHandler handler) { return do_write(request, options, std::move(handler)); });
}

TransactionResult Table::transact(std::span<const TransactionStep> steps, const TransactionOptions& options,
                                  std::error_code& error) {
  return BlockingCall::run<TransactionResult>(
      *this, options.deadline, Errc::outcome_unknown, error,
      [&](TransactionHandler handler) { return do_transact(steps, options, std::move(handler)); });
}

std::int64_t Table::increment(std::string_view key, std::int64_t amount, const IncrementOptions& options,
                              std::error_code& error) {
  return BlockingCall::run<std::int64_t>(
      *this, options.deadline, Errc::outcome_unknown, error,
      [&](IncrementHandler handler) { return increment(key, amount, options, std::move(handler)); });
}

bool Table::expire(std::string_view key, Ttl ttl, const TransactionOptions& options, std::error_code& error) {
  return BlockingCall::run<bool>(*this, options.deadline, Errc::outcome_unknown, error,
                                 [&](ExpireHandler handler) { return expire(key, ttl, options, std::move(handler)); });
}

TablePage Table::list(TableCursor from, const ListOptions& options, std::error_code& error) {
  return BlockingCall::run<TablePage>(*this, options.deadline, Errc::not_applied, error, [&](TablePageHandler handler) {
    return do_list(from, options, std::move(handler));
  });
}

// Blocking calls that throw.

std::optional<Entry> Table::update(std::string_view key, UpdateFunction function, const UpdateOptions& options) {
  return or_throw(*this, "update", key, options.ttl,
                  [&](auto& error) { return update(key, std::move(function), options, error); });
}

std::optional<Entry> Table::get(std::string_view key, const ReadOptions& options) {
  return or_throw(*this, "get", key, {}, [&](auto& error) { return get(key, options, error); });
}

ChangeResult Table::wait_for_change(std::string_view key, Version known, std::chrono::milliseconds time) {
  return wait_for_change(key, known, time, std::stop_token());
}

ChangeResult Table::wait_for_change(std::string_view key, Version known, std::chrono::milliseconds time,
                                    const std::stop_token& stop) {
  return or_throw(*this, "wait_for_change", key, {},
                  [&](auto& error) { return wait_for_change(key, known, time, stop, error); });
}

std::vector<std::optional<Entry>> Table::multi_get(std::span<const std::string_view> keys, const ReadOptions& options) {
  const auto is_invalid = [](std::string_view key) { return key.empty() || base::is_reserved_key(key); };
  auto blamed = std::ranges::find_if(keys, is_invalid);
  if (blamed == keys.end()) blamed = keys.begin();
  return or_throw(*this, "multi_get", keys.empty() ? std::string_view() : *blamed, {},
                  [&](auto& error) { return multi_get(keys, options, error); });
}

WriteResult Table::put(std::string_view key, std::string_view value, const WriteOptions& options) {
  return or_throw(*this, "put", key, options.ttl, [&](auto& error) { return put(key, value, options, error); });
}

WriteResult Table::erase(std::string_view key, const WriteOptions& options) {
  return or_throw(*this, "erase", key, options.ttl, [&](auto& error) { return erase(key, options, error); });
}

Version Table::compare_and_set(std::string_view key, Version expected, std::string_view value, Ttl ttl) {
  return or_throw(*this, "compare_and_set", key, ttl,
                  [&](auto& error) { return try_compare_and_set(key, expected, value, ttl, error); });
}

Version Table::try_compare_and_set(std::string_view key, Version expected, std::string_view value, Ttl ttl,
                                   std::error_code& error) {
  const WriteOptions options{.precondition = Precondition::matches(expected), .ttl = ttl};
  const WriteResult written = put(key, value, options, error);
  if (!error) return written.version;
  if (error == Errc::precondition_failed) error.clear();
  return 0;
}

TransactionResult Table::transact(std::span<const TransactionStep> steps, const TransactionOptions& options) {
  std::error_code error;
  TransactionResult result = transact(steps, options, error);
  if (error) fail(*this, error, steps, result);
  return result;
}

std::optional<TransactionResult> Table::try_transact(std::span<const TransactionStep> steps,
                                                     const TransactionOptions& options) {
  std::error_code error;
  TransactionResult result = transact(steps, options, error);
  if (error == Errc::precondition_failed) return std::nullopt;
  if (error) fail(*this, error, steps, result);
  return result;
}

std::int64_t Table::increment(std::string_view key, std::int64_t amount, const IncrementOptions& options) {
  return or_throw(*this, "increment", key, options.ttl,
                  [&](auto& error) { return increment(key, amount, options, error); });
}

bool Table::expire(std::string_view key, Ttl ttl, const TransactionOptions& options) {
  return or_throw(*this, "expire", key, ttl, [&](auto& error) { return expire(key, ttl, options, error); });
}

TablePage Table::list(TableCursor from, const ListOptions& options) {
  std::error_code error;
  TablePage page = list(from, options, error);
  if (error == Errc::invalid_argument && options.segment >= options.segments)
    throw_with_cause(error, "listing of entries", {}, "ListOptions::segment must be less than segments");
  if (error) throw_table_error(*this, error, "listing of entries", {});
  return page;
}

// Loops over entries.

EntryRange Table::entries(std::string_view prefix, bool with_values) { return {*this, prefix, with_values}; }

EntryRange::Iterator EntryRange::begin() {
  read_page(0);
  read_on();
  return Iterator(*this);
}

void EntryRange::read_on() {
  while (is_at_end() && page_.next != 0)
    read_page(page_.next);
}

void EntryRange::read_page(TableCursor from) {
  page_ = table_->list(from, {.prefix = prefix_, .with_values = with_values_});
  at_ = 0;
}

}  // namespace dht
