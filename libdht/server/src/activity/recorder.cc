#include "activity/recorder.h"

#include <algorithm>
#include <functional>
#include <numeric>
#include <span>

#include "activity/client.h"

namespace dhtd::activity {
namespace {

/// The sweeps of a second may take a little less than a second together.
constexpr std::chrono::milliseconds kShortestSecond{900};
/// Up to this rate each key is a sample, so that a person who tries a few requests sees them.
constexpr double kExactKeysPerS = 50;
/// Otherwise the samples would cost more than a hundredth of the requests.
constexpr double kLeastMeanGap = 8;
constexpr double kSamplesPerS = static_cast<double>(Recorder::kMostSamples) / (kWindow.count() + 1);
/// After so many samples in one second the gap grows, without waiting for the second's end.
constexpr std::size_t kSamplesUntilBackOff = 512;
constexpr std::size_t kSlowRequestsPerSecond = 100;
/// A merge keeps so many, and as many may come until the next one. Each sample may hold a further sender.
constexpr std::size_t kKeptSenders = (Recorder::kMostSenders - Recorder::kMostSamples) / 2;
constexpr std::size_t kSampledKeyBytes = access::Database::kPrefixBytes + access::kShownKeyBytes + 1;

const std::shared_ptr<Sender>& find_or_add(std::map<Identity, std::shared_ptr<Sender>>& senders,
                                           const Identity& identity) {
  std::shared_ptr<Sender>& sender = senders[identity];
  if (!sender) sender = std::make_shared<Sender>(Sender{identity});
  return sender;
}

Usage sum_of(std::span<const Usage> seconds) {
  Usage sum;
  for (const Usage& second : seconds)
    sum += second;
  return sum;
}

double largest_share(const Usage& part, const Usage& total) {
  const auto share = [](auto some, auto all) {
    return all == 0 ? 0 : static_cast<double>(some) / static_cast<double>(all);
  };
  return std::max({share(part.requests, total.requests), share(part.bytes, total.bytes),
                   share(part.cpu.count(), total.cpu.count())});
}

}  // namespace

void Recorder::sample(dht::base::Flow& flow, std::string_view key, bool writes) {
  const dht::Instant now = activity_.options().now();
  {
    const dht::base::Lock lock(mutex_);
    if (samples_.size() < kMostSamples) samples_.emplace_back();
    KeySample& sample = samples_[sample_count_++ % kMostSamples];
    sample.at = now;
    sample.key.assign(key.substr(0, kSampledKeyBytes));
    sample.rest_hash = key.size() > kSampledKeyBytes ? std::hash<std::string_view>()(key.substr(kSampledKeyBytes)) : 0;
    sample.weight = mean_gap_;
    sample.writes = writes;
    sample.sender = static_cast<Client&>(flow).sender_;
  }
  if (++samples_at_gap_ == kSamplesUntilBackOff) {
    samples_at_gap_ = kSamplesUntilBackOff * 3 / 4;
    mean_gap_ *= 4;
  }
  draw_gap();
}

/// The gaps are random, because clients repeat patterns of keys.
void Recorder::draw_gap() {
  keys_until_sample = static_cast<std::int64_t>(random_() % (2 * std::uint64_t{mean_gap_} - 1));
  drawn_keys_ += keys_until_sample + 1;
}

void Recorder::tick() {
  const dht::Instant now = activity_.options().now();
  const dht::Duration length = now - second_began_;
  if (length < kShortestSecond) return;
  second_began_ = now;
  const double keys_per_s =
      static_cast<double>(drawn_keys_ - keys_until_sample - 1) / std::chrono::duration<double>(length).count();
  mean_gap_ =
      keys_per_s <= kExactKeysPerS ? 1 : static_cast<std::uint32_t>(std::max(kLeastMeanGap, keys_per_s / kSamplesPerS));
  drawn_keys_ = 0;
  draw_gap();
  samples_at_gap_ = 0;
  slow_in_second_ = 0;
  slowest_in_second_ = {};

  const dht::base::Lock lock(mutex_);
  std::shift_right(second_lengths_.begin(), second_lengths_.end(), 1);
  second_lengths_.front() = length;
  std::erase_if(senders_, [](const auto& item) {
    auto& seconds = item.second->seconds;
    std::shift_right(seconds.begin(), seconds.end(), 1);
    seconds.front() = {};
    return item.second.use_count() == 1 && std::ranges::count(seconds, Usage{}) == std::ssize(seconds);
  });
}

bool Recorder::admit_slow(dht::Duration duration) {
  const bool is_much_slower = duration > slowest_in_second_ + slowest_in_second_ / 4;
  if (slow_in_second_ >= kSlowRequestsPerSecond && !is_much_slower) return false;
  ++slow_in_second_;
  slowest_in_second_ = std::max(slowest_in_second_, duration);
  return true;
}

std::shared_ptr<Sender> Recorder::sender_for(const Identity& identity) {
  if (const auto found = senders_.find(identity); found != senders_.end()) return found->second;
  if (++senders_since_merge_ == kKeptSenders) merge_light_senders();
  return find_or_add(senders_, identity);
}

/// Of the senders that nothing refers to, keeps the heaviest, and adds the others to the row of their account. A sender
/// weighs its largest share of the requests, bytes or CPU time, because a report may be sorted by each of them.
void Recorder::merge_light_senders() {
  senders_since_merge_ = 0;
  Usage total;
  std::vector<std::pair<Usage, std::shared_ptr<Sender>>> closed;
  for (const auto& [identity, sender] : senders_) {
    if (sender.use_count() > 1 || identity.host.empty()) continue;
    closed.emplace_back(sum_of(sender->seconds), sender);
    total += closed.back().first;
  }
  if (closed.size() <= kKeptSenders) return;
  std::ranges::nth_element(closed, closed.begin() + kKeptSenders, std::greater<>(),
                           [&total](const auto& one) { return largest_share(one.first, total); });
  for (const auto& [usage, light] : std::span(closed).subspan(kKeptSenders)) {
    senders_.erase(light->identity);
    Sender& others = *find_or_add(senders_, {light->identity.account});
    for (std::size_t i = 0; i < others.seconds.size(); ++i)
      others.seconds[i] += light->seconds[i];
  }
}

std::pair<std::vector<KeySample>, dht::Duration> Recorder::samples() const {
  const dht::Instant now = activity_.options().now();
  std::vector<KeySample> recent;
  const dht::base::Lock lock(mutex_);
  std::ranges::copy_if(samples_, std::back_inserter(recent), [now](const auto& one) { return one.at > now - kWindow; });
  const dht::Duration covered =
      recent.size() == kMostSamples ? now - samples_[sample_count_ % kMostSamples].at : kWindow;
  return {std::move(recent), std::max<dht::Duration>(covered, std::chrono::milliseconds(1))};
}

std::pair<std::vector<std::pair<Identity, Usage>>, dht::Duration> Recorder::usage() const {
  std::vector<std::pair<Identity, Usage>> all;
  const dht::base::Lock lock(mutex_);
  for (const auto& [identity, sender] : senders_) {
    const Usage sum = sum_of(std::span(sender->seconds).subspan(1));
    if (sum != Usage{}) all.emplace_back(identity, sum);
  }
  return {std::move(all), std::reduce(second_lengths_.begin(), second_lengths_.end())};
}

void Recorder::add_connections_to(std::vector<ConnectionFacts>& all, std::string_view prefix) const {
  const dht::Instant now = activity_.options().now();
  const dht::base::Lock lock(mutex_);
  for (const auto& [id, client] : clients_) {
    if (client->facts_.identity.is_within(prefix)) all.push_back(client->facts_at(now));
  }
}

bool Recorder::close(std::uint64_t id) const {
  const dht::base::Lock lock(mutex_);
  const auto found = clients_.find(id);
  if (found != clients_.end()) found->second->connection_->close_soon();
  return found != clients_.end();
}

std::map<const access::Account*, std::uint64_t> Recorder::requests_by_account() const {
  const dht::base::Lock lock(mutex_);
  std::map<const access::Account*, std::uint64_t> counts = reported_requests_;
  for (const auto& [id, client] : clients_) {
    if (const std::uint64_t count = client->requests() - client->facts_.usage.requests; count != 0)
      counts[client->facts_.identity.account] += count;
  }
  return counts;
}

}  // namespace dhtd::activity
