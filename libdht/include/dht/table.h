// Table: the interface of the hash table. Programs should use this type, so that their tests can use a fake table.
//
// Implementations: `Client` (dht/client.h), which uses a cluster; `Node` (dht/node.h), a member of a cluster;
// `testing::FakeTable`, a map in memory.
//
// Most operations have three forms: with a handler; blocking, which throws or sets an error_code; and with an Asio
// completion token, for co_await and futures (`async_get` and others in dht/asio.h).
//
// Errors: not_applied, outcome_unknown (writes only), precondition_failed, too_large, overloaded, cancelled, stopped,
// invalid_argument, out_of_memory (puts and transactions), would_deadlock (blocking calls only), no_cluster, unchanged
// (waiting reads only); different_slots, not_an_integer and out_of_range (transactions and `increment`). For each
// error, `Errc` tells whether the write was done. A Client has further errors.
//
// Thread rule: all methods may be called from any thread. Each handler is called exactly once, on any thread, and never
// under a lock. It may be called before the method that took it returns. Do not block in a handler, and do not destroy
// the table in a handler.
#pragma once

#include <atomic>
#include <chrono>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <iterator>
#include <memory>
#include <optional>
#include <span>
#include <stop_token>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>
#include <vector>

#include <dht/changes.h>
#include <dht/detail/ranges.h>
#include <dht/entry.h>
#include <dht/entry_range.h>
#include <dht/error.h>
#include <dht/function.h>
#include <dht/operations.h>
#include <dht/scheduler.h>
#include <dht/shared_string.h>
#include <dht/transaction.h>
#include <dht/waitable_event.h>

namespace dht {

struct TableInternals;
namespace pubsub {
class Broker;
}

class Table {
 public:
  virtual ~Table() { detach_users(); }

  // Operations with a handler. Keys and values need to be valid only during the call. Options can be left out.

