#include "redis/reply_queue.h"

#include <algorithm>
#include <optional>

#include "base/assert.h"
#include "redis/lock_replies.h"
#include "redis/protocol/error_texts.h"

namespace dhtd::redis {
namespace {

metrics::RequestResult result_of(std::string_view reply, bool is_read) noexcept {
  using enum metrics::RequestResult;
  if (!reply.starts_with('-')) return is_read && (reply == "$-1\r\n" || reply == "_\r\n") ? not_found : ok;
  const std::string_view code = reply.substr(1, reply.find(' ') - 1);
  if (code == "NOAUTH" || code == "NOPERM" || code == "WRONGPASS" || code == "DENIED") return denied;
  if (code == "TRYAGAIN") return unavailable;
  if (code == "OUTCOMEUNKNOWN") return outcome_unknown;
  return code == "OOM" ? full : rejected;
}

/// Copies `more` only if `text` is not empty.
void move_to_end(std::string& text, std::string&& more) {
  if (text.empty() && more.size() > text.capacity()) return text.swap(more);
  text.append(more);
}

/// `text` has an error reply from the offset `begin` on.
[[gnu::cold]] void refine_error(std::string& text, std::size_t begin, SlotUse slots, const ClusterAdmin& admin) {
  const std::optional<std::uint32_t> slot = slots.only_slot();
  if (!slot) return;
  const std::string exact = refine_error_reply(std::string_view(text).substr(begin), *slot, admin);
  if (!exact.empty()) text.replace(begin, std::string::npos, exact);
}

}  // namespace

bool ReplyQueue::has_room() const noexcept {
  return !is_broken_ && memory_.is_fair(held_bytes()) &&
         limits_.allow_request(pending_weight_, output_.unsent().size() + pending_bytes_, expected_reply_.bytes(),
                               grouped_weight_);
}

bool ReplyQueue::has_room_for_message() const noexcept {
  // Far below `max_output_bytes`, because a message that waits in the inbox is shared.
  constexpr std::size_t kMessageOutputBytes = std::size_t{64} << 10U;
  return attached_.bytes.empty() && output_.unsent().size() < kMessageOutputBytes &&
         (empty() || !pending_[0].has_parts);
}

void ReplyQueue::attach(dht::SharedBytes bytes) {
  attached_ = std::move(bytes);
  attached_at_ = output_.total_sent() + output_.unsent().size();
}

void ReplyQueue::drop_sent(std::size_t bytes) {
  if (attached_.bytes.empty() || attached_at_ != output_.total_sent()) return output_.drop_sent(bytes);
  attached_sent_ += bytes;
  attached_.bytes.remove_prefix(bytes);
  if (attached_.bytes.empty()) attached_ = {};
}

bool ReplyQueue::has_conflict(SlotUse slots, CommandNumber end) const noexcept {
  for (std::size_t i = 0; i < pending_.size() && oldest_ + i < end; ++i) {
    if (!pending_[i].is_complete && pending_[i].slots.conflicts_with(slots)) return true;
  }
  return false;
}

ReplyQueue::CommandNumber ReplyQueue::add(const BegunCommand& command) {
  const std::size_t weight = std::max<std::size_t>(command.keys, 1);
  const std::size_t bytes =
      command.bytes + (command.is_grouped ? listener::kBytesPerGroupedRequest : listener::kBytesPerRequest);
  if (!pending_.empty()) later_bytes_.push_back({});
  pending_.push_back({.slots = command.slots,
                      .is_refusable = command.only_reads,
                      .is_grouped = command.is_grouped,
                      .weight = weight,
                      .command_bytes = bytes,
                      .ticket = meter_.begin(command.operation)});
  command_bytes_ += bytes;
  pending_weight_ += weight;
  if (command.is_grouped) grouped_weight_ += weight;
  return oldest_ + pending_.size() - 1;
}

void ReplyQueue::watch_time(access::Database database, std::string_view key, dht::base::DelayCause rest) {
  if (!pending_.empty() && !pending_.back().is_complete) {
    pending_.back().key = {key, access::kShownKeyBytes + 1};
    pending_.back().database = database;
    pending_.back().rest = rest;
  } else if (!is_broken_ && host_.client().is_worth_timing()) {
    meter_.time_last(host_.client(), dht::base::DelayCause::work,
                     [&] { return activity::ShownKey::in(database, key); });
  }
}

/// The reply, or its last part, is in `text` from the offset `begin` on.
void ReplyQueue::note_complete(CommandNumber number, std::string& text, std::size_t begin) {
  PendingReply& reply = pending_[number - oldest_];
  DHT_ASSERT(!reply.is_complete);
  reply.is_complete = true;
  command_bytes_ -= reply.command_bytes;
  expected_reply_.add_answer(text.size() - begin);
  if (reply.is_refusable && !memory_.try_add(text.size() - begin)) {
    text.replace(begin, std::string::npos, error_reply(error_text(dht::Errc::overloaded))).shrink_to_fit();
  }
  std::string_view bytes(text.data() + begin, text.size() - begin);
  if (bytes.starts_with('-')) {
    if (!reply.has_parts) refine_error(text, begin, reply.slots, admin_);
    bytes = std::string_view(text).substr(begin);
    unsupported_.note_error(bytes, host_.client());
  }
  meter_.end(reply.ticket, result_of(bytes, reply.is_refusable));
  if (reply.key) {
    meter_.time_last(host_.client(), reply.rest,
                     [&reply] { return activity::ShownKey::in(reply.database, reply.key.view()); });
  }
  if (number != oldest_) pending_bytes_ += text.size() - begin;
  while (pending_.front().is_complete) {
    pending_weight_ -= pending_.front().weight;
    if (pending_.front().is_grouped) grouped_weight_ -= pending_.front().weight;
    pending_.pop_front();
    ++oldest_;
    if (pending_.empty()) break;
    pending_bytes_ -= later_bytes_.front().size();
    move_to_end(output_.text(), std::move(later_bytes_.front()));
    later_bytes_.pop_front();
  }
  host_.wake();
}

void ReplyQueue::add_part(CommandNumber number, std::string_view bytes, dht::Function<void()> next_part) {
  if (is_broken_) return;
  expected_reply_.add_answer(bytes.size());
  if (std::exchange(pending_[number - oldest_].is_refusable, false) && !memory_.try_add(bytes.size())) {
    return complete(number, [](std::string& text) { text += error_reply(error_text(dht::Errc::overloaded)); });
  }
  pending_[number - oldest_].has_parts = true;
  bytes_for(number).append(bytes);
  if (number != oldest_) pending_bytes_ += bytes.size();
  pending_[number - oldest_].next_part = std::make_unique<dht::Function<void()>>(std::move(next_part));
  host_.wake();
}

void ReplyQueue::continue_long_reply() {
  if (has_long_reply() && !is_output_full()) (*std::exchange(pending_.front().next_part, nullptr))();
}

void ReplyQueue::break_off() {
  is_broken_ = true;
  later_bytes_.clear();
  while (!pending_.empty())
    pending_.pop_front();
}

void Replier::send_raw(std::string_view reply) {
  send([reply](ReplyWriter& out) { out.raw(reply); });
}

void Replier::send_owned(std::string reply) {
  if (!host().runs_here()) return post(std::move(reply));
  queue_->complete(number_, [&reply](std::string& bytes) { move_to_end(bytes, std::move(reply)); });
}

void Replier::send_error(std::error_code error) { send_raw(error_reply(error_text(error, admin()))); }

void Replier::post(std::string reply) {
  host().post([queue = queue_.get(), number = number_, reply = std::move(reply)]() mutable {
    queue->complete(number, [&](std::string& bytes) { move_to_end(bytes, std::move(reply)); });
  });
}

}  // namespace dhtd::redis
