#include "redis/topology/master_election.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "redis/topology/slot_map.h"

namespace dhtd::redis {
namespace {

constexpr std::chrono::milliseconds kGossipInterval{200};
/// A longer time between two calls means that the process was paused.
constexpr std::chrono::seconds kLongestGap{1};

/// Longer than the cluster needs to mark a failed member down. So only a broken link makes a poll time out.
dht::Duration poll_timeout(const dht::ClusterMap& map) {
  return 3 * std::chrono::milliseconds(map.settings.lease_ms) + std::chrono::seconds(2);
}

}  // namespace

MasterElection::Recipients MasterElection::advance(Facts facts) {
  observe(std::move(facts));
  const bool is_due = facts_.now >= next_gossip_;
  if (is_due) next_gossip_ = facts_.now + kGossipInterval;

  const MasterChoice before = choice_;
  const bool resigns = choice_.member == facts_.self && facts_.is_stopping;
  const bool is_gone = facts_.map->revision >= choice_.revision && !is_eligible(choice_.member);
  if (!choice_.is_vacant() && (resigns || is_gone)) adopt({choice_.revision, choice_.term, choice_.member, true});

  Recipients recipients;
  if (is_candidate_ && (!is_in_sync_ || choice_.is_vacant())) {
    recipients = run_poll(is_due);
  } else if (is_due) {
    recipients = regular_recipients();
  }
  // A node that stops or leaves still tells its subscribers the successor.
  const dht::NodeRecord* const self = facts_.map->find(facts_.self);
  const bool departs = facts_.is_stopping || (self != nullptr && self->state == dht::NodeState::leaving);
  if ((is_in_sync_ || departs) && !choice_.is_vacant() && is_eligible(choice_.member))
    master_ = *facts_.map->find(choice_.member);
  return choice_ == before ? recipients : peers();
}

void MasterElection::observe(Facts facts) {
  const bool was_paused = facts.now - facts_.now > kLongestGap;
  facts_ = std::move(facts);
  const bool is_new_cluster = std::exchange(cluster_, facts_.map->cluster) != facts_.map->cluster;
  if (is_new_cluster) choice_ = {};
  is_candidate_ = facts_.is_ready && !facts_.is_stopping && is_eligible(facts_.self);
  if (is_candidate_ && !was_paused && !is_new_cluster) return;
  is_in_sync_ = false;
  poll_.reset();
}

void MasterElection::adopt(const MasterChoice& choice) {
  choice_ = choice;
  poll_.reset();
}

MasterElection::Recipients MasterElection::run_poll(bool repeats) {
  // The better candidate may have failed before it could win.
  const bool begins = !poll_ || (repeats && is_in_sync_ && poll_->has_better_candidate);
  if (begins) {
    poll_ = Poll{.deadline = facts_.now + poll_timeout(*facts_.map)};
    ++poll_number_;
  }
  Recipients silent = peers();
  std::erase_if(silent, [this](dht::NodeId peer) { return !is_eligible(peer) || poll_->answered.contains(peer); });
  // A node that knows nothing and reaches nobody would replace a healthy master.
  const bool is_informed = choice_.term != 0 || !poll_->answered.empty();
  if (!silent.empty() && (facts_.now < poll_->deadline || !is_informed))
    return begins || repeats ? silent : Recipients();
  is_in_sync_ = true;
  if (choice_.is_vacant() && !poll_->has_better_candidate)
    adopt({std::max(facts_.map->revision, choice_.revision), choice_.term + 1, facts_.self});
  return {};
}

/// One peer after the other, so that the traffic of a node does not grow with the cluster.
MasterElection::Recipients MasterElection::regular_recipients() {
  const Recipients all = peers();
  if (all.empty()) return {};
  const auto next = all.upper_bound(last_recipient_ == dht::NodeId() ? facts_.self : last_recipient_);
  last_recipient_ = next == all.end() ? *all.begin() : *next;
  return {last_recipient_};
}

void MasterElection::hear(const SentinelGossip& gossip, std::uint64_t poll) {
  if (gossip.cluster != cluster_) return;
  if (poll_ && gossip.is_candidate && gossip.sender < facts_.self) poll_->has_better_candidate = true;
  if (poll_ && poll == poll_number_) {
    poll_->answered.insert(gossip.sender);
    if (gossip.is_in_sync) is_in_sync_ = true;
  }
  if (gossip.choice > choice_) adopt(gossip.choice);
}

SentinelGossip MasterElection::gossip() const { return {cluster_, facts_.self, choice_, is_candidate_, is_in_sync_}; }

MasterElection::Recipients MasterElection::peers() const {
  Recipients all;
  for (const dht::NodeRecord& node : facts_.map->nodes) {
    if (node.id != facts_.self && node.state != dht::NodeState::down && sentinel_address_of(node)) all.insert(node.id);
  }
  return all;
}

bool MasterElection::is_eligible(dht::NodeId member) const {
  const dht::NodeRecord* const node = facts_.map->find(member);
  return node != nullptr && node->state == dht::NodeState::active && sentinel_address_of(*node);
}

}  // namespace dhtd::redis
