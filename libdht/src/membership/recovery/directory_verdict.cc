#include "membership/recovery/directory_verdict.h"

#include "agreement/quorum.h"
#include "lease/rules.h"

namespace dht::cluster {
namespace {

/// The last claims of this node's former process may take up to `lease / kSettling` to reach the leader.
constexpr int kSettling = 2;

/// True if the answering member serves with a directory that lacks claims which this node remembers.
bool is_restored(const wire::Answer& answer, const ClusterMap& own, std::uint64_t remembered) {
  if (!answer.map || answer.map->cluster != own.cluster || !answer.hello.holds_lease) return false;
  return answer.hello.claims < remembered || (answer.sender && answer.sender->gap.contains(remembered));
}

bool serves_behind(const wire::Answer& answer, const ClusterMap& own) {
  return answer.map && answer.hello.holds_lease && is_newer(own, *answer.map);
}

/// With a minimum of copies, the cluster makes up for one bad disk, provided that it has forgotten no map.
bool has_one_bad_disk(const DirectoryEvidence& evidence, const OwnDirectory& own) {
  return evidence.restored.size() == 1 && own.map->copies.minimum > 1;
}

void compare_claims(DirectoryEvidence& evidence, const OwnDirectory& own, const wire::Answer& answer, bool lacks_own) {
  const ClusterMap& map = *answer.map;
  if (map.former.size() > evidence.newest->former.size() || is_newer(map, *evidence.newest))
    evidence.newest = answer.map;
  if (answer.hello.holds_lease && map.cluster == own.map->cluster) evidence.majority_seen = own.elapsed;
  evidence.compared.insert(answer.hello.who);
  if (lacks_own) evidence.is_outdated = true;
  const bool is_leader = map.leader == answer.hello.who && answer.hello.holds_lease;
  if (!is_leader || own.elapsed < lease::length_of(own.map->settings) / kSettling) return;
  if (!evidence.baseline) evidence.baseline = answer.remembered;
  if (answer.remembered <= *evidence.baseline || !lacks_own) return;
  const NodeRecord* self = map.find(own.self);
  evidence.other_process = self != nullptr ? self->address : Address{};
}

}  // namespace

bool add_evidence(DirectoryEvidence& evidence, const OwnDirectory& own, const Greeting& greeting, StoredClaims stored) {
  const wire::Answer& answer = greeting.answer;
  // The PeerFilter also rejects the answers that show this process to be superseded.
  const bool counts = answer.map && (!greeting.error || (!answer.is_forked && stored.lacks_own));
  const bool is_behind = serves_behind(answer, *own.map);
  if (is_behind) evidence.behind_since.try_emplace(answer.hello.who, own.elapsed);
  if (answer.hello.who == own.self) {
    if (answer.hello.boot != own.boot) evidence.other_process = greeting.address;
  } else if (is_restored(answer, *own.map, stored.of_peer)) {
    evidence.restored.insert(answer.hello.who);
  } else if (is_behind) {
    evidence.compared.erase(answer.hello.who);
  } else if (counts && answer.map->is_or_was(own.map->cluster)) {
    compare_claims(evidence, own, answer, stored.lacks_own);
    const bool has_all_claims = stored.of_peer != 0 && answer.hello.claims >= stored.of_peer;
    if (answer.hello.knows_map && has_all_claims && !evidence.restored.contains(answer.hello.who))
      evidence.is_map_known = true;
    return true;
  } else if (counts && answer.hello.holds_lease) {
    (own.map->is_or_was(answer.map->cluster) ? evidence.former_cluster : evidence.other_cluster) = greeting.address;
  }
  return false;
}

bool shows_fork(const DirectoryEvidence& evidence, const OwnDirectory& own, const wire::Answer& answer) {
  if (!answer.map || answer.map->cluster != own.map->cluster || !answer.hello.holds_lease ||
      answer.hello.who == own.self)
    return false;
  const Duration lease = lease::length_of(own.map->settings);
  // A renewed lease comes with the newest map.
  if (serves_behind(answer, *own.map) && own.elapsed - evidence.behind_since.at(answer.hello.who) > lease) return true;
  return has_one_bad_disk(evidence, own) && !evidence.is_map_known && !answer.hello.knows_map && own.elapsed > lease;
}

bool has_compared_majority(const DirectoryEvidence& evidence, const OwnDirectory& own) {
  if (agreement::is_quorum(*evidence.newest, evidence.compared)) return true;
  // The accepted map may be chosen without this node's knowledge, so a majority of its voters is enough, too.
  return own.accepted && is_newer(*own.accepted, *evidence.newest) &&
         agreement::is_quorum(*own.accepted, evidence.compared);
}

DirectoryVerdict judge_directory(DirectoryEvidence& evidence, const OwnDirectory& own, bool has_tried_all) {
  if (evidence.other_process) return DirectoryVerdict::superseded;
  const Duration lease = lease::length_of(own.map->settings);
  if (!evidence.restored.empty() && !has_one_bad_disk(evidence, own)) return DirectoryVerdict::ahead;
  // This process must not end, because only its refusals tell the others of its history.
  if (!evidence.restored.empty() && !evidence.is_map_known) return DirectoryVerdict::no_majority;
  // If the directory seems old, wait half a lease more. If another process of this node runs, it requests its lease
  // twice in that time, and the number that the leader remembers grows.
  const bool has_waited = own.elapsed >= lease + (evidence.is_outdated ? lease / kSettling : Duration{});
  const NodeRecord* self = evidence.newest->find(own.self);
  // True if no former process of this node can hold a lease.
  const bool is_free = self == nullptr || self->state == NodeState::down || evidence.newest->nodes.size() == 1;
  if (!has_waited && (evidence.is_outdated || !is_free || !has_tried_all)) return DirectoryVerdict::undecided;
  // If a majority still runs under the old cluster id, keep this id: the forced recovery was a mistake.
  const bool has_majority = evidence.majority_seen && own.elapsed - *evidence.majority_seen < lease;
  if (evidence.newest->cluster != own.map->cluster && has_majority) evidence.newest = own.map;
  const bool was_recovered = evidence.newest->cluster != own.map->cluster;
  if (!was_recovered && !has_compared_majority(evidence, own)) return DirectoryVerdict::no_majority;
  if (evidence.is_outdated) return DirectoryVerdict::outdated;
  return was_recovered ? DirectoryVerdict::recovered : DirectoryVerdict::current;
}

}  // namespace dht::cluster
