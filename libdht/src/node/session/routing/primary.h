// Primary: a replica that serves at this moment. `with_primary` is the only way from a request to a replica, whether
// the request comes straight from a client, has waited, or comes from a peer.
//
// Thread rule: a Primary exists only under the lock of its slot.
#pragma once

#include <optional>
#include <span>
#include <string_view>
#include <type_traits>
#include <utility>

#include "node/runtime/memory_limit.h"
#include "node/session/routing/transaction_host.h"
#include "node/session/table/copy_origins.h"
#include "node/session/table/partition_table.h"
#include "node/session/table/session_host.h"
#include "request/kinds.h"

namespace dht::node {

using PageHandler = request::Handler<request::ListPartition>;

class Primary {
 public:
  struct Parts {
    PartitionTable& table;
    Scheduler& scheduler;
    MemoryLimit& memory;
    CopyOrigins& origins;
    SessionHost& host;
    RequestMemory& waiting_memory;  ///< for the requests that wait for a replica's storage
    TransactionHost& transactions;
    NodeMetrics& metrics;
  };

  Primary(const Parts& parts, PartitionSlot& slot, Instant now, ReplicaActions& effects)
      : parts_(parts), slot_(slot), role_(*slot.replica->primary()), now_(now), effects_(effects) {}

  Instant now() const noexcept { return now_; }
  /// The bytes of values that the requests on this object have read and written so far.
  std::int64_t touched_bytes() const noexcept { return static_cast<std::int64_t>(effects_.touched_bytes); }
  MemberMask followers() const noexcept { return slot_.followers; }
  Revision revision() const noexcept { return slot_.revision; }
  /// True if the write on this object is in the one log of the cluster's only member. Later writes follow it there, and
  /// reads of its keys wait for its sync.
  bool is_write_ordered() const {
    if (slot_.followers != 0 || !effects_.has_logged_write || role_.waits_for_storage()) return false;
    return table_.has_one_log() && table_.read_map([](const ClusterMap& map) { return map.nodes.size() == 1; });
  }
  PartitionSlot& slot() noexcept { return slot_; }
  void set_operation(OperationId id) noexcept { operation_ = id; }
  /// The claim of a parked request ends with the request.
  void set_deadline(Instant deadline) noexcept { deadline_ = deadline; }

  /// True if a transaction blocks the request, which must then be parked. Ask this before each request runs. A request
  /// that is blocked also claims its keys, and may wound that transaction. It `arrived` before it was parked.
  template <typename Kind>
  bool must_wait(const Kind& request, Instant arrived) {
    const bool may_be_blocked = std::is_base_of_v<request::Transact, Kind> || has_locks();
    return may_be_blocked && is_blocked(request, arrived);
  }
  /// The same for the commit of the home's own `steps`, which fails if a key is locked for long.
  bool must_wait(const wire::TransactionRef& transaction, std::span<const TransactionStep> steps, Instant arrived);
  /// Call this when the transaction with these extras has its keys, or no longer needs them.
  void end_hold(const detail::TransactionExtras& extras);
  /// Counts a request that is parked for the first time, because of `must_wait`.
  void count_wait() noexcept { ++parts_.metrics.transactions.waits; }
  /// Returns false if the home cannot take a further transaction now.
  bool open(replica::OpenTransaction transaction);

  // These return the outcome, and leave `handler` untouched. Or they return nullopt, and call `handler` later.
  std::optional<replica::ReadOutcome> get(const request::Get& asked, Duration wait, GetHandler& handler);
  std::optional<replica::WriteOutcome> write(const WriteRequest& request, const WriteOptions& options,
                                             WriteHandler& handler);
  std::optional<replica::TransactionOutcome> transact(const request::Transact& request, Duration wait,
                                                      TransactionHandler& handler);
  std::optional<replica::TransactionOutcome> prepare(const request::Prepare& request, TransactionHandler& handler);

  // These call their handlers after the unlock.
  /// A read may `wait` so long for a change.
  template <typename Kind>
  void run(Kind& request, Duration wait, request::Handler<Kind> handler) {
    if constexpr (std::is_void_v<decltype(request.run(*this, wait, handler))>) {
      request.run(*this, wait, handler);
    } else {
      effects_.answer(handler, request.run(*this, wait, handler));
    }
  }
  void list(const request::ListPartition& request, PageHandler handler);
  void count(const request::Count& request, request::Handler<request::Count> handler);
  void poll(const wire::PollRequest& request, request::Handler<request::Poll> handler);
  void poll(const wire::GroupPoll& request, request::Handler<request::Poll> handler);
  void merge(wire::MergeBatch batch, request::Handler<request::Merge> handler);
  void drop_copies(ClusterId cluster, request::Handler<request::DropCopies> handler);
  void find_outcome(const wire::WriteAttempt& attempt, request::Handler<request::FindOutcome> handler);
  void commit(replica::Commit commit, const wire::WriteAttempt& attempt, TransactionHandler handler);
  void finish(const request::Finish& request, request::Handler<request::Finish> handler);
  void push(const request::Push& request, request::Handler<request::Push> handler);

