#include "replica/write_records.h"

#include <algorithm>
#include <utility>

#include "base/hash.h"
#include "wire/caller_records.h"

namespace dht::replica {
namespace {

// A hash table from the id of a write record to the number of the block that holds the record.
// A cell has only 8 bits of the id's hash and 24 bits of the block's number, so the caller must search the block.
// Thread rule: that of its WriteRecords.
class RecordIndex {
 public:
  // The numbers of blocks are kept modulo this value.
  static constexpr std::uint32_t kBlockNumbers = std::uint32_t{1} << 24U;

  // Leaves room for a quarter more records.
  static constexpr std::uint64_t bytes_for(std::uint64_t records) noexcept { return (records + 1) * 6; }

  // Senders choose the ids, so they must not know `seed`.
  RecordIndex(std::uint64_t records, std::uint64_t seed) : cells_(bytes_for(records) / sizeof(Cell)), seed_(seed) {}

  std::uint64_t bytes() const noexcept { return cells_.size() * sizeof(Cell); }
  bool has_room_for(std::uint64_t records) const noexcept { return (size_ + records) * 6 <= cells_.size() * 5; }

  // Does nothing if all cells for `id` are taken. `for_each_block` then returns false.
  void add(std::uint64_t id, std::uint64_t block) {
    probe(id, [&](Cell& cell, Cell tag) {
      if (cell != 0) return false;
      cell = tag | static_cast<Cell>(block % kBlockNumbers);
      return true;
    });
    ++size_;
  }

  // Calls `visit` with each block that may hold `id`, until it returns true. Returns false if a block may be missing.
  bool for_each_block(std::uint64_t id, auto visit) {
    return probe(id, [&](Cell cell, Cell tag) {
      return cell == 0 || (cell / kBlockNumbers == tag / kBlockNumbers && visit(cell % kBlockNumbers));
    });
  }

 private:
  using Cell = std::uint32_t;  ///< zero if empty

  // Bounds the work for a sender that repeats one id. Other ids exceed it with a chance below 10^-10.
  static constexpr int kMostProbes = 128;

  bool probe(std::uint64_t id, auto is_last) {
    std::uint64_t state = id ^ seed_;
    state = base::split_mix(state);
    const Cell tag = static_cast<Cell>(state % 255 + 1) * kBlockNumbers;
    for (int probes = 0; probes < kMostProbes; ++probes) {
      if (is_last(cells_[base::split_mix(state) % cells_.size()], tag)) return true;
    }
    return false;
  }

