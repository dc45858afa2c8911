// Admission: limits the cost of the operations that clients have in flight at each primary. The others wait on this
// node, where the order can be fair, and not in the queue of a connection that all clients share.
//
// The cost of an operation is the bytes that it touches. They are known only afterwards, so a Flow's recent operations
// tell what its next one will cost. Reads and writes have separate windows, because a write may wait for a disk. A
// flow's operations begin in their order. A light one does not wait if the flow has nothing else in flight.
//
// The operations that wait for a silent follower would keep a window full. So an operation also begins if all but
// kSpareBytes of the window involve one member that does not hold its key. It passes in the fair order, and does not
// count towards a full window, so the operations that it has passed begin no later for it.
//
// Thread rule: all methods may be called from any thread. The strand runs no task of a destroyed object.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <unordered_map>
#include <utility>

#include <dht/function.h>
#include <dht/scheduler.h>
#include <dht/table.h>

#include "base/accounting/flow.h"
#include "base/accounting/pacer.h"
#include "base/mutex.h"
#include "node/session/table/member_mask.h"

namespace dht::node {

/// The rate of heavy writes for a `Storage::write_pressure`; zero means no limit.
std::uint64_t write_bytes_per_s(std::uint32_t pressure) noexcept;

class Admission {
  struct Window;

 public:
  static constexpr std::int64_t kWindowBytes = std::int64_t{4} << 20U;
  static constexpr std::int64_t kSpareBytes = kWindowBytes / 4;
  static constexpr std::int64_t kLightBytes = 4096;

  /// What an operation asks for.
  struct Claim {
    NodeId primary{};          ///< not set for this node
    MemberMask followers = 0;  ///< the other members that the primary waits for
    bool writes = false;
    bool is_exact = false;  ///< true if the operation touches no more than `bytes`
    std::int64_t bytes = 0;
  };

  /// An operation's place in a window. It must not outlive the Admission.
  class Ticket {
   public:
    Ticket() = default;
    Ticket(Ticket&& other) noexcept = default;
    Ticket& operator=(Ticket&& other) noexcept {
      std::swap(flow_, other.flow_);
      std::swap(place_, other.place_);
      return *this;
    }
    ~Ticket() {
      if (flow_) place_.owner->release(*this);
    }

    explicit operator bool() const noexcept { return flow_ != nullptr; }
    /// Notes what a read or transaction has touched.
    void settle(std::int64_t bytes) {
      if (flow_) place_.owner->learn(*flow_, bytes);
    }

   private:
    friend class Admission;
    struct Place {
      Admission* owner = nullptr;
      Window* window = nullptr;
      MemberMask followers = 0;
      std::int64_t bytes = 0;
      bool has_passed = false;  ///< the window was full when the operation began
    };

    std::shared_ptr<base::Flow> flow_;
    Place place_;
  };

  /// Begins an operation that has waited since the given time; returns false if it has ended. Called on the strand.
  using Start = Function<bool(OperationId, Ticket, Instant)>;

  Admission(Scheduler& strand, Start start) : strand_(strand), start_(std::move(start)) {}

  /// True if an operation may run on this node without `try_take`.
  bool is_open_here(const base::Flow& flow, bool writes) const noexcept {
    return flow.waiting.load(std::memory_order_relaxed) == 0 && !flow.is_turn_over() &&
           !(writes ? are_writes_closed_ : are_reads_closed_).load(std::memory_order_relaxed);
  }
  /// For an operation that has begun already.
  Ticket take(base::Flow& flow, const Claim& claim);
  /// Returns an empty Ticket if the operation must wait.
  Ticket try_take(base::Flow& flow, const Claim& claim);
  /// `start` gets the operation when it has its turn, even if it has ended by then.
  void wait(base::Flow& flow, const Claim& claim, OperationId id);
  /// Notes what a read or transaction has touched.
  void learn(base::Flow& flow, std::int64_t bytes) noexcept {
    if (flow.estimate_bytes.load(std::memory_order_relaxed) == base::Flow::kUnknown) learn_first(bytes);
    flow.note_cost(bytes);
  }
  /// Limits writes to this rate; zero lifts the limit. Light writes that need not wait have this rate once more.
  void pace_writes(std::uint64_t bytes_per_s);

