// The options, results and handlers of the operations of a Table (dht/table.h).
//
// Thread rule: plain values.
#pragma once

#include <chrono>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <system_error>
#include <vector>

#include <dht/entry.h>
#include <dht/function.h>
#include <dht/shared_string.h>
#include <dht/transaction.h>

namespace dht {

/// Identifies an operation under way, for `cancel`. Zero means "no operation".
using OperationId = std::uint64_t;

struct ReadOptions {
  std::chrono::milliseconds deadline{5000};  ///< if the read has no result after this time, it fails
  /// If this is set, the read waits until the entry has another version than this one. Zero means that the key does not
  /// exist. If nothing changes before the deadline, the read fails with Errc::unchanged.
  std::optional<Version> changed_from{};
  /// True: a large collection may come as its summary (`summary_of`, dht/collections.h) in place of its value.
  bool summarizes = false;
  /// Only libdht sets this, if it knows that the cluster has kSharedKeysProtocol. Otherwise a Client asks for no
  /// summary.
  bool has_summaries = false;
};

namespace detail {
/// Names one attempt of a remote sender to write. Only a server sets it.
struct WriteAttempt {
  std::uint64_t id = 0;  ///< zero if the sender will not ask for the outcome
  Epoch term = 0;        ///< the only primary term in which the write may be applied; zero for any

  explicit operator bool() const noexcept { return term != 0; }
  bool operator==(const WriteAttempt&) const = default;
};

/// What libdht and its server ask of a transaction beyond its steps. It needs kSharedKeysProtocol.
struct TransactionExtras {
  /// Unless it is zero: the priority under which a read claims its keys, or under which they were claimed.
  std::uint64_t claim = 0;
  bool ends_claim = false;
  /// True: it fails at once if a key has been locked for long, so that it delays none of the callers that it serves.
  bool fails_if_locked = false;
  std::string_view records{};  ///< the write records of remote callers; valid during the call

  explicit operator bool() const noexcept { return claim != 0 || fails_if_locked || !records.empty(); }
};
}  // namespace detail

struct WriteOptions {
  std::chrono::milliseconds deadline{5000};
  Precondition precondition{};
  Ttl ttl{};  ///< for a put: when the entry ends
  detail::WriteAttempt attempt{};
};

struct TransactionOptions {
  std::chrono::milliseconds deadline{5000};
  detail::WriteAttempt attempt{};
  detail::TransactionExtras extras{};
};

struct IncrementOptions {
  std::chrono::milliseconds deadline{5000};
  Ttl ttl{};  ///< for a new entry only: an entry that exists keeps its end
  /// With a sum outside of these bounds, the call fails with Errc::precondition_failed, and changes nothing.
  std::int64_t min = Bounds().min;
  std::int64_t max = Bounds().max;
};

struct UpdateOptions {
  std::chrono::milliseconds deadline{5000};  ///< for all attempts together
  Ttl ttl = Ttl::keep();
};

struct PublishOptions {
  std::chrono::milliseconds deadline{5000};
  bool is_sharded = false;  ///< true: for the subscribers of Redis' SSUBSCRIBE, whose channels are separate
};

struct ListOptions {
  SharedString prefix{};    ///< only keys that begin with these bytes
  bool with_values = true;  ///< false: the values of the listed entries are empty
  /// True: a page has only the number of its entries (`TablePage::count`). Without a prefix no entry is read for this.
  bool only_counts = false;
  /// True: only the partitions of which this node is the primary. A partition that moves meanwhile may be left out.
  bool only_own = false;
  /// About how many bytes of keys and values a page has.
  std::size_t page_bytes = 64 * 1024;
  /// The most entries of a page. A page has more only if the further entries have the same cursor as the last one.
  std::uint32_t page_entries = UINT32_MAX;
  std::chrono::milliseconds deadline{5000};  ///< for each page
  /// Splits the table into `segments` parts, which can be listed in parallel, each from cursor zero. A table that
  /// cannot split, such as a Client, has all entries in segment 0.
  std::uint32_t segment = 0;
  std::uint32_t segments = 1;
  /// With `only_own` on a Node: leaves out the entries that a damaged file makes unreadable, instead of failing.
  bool skips_damaged = false;
  /// See `ReadOptions::summarizes`. Without it, a page fails with Errc::too_large if it has a collection above
  /// kMaxCollectionReadBytes. On a Node that page has only this entry, with its summary.
  bool summarizes = false;
};

/// The place where a listing goes on. Zero begins a listing. In `TablePage::next`, zero means that the listing is
/// complete. A cursor has at most 53 bits. In another cluster a cursor means the beginning, because the order of the
/// entries differs there.
using TableCursor = std::uint64_t;

struct ListedEntry {
  std::string key{};
  Entry entry{};

  bool operator==(const ListedEntry&) const = default;
};

struct TablePage {
  std::vector<ListedEntry> entries{};  ///< may be empty, even if more pages follow
  TableCursor next = 0;
  std::uint64_t count = 0;  ///< with `ListOptions::only_counts`: the number of entries that the page stands for
};

using GetHandler = Function<void(std::error_code, std::optional<Entry>)>;
using MultiGetHandler = Function<void(std::error_code, std::vector<std::optional<Entry>>)>;
using WriteHandler = Function<void(std::error_code, WriteResult)>;
using TransactionHandler = Function<void(std::error_code, TransactionResult)>;
using IncrementHandler = Function<void(std::error_code, std::int64_t)>;
using ExpireHandler = Function<void(std::error_code, bool)>;
using TablePageHandler = Function<void(std::error_code, TablePage)>;
using PublishHandler = Function<void(std::error_code, std::uint64_t)>;
/// A function that takes the error and the result of an operation.
template <typename Handler, typename Result>
concept HandlerOf = std::invocable<Handler, std::error_code, Result>;
/// Gets the present entry, or nullopt if the key does not exist. Returns the new value, or nullopt to change nothing.
using UpdateFunction = Function<std::optional<std::string>(const std::optional<Entry>&)>;

/// Describes a put or an erase. The views are valid only during the call.
struct WriteRequest {
  enum class Kind : std::uint8_t { put, erase };
  Kind kind = Kind::put;
  std::string_view key;
  std::string_view value;
};

/// The answer to a blocking `wait_for_change`, and to `async_wait_for_change` (dht/asio.h).
struct ChangeResult {
  bool is_changed = false;       ///< false if the time is over
  std::optional<Entry> entry{};  ///< the changed entry; nullopt if the key does not exist any more

  explicit operator bool() const noexcept { return is_changed; }
};

namespace detail {
template <typename Last, typename Result>
concept ErrorOrHandlerOf = std::same_as<Last, std::error_code&> || HandlerOf<Last, Result>;
}  // namespace detail

}  // namespace dht
