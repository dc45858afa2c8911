// ClusterSearch: looks for the cluster of a node that has none. A node with a `join` list is a *seeker* until then, and
// refuses its clients. A node without a list *waits* if its member file or a greeting (restart_greeter.h) names a
// former cluster. Neither begins an empty table without the proof that no table exists (table_search.h).
//
// Each second the seeker asks the addresses behind the names of the list. It joins a cluster in which a majority of the
// voters runs. If there is no cluster, the seekers create one together: they agree on its first map
// (bootstrap.h). If there is only a cluster without such a majority, the seekers wait for it and create no
// other, because its members have data. If the list is long, a node asks only a sample of the addresses. If the sample
// shows no cluster that this node can use, the node asks all addresses. A member that is not a voter does so only
// during a merge. For a seeker, a node that has left its cluster counts as silent.
//
// Internally, such a node is alone in a cluster that nobody uses. So it joins another cluster like any other node.
//
// A node that has a cluster keeps asking the addresses behind its list, every ten seconds, and passes the answers to
// its ClusterWatch. It greets an address without a member each second, so that a new process there joins this cluster
// and founds no other. The greetings end when no name of the list has that address any more.
//
// cluster_search_status.cc tells people what the node waits for.
//
// Thread rule: the membership's strand; `add_to` and `cluster_watch` from any thread.
#pragma once

#include <chrono>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include <dht/membership.h>

#include "membership/bootstrap/bootstrap.h"
#include "membership/bootstrap/cluster_watch.h"
#include "membership/bootstrap/found_peers.h"
#include "membership/bootstrap/table_search.h"
#include "membership/drivers/membership_parts.h"

namespace dht::cluster {

/// How often the log repeats what a seeker waits for, and how often a join is repeated after a final refusal.
inline constexpr Duration kSearchLogInterval = std::chrono::seconds(30);

class ClusterSearch {
 public:
  /// Lets this node join the cluster of the node at address `peer`, unless that cluster no longer has `table`.
  using Join = Function<void(const Address& peer, ClusterId table, StatusHandler done)>;

  /// The search changes nothing while this node joins, leaves, steps aside or recovers.
  ClusterSearch(MembershipParts parts, Join join);

  /// Begins to look for this node's cluster. Does nothing unless the node is a seeker, or waits.
  void start();
  /// Begins to look for other clusters, or continues after `stop`. Does nothing if the `join` list is empty.
  void watch();
  /// Ends the search. From now on it begins no join and no founding.
  void stop();
  bool is_seeking() const { return parts_.lifecycle.is_in(MemberState::bootstrapping); }
  bool is_waiting() const { return member_.options().join.empty() && awaits_former(); }
  bool has_cluster() const { return !is_seeking() && !is_waiting(); }
  /// False for a node that has lost the contents of its data directory, or cannot read its member file.
  bool may_bootstrap() const;
  /// Makes a waiting or refusing node serve its own table, whatever other cluster it has been waiting for.
  void serve_alone(Function<void()> then);
  /// Completes the answer to a `hello` of a node without a cluster.
  void add_to(wire::Answer& greeting) const;
  /// Takes a `hello` with a `missed_name`.
  void on_missed(const wire::Call& call);
  /// Takes a `hello` with a `seeds_digest`.
  void on_member_calls(const wire::Call& call);
  /// Call this when a connection to `peer` has ended, because its process may be gone before the map says so.
  void on_broken(const Peer& peer);
  /// Sets `view.search`, `view.other_cluster` and `view.outage`.
  void add_to(MembershipView& view) const;
  /// Shows `state` and `details` in the view. Logs them when `state` changes, and every 30 s.
  void publish(const std::string& state, const std::string& details, LogLevel level = LogLevel::info);
  const FoundPeers& peers() const noexcept { return peers_; }
  /// Zero if this node has no seeds, or if a user has chosen its cluster. No cluster then stops for having its seeds.
  std::uint64_t seeds_digest() const {
    return member_.options().join.empty() || member_.store().tolerated() ? 0 : peers_.digest();
  }
  const ClusterWatch& cluster_watch() const noexcept { return watch_; }
  ClusterWatch& cluster_watch() noexcept { return watch_; }
  Bootstrap& bootstrap() noexcept { return bootstrap_; }

 private:
  /// The cluster of which an earlier process at this address was a member.
  struct Former {
    ClusterId awaited_in{};  ///< this node's own cluster, with which the wait ends
    wire::Referral referral{};
    FileClaim claim = FileClaim::in_memory;
    NodeId missed{};  ///< that process, if a greeting has named it
  };

  bool awaits_former() const { return former_ && former_->awaited_in == member_.map()->cluster; }
  void look();
  std::vector<SearchedAddress> seeds_to_prove() const;
  void ask_for_table();
  void on_table_news();
  void learn_address(const NodeRecord& node);
  bool has_proof() const;
  /// Drops all answers if they came while this node was in another cluster. Returns true if so.
  bool forget_former_cluster();
  void resolve(const Address& name);
  wire::Call make_hello(bool is_to_seed) const;
  bool may_greet_vacant_seeds() const;
  void greet_vacant_seeds();
  void greet_vacant(const Address& address);
  bool needs_all_answers() const;
  void greet_sample(const std::vector<Address>& addresses);
  void on_greeted(const Greeting& greeting);
  /// Says hello to the found seeker again, at the address that the seeker advertises.
  void greet_where_advertised(const Address& found_at, const FoundPeer& seeker);
  /// Decides from all answers whether to join, enter or found a cluster.
  void consider(bool are_answers_fresh = true);
  void consider_former();
  void end_wait(Function<void()> then);
  void join(const FoundMember& host);

  void set_view(const std::string& summary);
  void tell_wait();
  /// Makes a waiting node refuse or hold its requests, with the reason.
  void tell_former();
  /// Logs that a waiting node has its proof.
  void tell_own_table() const;
  std::string describe_gaps() const;
  std::string why_never_bootstrap() const;

  MembershipParts parts_;
  LocalMember& member_;
  Join join_;
  Survey survey_{member_};
  Survey vacant_seeds_{member_};  ///< their answers decide nothing
  FoundPeers peers_;
  std::optional<Former> former_;
  TableSearch table_search_;
  ClusterWatch watch_;
  Bootstrap bootstrap_;
  bool is_stopped_ = false;
  bool is_joining_ = false;
  bool is_looking_ = false;
  bool greets_all_ = false;     ///< greet all addresses, not only a sample
  ClusterId looked_in_;         ///< this node's cluster at the last call of `look`
  Instant next_join_{};         ///< the earliest time for another join, after a refused one
  Instant next_member_look_{};  ///< when a member with a lease asks the addresses again

  Address last_caller_;
  std::string refused_join_;  ///< why the last join of a waiting node has failed
  Instant logged_at_{};
  std::string logged_;
  mutable std::mutex mutex_;
  std::optional<SearchView> view_;
};

}  // namespace dht::cluster
