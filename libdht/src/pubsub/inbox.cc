#include "pubsub/inbox.h"

#include <dht/error.h>

namespace dht::pubsub {
namespace {

constexpr std::size_t kBytesBetweenWakes = std::size_t{16} << 10U;

std::size_t share_of(const Delivery& delivery) noexcept {
  return sizeof(Delivery) + delivery.message->memory_bytes() / delivery.receivers;
}

}  // namespace

bool Inbox::restrict(std::string prefix, std::shared_ptr<const std::atomic<bool>> is_revoked,
                     std::string_view open_channel) {
  const base::Lock lock(mutex_);
  if (is_revoked_) return is_revoked_ == is_revoked;
  prefix_ = std::move(prefix);
  open_channel_ = open_channel;
  is_revoked_ = std::move(is_revoked);
  return true;
}

bool Inbox::add(Delivery delivery, Effects& effects) {
  const base::Lock lock(mutex_);
  const std::string& channel = delivery.message->channel;
  const bool is_open = delivery.message->is_authorized || (!channel.empty() && channel == open_channel_);
  if (closure_ || (!is_open && !channel.starts_with(prefix_))) return false;
  const std::size_t bytes = delivery.message->memory_bytes();
  const bool is_full = !deliveries_.empty() && bytes_ + bytes > max_bytes_;
  if (is_full || (is_revoked_ && *is_revoked_)) {
    closure_ = is_full ? Errc::overloaded : Errc::access_denied;
    deliveries_.clear();
    memory_bytes_ = bytes_ = 0;
    wake(effects);
    return false;
  }
  const std::size_t grown_bytes = memory_bytes() + share_of(delivery);
  if (deliveries_.empty() || grown_bytes / kBytesBetweenWakes != memory_bytes() / kBytesBetweenWakes) wake(effects);
  bytes_ += bytes;
  memory_bytes_.store(grown_bytes, std::memory_order_relaxed);
  deliveries_.push_back(std::move(delivery));
  return true;
}

void Inbox::close(std::error_code reason, Effects& effects) {
  const base::Lock lock(mutex_);
  if (closure_) return;
  closure_ = reason;
  wake(effects);
}

void Inbox::wake(Effects& effects) {
  effects.call([self = shared_from_this()] { self->wake_(); });
}

std::optional<Delivery> Inbox::take() {
  const base::Lock lock(mutex_);
  if (deliveries_.empty()) return std::nullopt;
  Delivery delivery = std::move(deliveries_.front());
  deliveries_.pop_front();
  bytes_ -= delivery.message->memory_bytes();
  memory_bytes_.store(memory_bytes() - share_of(delivery), std::memory_order_relaxed);
  return delivery;
}

std::error_code Inbox::closing_error() const {
  const base::Lock lock(mutex_);
  return deliveries_.empty() ? closure_ : std::error_code();
}

std::size_t Inbox::size() const {
  const base::Lock lock(mutex_);
  return deliveries_.size();
}

}  // namespace dht::pubsub