  /// Gives `handler` the entry, or nullopt if the key does not exist.
  template <std::invocable<std::error_code, std::optional<Entry>> Handler>
  OperationId get(std::string_view key, Handler handler) {
    return do_get(key, {}, std::move(handler));
  }
  OperationId get(std::string_view key, const ReadOptions& options, GetHandler handler) {
    return do_get(key, options, std::move(handler));
  }
  /// Gives `handler` the entry as soon as its version is not `known`. Zero means that the key does not exist. If
  /// nothing changes within `time`, the handler gets Errc::unchanged.
  OperationId wait_for_change(std::string_view key, Version known, std::chrono::milliseconds time, GetHandler handler) {
    return do_get(key, {.deadline = time, .changed_from = known}, std::move(handler));
  }
  /// Reads several keys as one snapshot, or in parts if they exceed the limits of a transaction. The result has one
  /// item for each key. Cannot be cancelled. With `changed_from` each key is read by its own `get`, so the call waits
  /// until each key has had another version. Each key is also read alone if the table refuses the transaction with
  /// Errc::different_slots or std::errc::operation_not_supported. Single reads are no snapshot.
  void multi_get(std::span<const std::string_view> keys, const ReadOptions& options, MultiGetHandler handler);
  void multi_get(std::initializer_list<std::string_view> keys, const ReadOptions& options, MultiGetHandler handler) {
    multi_get(std::span(keys), options, std::move(handler));
  }
  template <typename Keys = std::initializer_list<std::string_view>>
  void multi_get(Keys&& keys, HandlerOf<std::vector<std::optional<Entry>>> auto handler) {
    multi_get(keys, {}, std::move(handler));
  }
  /// All forms of `multi_get`, also the blocking ones, for any other range of keys.
  auto multi_get(detail::KeyRange auto&& keys, const ReadOptions& options = {}, auto&&... error_or_handler) {
    return multi_get(detail::views_of(detail::collect_keys(keys)), options,
                     std::forward<decltype(error_or_handler)>(error_or_handler)...);
  }
  /// Inserts or overwrites the entry, if the precondition holds.
  template <std::invocable<std::error_code, WriteResult> Handler>
  OperationId put(std::string_view key, std::string_view value, Handler handler) {
    return put(key, value, WriteOptions{}, std::move(handler));
  }
  OperationId put(std::string_view key, std::string_view value, const WriteOptions& options, WriteHandler handler) {
    return do_write({WriteRequest::Kind::put, key, value}, options, std::move(handler));
  }
  /// Removes the entry, if the precondition holds. It is no error if the key does not exist.
  template <std::invocable<std::error_code, WriteResult> Handler>
  OperationId erase(std::string_view key, Handler handler) {
    return erase(key, WriteOptions{}, std::move(handler));
  }
  OperationId erase(std::string_view key, const WriteOptions& options, WriteHandler handler) {
    return do_write({WriteRequest::Kind::erase, key, {}}, options, std::move(handler));
  }
  /// Does a `put` or an `erase`, for code that forwards requests.
  OperationId write(const WriteRequest& request, const WriteOptions& options, WriteHandler handler) {
    return do_write(request, options, std::move(handler));
  }
  OperationId write(const WriteRequest& request, HandlerOf<WriteResult> auto handler) {
    return do_write(request, {}, std::move(handler));
  }
  /// Carries out all steps at one moment, or none of them. See dht/transaction.h. If a condition does not hold, the
  /// handler gets Errc::precondition_failed, and the result names the step.
  OperationId transact(std::span<const TransactionStep> steps, const TransactionOptions& options,
                       TransactionHandler handler) {
    return do_transact(steps, options, std::move(handler));
  }
  OperationId transact(std::span<const TransactionStep> steps, HandlerOf<TransactionResult> auto handler) {
    return do_transact(steps, {}, std::move(handler));
  }
  OperationId transact(std::initializer_list<TransactionStep> steps, const TransactionOptions& options,
                       TransactionHandler handler) {
    return do_transact(steps, options, std::move(handler));
  }
  OperationId transact(std::initializer_list<TransactionStep> steps, HandlerOf<TransactionResult> auto handler) {
    return do_transact(steps, {}, std::move(handler));
  }
  /// All forms of `transact`, also the blocking ones, for any other range of steps.
  auto transact(detail::StepRange auto&& steps, const TransactionOptions& options = {}, auto&&... error_or_handler) {
    return transact(detail::collect_steps(steps), options,
                    std::forward<decltype(error_or_handler)>(error_or_handler)...);
  }
  template <detail::ErrorOrHandlerOf<TransactionResult> Last>
  auto transact(detail::StepRange auto&& steps, Last&& last) {
    return transact(detail::collect_steps(steps), std::forward<Last>(last));
  }
  /// Like the blocking `update`. `function` runs on any thread, and must not block or throw. Cannot be cancelled,
  /// unlike `async_update` (dht/async.h).
  void update(std::string_view key, UpdateFunction function, const UpdateOptions& options, GetHandler handler);
  void update(std::string_view key, UpdateFunction function, HandlerOf<std::optional<Entry>> auto handler) {
    update(key, std::move(function), {}, std::move(handler));
  }
  /// Adds `amount` to the value, a decimal integer, and gives `handler` the sum. An absent key counts as 0.
  OperationId increment(std::string_view key, std::int64_t amount, const IncrementOptions& options,
                        IncrementHandler handler);
  OperationId increment(std::string_view key, std::int64_t amount, HandlerOf<std::int64_t> auto handler) {
    return increment(key, amount, {}, std::move(handler));
  }
  OperationId increment(std::string_view key, HandlerOf<std::int64_t> auto handler) {
    return increment(key, 1, {}, std::move(handler));
  }
  /// Sets when the entry ends: `30s` from now, or never (`Ttl()`). Gives `handler` false if the key does not exist. The
  /// entry gets a new version.
  OperationId expire(std::string_view key, Ttl ttl, const TransactionOptions& options, ExpireHandler handler);
  OperationId expire(std::string_view key, Ttl ttl, HandlerOf<bool> auto handler) {
    return expire(key, ttl, {}, std::move(handler));
  }
  /// Gives `handler` the next page of a listing of the whole table, in no useful order. An entry that exists during the
  /// whole listing is listed exactly once, even if partitions move meanwhile. If the prefix contains a whole hash tag
  /// (`{users}/`), only one partition is asked.
  OperationId list(TableCursor from, const ListOptions& options, TablePageHandler handler) {
    return do_list(from, options, std::move(handler));
  }
  OperationId list(TableCursor from, HandlerOf<TablePage> auto handler) {
    return do_list(from, {}, std::move(handler));
  }
  /// Gives `handler` the next changes of the entries with a prefix. Watch and Mirror call this: use them instead.
  OperationId read_changes(const ChangeQuery& query, ChangePageHandler handler) {
    return do_read_changes(query, std::move(handler));
  }
  /// Sends a message to the subscribers of `channel` on all members (dht/subscription.h). Gives `handler` their number
  /// once every member that is not down has the message. A channel has at most 1 KiB, and a payload the
  /// limit of a value. Cannot be cancelled. After Errc::outcome_unknown some subscribers may have the message.
  void publish(std::string_view channel, std::string_view payload, const PublishOptions& options,
               PublishHandler handler);
  void publish(std::string_view channel, std::string_view payload, HandlerOf<std::uint64_t> auto handler) {
    publish(channel, payload, {}, std::move(handler));
  }
  /// A hint: the next operations use these keys, in this order. A table in memory can then load all their entries into
  /// the processor's caches in parallel. This helps if there are at least two keys.
  void expect(std::span<const std::string_view> keys) { do_expect(keys); }
  /// Cancels an operation, unless its handler was called already. The handler gets `cancelled` if nothing was done, or
  /// `outcome_unknown` if a write may have been done.
  void cancel(OperationId operation) { do_cancel(operation); }

