#include "redis/topology/sentinel_port.h"

#include <chrono>
#include <utility>

#include <fmt/format.h>

#include "access/account_broker.h"
#include "redis/topology/slot_map.h"

namespace dhtd::redis {
namespace {

/// A ready node usually learns the master in one round trip, so its clients wait for that.
constexpr std::chrono::seconds kLongestWaitForMaster{1};

}  // namespace

SentinelPort::SentinelPort(const ClusterAdmin& admin, dht::base::MemberCalls& members,
                           const std::vector<std::string>& listed_names, std::function<dht::Instant()> now,
                           dht::LogSink log)
    : admin_(admin),
      members_(members),
      listed_names_(listed_names.size()),
      now_(std::move(now)),
      log_(std::move(log)),
      names_(listed_names.begin(), listed_names.end()) {}

void SentinelPort::tick() {
  dht::pubsub::Effects effects;
  const dht::base::Lock lock(mutex_);
  advance(effects);
}

void SentinelPort::begin_stop() {
  is_stopping_ = true;
  tick();
}

std::string SentinelPort::answer(std::string_view question) {
  if (!hear(question, 0)) return {};
  const dht::base::Lock lock(mutex_);
  return encoded_gossip();
}

bool SentinelPort::hear(std::string_view bytes, std::uint64_t poll) {
  const std::optional<SentinelGossip> gossip = decode_gossip(bytes);
  if (!gossip) return false;
  dht::pubsub::Effects effects;
  const dht::base::Lock lock(mutex_);
  for (const std::string& name : gossip->names)
    add_announced_name(names_, name, listed_names_);
  election_.hear(*gossip, poll);
  advance(effects);
  return true;
}

SentinelPort::Admission SentinelPort::admit(dht::Function<void()> retry) {
  dht::pubsub::Effects effects;
  const dht::base::Lock lock(mutex_);
  advance(effects);
  if (election_.is_current()) return Admission::serve;
  if (!wait_deadline_ || now_() >= *wait_deadline_) return Admission::close;
  waiting_.push_back(std::move(retry));
  return Admission::wait;
}

dht::NodeRecord SentinelPort::master() const {
  const dht::base::Lock lock(mutex_);
  return election_.master().value();
}

std::vector<dht::NodeRecord> SentinelPort::other_sentinels() const {
  std::vector<dht::NodeRecord> others;
  for (const dht::ClusterMapPtr map = admin_.map(); const dht::NodeRecord& node : map->nodes) {
    if (node.id != admin_.id() && node.state == dht::NodeState::active && sentinel_address_of(node))
      others.push_back(node);
  }
  return others;
}

void SentinelPort::note_name(std::string_view name) {
  dht::pubsub::Effects effects;
  const dht::base::Lock lock(mutex_);
  add_announced_name(names_, name, listed_names_);
  if (!log_ || names_.contains(name) || std::exchange(has_dropped_name_, true)) return;
  effects.call(log_, dht::LogLevel::warning,
               std::string("a Sentinel client will hear of no switch, because the name of its master has a blank, is "
                           "too long, or is one of too many. List the names of your clients in --sentinel-names"));
}

void SentinelPort::advance(dht::pubsub::Effects& effects) {
  const dht::Instant now = now_();
  const dht::ClusterMapPtr map = admin_.map();
  const bool is_ready = !is_stopping_ && admin_.is_ready() && !admin_.has_left();
  for (const dht::NodeId member : election_.advance({admin_.id(), map, now, is_ready, is_stopping_}))
    effects.call(std::bind_front(&SentinelPort::send, this), map, member, encoded_gossip(), election_.poll_number());
  if (const auto& master = election_.master()) announce(*master, effects);

  // Subscribers outlast a failover, because they would miss its announcement while they connect again.
  if (election_.is_current()) last_current_ = now;
  if (has_left() || now - last_current_ > admin_.deadline()) channels_.disconnect_all(effects);

  if (election_.is_current() || !is_ready) {
    wait_deadline_.reset();
  } else if (!wait_deadline_) {
    wait_deadline_ = now + kLongestWaitForMaster;
  }
  if (wait_deadline_ && now < *wait_deadline_) return;
  for (dht::Function<void()>& retry : std::exchange(waiting_, {}))
    effects.call(std::move(retry));
}

/// Does nothing if the master's address is unchanged.
void SentinelPort::announce(const dht::NodeRecord& master, dht::pubsub::Effects& effects) {
  const dht::Address after = redis_address_of(master);
  const std::optional<dht::Address> before = std::exchange(announced_, after);
  if (before == after) return;
  if (log_) {
    effects.call(log_, dht::LogLevel::info,
                 fmt::format("the Sentinel port names \"{}\" ({}) as the master", master.name, to_string(after)));
  }
  if (!before) return;
  for (const std::string& name : names_) {
    channels_.publish(access::kSentinelChannel, switch_announcement(name, *before, after), effects);
    // None of the patterns of node-redis matches +switch-master.
    channels_.publish("+sdown", fmt::format("master {} {} {}", name, before->host, before->port), effects);
  }
}

std::string SentinelPort::encoded_gossip() const {
  SentinelGossip gossip = election_.gossip();
  gossip.names.assign(names_.begin(), names_.end());
  return encode_gossip(gossip);
}

/// Unlike `call`, `ask` also opens a connection while the cluster keeps an old protocol version.
void SentinelPort::send(const dht::ClusterMapPtr& map, dht::NodeId member, std::string question, std::uint64_t poll) {
  members_.ask(map, std::move(question), map->find(member)->name,
               [this, poll](const std::vector<dht::base::MemberAnswer>& answers) {
                 for (const dht::base::MemberAnswer& one : answers)
                   hear(one.body, poll);
               });
}

}  // namespace dhtd::redis
