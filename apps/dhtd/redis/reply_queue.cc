#include "redis/reply_queue.h"

#include <algorithm>

#include "base/assert.h"

namespace dhtd::redis {

bool ReplyQueue::has_room() const noexcept {
  return !is_broken_ &&
         limits_.allow_request(pending_weight_, output_.unsent().size() + pending_bytes_, expected_reply_.bytes());
}

bool ReplyQueue::has_conflict(SlotUse slots) const noexcept {
  for (std::size_t i = 0; i < pending_.size(); ++i) {
    if (!pending_[i].is_complete && pending_[i].slots.conflicts_with(slots)) return true;
  }
  return false;
}

ReplyQueue::CommandNumber ReplyQueue::add(SlotUse slots, std::size_t keys) {
  pending_.push_back({.slots = slots, .weight = std::max<std::size_t>(keys, 1)});
  pending_weight_ += pending_.back().weight;
  return oldest_ + pending_.size() - 1;
}

void ReplyQueue::note_complete(CommandNumber number, std::size_t bytes) {
  PendingReply& reply = pending_[number - oldest_];
  DHT_ASSERT(!reply.is_complete);
  reply.is_complete = true;
  expected_reply_.add_answer(bytes);
  if (number != oldest_) pending_bytes_ += bytes;
  while (pending_.front().is_complete) {
    pending_weight_ -= pending_.front().weight;
    pending_.pop_front();
    ++oldest_;
    if (pending_.empty()) break;
    const std::string next = std::exchange(pending_.front().bytes, {});
    pending_bytes_ -= next.size();
    output_.text().append(next);
  }
  host_.wake();
}

void ReplyQueue::add_part(CommandNumber number, std::string_view bytes, dht::Function<void()> next_part) {
  if (is_broken_) return;
  bytes_for(number).append(bytes);
  if (number != oldest_) pending_bytes_ += bytes.size();
  pending_[number - oldest_].next_part = std::move(next_part);
  host_.wake();
}

void ReplyQueue::continue_long_reply() {
  if (!pending_.empty() && pending_.front().next_part && !is_output_full())
    std::exchange(pending_.front().next_part, nullptr)();
}

void ReplyQueue::break_off() {
  is_broken_ = true;
  while (!pending_.empty())
    pending_.pop_front();
}

void Replier::send_raw(std::string_view reply) {
  send([reply](ReplyWriter& out) { out.raw(reply); });
}

void Replier::post(std::string reply) {
  host().post([queue = queue_.get(), number = number_, reply = std::move(reply)] {
    queue->complete(number, [&](std::string& bytes) { bytes.append(reply); });
  });
}

}  // namespace dhtd::redis
