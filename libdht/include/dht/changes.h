// The changes of a table: the events of a Watch (dht/watch.h), and the pages of `Table::read_changes` that they come
// in. Only a table that wraps another one needs the pages.
//
// Thread rule: plain values.
#pragma once

#include <chrono>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <system_error>
#include <vector>

#include <dht/entry.h>
#include <dht/function.h>
#include <dht/shared_string.h>
#include <dht/types.h>

namespace dht {

/// A watched prefix is copied into every partition.
inline constexpr std::size_t kMaxWatchedPrefixBytes = 1024;

enum class ChangeCause : std::uint8_t {
  client,
  expiry,
  eviction,
  join,     ///< a joining node has brought or removed the entry
  listing,  ///< no change: the entry was present when the watch listed it
};
std::string_view to_string(ChangeCause cause) noexcept;

/// Orders the changes of one partition, also across failovers. A transaction's changes in it share a stamp.
struct ChangeStamp {
  Revision revision = 0;
  std::uint64_t tick = 0;

  auto operator<=>(const ChangeStamp&) const = default;  // NOLINT(modernize-use-nullptr): no pointer here
};

struct PartitionStamp {
  PartitionId partition = 0;
  ChangeStamp stamp{};

  bool operator==(const PartitionStamp&) const = default;
};

/// Gets a stamp for each partition, at which all stood at one instant.
using CutHandler = Function<void(std::error_code, std::vector<ChangeStamp>)>;

struct WatchEvent {
  enum class Kind : std::uint8_t {
    put,
    erase,
    synced,    ///< all present entries are delivered or, after a resume, all missed changes
    progress,  ///< the watch is alive; comes every few seconds, with a newer token
    reset,     ///< changes are lost: forget all entries. The present ones follow, and then `synced`
  };

  Kind kind = Kind::put;
  std::string key{};  ///< for put and erase, as is `cause`
  Entry entry{};      ///< for put
  ChangeCause cause = ChangeCause::client;
  /// For `synced` and `progress`: resumes a watch after this event. Empty while the entries are being listed.
  std::string token{};
  PartitionStamp position{};  ///< the stamp is zero for a listed entry
  std::string events{};       ///< only for the keyspace notifications of libdht's server
  std::string page{};  ///< only for `ChangeQuery::with_pages`: if set, `entry` is this page of the key's collection

  bool operator==(const WatchEvent&) const = default;
};
std::string_view to_string(WatchEvent::Kind kind) noexcept;

struct ChangeQuery {
  SharedString prefix{};
  SharedString cursor{};  ///< of the page before; empty for the first page
  SharedString token{};   ///< for the first page: where to resume. If it is empty, the entries are listed
  bool with_values = true;
  /// True: `ChangePage::is_synced` is false until all changes that were acknowledged before this call are delivered.
  bool catches_up = false;
  std::chrono::milliseconds wait{0};         ///< how long to wait if there is no change
  std::chrono::milliseconds deadline{5000};  ///< for the whole call, or `wait` if that is longer
  bool summarizes = false;                   ///< see `WatchOptions::summarizes`
  bool with_pages = false;                   ///< only for the snapshots of libdht's server
};

struct ChangePage {
  /// Puts and erases. A transaction's changes of one partition are never split. The page may repeat changes: those
  /// whose stamp is not above that of an earlier page's event or `reached` of the same partition.
  std::vector<WatchEvent> events{};
  std::vector<PartitionStamp> reached{};
  std::string cursor{};  ///< valid on any node
  std::string token{};   ///< empty until all entries are listed
  bool is_synced = false;
  bool is_gone = false;  ///< the changes after the cursor or token are not known any more; the page has nothing else
  /// With a token: the pages so far have every change that was acknowledged more than this long ago.
  std::chrono::milliseconds age{0};
  std::string refusal{};  ///< with an error: its cause for people, or empty

  bool operator==(const ChangePage&) const = default;
};
using ChangePageHandler = Function<void(std::error_code, ChangePage)>;

}  // namespace dht