 private:
  replica::Ledger& ledger() noexcept { return role_.ledger(); }
  bool has_locks() noexcept { return !ledger().intents().empty() || !ledger().claims().empty(); }
  bool may_open() noexcept { return !table_.is_draining() && !ledger().decisions().is_full(); }
  // In primary_waits.cc.
  bool is_blocked(const request::Get& request, Instant arrived);
  bool is_blocked(const request::Write& request, Instant arrived);
  bool is_blocked(const request::Transact& request, Instant arrived);
  bool is_blocked(const request::Prepare& request, Instant arrived);
  bool is_blocked(const request::ListPartition& request, Instant arrived);
  bool is_blocked(const request::Poll& request, Instant arrived);
  bool is_blocked(const request::GroupPoll& request, Instant arrived);
  bool is_blocked(const request::Merge& request, Instant arrived);
  static bool is_blocked(const auto& /*other*/, Instant /*arrived*/) noexcept { return false; }
  bool waits_for_keys(std::span<const TransactionStep> steps, Instant arrived);
  bool yields_to_holds(std::span<const TransactionStep> steps, Instant arrived) const;
  bool waits_as_holder(const request::Transact& request);
  /// The failure of steps of which one must wait for a stuck intent.
  std::optional<replica::TransactionOutcome> failure_if_locked(std::span<const TransactionStep> steps,
                                                               bool is_prepare = false);
  bool waits_for_prefix(std::string_view prefix, Instant arrived);
  /// Returns false if `intent` is null. Otherwise calls `Intent::block`, and sends its push.
  bool meets(replica::Intent* intent, const wire::TransactionRef* waiter = nullptr);
  /// `blocker` may be null.
  void claim(const wire::TransactionRef& transaction, std::span<const TransactionStep> steps,
             const replica::Intent* blocker);

  std::optional<replica::TransactionOutcome> coordinate(const request::Transact& request, Duration wait,
                                                        TransactionHandler& handler);
  /// Calls `run(time, shortage)`, within the limits of memory.
  template <typename Run>
  std::optional<replica::TransactionOutcome> run_steps(std::span<const TransactionStep> steps,
                                                       TransactionHandler& handler, Run run);
  /// A request that waits for the storage stays in the replica beyond its deadline, for as long as a disk hangs. So its
  /// handler gets a reservation, which ends with the handler. Returns false if there is no memory left for that.
  template <typename Handler>
  bool reserve_for_wait(std::size_t bytes, Handler& handler) {
    constexpr std::size_t kBytesOfWait = 512;  // about what a request takes beside its keys and values
    RequestMemory::Reservation memory = parts_.waiting_memory.take(kBytesOfWait + bytes);
    if (!memory) return false;
    handler = [memory = std::move(memory), inner = std::move(handler)](std::error_code error, auto result) mutable {
      inner(error, std::move(result));
    };
    return true;
  }
  template <typename Handler>
  static replica::DoneHandler without_result(Handler handler) {
    return [handler = std::move(handler)](std::error_code error) mutable { handler(error, {}); };
  }
  /// True if this node and the backups have memory for a client's write.
  bool has_room(std::uint64_t added_bytes) const;
  /// `rewrites` is true if the write stores entries again, even if it adds nothing.
  replica::Shortage shortage_for(std::uint64_t added_bytes, bool rewrites) const;
  /// Returns `write()`, and sets `ReplicaActions::grown_bytes`. `added_bytes` ignores the entries that are replaced.
  template <typename Write>
  auto measure_growth(std::uint64_t added_bytes, Write write);
  // In primary_listing.cc.
  void count_in_page(PageHandler handler);
  std::uint32_t count_at_once();
  /// `read` has the entries from `request.from` up to `read.next`, where the scan begins.
  void scan_for_page(const request::ListPartition& request, ScanChunk read, std::size_t scan_bytes,
                     PageHandler handler);

  const Parts& parts_;
  PartitionTable& table_ = parts_.table;
  PartitionSlot& slot_;
  PrimaryRole& role_;
  const Instant now_;
  ReplicaActions& effects_;
  OperationId operation_ = 0;  ///< zero for the request of a peer
  Instant deadline_{Duration::max()};
};

/// If this node serves the partition, calls `serve(primary)`, carries out the effects and returns true. Otherwise calls
/// `otherwise(slot)`. Both run under the slot's lock.
template <typename Serve, typename Otherwise>
bool with_primary(const Primary::Parts& parts, PartitionId partition, const Serve& serve, const Otherwise& otherwise,
                  bool is_for_join = false) {
  PartitionTable& table = parts.table;
  ReplicaActions effects;
  const bool is_served = table.with_slot(partition, [&](PartitionSlot& slot) {
    // A request that is forwarded reads neither the clock nor the replica.
    const bool is_primary = (!slot.primary || slot.primary == table.self()) && slot.replica;
    const Instant now = is_primary ? table.now() : Instant{};
    if (!is_primary || table.is_retired() || !(is_for_join ? table.takes_joins(slot, now) : table.serves(slot, now))) {
      otherwise(slot);
      return false;
    }
    Primary primary(parts, slot, now, effects);
    serve(primary);
    table.before_unlock(slot, effects);
    return true;
  });
  if (is_served) table.after_unlock(partition, effects);
  return is_served;
}

}  // namespace dht::node
