#include "net/send_queue.h"

#include <utility>

#include "wire/fragment.h"

namespace dht::net {
namespace {

/// A frame that would make a chunk larger than this begins a new chunk.
constexpr std::size_t kChunkBytes = 64 * 1024;

}  // namespace

bool SendQueue::fits(std::size_t bytes) const noexcept {
  if (size() == 0 || size() + bytes <= limit_) return true;
  if (long_.empty() || !long_.front().is_beside_limit) return false;
  const LongMessage& first = long_.front();
  const std::size_t unsent = first.payload.size() + first.rest.bytes.size() - first.sent;
  return size() - unsent + bytes <= limit_;
}

bool SendQueue::add(const wire::FrameHeader& header, std::string_view payload) {
  const std::size_t size = header.size() + payload.size();
  if (!fits(size)) return false;
  std::vector<std::string>& chunks = long_.empty() ? chunks_ : long_.back().behind;
  if (chunks.empty() || chunks.back().size() + size > kChunkBytes) {
    chunks.push_back(std::move(spare_));
    spare_.clear();
    if (size > kChunkBytes) chunks.back().reserve(size);
  }
  chunks.back().append(header.data(), header.size());
  chunks.back().append(payload);
  if (long_.empty()) {
    waiting_ += size;
  } else {
    long_.back().bytes_behind += size;
    held_ += size;
  }
  return true;
}

bool SendQueue::add_long(Frame message, Lane lane) {
  if (!fits(message.size())) return false;
  LongMessage& added = long_.emplace_back();
  added.is_beside_limit = size() == 0 && message.size() > limit_ / 2;
  added.type = message.type;
  added.lane = lane;
  added.payload = message.payload;
  if (message.rest != nullptr) added.rest = *message.rest;
  held_ += message.size();
  return true;
}

void SendQueue::take(std::vector<std::string>& chunks) {
  if (chunks.empty()) chunks.swap(chunks_);
  for (std::string& chunk : chunks_)
    chunks.push_back(std::move(chunk));
  chunks_.clear();
  leaving_ += std::exchange(waiting_, 0);
  if (!long_.empty()) take_fragment(chunks);
}

void SendQueue::take_fragment(std::vector<std::string>& chunks) {
  LongMessage& next = long_.front();
  const Frame message{next.type, next.payload, &next.rest};
  const std::size_t before = next.sent;
  std::string& chunk = chunks.emplace_back(std::exchange(spare_, {}));
  next.sent = wire::append_fragment(chunk, message, next.lane, before);
  leaving_ += next.sent - before;
  held_ -= next.sent - before;
  if (next.sent < message.size()) return;
  chunks_ = std::move(next.behind);
  waiting_ = next.bytes_behind;
  held_ -= next.bytes_behind;
  long_.pop_front();
}

void SendQueue::written(std::vector<std::string>& chunks) {
  leaving_ = 0;
  if (!chunks.empty() && chunks.front().capacity() <= 2 * kChunkBytes) {
    spare_ = std::move(chunks.front());
    spare_.clear();
  }
  chunks.clear();
}

}  // namespace dht::net