  // Blocking operations. Inside a handler, and on a thread that runs the io_context of the node's scheduler, they fail
  // immediately with would_deadlock: this thread may have to deliver the answer itself. If the table's
  // event loop does not run, a call fails at most a second after its deadline.

  std::optional<Entry> get(std::string_view key, const ReadOptions& options = {});
  std::optional<Entry> get(std::string_view key, std::error_code& error) { return get(key, {}, error); }
  std::optional<Entry> get(std::string_view key, const ReadOptions& options, std::error_code& error);
  ChangeResult wait_for_change(std::string_view key, Version known, std::chrono::milliseconds time);
  ChangeResult wait_for_change(std::string_view key, Version known, std::chrono::milliseconds time,
                               std::error_code& error);
  /// A stop ends the wait like the end of its time: the result is false, and there is no error.
  ChangeResult wait_for_change(std::string_view key, Version known, std::chrono::milliseconds time,
                               const std::stop_token& stop);
  ChangeResult wait_for_change(std::string_view key, Version known, std::chrono::milliseconds time,
                               const std::stop_token& stop, std::error_code& error);
  std::vector<std::optional<Entry>> multi_get(std::span<const std::string_view> keys, const ReadOptions& options = {});
  std::vector<std::optional<Entry>> multi_get(std::initializer_list<std::string_view> keys,
                                              const ReadOptions& options = {}) {
    return multi_get(std::span(keys), options);
  }
  std::vector<std::optional<Entry>> multi_get(std::initializer_list<std::string_view> keys, const ReadOptions& options,
                                              std::error_code& error) {
    return multi_get(std::span(keys), options, error);
  }
  template <typename Keys = std::initializer_list<std::string_view>>
  std::vector<std::optional<Entry>> multi_get(Keys&& keys, std::error_code& error) {
    return multi_get(keys, {}, error);
  }
  std::vector<std::optional<Entry>> multi_get(std::span<const std::string_view> keys, const ReadOptions& options,
                                              std::error_code& error);
  WriteResult put(std::string_view key, std::string_view value, const WriteOptions& options = {});
  WriteResult put(std::string_view key, std::string_view value, std::error_code& error) {
    return put(key, value, {}, error);
  }
  WriteResult put(std::string_view key, std::string_view value, const WriteOptions& options, std::error_code& error) {
    return write({WriteRequest::Kind::put, key, value}, options, error);
  }
  WriteResult erase(std::string_view key, const WriteOptions& options = {});
  WriteResult erase(std::string_view key, std::error_code& error) { return erase(key, {}, error); }
  WriteResult erase(std::string_view key, const WriteOptions& options, std::error_code& error) {
    return write({WriteRequest::Kind::erase, key, {}}, options, error);
  }
  WriteResult write(const WriteRequest& request, std::error_code& error) { return write(request, {}, error); }
  WriteResult write(const WriteRequest& request, const WriteOptions& options, std::error_code& error);
  /// Writes `value` if the entry still has the version `expected`. If `expected` is zero, the key must not exist.
  /// Returns the entry's new version, or zero if this condition does not hold. Throws for every other error.
  ///
  /// `compare_and_set("lock", 0, "me", 10s)` takes a lock that ends after ten seconds. Its version is a fencing token:
  /// each holder's token is higher than the tokens of earlier holders.
  Version compare_and_set(std::string_view key, Version expected, std::string_view value, Ttl ttl = {});
  /// The same, but sets `error` instead of throwing. A condition that does not hold is no error. An overload of
  /// `compare_and_set` would break the programs that take its address.
  Version try_compare_and_set(std::string_view key, Version expected, std::string_view value, std::error_code& error) {
    return try_compare_and_set(key, expected, value, {}, error);
  }
  Version try_compare_and_set(std::string_view key, Version expected, std::string_view value, Ttl ttl,
                              std::error_code& error);
  /// Reads the entry, calls `function`, and writes its result if the entry is still the same. Otherwise begins again,
  /// so `function` may be called several times. Returns the entry as this call has left it, without its TTL if it has
  /// written. Fails with Errc::conflict if other writers win until the deadline is near. Never repeats a write after
  /// Errc::outcome_unknown, because the function could then be applied twice.
  std::optional<Entry> update(std::string_view key, UpdateFunction function, const UpdateOptions& options = {});
  std::optional<Entry> update(std::string_view key, UpdateFunction function, std::error_code& error) {
    return update(key, std::move(function), {}, error);
  }
  std::optional<Entry> update(std::string_view key, UpdateFunction function, const UpdateOptions& options,
                              std::error_code& error);
  TransactionResult transact(std::span<const TransactionStep> steps, const TransactionOptions& options = {});
  TransactionResult transact(std::span<const TransactionStep> steps, std::error_code& error) {
    return transact(steps, {}, error);
  }
  TransactionResult transact(std::initializer_list<TransactionStep> steps, std::error_code& error) {
    return transact(std::span(steps.begin(), steps.size()), {}, error);
  }
  TransactionResult transact(std::initializer_list<TransactionStep> steps, const TransactionOptions& options = {}) {
    return transact(std::span(steps), options);
  }
  TransactionResult transact(std::initializer_list<TransactionStep> steps, const TransactionOptions& options,
                             std::error_code& error) {
    return transact(std::span(steps), options, error);
  }
  TransactionResult transact(std::span<const TransactionStep> steps, const TransactionOptions& options,
                             std::error_code& error);
  /// Like `transact`, but returns nullopt if a condition does not hold. Throws for every other error.
  std::optional<TransactionResult> try_transact(std::span<const TransactionStep> steps,
                                                const TransactionOptions& options = {});
  std::optional<TransactionResult> try_transact(std::initializer_list<TransactionStep> steps,
                                                const TransactionOptions& options = {}) {
    return try_transact(std::span(steps), options);
  }
  std::optional<TransactionResult> try_transact(detail::StepRange auto&& steps,
                                                const TransactionOptions& options = {}) {
    return try_transact(detail::collect_steps(steps), options);
  }
  /// The same, but sets `error` instead of throwing. A condition that does not hold is no error.
  template <typename Steps = std::initializer_list<TransactionStep>>
  std::optional<TransactionResult> try_transact(Steps&& steps, const TransactionOptions& options,
                                                std::error_code& error) {
    std::optional<TransactionResult> result = transact(steps, options, error);
    if (error) result.reset();
    if (error == Errc::precondition_failed) error.clear();
    return result;
  }
  template <typename Steps = std::initializer_list<TransactionStep>>
  std::optional<TransactionResult> try_transact(Steps&& steps, std::error_code& error) {
    return try_transact(steps, {}, error);
  }
  std::int64_t increment(std::string_view key, std::int64_t amount = 1, const IncrementOptions& options = {});
  std::int64_t increment(std::string_view key, std::error_code& error) { return increment(key, 1, {}, error); }
  std::int64_t increment(std::string_view key, std::int64_t amount, std::error_code& error) {
    return increment(key, amount, {}, error);
  }
  std::int64_t increment(std::string_view key, std::int64_t amount, const IncrementOptions& options,
                         std::error_code& error);
  bool expire(std::string_view key, Ttl ttl, const TransactionOptions& options = {});
  bool expire(std::string_view key, Ttl ttl, std::error_code& error) { return expire(key, ttl, {}, error); }
  bool expire(std::string_view key, Ttl ttl, const TransactionOptions& options, std::error_code& error);
  TablePage list(TableCursor from, const ListOptions& options = {});
  TablePage list(TableCursor from, std::error_code& error) { return list(from, {}, error); }
  TablePage list(TableCursor from, const ListOptions& options, std::error_code& error);
  std::uint64_t publish(std::string_view channel, std::string_view payload, const PublishOptions& options = {});
  std::uint64_t publish(std::string_view channel, std::string_view payload, std::error_code& error) {
    return publish(channel, payload, {}, error);
  }
  std::uint64_t publish(std::string_view channel, std::string_view payload, const PublishOptions& options,
                        std::error_code& error);
  /// All entries whose keys begin with `prefix`, for a loop. Reads page after page while the loop runs, and throws
  /// std::system_error if a page cannot be read. Example: `for (const auto& [key, entry] : table.entries("user:"))`.
  EntryRange entries(std::string_view prefix = {}, bool with_values = true);

