// ServerPool: a client's servers and routes. It opens connections when requests need them, checks that each server
// belongs to the client's cluster, and chooses the server for a key.
//
// Routes are only a hint, because any member forwards a request to the primary. So while the primary's link is not
// ready, another link serves.
//
// A connection is opened only when a request needs it, because one from each client to each member could exceed the
// servers' limits. It gets requests only after its greeting is answered, so a failed attempt to connect never leaves
// the outcome of a write unknown.
//
// Thread rule: none of its own. It reads no clock, and does I/O only through the transport.
#pragma once

#include <cstdint>
#include <map>
#include <random>
#include <string_view>
#include <system_error>
#include <utility>
#include <vector>

#include <dht/client.h>

#include "client/link.h"
#include "wire/client.h"

namespace dht::client {

class ServerPool {
 public:
  /// The arguments must outlive the pool. Throws std::invalid_argument if `options.servers` is no list of addresses.
  ServerPool(const ClientOptions& options, Transport& transport, const Partitioner& partitioner, std::uint64_t seed);

  /// Returns a ready link, or null. Opens a better link for later requests. An empty key fits any link.
  Link* choose(std::string_view key, Instant now);
  /// Returns null for an unknown address.
  Link* find(const Address& address);
  /// Returns an error if the frame is certainly not applied. The link may then have ceased to be ready.
  std::error_code send(Link& link, wire::MessageType type, std::string_view payload, Instant now);
  /// Call this when a request is no longer in flight on `link`.
  void release(Link& link);

  void on_routes(Link& link, std::string_view payload, Instant now);
  /// Asks for the routes, unless the link has been asked within `pause`.
  void probe(Link& link, Duration pause, Instant now);
  /// Asks another server than `suspect` for the routes.
  void get_second_opinion(const Link& suspect, Duration pause, Instant now);
  /// Notes which servers have sent something, and gives up greetings that take too long. Call this several times a
  /// second while requests wait.
  void check(Instant now);
  /// How long the server has left a probe unanswered without sending anything else.
  static Duration silence_of(const Link& link, Instant now);
  /// The link gets no further requests, and is closed once none is in flight.
  void drain(Link& link, Status cause, Instant now);

  ClusterId cluster() const noexcept { return cluster_; }
  Revision revision() const noexcept { return revision_; }
  /// The primary term of the key's partition by the present routes. Zero if an attempt would be of no use.
  Epoch term_of(std::string_view key) const noexcept { return has_terms_ ? routes_.terms[partition_of(key)] : 0; }
  /// The earliest time at which `choose` can open a further link.
  Instant next_attempt(Instant now) const;
  /// True if the node of this link serves by the present routes.
  bool is_member(const Link& link) const;
  bool has_ready_link() const noexcept { return !ready_.empty(); }
  /// Why no link is ready.
  Status failure() const;
  /// True if every server has refused the client several times, so that it is useless to wait.
  bool is_refused_everywhere() const;
  /// True once after the pool has moved to another cluster.
  bool take_cluster_change() noexcept { return std::exchange(has_new_cluster_, false); }

 private:
  PartitionId partition_of(std::string_view key) const noexcept;
  void open(Link& link, Instant now);
  void open_next(Instant now);
  void ask_for_routes(Link& link, Instant now);
  void close(Link& link);
  Status judge(const wire::RoutesReply& reply) const;
  void adopt(wire::Routes routes, Instant now);
  void index_links();
  void consider_new_cluster();

  const ClientOptions& options_;
  Transport& transport_;
  const Partitioner& partitioner_;
  std::minstd_rand random_;

  std::map<Address, Link> links_;  ///< the seeds, the members, and links that are still open
  Instant opened_at_{Duration::min()};
  std::uint64_t probes_ = 0;

  ClusterId cluster_{};         ///< see ClusterMap::table; zero before the first contact
  ClusterId former_cluster_{};  ///< the cluster that the client has given up, until it has the next one
  bool has_new_cluster_ = false;
  Revision revision_ = 0;
  wire::Routes routes_;
  bool has_terms_ = false;

  // Made from the members above by `index_links`.
  std::vector<Link*> ready_;      ///< links to members come first
  std::vector<Link*> by_member_;  ///< in the order of `routes_.members`; a ready link if there is one; may be null
};

}  // namespace dht::client
