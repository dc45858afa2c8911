#include "replica/write_records.h"

#include <algorithm>
#include <string>
#include <utility>

namespace dht::replica {
namespace {

constexpr std::uint64_t kRecordBlockBytes = 2048;
/// One copy may use a quarter of the budget, which also limits the time of a search. The open blocks of all copies
/// take another quarter at most.
constexpr std::uint64_t kBudgetShares = 4;

}  // namespace

WriteRecords::~WriteRecords() {
  if (held_bytes_ != 0) budget_->used_bytes -= held_bytes_;
}

void WriteRecords::append(std::string_view record) {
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
}

void WriteRecords::note_loss() {
  if (budget_ != nullptr) complete_since_ = budget_->clock.now();
}

void WriteRecords::clear() {
  note_loss();
  close_block(complete_since_);
  while (!blocks_.empty())
    drop_block();
}

void WriteRecords::renew() {
  if (budget_ != nullptr) renewed_at_ = budget_->clock.now();
}

void WriteRecords::sweep() {
  if (blocks_.empty()) return;
  const Instant now = budget_->clock.now();
  close_block(now);
  drop_blocks_until(now - kRecordRetention);
}

std::string WriteRecords::snapshot() const {
  constexpr std::size_t kMostBytes = std::size_t{64} * 1024;
  std::size_t first = blocks_.size();
  for (std::size_t bytes = 0; first > 0 && bytes < kMostBytes;)
    bytes += blocks_[--first].bytes.size();
  const Instant since = first == 0 ? complete_since_ : std::max(complete_since_, blocks_[first - 1].closed_at);
  const Duration complete_for = budget_ == nullptr ? Duration{0} : budget_->clock.now() - since;
  return wire::encode_fixed([&](auto& out) {
    out.put(static_cast<std::int64_t>(complete_for.count()));
    for (std::size_t i = first; i < blocks_.size(); ++i) {
      wire::FixedReader block({blocks_[i].bytes.data(), blocks_[i].bytes.size()});
      for (std::string_view record = block.get_bytes(); !record.empty(); record = block.get_bytes())
        out.put_bytes(record);
    }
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

request::Outcome WriteRecords::find(std::uint64_t id) const {
  using State = request::Outcome::State;
  if (budget_ == nullptr) return {};
  for (std::size_t i = blocks_.size(); i-- > 0;) {
    wire::FixedReader block({blocks_[i].bytes.data(), blocks_[i].bytes.size()});
    for (std::string_view bytes = block.get_bytes(); !bytes.empty(); bytes = block.get_bytes()) {
      wire::FixedReader record(bytes);
      if (record.get<std::uint64_t>() != id) continue;
      return {.state = record.left() == 0 ? State::unknown : State::applied, .result = std::string(record.rest())};
    }
  }
  return {.state = State::absent, .complete_for = budget_->clock.now() - complete_since_};
}

}  // namespace dht::replica