 private:
  static constexpr std::int64_t kFirstGuessBytes = std::int64_t{256} << 10U;
  static constexpr base::Pacer<Instant> kWritePacer{
      .credit = std::chrono::milliseconds(20), .longest_debt = std::chrono::seconds(1), .next_at = {}};

  struct Waiting {
    OperationId id = 0;
    Claim claim{};
    Instant since{};
  };
  /// The waiting operations of a flow. The flow is in the queue of the first one's window.
  struct Backlog {
    std::shared_ptr<base::Flow> flow{};
    base::Tenant tenant = nullptr;
    base::RingQueue<Waiting> operations{};
  };
  struct Window {
    bool is_here = false;
    bool writes = false;
    std::int64_t used_bytes = 0;
    std::int64_t passed_bytes = 0;                          ///< a part of `used_bytes`
    base::FairQueue<Backlog*> queue{kLightBytes};           ///< grouped by followers
    MemberMask followers = 0;                               ///< of all operations so far
    std::array<std::int64_t, kMemberBits> used_bytes_of{};  ///< for each follower

    bool is_full() const noexcept { return used_bytes - passed_bytes >= kWindowBytes; }
    void add(const Ticket::Place& place, std::int64_t bytes) noexcept;
    /// Returns a predicate that tells whether an operation with the given followers has room.
    auto room() const noexcept;
    /// True if a waiting operation has room.
    bool can_start() const noexcept;
  };
  struct Turn {
    std::pair<NodeId, bool> window{};  ///< the one that was served last
    std::size_t starts_left = 0;
  };
  struct Admitted {
    Waiting operation;
    Ticket ticket;
  };

  std::int64_t cost_of(const base::Flow& flow, const Claim& claim) const noexcept;
  void learn_first(std::int64_t bytes) noexcept;
  void release(Ticket& ticket);
  void start_waiting();
  std::optional<Admitted> admit_next();
  void pace(const Claim& claim, std::int64_t bytes);

  Window& window_for(const Claim& claim) DHT_REQUIRES(mutex_);
  Window* next_window(bool is_for_paced) DHT_REQUIRES(mutex_);
  Ticket charge(Window& window, base::Flow& flow, MemberMask followers, std::int64_t bytes) DHT_REQUIRES(mutex_);
  bool is_held_by_pace(const Window& window) const DHT_REQUIRES(mutex_);
  bool is_paced(bool writes) const noexcept DHT_REQUIRES(mutex_) { return writes && write_bytes_per_s_ != 0; }
  void enqueue(Backlog& backlog) DHT_REQUIRES(mutex_);
  /// Call this after each change of a window.
  void update(const Window& window) DHT_REQUIRES(mutex_);

  Scheduler& strand_;
  Start start_;
  std::unique_ptr<Scheduler::Timer> pace_timer_;  ///< on the strand
  std::atomic<bool> are_reads_closed_ = false;    ///< the windows of this node
  std::atomic<bool> are_writes_closed_ = false;
  std::atomic<std::int64_t> first_guess_bytes_ = kFirstGuessBytes;  ///< the estimate for a new flow

  base::Mutex mutex_;
  std::map<std::pair<NodeId, bool>, Window> windows_ DHT_GUARDED_BY(mutex_);
  Turn turn_ DHT_GUARDED_BY(mutex_);
  Turn paced_turn_ DHT_GUARDED_BY(mutex_);
  std::unordered_map<const base::Flow*, Backlog> backlogs_ DHT_GUARDED_BY(mutex_);
  std::uint64_t write_bytes_per_s_ DHT_GUARDED_BY(mutex_) = 0;
  base::Pacer<Instant> writes_ DHT_GUARDED_BY(mutex_) = kWritePacer;
  base::Pacer<Instant> light_writes_ DHT_GUARDED_BY(mutex_) = kWritePacer;
  bool is_starting_ DHT_GUARDED_BY(mutex_) = false;  ///< `start_waiting` runs or will run
};

}  // namespace dht::node
