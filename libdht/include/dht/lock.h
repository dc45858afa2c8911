// Lock: a scoped lock among the users of a table. It is an entry with a TTL, which is renewed in the background.
//
//   dht::Lock lock{table, "lock:report"};
//   write_report(lock.token());
//
// A holder can lose the lock, for example while its process is paused. So pass `token()` to the protected resource,
// which must refuse a token below the highest that it has seen. For writes to the table itself, use `guard()`. Waiters
// get the lock in no particular order.
//
// The lock is held only while the object exists, so give it a name; the compiler warns of `Lock{table, key};`.
// Any entry with a TTL counts as a held lock. If somebody erases the entry, the holder loses the lock at its next
// renewal.
//
// Thread rule: `token` and `is_held` may be called from any thread. Acquiring blocks, as the calls of Table do. See
// dht/async.h for coroutines. A lock whose table is destroyed is lost.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>

#include <dht/table.h>

namespace dht {

struct LockOptions {
  /// How long the lock outlives a holder that has crashed; at least 100 ms. The lock is renewed after a fifth of this
  /// time, and counts as lost after four fifths without a renewal. Ten leases let it survive any one failover.
  std::chrono::milliseconds ttl{10000};
  /// How long to wait for another holder. By default the constructor waits without a limit, and `try_acquire` not at
  /// all.
  std::optional<std::chrono::milliseconds> wait{};
  std::string owner{};  ///< for people who read the entry; a random suffix makes it unique
  /// Called once if the lock is lost. `release` and the destructor wait for a running call, so do not hold a mutex
  /// there that this function takes. Like a handler of the table, it must not block or throw. It must not destroy the
  /// lock.
  std::function<void()> on_lost{};
  /// Ends the wait for the lock with Errc::cancelled. Has no effect on a lock that is held.
  std::stop_token stop{};
};

class LockAttempt;

class Lock {
 public:
  using RequestHandler = Function<void(std::error_code, std::optional<Lock>)>;

  /// Holds no lock, like an object that was moved from.
  Lock() noexcept = default;
  /// Waits for the lock. Throws std::system_error: Errc::conflict if `options.wait` is over, or an error of the table.
  /// Each request to the table may take its usual deadline beyond that. The lock is not reentrant. A node that has left
  /// its cluster loses its locks, and gets none. The call waits for another holder, but not for the end of a long
  /// outage: it then throws the table's error.
  [[nodiscard]] Lock(Table& table, std::string_view key, LockOptions options = {});
  /// Returns nullopt if another holder has the lock. Throws for errors of the table. Both ways to acquire throw
  /// Errc::wrong_type if the key has an entry without a TTL, which is not a lock.
  [[nodiscard]] static LockAttempt try_acquire(Table& table, std::string_view key, LockOptions options = {});
  /// The same, but sets `error` instead of throwing.
  [[nodiscard]] static LockAttempt try_acquire(Table& table, std::string_view key, LockOptions options,
                                               std::error_code& error);
  [[nodiscard]] static LockAttempt try_acquire(Table& table, std::string_view key, std::error_code& error);
  /// `try_acquire` with a handler. `stop` acts like `options.stop`. The destructor of this lock does not block.
  static void request(Table& table, std::string_view key, LockOptions options, std::stop_token stop,
                      RequestHandler handler);
  ~Lock();
  Lock(Lock&& other) noexcept;
  Lock& operator=(Lock&& other) noexcept;

  /// The fencing token: the entry's first version. It is higher than the tokens of all earlier holders, and renewals do
  /// not change it.
  Version token() const noexcept { return token_; }
  /// False once the lock is lost or released. Asks only the clock, so it is cheap, and notices a pause of the process.
  bool is_held() const;
  /// Erases the entry, unless another holder has it by now. If that fails, the timers of the table repeat it in the
  /// background, until the entry expires or the table ends. Where no call may block, this one does not wait for the
  /// answer. The destructor calls it.
  void release() noexcept;
  /// `release` with a handler.
  void request_release(const std::stop_token& stop, Function<void(std::error_code)> handler);

  /// A step that makes a transaction fail with Errc::precondition_failed unless the entry is still this holder's. The
  /// step may outlive this object.
  ///
  ///   table.transact({lock.guard(), TransactionStep::put("report", text)});
  TransactionStep guard() const;

 private:
  class Acquisition;
  class Holder;

  static std::optional<Lock> acquire(const std::shared_ptr<Holder>& holder, std::error_code& error);

  std::shared_ptr<Holder> holder_;  ///< shared with handlers; null after a move
  Version token_ = 0;
};

/// The result of `Lock::try_acquire`. It cannot be tested without a name, because `if (Lock::try_acquire(...)) work();`
/// would release the lock before the work.
class LockAttempt : public std::optional<Lock> {
 public:
  explicit LockAttempt(std::optional<Lock> lock = {}) noexcept : std::optional<Lock>(std::move(lock)) {}
  using std::optional<Lock>::operator=;

  bool has_value() const& noexcept { return std::optional<Lock>::has_value(); }
  bool has_value() const&& = delete;
  explicit operator bool() const& noexcept { return has_value(); }
  explicit operator bool() const&& = delete;
  bool operator==(std::nullopt_t) const& noexcept { return !has_value(); }
  bool operator==(std::nullopt_t) const&& = delete;
};

}  // namespace dht