  /// Returns what the table knows about the cause of a recent `error`, such as "db1:9876 has refused the token". Empty
  /// if it knows no more than `error.message()`. The blocking calls put this text into their exceptions.
  std::string explain(std::error_code error) const { return do_explain(error); }
  /// The clock and timers of the table, valid as long as the table. Null means real time, without timers.
  Scheduler* time_source() { return do_time_source(); }
  /// True if operations reach only a copy that the cluster does not see: see `Node::has_left`.
  bool is_private_copy() const { return do_is_private_copy(); }

  /// Only for the `do_broker` of a table that wraps this one.
  std::shared_ptr<pubsub::Broker> broker() { return do_broker(); }

  // Keys and values are strings: see NotAString. A list in braces matches no `auto`, so options need their own line.
  // A function that has no overloads gets none, because programs may take its address.

  void get(NotAString auto key, auto&&...) = delete;
  void get(NotAString auto key, const ReadOptions&, auto&&...) = delete;
  void wait_for_change(NotAString auto key, auto&&...) = delete;
  void put(NotAString auto key, auto&&...) = delete;
  void put(NotAString auto key, std::string_view, const WriteOptions&, auto&&...) = delete;
  void put(std::string_view key, NotAString auto value, auto&&...) = delete;
  void put(std::string_view key, NotAString auto value, const WriteOptions&, auto&&...) = delete;
  void erase(NotAString auto key, auto&&...) = delete;
  void erase(NotAString auto key, const WriteOptions&, auto&&...) = delete;
  void update(NotAString auto key, auto&&...) = delete;
  void update(NotAString auto key, UpdateFunction, const UpdateOptions&, auto&&...) = delete;
  void increment(NotAString auto key, auto&&...) = delete;
  void increment(NotAString auto key, std::int64_t, const IncrementOptions&, auto&&...) = delete;
  void expire(NotAString auto key, Ttl, auto&&...) = delete;
  void expire(NotAString auto key, Ttl, const TransactionOptions&, auto&&...) = delete;
  void publish(std::string_view channel, NotAString auto payload, auto&&...) = delete;
  void publish(std::string_view channel, NotAString auto payload, const PublishOptions&, auto&&...) = delete;

