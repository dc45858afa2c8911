#include "activity/activity.h"

#include <iterator>
#include <utility>

#include <fmt/format.h>

#include "activity/recorder.h"

namespace dhtd::activity {
namespace {

/// Touching so many bytes takes about a tenth of a millisecond.
constexpr std::int64_t kHeavyTurnBytes = std::int64_t{256} << 10U;

}  // namespace

Activity::Activity(ActivityOptions options) : options_(std::move(options)) {
  set_slow_threshold(std::min<dht::Duration>(kDefaultSlow, options_.logged_from.value_or(kDefaultSlow)));
}

std::shared_ptr<Recorder> Activity::add_recorder() {
  const dht::base::Lock lock(mutex_);
  return recorders_.emplace_back(std::make_shared<Recorder>(*this));
}

std::vector<std::shared_ptr<Recorder>> Activity::recorders() const {
  const dht::base::Lock lock(mutex_);
  return recorders_;
}

std::vector<ConnectionFacts> Activity::connections(std::string_view prefix) const {
  std::vector<ConnectionFacts> all;
  for (const auto& recorder : recorders())
    recorder->add_connections_to(all, prefix);
  std::ranges::sort(all, {}, &ConnectionFacts::id);
  return all;
}

bool Activity::close(std::uint64_t id) const {
  return std::ranges::any_of(recorders(), [id](const auto& recorder) { return recorder->close(id); });
}

std::map<std::string, std::uint64_t> Activity::requests_by_token() const {
  std::map<std::string, std::uint64_t> counts;
  for (const auto& recorder : recorders()) {
    for (const auto& [account, count] : recorder->requests_by_account())
      counts[account->token().name] += count;
  }
  return counts;
}

std::vector<SlowRequest> Activity::slow_requests(std::string_view prefix) const {
  std::vector<SlowRequest> visible;
  const dht::base::Lock lock(mutex_);
  std::ranges::copy_if(slow_, std::back_inserter(visible), [prefix](const auto& one) { return one.is_within(prefix); });
  return visible;
}

void Activity::forget_slow_requests(std::string_view prefix) {
  const dht::base::Lock lock(mutex_);
  std::erase_if(slow_, [prefix](const SlowRequest& one) { return one.is_within(prefix); });
}

void Activity::set_slow_threshold(dht::Duration threshold) noexcept {
  const dht::Duration least = std::min(threshold, options_.logged_from.value_or(threshold));
  slow_threshold_ = threshold;
  least_slow_ = least;
  timed_turn_bytes_ = least < dht::base::kShortestDelay ? 0 : kHeavyTurnBytes;
}

void Activity::add(SlowRequest request) {
  if (options_.logged_from && request.duration > *options_.logged_from) log(request);
  if (request.duration <= slow_threshold()) return;
  request.time_ms = options_.wall_ms();
  const dht::base::Lock lock(mutex_);
  request.id = next_slow_id_++;
  if (slow_.size() == kMostSlowRequests) slow_.pop_back();
  slow_.push_front(std::move(request));
}

void Activity::log(const SlowRequest& request) {
  std::string parts;
  for (std::size_t i = 0; i < request.delays.parts.size(); ++i) {
    if (request.delays.parts[i] * 100 < request.duration) continue;
    parts += fmt::format("{}{} {:.3f}", parts.empty() ? "" : ", ", dht::base::kDelayCauseNames[i],
                         in_milliseconds(request.delays.parts[i]));
  }
  const bool has_key = options_.logs_keys && !request.key.bytes.empty();
  slow_lines_.write(options_.log, options_.now().since_start, dht::LogLevel::warning,
                    fmt::format("slow request: {} {} took {:.3f} ms ({}) for {}{}", request.protocol, request.operation,
                                in_milliseconds(request.duration), parts,
                                request.identity.account->client_name(request.identity.host),
                                has_key ? ", key " + access::quoted_for_log(request.key.bytes) : ""));
}

}  // namespace dhtd::activity
