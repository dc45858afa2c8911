#include "replica/follower/stream_receiver.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"

namespace dht::replica {

void StreamReceiver::begin(const wire::StreamId& stream) {
  id_ = stream;
  received_ = durable_ = 0;
  failed_ = false;
  lacks_base_ = false;
  abandoned_ = applying_;
  waiting_.clear();
}

void StreamReceiver::resume(const wire::StreamId& stream) {
  DHT_ASSERT(is_idle());
  begin(stream);
  received_ = durable_ = 1;
}

void StreamReceiver::stop_taking() {
  id_.reset();
  const std::size_t begun = applying_ && !abandoned_ ? 1 : 0;
  while (waiting_.size() > begun)
    waiting_.pop_back();
}

bool StreamReceiver::note_durable(const wire::StreamId& stream, std::uint64_t index) noexcept {
  if (!follows(stream)) return false;
  durable_ = std::max(durable_, index);
  return true;
}

StreamReceiver::Verdict StreamReceiver::take(wire::StreamPiece&& piece) {
  if (id_ != piece.stream || failed_ || piece.index == 0 || piece.index > received_ + 1) return Verdict::refused;
  if (piece.index <= received_) return Verdict::repeated;
  ++received_;
  waiting_.emplace_back(std::move(piece));
  return Verdict::taken;
}

const wire::StreamPiece* StreamReceiver::begin_piece() {
  if (applying_ || waiting_.empty()) return nullptr;
  applying_ = true;
  return &waiting_.front();
}

std::optional<wire::StreamPiece> StreamReceiver::end_piece(bool applied) {
  DHT_ASSERT(applying_);
  applying_ = false;
  std::optional<wire::StreamPiece> piece;
  if (std::exchange(abandoned_, false)) return piece;
  if (!applied) {
    failed_ = true;
    waiting_.clear();
    return piece;
  }
  piece.emplace(std::move(waiting_.front()));
  waiting_.pop_front();
  return piece;
}

}  // namespace dht::replica
