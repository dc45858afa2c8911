// Watch: the entries with a prefix, and then each committed change of them.
//
//   dht::Watch watch{table, {.prefix = "config/"}};
//   for (;;) handle(watch.next());
//
// A watch delivers each change once, in order per key, through failovers, moves and joins. If changes are lost, it says
// so by a `reset`, and lists the entries again. There is no order between partitions. After a resume it may repeat the
// changes of the last few seconds, in order. The caller pulls the events, so a slow one builds no queue.
//
// Errors: not_applied, unreachable, no_cluster, stopped (try again); overloaded (too many watchers or prefixes, or
// three resets without `synced`); invalid_argument (token or prefix);
// conflict (see `ClientOptions::on_new_cluster`); access_denied; cancelled; would_deadlock. No error loses an event:
// the next call goes on where the watch stood.
//
// Thread rule: one `next` at a time, from any thread. `cancel` may be called from any thread. Handlers are called as
// those of the table. After the end of the table, or a move, `next` fails with Errc::stopped.
#pragma once

#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <system_error>

#include <dht/changes.h>
#include <dht/table.h>

namespace dht {

struct WatchOptions {
  std::string prefix{};
  /// The token of an earlier watch of the same prefix, from any node. Empty: begin with the present entries.
  std::string from{};
  bool with_values = true;  ///< false: the values of the events are empty
  /// `next` fails if the cluster does not answer within this time, or within 4 s if that is longer. A watch that is
  /// synced gives a single partition 15 s.
  std::chrono::milliseconds deadline{5000};
  /// True: a large collection may come as its summary (`summary_of`, dht/collections.h) in place of its value.
  /// Otherwise each change of it costs as much as its size, and the watch fails if it is larger than a value.
  bool summarizes = false;
};

using WatchHandler = Function<void(std::error_code, WatchEvent)>;

class Watch {
 public:
  /// The first `next` begins the watch.
  Watch(Table& table, WatchOptions options);
  /// Cancels a `next` that is in flight. Its handler may still be called afterwards.
  ~Watch();
  Watch(Watch&& other) noexcept;
  Watch& operator=(Watch&& other) noexcept;

  /// Gives `handler` the next event. A `progress` comes at least every 5 s. See also `async_next` (dht/asio.h).
  void next(WatchHandler handler);
  /// The blocking forms, as in Table. The first one throws std::system_error.
  WatchEvent next();
  WatchEvent next(std::error_code& error);
  /// Returns the next event if it has arrived with an earlier one; asks no node. A transaction's events of one
  /// partition arrive together.
  std::optional<WatchEvent> try_next();
  /// Makes a `next` that waits fail with Errc::cancelled. The watch can be used further.
  void cancel();

  /// The cause of the last error, for people. Empty if the error's own message says all.
  std::string explain() const;

 private:
  class Impl;

  std::shared_ptr<Impl> impl_;  ///< shared with handlers; null after a move
};

}  // namespace dht
