// TableUser: the state of an object that uses a table for long, such as a Lock. It learns when the table ends, or a
// table behind that one, so the two may be destroyed in any order.
//
// Thread rule: any thread. No call of the program may be running in the user while the table ends.
#pragma once

#include <atomic>
#include <chrono>
#include <memory>
#include <string>
#include <system_error>
#include <utility>

#include <dht/table.h>

#include "base/fork_guard.h"
#include "table/blocking_call.h"

namespace dht::base {

struct ClaimHints;

class TableUser {
 public:
  /// Makes a user, which gets `table` as its first argument.
  template <typename User, typename... Arguments>
  static std::shared_ptr<User> make(Table& table, Arguments&&... arguments) {
    auto user = std::make_shared<User>(table, std::forward<Arguments>(arguments)...);
    attach(user, table);
    return user;
  }
  virtual ~TableUser() = default;
  TableUser(const TableUser&) = delete;
  TableUser& operator=(const TableUser&) = delete;

  /// Null once the table has ended, and in a forked child.
  Table* table() const noexcept { return is_inherited() ? nullptr : table_.load(); }
  /// If this is true, take no mutex of the user, and do not destroy it.
  bool is_inherited() const noexcept { return fork_.is_inherited(); }
  /// The cause of an error, as `Table::explain`.
  std::string explain(std::error_code error) const;

  /// Shared by all users of the table and of its decorators. There must be a table.
  std::shared_ptr<ClaimHints> claim_hints() const;

  /// Call this before each request that a blocking call may wait for.
  void expect_answer_within(std::chrono::milliseconds deadline);
  /// Waits for a series of requests. Returns false if one of them is overdue. There must be a table.
  bool wait_for(WaitableEvent& completion);

 protected:
  explicit TableUser(Table& table) : table_(&table), clock_(table.time_source()), fork_(clock_) {}

  /// The table cannot be called any more. Its scheduler can, for the last time.
  virtual void on_table_end() noexcept {}

 private:
  friend class dht::Table;

  static void attach(const std::shared_ptr<TableUser>& user, Table& table);

  std::atomic<Table*> table_;
  const Scheduler* const clock_;
  const ForkGuard fork_;
  std::atomic<Instant> answer_due_{};
};

}  // namespace dht::base
