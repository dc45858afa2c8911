// Confinement: keeps a copied data directory away from the cluster of its original.
//
// If a directory starts at a new address, and its seeds lead to no address of its stored map, these addresses are
// *fenced*: the node sends nothing there, except the probe for a twin. The fence is stored, because later maps still
// have the old addresses of members that were not started.
//
// Each map travels with the addresses in it that the sender has fenced, so a node that joins inherits the fence. An
// address is released if it is a seed, if a member calls from there, or if it comes in a map without a fence.
//
// Thread rule: the membership's strand.
#pragma once

#include <set>

#include <dht/cluster_map.h>
#include <dht/scheduler.h>

namespace dht::cluster {

class LocalMember;
class RestartRecord;

class Confinement {
 public:
  /// Sets the fence at once, before any name is resolved. `has_moved`: the last process had another address.
  Confinement(LocalMember& member, RestartRecord& record, bool has_moved);

  /// Stores the fence. Removes it again if the names of the seeds turn out to lead to the stored map.
  void start();
  bool is_fenced(const Address& address) const { return fenced_.contains(address); }
  void release(const Address& address);

  /// Adds the fenced addresses of `map`, which may be null, to `list`.
  void list_fenced(const ClusterMapPtr& map, std::set<Address>& list) const;
  /// Call this for each received map, before the node uses it. `map` may be null.
  void on_map(const ClusterMapPtr& map, const std::set<Address>& fenced_by_sender);
  /// Asks the leader for its fence while a live member is behind this node's.
  void on_tick();

 private:
  /// Some fenced addresses, and what their names resolve to.
  struct Group {
    std::set<Address> names{};
    std::set<Address> resolved{};
  };

  void resolve(const Address& name, std::set<Address>& results);
  void resolve_later(const Address& name, std::set<Address>& results);
  /// Returns true if it has changed the fence.
  bool release_what_seeds_lead_to();
  void apply();
  void apply_and_store();

  LocalMember& member_;
  RestartRecord& record_;
  std::set<Address>& fenced_;  ///< in the RestartRecord
  std::set<Address> seeds_;    ///< names and resolved addresses
  Group inherited_;            ///< from the last process
  Group added_;                ///< by this start
  bool is_changed_ = false;    ///< by the constructor
  Instant next_question_{Duration::min()};
};

}  // namespace dht::cluster
