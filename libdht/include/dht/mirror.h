// Mirror: a live, ordered copy of the entries with a prefix, in this process.
//
//   dht::Mirror config{table, "config/"};
//   const auto limit = config.get("config/limit");
//
// A read asks no node, so it is fast, works during an outage, and may be outdated: see `age` and `sync`. A mirror is no
// Table, because it is not linearizable. It shows a transaction's changes of one partition together, but may show one
// partition before another. After an error it tries again by itself. If its watch is reset, it keeps the old entries
// until it has all new ones, and then reports the differences.
//
// Reads throw std::system_error if the mirror has ended: its table is destroyed (Errc::stopped), its access token is
// refused (access_denied), or its Client finds only another cluster (conflict). So do they in a forked child.
//
// Thread rule: all methods may be called from any thread.
#pragma once

#include <chrono>
#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>
#include <system_error>

#include <dht/changes.h>
#include <dht/table.h>

namespace dht {

struct MirrorOptions {
  /// The limit for keys, values and about 150 bytes for each entry. Above it the mirror keeps its old entries, has the
  /// status Errc::too_large, and lists the prefix again from time to time. A reset needs the memory twice.
  std::size_t max_bytes = std::size_t{256} << 20;
  /// False: the constructor does not block, and the mirror is empty until it has all entries.
  bool waits_for_entries = true;
  std::chrono::milliseconds deadline{5000};  ///< see WatchOptions
};

class Mirror {
 public:
  using Entries = std::map<std::string, Entry, std::less<>>;
  /// Gets a put or an erase, after the mirror has applied it. A difference after a reset has the cause `listing`.
  using ChangeHandler = std::function<void(const WatchEvent&)>;

  /// Has ended for good, like an object that was moved from.
  Mirror() noexcept = default;
  /// Blocks until the mirror has all entries. Throws std::system_error with an error of Watch, or Errc::too_large.
  Mirror(Table& table, std::string prefix, MirrorOptions options = {});
  /// The same with a handler. `stop` makes it fail with Errc::cancelled. See also `async_mirror` (dht/async.h).
  static void open(Table& table, std::string prefix, const MirrorOptions& options, const std::stop_token& stop,
                   Function<void(std::error_code, Mirror)> handler);
  /// Waits for a running handler. Do not destroy the mirror in its handler.
  ~Mirror();
  Mirror(Mirror&& other) noexcept;
  Mirror& operator=(Mirror&& other) noexcept;

  /// `key` is the whole key, with the prefix. An entry's `ttl` is that of the moment when it arrived.
  std::optional<Entry> get(std::string_view key) const;
  /// Returns a copy of the entries whose keys begin with `prefix`.
  Entries entries(std::string_view prefix = {}) const;
  std::size_t size() const;

  /// Sets the handler, and first calls it for each present entry, so that it misses nothing. Its calls do not overlap.
  /// Like a handler of the table, it must not block or throw. It may read the mirror.
  void on_change(ChangeHandler handler);

  /// The mirror has every change that was acknowledged more than this long ago. Usually it has much newer ones, too:
  /// the age of a quiet prefix goes up to 10 s, and a failover adds its own time. The maximum of the type until the
  /// mirror has its entries.
  std::chrono::milliseconds age() const;
  /// Why the mirror does not follow the table at the moment, or no error.
  Status status() const;

  /// Waits until the mirror has every change that was acknowledged before this call, such as the caller's own writes.
  /// This asks every partition that the prefix can be in. The first form throws std::system_error.
  void sync();
  void sync(std::error_code& error);
  void sync(Function<void(Status)> handler);
  /// `stop` makes it fail with Errc::cancelled.
  void sync(const std::stop_token& stop, Function<void(Status)> handler);

 private:
  class Impl;

  const Impl& impl() const;
  Status await_sync();

  std::shared_ptr<Impl> impl_;  ///< shared with handlers; null after a move
};

}  // namespace dht
