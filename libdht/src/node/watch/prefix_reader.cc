#include "node/watch/prefix_reader.h"

#include <algorithm>
#include <chrono>
#include <utility>

namespace dht::node {
namespace {

constexpr std::chrono::milliseconds kPollWait{5000};
/// A primary ends a waiting poll up to a second late.
constexpr Duration kPollDeadline = kPollWait + std::chrono::seconds(3);
constexpr Duration kPollAgainAfter = std::chrono::milliseconds(100);
/// All partitions may answer at once, so they share this size. A partition that has more gets a larger page next.
constexpr std::uint32_t kBytesOfAllAnswers = 4 * 1024 * 1024;
constexpr std::uint32_t kLargestAnswerBytes = 256 * 1024;
/// Computing the progress takes a look at every partition.
constexpr Duration kProgressInterval = std::chrono::milliseconds(50);

}  // namespace

PrefixReader::PrefixReader(const WatchParts& parts, std::string prefix, Range range, const std::uint64_t& buffer_bytes,
                           Function<void()> on_news)
    : parts_(parts),
      prefix_(std::move(prefix)),
      range_(range),
      buffer_bytes_(buffer_bytes),
      on_news_(std::move(on_news)),
      partitions_(range.partitions),
      unopened_(range.partitions) {}

void PrefixReader::start() {
  for (PartitionId partition = 0; partition < range_.partitions; ++partition)
    poll(partition, Purpose::follow);
}

void PrefixReader::poll(PartitionId partition, Purpose purpose, bool is_behind) {
  const wire::PollRequest request{
      .prefix = prefix_,
      .feed = partitions_[partition].feed,
      .after = partitions_[partition].cursor,
      .page_bytes = std::min(kBytesOfAllAnswers / (is_behind ? 1 : range_.partitions), kLargestAnswerBytes),
      .wait_ms = purpose == Purpose::follow ? static_cast<std::uint32_t>(kPollWait.count()) : 0};
  parts_.poll(range_.cluster, range_.first_partition + partition, request, parts_.strand.now() + kPollDeadline,
              [weak = weak_from_this(), partition, purpose](std::error_code error, wire::PollAnswer answer) {
                const auto self = weak.lock();
                if (!self || self->state_ > State::following) return;
                error ? self->poll_later({partition, purpose}) : self->on_answer(partition, purpose, std::move(answer));
              });
}

void PrefixReader::poll_later(FailedPoll failed) {
  if (parts_.current_session()->cluster() != range_.cluster) {
    state_ = State::gone;
    return on_news_();
  }
  failed_.push_back(failed);
  if (failed_.size() > 1) return;
  retry_timer_ = parts_.strand.call_later(kPollAgainAfter, [this] {
    for (const FailedPoll again : std::exchange(failed_, {}))
      poll(again.partition, again.purpose);
  });
}

void PrefixReader::on_answer(PartitionId partition, Purpose purpose, wire::PollAnswer answer) {
  using enum wire::PollAnswer::Status;
  if (answer.status == gone || answer.status == too_many_feeds) {
    state_ = answer.status == gone ? State::gone : State::too_many_feeds;
    return on_news_();
  }
  Partition& followed = partitions_[partition];
  if (followed.feed == 0) on_opened(partition, answer);
  const std::uint64_t end_before = end();
  // A refresh and the waiting poll may bring the same records.
  for (wire::JournalRecord& record : answer.records) {
    if (record.mark.stamp > followed.cursor) add(partition, std::move(record));
  }
  followed.cursor = std::max(followed.cursor, answer.cursor);
  if (answer.status == complete) followed.confirmed_at = parts_.strand.now();
  if (purpose == Purpose::follow || answer.status == has_more) {
    poll(partition, purpose, answer.status == has_more);
  } else if (--unrefreshed_ == 0) {
    return end_refresh();
  }
  const bool has_opened = state_ == State::opening && unopened_ == 0;
  if (has_opened) state_ = State::following;
  update_progress(has_opened);
  if (has_opened || end() != end_before) on_news_();
}

void PrefixReader::on_opened(PartitionId partition, const wire::PollAnswer& answer) {
  partitions_[partition].feed = answer.feed;
  lineage_ += answer.feed >> 1U;  // the lowest bit of an id is always set
  missing_up_to_ = std::max(missing_up_to_, answer.cursor);
  --unopened_;
}

void PrefixReader::add(PartitionId partition, wire::JournalRecord record) {
  bytes_ += replica::bytes_of(record);
  items_.push_back({partition, std::move(record), progress_});
  trim();
}

void PrefixReader::trim() {
  for (; items_.size() > 1 && bytes_ > buffer_bytes_; ++begin_) {
    bytes_ -= replica::bytes_of(items_.front().record);
    missing_up_to_ = std::max(missing_up_to_, items_.front().record.mark.stamp);
    items_.pop_front();
  }
}

std::uint64_t PrefixReader::refresh() {
  // A refresh that is in flight may have passed a partition already.
  if (unrefreshed_ != 0) {
    wants_next_refresh_ = true;
    return refreshes_ + 2;
  }
  begin_refresh();
  return refreshes_ + 1;
}

void PrefixReader::begin_refresh() {
  unrefreshed_ = range_.partitions;
  for (PartitionId partition = 0; partition < range_.partitions; ++partition)
    poll(partition, Purpose::refresh);
}

void PrefixReader::end_refresh() {
  ++refreshes_;
  update_progress(true);
  if (std::exchange(wants_next_refresh_, false)) begin_refresh();
  on_news_();
}

PrefixReader::Progress PrefixReader::progress_at(std::uint64_t number) {
  if (number < end()) return item(number).before;
  update_progress(false);
  return progress_;
}

void PrefixReader::update_progress(bool must_be_exact) {
  const Instant now = parts_.strand.now();
  if (state_ != State::following || (!must_be_exact && now < next_progress_at_)) return;
  next_progress_at_ = now + kProgressInterval;
  progress_ = {std::ranges::min(partitions_, {}, &Partition::cursor).cursor,
               std::ranges::min(partitions_, {}, &Partition::confirmed_at).confirmed_at};
}

}  // namespace dht::node
