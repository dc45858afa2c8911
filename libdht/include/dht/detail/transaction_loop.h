// TransactionLoop: the attempts of one `transact` or `async_transact`. Its owner runs the function between `begin` and
// `end`, until the verdict has no pause. Not for direct use: see dht/transact.h.
//
// Thread rule: call one method at a time, and the next only after its handler. The handlers run on any thread.
#pragma once

#include <exception>
#include <memory>
#include <optional>
#include <stop_token>
#include <system_error>

#include <dht/transact.h>

namespace dht::detail {

struct AttemptVerdict {
  std::optional<Duration> pause{};  ///< set if another attempt must follow, after this time
  std::error_code error{};          ///< without an error, the function's result or exception counts
};

class TransactionLoop {
 public:
  using Handler = Function<void(std::error_code, AttemptVerdict)>;  ///< the first argument is never set

  static std::shared_ptr<TransactionLoop> make(Table& table, const TransactionOptions& options);
  virtual ~TransactionLoop() = default;

  /// The result is valid until the next `begin`.
  virtual Transaction& begin() = 0;
  /// Commits the attempt. After an exception it only validates the reads.
  virtual void end(bool has_thrown, const std::stop_token& stop, Handler handler) = 0;
  /// Needs a table with a time source. `done` is called sooner if the table ends.
  virtual void pause(Duration time, Function<void(std::error_code)> done) = 0;
  /// Call this with the last verdict's error and the last run's exception. It throws them, except that an error of the
  /// table goes to `error` if that is not null.
  virtual void report(std::error_code failure, const std::exception_ptr& thrown, std::error_code* error) const = 0;
};

}  // namespace dht::detail
