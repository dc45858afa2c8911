#include "node/watch/prefix_buffer.h"

#include <algorithm>
#include <utility>

namespace dht::node {

PrefixBuffer::PrefixBuffer(std::shared_ptr<PollGroup> group, std::string prefix, std::uint64_t random,
                           BufferBudget& budget, Function<void()> on_news)
    : group_(std::move(group)),
      prefix_(std::move(prefix)),
      id_(random | 1U),
      budget_(budget),
      on_news_(std::move(on_news)),
      feeds_(range().partitions),
      unopened_(range().partitions) {}

PrefixBuffer::~PrefixBuffer() {
  budget_.used_bytes -= bytes_;
  if (group_.use_count() > 1) group_->remove(member_);
}

bool PrefixBuffer::open(PartitionId partition, std::uint64_t feed, ChangeStamp cursor) {
  feeds_[partition] = feed;
  lineage_ += feed >> 1U;  // the lowest bit of an id is always set
  missing_up_to_ = std::max(missing_up_to_, cursor);
  if (--unopened_ != 0) return false;
  state_ = State::following;
  opened_at_item_ = end();
  on_news_();
  return true;
}

void PrefixBuffer::add(PartitionId partition, wire::JournalRecord record, const Progress& before) {
  const std::size_t bytes = replica::bytes_of(record);
  bytes_ += bytes;
  budget_.used_bytes += bytes;
  items_.push_back({partition, std::move(record), before});
  trim();
  on_news_();
}

std::optional<PrefixBuffer::Progress> PrefixBuffer::progress_at(std::uint64_t number) {
  if (number < opened_at_item_) return std::nullopt;
  return number < end() ? item(number).before : group_->progress();
}

void PrefixBuffer::trim() {
  for (; items_.size() > 1 && budget_.used_bytes > budget_.limit_bytes && bytes_ > budget_.share_bytes; ++begin_) {
    const std::size_t bytes = replica::bytes_of(items_.front().record);
    bytes_ -= bytes;
    budget_.used_bytes -= bytes;
    missing_up_to_ = std::max(missing_up_to_, items_.front().record.mark.stamp);
    items_.pop_front();
  }
  items_.shrink();
}

void PrefixBuffer::stop(State state) {
  state_ = state;
  group_->remove(member_);
  on_news_();
}

}  // namespace dht::node
