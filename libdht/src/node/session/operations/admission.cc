#include "node/session/operations/admission.h"

#include <algorithm>
#include <chrono>
#include <cmath>

#include <dht/storage.h>

namespace dht::node {
namespace {

/// What the smallest operation counts for in a window, and in the rate of writes.
constexpr std::int64_t kLeastBytes = 1024;
constexpr std::int64_t kLeastPacedBytes = 128;
/// The least estimate for a new flow. It bounds the harm if many new flows all turn out to be heavy.
constexpr std::int64_t kLeastFirstGuessBytes = std::int64_t{32} << 10U;
constexpr std::size_t kStartsInTask = 64;
/// Idle windows of former members are dropped above this number.
constexpr std::size_t kKeptWindows = 256;
/// Light writes may be this far ahead of their rate before they wait, too.
constexpr Duration kLightPaceLead = std::chrono::milliseconds(250);

std::int64_t bytes_in_window(std::int64_t cost) noexcept { return std::max(cost, kLeastBytes); }

}  // namespace

std::uint64_t write_bytes_per_s(std::uint32_t pressure) noexcept {
  constexpr double kFastestBytesPerS = 128 << 20U;
  constexpr double kHalvings = 7;
  const double level = static_cast<double>(std::min(pressure, kMostWritePressure)) / kMostWritePressure;
  return pressure == 0 ? 0 : static_cast<std::uint64_t>(kFastestBytesPerS * std::exp2(-kHalvings * level));
}

inline void Admission::Window::add(const Ticket::Place& place, std::int64_t bytes) noexcept {
  used_bytes += bytes;
  if (place.has_passed) passed_bytes += bytes;
  followers |= place.followers;
  for_each_bit(place.followers, [&](std::size_t bit) { used_bytes_of[bit] += bytes; });
}

inline auto Admission::Window::room() const noexcept {
  MemberMask bottlenecks = 0;
  for_each_bit(is_full() ? followers : 0, [&](std::size_t bit) {
    if (used_bytes - used_bytes_of[bit] < kSpareBytes) bottlenecks |= MemberMask{1} << bit;
  });
  return [is_open = !is_full(), bottlenecks](MemberMask needed) { return is_open || (bottlenecks & ~needed) != 0; };
}

inline bool Admission::Window::can_start() const noexcept { return !queue.empty() && queue.has(room()); }

Admission::Ticket Admission::take(base::Flow& flow, const Claim& claim) {
  const base::Lock lock(mutex_);
  return charge(window_for(claim), flow, claim.followers, cost_of(flow, claim));
}

Admission::Ticket Admission::try_take(base::Flow& flow, const Claim& claim) {
  if (flow.waiting > 0 || (!claim.primary && flow.is_turn_over())) return {};
  const std::int64_t bytes = cost_of(flow, claim);
  const base::Lock lock(mutex_);
  Window& window = window_for(claim);
  const bool is_light = bytes <= kLightBytes && flow.in_flight == 0 &&
                        (!is_paced(claim.writes) || light_writes_.next_at < strand_.now() + kLightPaceLead);
  if (!is_light && (!window.room()(claim.followers) || window.can_start() || is_held_by_pace(window))) return {};
  if (is_paced(claim.writes))
    (is_light ? light_writes_ : writes_).charge(static_cast<std::uint64_t>(bytes), write_bytes_per_s_, strand_.now());
  return charge(window, flow, claim.followers, bytes);
}

void Admission::wait(base::Flow& flow, const Claim& claim, OperationId id) {
  ++flow.waiting;
  const base::Lock lock(mutex_);
  const auto [at, is_new] = backlogs_.try_emplace(&flow, Backlog{flow.shared_from_this(), flow.tenant});
  at->second.operations.push_back({id, claim, strand_.now()});
  if (is_new) enqueue(at->second);
}

void Admission::pace_writes(std::uint64_t bytes_per_s) {
  const base::Lock lock(mutex_);
  if (std::exchange(write_bytes_per_s_, bytes_per_s) == bytes_per_s) return;
  update(window_for({.writes = true}));
}

std::int64_t Admission::cost_of(const base::Flow& flow, const Claim& claim) const noexcept {
  const std::int64_t estimate = claim.is_exact ? 0 : flow.estimate_bytes.load(std::memory_order_relaxed);
  return std::max(
      {kLeastPacedBytes, claim.bytes, estimate == base::Flow::kUnknown ? first_guess_bytes_.load() : estimate});
}

void Admission::learn_first(std::int64_t bytes) noexcept {
  const std::int64_t before = first_guess_bytes_;
  first_guess_bytes_ = std::max({bytes, before - before / 64, kLeastFirstGuessBytes});
}

Admission::Window& Admission::window_for(const Claim& claim) {
  const std::pair key(claim.primary, claim.writes);
  if (const auto found = windows_.find(key); found != windows_.end()) return found->second;
  if (windows_.size() >= kKeptWindows)
    std::erase_if(windows_, [](const auto& item) { return item.second.used_bytes == 0 && item.second.queue.empty(); });
  return windows_.emplace(key, Window{.is_here = !claim.primary, .writes = claim.writes}).first->second;
}

Admission::Ticket Admission::charge(Window& window, base::Flow& flow, MemberMask followers, std::int64_t bytes) {
  Ticket ticket;
  ticket.flow_ = flow.shared_from_this();
  ticket.place_ = {this, &window, followers, bytes_in_window(bytes), window.is_full()};
  window.add(ticket.place_, ticket.place_.bytes);
  ++flow.in_flight;
  update(window);
  return ticket;
}

void Admission::release(Ticket& ticket) {
  --ticket.flow_->in_flight;
  const base::Lock lock(mutex_);
  ticket.place_.window->add(ticket.place_, -ticket.place_.bytes);
  update(*ticket.place_.window);
}

bool Admission::is_held_by_pace(const Window& window) const {
  return is_paced(window.writes) && strand_.now() < writes_.next_at;
}

void Admission::pace(const Claim& claim, std::int64_t bytes) {
  const base::Lock lock(mutex_);
  if (is_paced(claim.writes)) writes_.charge(static_cast<std::uint64_t>(bytes), write_bytes_per_s_, strand_.now());
}

void Admission::enqueue(Backlog& backlog) {
  const Claim& claim = backlog.operations.front().claim;
  Window& window = window_for(claim);
  window.queue.push(&backlog, backlog.tenant, bytes_in_window(cost_of(*backlog.flow, claim)), false, claim.followers);
  update(window);
}

void Admission::update(const Window& window) {
  if (window.is_here) {
    const bool is_closed = window.is_full() || !window.queue.empty() || is_paced(window.writes);
    (window.writes ? are_writes_closed_ : are_reads_closed_).store(is_closed, std::memory_order_relaxed);
  }
  if (window.can_start() && !std::exchange(is_starting_, true)) strand_.post([this] { start_waiting(); });
}

/// Takes the windows in turn. The paced ones share one rate, so each has a start for every flow that waits in it.
/// Otherwise the flows of a crowded window would starve beside those that are alone in theirs.
Admission::Window* Admission::next_window(bool is_for_paced) {
  Turn& turn = is_for_paced ? paced_turn_ : turn_;
  auto at = turn.starts_left > 0 ? windows_.lower_bound(turn.window) : windows_.upper_bound(turn.window);
  for (std::size_t left = windows_.size(); left > 0; --left, ++at) {
    if (at == windows_.end()) at = windows_.begin();
    Window& window = at->second;
    if (is_paced(window.writes) != is_for_paced || !window.can_start()) continue;
    if (at->first != turn.window || turn.starts_left == 0) turn = {at->first, is_for_paced ? window.queue.size() : 1};
    --turn.starts_left;
    return &window;
  }
  return nullptr;
}

std::optional<Admission::Admitted> Admission::admit_next() {
  const base::Lock lock(mutex_);
  const bool waits_for_pace = is_paced(true) && strand_.now() < writes_.next_at;
  Window* window = is_paced(true) && !waits_for_pace ? next_window(true) : nullptr;
  if (window == nullptr) window = next_window(false);
  if (window == nullptr) {
    is_starting_ = false;
    const auto has_writes = [](const auto& item) { return item.second.writes && item.second.can_start(); };
    if (waits_for_pace && std::ranges::any_of(windows_, has_writes)) {
      pace_timer_ =
          strand_.call_later(std::max(writes_.next_at - strand_.now(), Duration{0}), [this] { start_waiting(); });
    }
    return std::nullopt;
  }
  Backlog& backlog = *(window->is_full() ? window->queue.pop(window->room()) : window->queue.pop());
  const Waiting operation = backlog.operations.front();
  backlog.operations.pop_front();
  Admitted admitted{operation,
                    charge(*window, *backlog.flow, operation.claim.followers, cost_of(*backlog.flow, operation.claim))};
  backlog.operations.empty() ? static_cast<void>(backlogs_.erase(admitted.ticket.flow_.get())) : enqueue(backlog);
  return admitted;
}

void Admission::start_waiting() {
  std::int64_t bytes = 0;
  for (std::size_t count = 0; count < kStartsInTask && bytes < base::Flow::kTurnBytes; ++count) {
    std::optional<Admitted> next = admit_next();
    if (!next) return;
    const std::shared_ptr<base::Flow> flow = next->ticket.flow_;
    const auto& [id, claim, since] = next->operation;
    const bool has_begun = start_(id, std::move(next->ticket), since);
    --flow->waiting;  // only now may a later operation of the flow begin by itself
    if (!has_begun) continue;
    const std::int64_t cost = cost_of(*flow, claim);
    pace(claim, cost);
    bytes += cost;
  }
  strand_.post([this] { start_waiting(); });
}

}  // namespace dht::node