  std::vector<Cell> cells_;
  const std::uint64_t seed_;
  std::uint64_t size_ = 0;
};

constexpr std::uint64_t kRecordBlockBytes = 2048;
/// One copy may use a quarter of the budget, which also limits the time to build its index. The open blocks of all
/// copies take another quarter at most.
constexpr std::uint64_t kBudgetShares = 4;
/// So few blocks need no index.
constexpr std::size_t kMostBlocksWithoutIndex = 4;

/// Calls `visit` with the id and the result of each record, until it returns true. Returns the number of calls.
std::uint64_t read_records(const std::vector<char>& bytes, auto visit) {
  std::uint64_t count = 0;
  wire::FixedReader block({bytes.data(), bytes.size()});
  for (std::string_view next = block.get_bytes(); !next.empty(); next = block.get_bytes()) {
    wire::FixedReader record(next);
    const auto id = record.get<std::uint64_t>();
    ++count;
    if (visit(id, record.rest())) break;
  }
  return count;
}

std::uint64_t id_of_record(std::string_view record) noexcept { return wire::FixedReader(record).get<std::uint64_t>(); }

}  // namespace

std::string list_records(std::string_view own, std::string_view callers) {
  return wire::encode_fixed([&](auto& out) {
    out.put(std::uint64_t{0});
    if (!own.empty()) out.put_bytes(own);
    wire::for_each_caller_record(callers, [&out](const wire::CallerRecord& record) {
      out.put(static_cast<std::uint32_t>(sizeof record.attempt.id + record.result.size()));
      out.put(record.attempt.id);
      out.put_raw(record.result);
    });
  });
}

/// Blocks are numbered from the oldest one at the time when the index was built.
struct WriteRecords::Index {
  RecordIndex ids;
  std::uint64_t dropped_blocks = 0;
  std::size_t covered_blocks = 0;  ///< at the front of `blocks_`
};

WriteRecords::WriteRecords(RecordBudget* budget) : budget_(budget) { note_loss(); }

WriteRecords::~WriteRecords() {
  drop_index();
  drop_large_until(Instant{Duration::max()});
  if (held_bytes_ != 0) budget_->used_bytes -= held_bytes_;
}

void WriteRecords::append(std::string_view record) {
  const auto append_one = [this](std::string_view one) {
    if (one.size() <= sizeof(std::uint64_t) + kLargestSmallResult) return append_small(one);
    append_small(one.substr(0, sizeof(std::uint64_t)));
    keep_large(one);
  };
  wire::FixedReader list(record);
  if (list.get<std::uint64_t>() != 0) return append_one(record);
  for (std::string_view one = list.get_bytes(); !one.empty(); one = list.get_bytes())
    append_one(one);
}

/// The large results of all copies take half of the budget at most. As with blocks, the fuller that half is, the sooner
/// the copies that take such results drop them.
void WriteRecords::keep_large(std::string_view record) {
  if (budget_ == nullptr) return;
  const std::uint64_t share = budget_->limit_bytes / kBudgetShares;
  const std::uint64_t limit = budget_->limit_bytes / 2;
  if (record.size() - sizeof(std::uint64_t) > share / 2) return;
  const Instant now = budget_->clock.now();
  const double free_part = 1 - static_cast<double>(budget_->large_bytes) / static_cast<double>(limit);
  drop_large_until(now - std::chrono::duration_cast<Duration>(kRecordRetention * free_part));
  const auto fits = [&] {
    return large_bytes_ + record.size() <= share && budget_->large_bytes + record.size() <= limit &&
           budget_->used_bytes + record.size() <= budget_->limit_bytes;
  };
  while (!large_.empty() && !fits())
    drop_large();
  if (!fits()) return;
  large_.push_back({std::string(record), now});
  large_bytes_ += record.size();
  budget_->large_bytes += record.size();
  budget_->used_bytes += record.size();
}

void WriteRecords::drop_large_until(Instant time) {
  while (!large_.empty() && std::max(large_.front().at, renewed_at_) <= time)
    drop_large();
}

void WriteRecords::drop_large() {
  const std::size_t bytes = large_.front().record.size();
  large_.pop_front();
  large_bytes_ -= bytes;
  budget_->large_bytes -= bytes;
  budget_->used_bytes -= bytes;
}

/// Returns the result, or an empty text.
std::string_view WriteRecords::find_large(std::uint64_t id) const {
  for (std::size_t i = large_.size(); i-- > 0;) {
    const std::string_view record = large_[i].record;
    if (id_of_record(record) == id) return record.substr(sizeof id);
  }
  return {};
}

inline void WriteRecords::append_small(std::string_view record) {
  const std::size_t bytes = sizeof(std::uint32_t) + record.size();
  if (room_.left() < bytes && !open_block(bytes)) return note_loss();
  room_.put_bytes(record);
}

/// The fuller the budget is, the sooner the copies that take writes drop their records. So all of them cover about the
/// same time, and a copy whose primary has failed keeps what it has.
bool WriteRecords::open_block(std::size_t least_bytes) {
  if (budget_ == nullptr || budget_->limit_bytes == 0) return false;
  const Instant now = budget_->clock.now();
  close_block(now);
  const std::uint64_t limit = budget_->limit_bytes;
  const std::uint64_t share = limit / kBudgetShares;
  const auto bytes = std::max<std::uint64_t>(least_bytes, std::min(kRecordBlockBytes, share / budget_->partitions));
  const double free_part = 1 - static_cast<double>(budget_->used_bytes) / static_cast<double>(limit);
  drop_blocks_until(now - std::chrono::duration_cast<Duration>(kRecordRetention * free_part));
  while (!blocks_.empty() && (held_bytes_ + bytes > share || budget_->used_bytes + bytes > limit))
    drop_block();
  if (budget_->used_bytes + bytes > limit) return false;
  budget_->used_bytes += bytes;
  held_bytes_ += bytes;
  blocks_.push_back({std::vector<char>(bytes)});
  room_ = {blocks_.back().bytes.data(), bytes};
  has_open_block_ = true;
  return true;
}

void WriteRecords::close_block(Instant now) {
  if (std::exchange(has_open_block_, false)) blocks_.back().closed_at = now;
  room_ = {nullptr, 0};
}

void WriteRecords::drop_blocks_until(Instant time) {
  while (!blocks_.empty() && std::max(blocks_.front().closed_at, renewed_at_) <= time)
    drop_block();
}

void WriteRecords::drop_block() {
  complete_since_ = std::max(complete_since_, blocks_.front().closed_at);
  held_bytes_ -= blocks_.front().bytes.size();
  budget_->used_bytes -= blocks_.front().bytes.size();
  blocks_.pop_front();
  if (!index_) return;
  ++index_->dropped_blocks;
  if (--index_->covered_blocks == 0) drop_index();
}

void WriteRecords::note_loss() {
  if (budget_ != nullptr) complete_since_ = budget_->clock.now();
}

void WriteRecords::clear() {
  note_loss();
  close_block(complete_since_);
  drop_large_until(Instant{Duration::max()});
  while (!blocks_.empty())
    drop_block();
}

void WriteRecords::begin_history() {
  if (budget_ != nullptr) complete_since_ = budget_->clock.now() - kRecordRetention;
}

void WriteRecords::renew() {
  if (budget_ != nullptr) renewed_at_ = budget_->clock.now();
}

void WriteRecords::sweep() {
  if (blocks_.empty() && large_.empty()) return;
  drop_index();
  const Instant now = budget_->clock.now();
  close_block(now);
  drop_blocks_until(now - kRecordRetention);
  drop_large_until(now - kRecordRetention);
}

std::string WriteRecords::snapshot() const {
  constexpr std::size_t kMostBytes = std::size_t{64} * 1024;
  constexpr std::size_t kMostLargeBytes = 4 * kMostBytes;
  std::size_t first = blocks_.size();
  for (std::size_t bytes = 0; first > 0 && bytes < kMostBytes;)
    bytes += blocks_[--first].bytes.size();
  std::size_t first_large = large_.size();
  for (std::size_t bytes = 0; first_large > 0 && bytes < kMostLargeBytes;)
    bytes += large_[--first_large].record.size();
  const Instant since = first == 0 ? complete_since_ : std::max(complete_since_, blocks_[first - 1].closed_at);
  const Duration complete_for = budget_ == nullptr ? Duration{0} : budget_->clock.now() - since;
  return wire::encode_fixed([&](auto& out) {
    out.put(static_cast<std::int64_t>(complete_for.count()));
    for (std::size_t i = first; i < blocks_.size(); ++i) {
      wire::FixedReader block({blocks_[i].bytes.data(), blocks_[i].bytes.size()});
      for (std::string_view record = block.get_bytes(); !record.empty(); record = block.get_bytes())
        out.put_bytes(record);
    }
    for (std::size_t i = first_large; i < large_.size(); ++i)
      out.put_bytes(large_[i].record);
  });
}

void WriteRecords::restore(std::string_view snapshot) {
  wire::FixedReader in(snapshot);
  const Duration complete_for = std::clamp(Duration(in.get<std::int64_t>()), Duration{0}, kRecordRetention);
  complete_since_ = complete_since_ - complete_for / 10 * 9;  // the primary's clock may be faster
  while (in.left() > 0)
    add(in.get_bytes());
  if (!in.ok()) note_loss();
}

// Searches.

request::Outcome WriteRecords::find(std::uint64_t id) {
  if (budget_ == nullptr) return {};
  update_index();
  const std::size_t covered = index_ ? index_->covered_blocks : 0;
  std::optional<request::Outcome> found;
  for (std::size_t i = blocks_.size(); !found && i-- > covered;)
    found = search(blocks_[i], id);
  const auto search_numbered = [&](std::uint64_t number) {
    constexpr std::uint64_t kPeriod = RecordIndex::kBlockNumbers;
    for (std::uint64_t i = (number - index_->dropped_blocks) % kPeriod; !found && i < covered; i += kPeriod)
      found = search(blocks_[i], id);
    return found.has_value();
  };
  if (!found && index_ && !index_->ids.for_each_block(id, search_numbered)) return {};
  if (found) return *std::move(found);
  return {.state = request::Outcome::State::absent, .complete_for = budget_->clock.now() - complete_since_};
}

std::optional<request::Outcome> WriteRecords::search(const Block& block, std::uint64_t id) const {
  using State = request::Outcome::State;
  std::optional<request::Outcome> found;
  budget_->searched_records += read_records(block.bytes, [&](std::uint64_t other, std::string_view result) {
    if (other != id) return false;
    if (result.empty()) result = find_large(id);
    found = {.state = result.empty() ? State::unknown : State::applied, .result = std::string(result)};
    return true;
  });
  return found;
}

std::uint64_t WriteRecords::count_records(const Block& block) const {
  const std::uint64_t count = read_records(block.bytes, [](std::uint64_t, std::string_view) { return false; });
  budget_->searched_records += count;
  return count;
}

/// Lets the index cover all blocks but the last, which may still take records.
void WriteRecords::update_index() {
  if (index_) {
    std::uint64_t new_records = 0;
    for (std::size_t i = index_->covered_blocks; i + 1 < blocks_.size(); ++i)
      new_records += count_records(blocks_[i]);
    if (!index_->ids.has_room_for(new_records)) drop_index();
  }
  if (!index_) build_index();
  for (; index_ && index_->covered_blocks + 1 < blocks_.size(); ++index_->covered_blocks) {
    const std::uint64_t number = index_->dropped_blocks + index_->covered_blocks;
    budget_->searched_records +=
        read_records(blocks_[index_->covered_blocks].bytes, [&](std::uint64_t id, std::string_view) {
          index_->ids.add(id, number);
          return false;
        });
  }
}

/// Makes an empty index with room for the present records, if there are many.
void WriteRecords::build_index() {
  if (blocks_.size() <= kMostBlocksWithoutIndex) return;
  std::uint64_t records = 0;
  for (std::size_t i = 0; i < blocks_.size(); ++i)
    records += count_records(blocks_[i]);
  while (budget_->used_bytes + RecordIndex::bytes_for(records) > budget_->limit_bytes) {
    records -= count_records(blocks_.front());
    drop_block();
    if (blocks_.size() <= kMostBlocksWithoutIndex) return;
  }
  const auto seed = static_cast<std::uint64_t>(budget_->clock.now().since_start.count());
  index_ = std::make_unique<Index>(Index{{records, seed}});
  budget_->used_bytes += index_->ids.bytes();
}

void WriteRecords::drop_index() {
  if (index_) budget_->used_bytes -= index_->ids.bytes();
  index_.reset();
}

}  // namespace dht::replica
