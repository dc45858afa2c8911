// WriteRecords: the ids and results of the latest writes in the history of one copy, and the time since which none is
// missing. See libdht/doc/internals/outcomes.md.
//
// Records are appended to blocks, and the clock is read once for each block. Only a question about a write in doubt
// searches them. The first question builds an index, because a failover brings one question for each write in flight.
// A block has only the id of a large result, so that such results leave half of the budget to the others.
//
// Thread rule: guarded by the replica's lock. The budget may be used from any thread.
#pragma once

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <dht/scheduler.h>

#include "base/ring_queue.h"
#include "request/find_outcome.h"
#include "wire/changes.h"

namespace dht::replica {

/// A larger result is kept only while the budget has room for it.
inline constexpr std::size_t kLargestSmallResult = 2048;
inline constexpr std::size_t kLargestRecordedResult = std::size_t{2} << 20U;
inline constexpr Duration kRecordRetention = std::chrono::seconds(30);

/// What the copies on one node share.
struct RecordBudget {
  const Scheduler& clock;
  const std::uint64_t limit_bytes;
  const std::uint32_t partitions;
  std::atomic<std::uint64_t>& searched_records;  ///< see NodeMetrics
  std::atomic<std::uint64_t> used_bytes = 0;
  std::atomic<std::uint64_t> large_bytes = 0;  ///< a part of `used_bytes`
};

/// Writes the record of a write of this kind of request: the id, and the result unless it is too large.
template <typename Kind>
void put_record(auto& out, std::uint64_t id, const typename Kind::Result& result) {
  wire::EncodedSize counter;
  Kind::put_result(counter, result);
  out.put(id);
  if (counter.size() <= kLargestRecordedResult) Kind::put_result(out, result);
}

/// Returns the records of one change as a list: the id zero, and then each record with its length. `own` may be empty.
/// `callers` is a list of wire::CallerRecord. It needs kSharedKeysProtocol.
std::string list_records(std::string_view own, std::string_view callers);

class WriteRecords {
 public:
  /// Without a budget nothing is kept.
  explicit WriteRecords(RecordBudget* budget);
  ~WriteRecords();
  WriteRecords(const WriteRecords&) = delete;
  WriteRecords& operator=(const WriteRecords&) = delete;

  /// Call this for each change that enters the history.
  void add(const wire::WriteRecord& record) {
    if (!record) return note_loss();
    if (!record->empty()) append(*record);
  }
  /// Call this if the history is replaced, or a part of it is lost.
  void clear();
  /// Call this for the first copy in a new cluster. No earlier write exists, so no record is missing.
  void begin_history();
  /// Call this at a takeover. The present records then count as new, because their senders are about to ask.
  void renew();
  /// Frees the index, and the records that are older than kRecordRetention. Call it at that interval.
  void sweep();

  /// The newest records, for a new copy. After a failover it may become the primary before the senders have asked.
  std::string snapshot() const;
  /// Takes a snapshot of the same history. Call it after `clear`.
  void restore(std::string_view snapshot);

  /// A record that is found may not be committed yet. If the budget is full, the oldest records make room for the
  /// index.
  request::Outcome find(std::uint64_t id);

 private:
  struct Block {
    std::vector<char> bytes{};  ///< records with their lengths, and then zeros
    Instant closed_at{};        ///< no record is newer; not set while the block takes records
  };
  struct LargeResult {
    std::string record{};
    Instant at{};
  };
  struct Index;

  void append(std::string_view record);
  void append_small(std::string_view record);
  void keep_large(std::string_view record);
  void drop_large_until(Instant time);
  void drop_large();
  std::string_view find_large(std::uint64_t id) const;
  bool open_block(std::size_t least_bytes);
  void close_block(Instant now);
  void drop_blocks_until(Instant time);
  void drop_block();
  void note_loss();
  void update_index();
  void build_index();
  void drop_index();
  std::uint64_t count_records(const Block& block) const;
  std::optional<request::Outcome> search(const Block& block, std::uint64_t id) const;

  wire::FixedWriter room_{nullptr, 0};  ///< the rest of the open block
  RecordBudget* const budget_;
  base::RingQueue<Block> blocks_;
  std::unique_ptr<Index> index_;  ///< counts for the budget, but not for `held_bytes_`
  base::RingQueue<LargeResult> large_;
  std::uint64_t large_bytes_ = 0;
  bool has_open_block_ = false;
  std::uint64_t held_bytes_ = 0;
  Instant complete_since_{};
  Instant renewed_at_{Duration::min()};
};

}  // namespace dht::replica
