// Decides from the answers of other nodes whether a data directory may be used. directory_check.h has the reasons.
//
// Thread rule: plain functions without I/O, which change only `evidence`.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>

#include "membership/member/survey.h"

namespace dht::cluster {

enum class DirectoryVerdict {
  undecided,
  no_majority,  ///< undecided, because too few voters answer
  current,      ///< no member remembers more claims than the directory has
  recovered,    ///< like `current`, but a forced recovery has given the cluster a new id
  outdated,     ///< a member remembers claims that the directory does not have
  superseded,   ///< another process runs with a copy of the directory
  ahead,        ///< the cluster was restored to an earlier state than the directory knows
};

/// What the checking node knows about itself at one moment.
struct OwnDirectory {
  NodeId self{};
  std::uint64_t boot = 0;
  ClusterMapPtr map{};
  ClusterMapPtr accepted{};  ///< as a voter; or null
  Duration elapsed{};        ///< since the check began
};

/// What the directory says about the counts of claims in an answer.
struct StoredClaims {
  bool lacks_own = false;     ///< it lacks claims of this node that the answer remembers
  std::uint64_t of_peer = 0;  ///< how many claims of the answering node it remembers
};

struct DirectoryEvidence {
  ClusterMapPtr newest{};       ///< the cluster's newest map, perhaps under a new id or without this node
  std::set<NodeId> compared{};  ///< this node, and the members that have told how many of its claims they remember
  /// When a member last said that it holds a lease under this node's cluster id. This proves that a majority runs.
  std::optional<Duration> majority_seen{};
  /// How many claims of this node the leader remembered half a lease after the start.
  std::optional<std::uint64_t> baseline{};
  bool is_outdated = false;
  std::set<NodeId> restored{};                ///< serving members that lack claims which this node remembers
  bool is_map_known = false;                  ///< another member has all its claims, and has had this node's map
  std::map<NodeId, Duration> behind_since{};  ///< serving members whose map is older than this node's
  std::optional<Address> other_process{};
  std::optional<Address> former_cluster{};  ///< where a node serves under an id from before a forced recovery
  std::optional<Address> other_cluster{};
};

/// Adds an answer to `evidence`. Returns true if it comes from another node of this cluster.
bool add_evidence(DirectoryEvidence& evidence, const OwnDirectory& own, const Greeting& greeting, StoredClaims stored);

/// Call this after `add_evidence`. True if the answering member serves in a chain of maps that lacks this node's map.
/// The maps alone often cannot show that, because each process knows only those since its start.
bool shows_fork(const DirectoryEvidence& evidence, const OwnDirectory& own, const wire::Answer& answer);

bool has_compared_majority(const DirectoryEvidence& evidence, const OwnDirectory& own);

/// `has_tried_all`: a call to each address has ended. Resets `evidence.newest` if it comes from a mistaken recovery.
DirectoryVerdict judge_directory(DirectoryEvidence& evidence, const OwnDirectory& own, bool has_tried_all);

}  // namespace dht::cluster
