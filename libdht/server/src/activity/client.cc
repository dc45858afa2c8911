#include "activity/client.h"

#include <algorithm>

namespace dhtd::activity {
namespace {

constexpr std::size_t kShownNameBytes = 64;

}  // namespace

Client::Client(std::shared_ptr<Recorder> recorder, const access::Account& account, std::string host, std::uint16_t port)
    : recorder_(std::move(recorder)),
      timed_turn_bytes_(activity().timed_turn_bytes()),
      opened_(activity().options().now()),
      facts_{.id = activity().next_connection_id(), .identity = {&account, host}, .port = port} {
  tenant = &account;
  address = std::move(host);
}

void Client::open(ObservedConnection& connection, std::string_view protocol) {
  sampler = recorder_.get();
  const dht::base::Lock lock(recorder_->mutex_);
  connection_ = &connection;
  facts_.protocol = protocol;
  recorder_->clients_.emplace(id(), this);
  find_sender();
}

void Client::close() {
  report();
  const dht::base::Lock lock(recorder_->mutex_);
  recorder_->clients_.erase(id());
  connection_ = nullptr;
}

void Client::find_sender() {
  const Identity& own = facts_.identity;
  const std::string_view name = std::string_view(own.name).substr(0, kShownNameBytes);
  if (!sender_ || sender_->identity.account != own.account || sender_->identity.host != own.host ||
      sender_->identity.name != name)
    sender_ = recorder_->sender_for({own.account, own.host, std::string(name)});
}

void Client::report() {
  if (connection_ == nullptr) return;
  const ObservedConnection::State state = connection_->state();
  const Usage total{requests(), state.bytes, state.cpu + dht::Duration(job_ticks.load())};
  const Usage added = total - facts_.usage;
  const bool waits_alike = state.has_subscription == facts_.has_subscription && state.is_blocked == facts_.is_blocked;
  if (added.requests == 0 && added.bytes == 0 && waits_alike) return;
  const dht::base::Lock lock(recorder_->mutex_);
  sender_->seconds.front() += added;
  if (added.requests != 0) {
    recorder_->reported_requests_[facts_.identity.account] += added.requests;
    active_at_ = activity().options().now();
  }
  facts_.usage = total;
  facts_.has_subscription = state.has_subscription;
  facts_.is_blocked = state.is_blocked;
}

void Client::switch_to(const access::Account& account) {
  // The bytes that have brought the first token count for this token.
  if (requests() != facts_.usage.requests) report();
  tenant = &account;
  describe([&account](ConnectionFacts& facts) { facts.identity.account = &account; });
}

ConnectionFacts Client::facts_at(dht::Instant now) const {
  ConnectionFacts facts = facts_;
  if (const std::string_view* const operation = last_operation_.load(std::memory_order_relaxed))
    facts.last_operation = *operation;
  facts.age = std::max(now - opened_, dht::Duration{});
  facts.idle = requests() != facts.usage.requests ? dht::Duration{} : std::max(now - active_at_, dht::Duration{});
  facts.usage.requests = requests();
  return facts;
}

void Client::add_slow(SlowRequest request, dht::Instant now, dht::base::DelayCause rest) {
  using enum dht::base::DelayCause;
  const dht::Instant began = now - request.duration;
  request.delays = delays.explain(began, now, rest);
  if (rest == work) {
    // The requests of a step share their beginning, so this one has waited for the earlier ones.
    const dht::Duration waited = std::exchange(recorder_->busy_until_, now) - began;
    const dht::Duration moved = std::clamp(waited, dht::Duration{}, request.delays[work]);
    request.delays[work] -= moved;
    request.delays[queue] += moved;
  }
  request.identity = {facts_.identity.account, address, facts_.identity.name.substr(0, kShownNameBytes)};
  request.port = facts_.port;
  activity().add(std::move(request));
}

}  // namespace dhtd::activity