 protected:
  virtual OperationId do_get(std::string_view key, const ReadOptions& options, GetHandler handler) = 0;
  virtual OperationId do_write(const WriteRequest& request, const WriteOptions& options, WriteHandler handler) = 0;
  virtual OperationId do_transact(std::span<const TransactionStep> steps, const TransactionOptions& options,
                                  TransactionHandler handler) = 0;
  virtual OperationId do_list(TableCursor from, const ListOptions& options, TablePageHandler handler) = 0;
  virtual void do_cancel(OperationId operation) = 0;
  virtual void do_expect(std::span<const std::string_view> /*keys*/) {}
  virtual std::string do_explain(std::error_code /*error*/) const { return {}; }
  /// A table that wraps another one should pass these two on, because Lock needs them. TableDecorator does so.
  virtual Scheduler* do_time_source() { return nullptr; }
  virtual bool do_is_private_copy() const { return false; }
  /// Waits for the answer of a blocking call. By default the thread sleeps. A table on virtual time advances its clock
  /// until `completion.is_done()`.
  virtual void do_wait(WaitableEvent& completion) { completion.wait(); }
  /// True on a thread that delivers the table's answers.
  virtual bool runs_on_this_thread() const noexcept { return false; }
  /// True if this thread may wait in a blocking call: it is not inside a handler, and `runs_on_this_thread` is false.
  bool may_block() const noexcept;
  /// A table that wraps another one should pass this on. The default fails with std::errc::operation_not_supported.
  virtual OperationId do_read_changes(const ChangeQuery& query, ChangePageHandler handler);
  /// The same for pub/sub.
  virtual std::shared_ptr<pubsub::Broker> do_broker() { return nullptr; }
  /// Tells the locks, watches, mirrors and subscriptions of this table that it ends. Call it in your class's
  /// destructor, or else they may use the half destroyed table, or its `do_time_source`.
  void detach_users() noexcept;

 private:
  friend struct TableInternals;
  friend class TableDecorator;

  /// A copy of a table has no users.
  struct TableUsers {
    TableUsers() = default;
    TableUsers(const TableUsers& /*other*/) noexcept {}
    TableUsers& operator=(const TableUsers& /*other*/) noexcept { return *this; }

    struct List;
    std::atomic<List*> list = nullptr;  ///< made for the first user, and deleted by `detach_users`
  };

  TableUsers table_users_;
  Table* decorated_table_ = nullptr;
};

/// Throws std::system_error as the blocking calls do: with `operation`, the key if it is not empty, and the cause.
[[noreturn]] void throw_table_error(const Table& table, std::error_code error, std::string_view operation,
                                    std::string_view key);

}  // namespace dht
