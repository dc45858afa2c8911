#include "lease/lease_table.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "lease/rules.h"

namespace dht::lease {

LeaseTable::LeaseTable(NodeId self, Duration lease, const ClusterMap& map, Instant now, Duration wait)
    : self_(self), lease_(lease), last_event_(now), earliest_death_(now + wait) {
  adopt(map, now);
  for (auto& [node, entry] : entries_) {
    if (entry.state == NodeState::active || entry.state == NodeState::leaving)
      entry.alive_until = entry.granted_until = now + wait;
  }
}

bool LeaseTable::note_heard(NodeId node, Instant now) { return prove_alive(entries_[node], now); }

bool LeaseTable::note_acknowledged(NodeId node, Instant now) {
  Entry& entry = entries_[node];
  const bool counts = entry.state == NodeState::joining || (entry.state != NodeState::down && !entry.has_proved_itself);
  return counts && prove_alive(entry, now);
}

bool LeaseTable::on_ask(NodeId node, const wire::LeaseRequest& ask, Instant now) {
  Entry& entry = entries_[node];
  if (std::exchange(entry.boot, ask.boot) != ask.boot) entry.first_answered = entry.last_echo = 0;
  if (ask.boot != entry.released_boot) entry.released_until = {Duration::min()};
  if (entry.first_answered == 0) entry.first_answered = ask.number;
  // An echo of another leader's grant, or a repeated echo, does not prove that the node hears this leader now.
  if (ask.echo < entry.first_answered || ask.echo <= entry.last_echo) return false;
  entry.last_echo = ask.echo;
  return prove_alive(entry, now);
}

wire::LeaseGrant LeaseTable::grant(NodeId node, const wire::LeaseRequest& ask, Instant now, Instant leader_until) {
  Entry& entry = entries_[node];
  const bool holds_partitions = entry.state == NodeState::active || entry.state == NodeState::leaving;
  if (!holds_partitions || !is_heard(node, now) || fenced_.contains(node)) return nothing(ask);
  // Two processes with copies of one directory must not hold leases of this leader at the same time.
  if (entry.granted_boot != 0 && entry.granted_boot != ask.boot && now <= entry.granted_until) return nothing(ask);
  const auto length = std::chrono::floor<std::chrono::milliseconds>(grantable(now, leader_until, lease_));
  if (length.count() <= 0) return nothing(ask);
  entry.granted_until = std::max(entry.granted_until, now + length);
  entry.granted_boot = ask.boot;
  return {.number = ask.number, .length_ms = static_cast<std::uint32_t>(length.count())};
}

void LeaseTable::release(NodeId node, std::uint64_t boot, Instant now) {
  Entry& entry = entries_[node];
  entry.released_boot = boot != 0 ? boot : entry.boot;
  entry.released_until = now + lease_;
  entry.alive_until = entry.granted_until = {Duration::min()};
  entry.has_proved_itself = false;
}

void LeaseTable::fence(std::set<NodeId> nodes) {
  if (nodes == fenced_) return;
  fenced_ = std::move(nodes);
  earliest_death_ = {Duration::min()};  // `advance_to` computes it again
}

bool LeaseTable::advance_to(Instant now) {
  const Duration gap = now - last_event_;
  last_event_ = now;
  if (gap > lease_ / 2) {
    for (auto& [node, entry] : entries_) {
      if (entry.alive_until.since_start != Duration::min()) entry.alive_until = entry.alive_until + gap;
    }
  }
  if (now <= earliest_death_) return false;
  earliest_death_ = now + joining_patience(lease_);
  for (const auto& [node, entry] : entries_) {
    if (node != self_ && is_alive(node, now)) earliest_death_ = std::min(earliest_death_, end_of(node, entry));
  }
  return true;
}

void LeaseTable::adopt(const ClusterMap& map, Instant now) {
  std::erase_if(entries_,
                [&](const auto& item) { return map.find(item.first) == nullptr && !is_alive(item.first, now); });
  for (const NodeRecord& node : map.nodes) {
    const auto [place, is_new] = entries_.try_emplace(node.id);
    Entry& entry = place->second;
    const bool was_called_down = node.state == NodeState::down && entry.state != NodeState::down;
    const bool was_joining = entry.state == NodeState::joining && node.state != NodeState::joining;
    entry.state = node.state;
    if (was_called_down && fenced_.contains(node.id)) {
      entry.has_proved_itself = false;  // it is down because it is fenced, and is still heard
    } else if (was_called_down) {
      // Earlier proofs no longer count: the node must prove again that it is alive.
      entry.alive_until = entry.granted_until = {Duration::min()};
      entry.has_proved_itself = false;
    } else if (is_new) {
      prolong(entry, now);
    } else if (was_joining) {
      entry.alive_until = std::min(entry.alive_until, now + lease_);
      earliest_death_ = std::min(earliest_death_, end_of(node.id, entry));
    }
  }
}

bool LeaseTable::has_proved_itself(NodeId node) const { return entry_of(node).has_proved_itself; }

bool LeaseTable::is_alive(NodeId node, Instant now) const {
  return node == self_ || now <= end_of(node, entry_of(node));
}

bool LeaseTable::is_heard(NodeId node, Instant now) const { return node == self_ || now <= entry_of(node).alive_until; }

const LeaseTable::Entry& LeaseTable::entry_of(NodeId node) const {
  static constexpr Entry kUnknown{};
  const auto found = entries_.find(node);
  return found != entries_.end() ? found->second : kUnknown;
}

Instant LeaseTable::end_of(NodeId node, const Entry& entry) const {
  return fenced_.contains(node) ? entry.granted_until : std::max(entry.alive_until, entry.granted_until);
}

Duration LeaseTable::patience_with(const Entry& entry) const {
  return entry.state == NodeState::joining ? joining_patience(lease_) : lease_;
}

/// Notes a proof that the node is alive. Returns true if the leader did not know this yet.
bool LeaseTable::prove_alive(Entry& entry, Instant now) {
  if (now < entry.released_until) return false;
  entry.heard_at = now;
  const bool is_first = !std::exchange(entry.has_proved_itself, true);
  return prolong(entry, now) || is_first;
}

/// Counts the node as alive for a while. Returns true if the node did not count as alive before.
bool LeaseTable::prolong(Entry& entry, Instant now) {
  const bool was_alive = now <= std::max(entry.alive_until, entry.granted_until);
  entry.alive_until = std::max(entry.alive_until, now + patience_with(entry));
  earliest_death_ = std::min(earliest_death_, entry.alive_until);
  return !was_alive;
}

}  // namespace dht::lease
