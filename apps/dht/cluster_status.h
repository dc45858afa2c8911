// ClusterStatus: a node's answer to `GET /dht/status`, and functions that fetch it or wait for it to change.
//
// Thread rule: plain values and functions.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "http_client.h"
#include "invocation.h"

namespace dht_tool {

/// The fields of these three have the names and meanings of the JSON: see libdht/doc/openapi.json.
struct ScrubRow {
  std::uint64_t requested = 0;
  std::uint64_t completed = 0;
  bool running = false;
  std::uint64_t done_bytes = 0;
  std::uint64_t total_bytes = 0;
  std::uint64_t compared_partitions = 0;
};

struct CopyFaultRow {
  std::string kind;
  std::string stage;
  std::string member;
  std::string message;
};

struct MemberRow {
  std::string name;
  std::string id;
  std::string address;
  std::string zone;
  std::string state;
  std::string waits_for;
  bool lease = false;
  bool excluded = false;
  bool dispensable = false;
  std::uint64_t primary = 0;
  std::uint64_t backup = 0;
  std::uint64_t only_copy = 0;
  std::uint64_t needed_for_minimum = 0;
  std::uint64_t entries = 0;
  std::uint64_t bytes = 0;
  std::uint64_t memory_bytes = 0;
  std::uint64_t operations_per_s = 0;
  std::uint64_t uptime_ms = 0;
  std::optional<std::uint64_t> weight;
  std::optional<std::uint64_t> used_bytes;
  std::optional<std::uint64_t> free_bytes;
  std::optional<std::uint64_t> room_bytes;
  std::optional<ScrubRow> scrub;
};

class ClusterStatus {
 public:
  static ClusterStatus fetch(HttpClient& client) { return ClusterStatus(client.get_json("/dht/status")); }

  const Json& json() const noexcept { return json_; }
  /// The name of the node that has answered.
  std::string name() const { return json_.at("name"); }
  /// Sorted by name. Empty if the node has no cluster.
  const std::vector<MemberRow>& members() const noexcept { return members_; }
  /// Throws CommandError if no member has this name.
  const MemberRow& member(const std::string& name) const;
  /// The same, but also throws if two members that are not down have this name.
  const MemberRow& only_member(const std::string& name) const;
  /// The node that has answered. Throws CommandError if it is no member.
  const MemberRow& own_member() const;
  /// `which` is "total", "under_replicated", "unserved" or "moving".
  std::uint64_t partitions(const char* which) const { return json_.at("partitions").at(which); }
  std::uint64_t entries() const;
  std::uint64_t min_copies() const { return json_.value("min_copies", std::uint64_t{1}); }
  std::uint64_t wanted_min_copies() const { return json_.value("wanted_min_copies", min_copies()); }
  /// An automatic minimum falls to 1 when members leave.
  bool has_automatic_minimum() const { return json_.value("min_copies_automatic", false); }
  /// A sentence with the names and addresses.
  std::string describe_members() const;
  /// Such as "up to 3 copies, at least 2".
  std::string describe_copies() const;
  /// Such as "12.0 MiB/s, 3 min 5 s left". Empty without a rate.
  std::string describe_move() const;
  /// A sentence on when the leader raises the protocol version. Empty if no raise is to come.
  std::string describe_protocol_raise() const;
  /// False if the node has no contact with a majority of the voters. Then its view of the members may be old.
  bool has_majority() const;
  /// True if the node has left its cluster. The members and partitions are then not those of that cluster.
  bool has_left() const;
  /// The messages of the symptoms, the most important first.
  std::vector<std::string> symptoms() const { return messages_in("symptoms"); }
  /// The messages of the warnings of one kind, or of all.
  std::vector<std::string> warnings(std::string_view kind = {}) const { return messages_in("warnings", kind); }
  /// Those of one kind, or all.
  std::vector<CopyFaultRow> copy_faults(std::string_view kind = {}) const;
  std::vector<std::string> copy_fault_messages() const { return messages_in("copy_faults"); }
  bool is_damaged(const std::string& member) const;
  /// The cause and the cure if partitions lack a copy for which no member has room. Otherwise empty.
  std::string why_copies_wait() const;
  /// The server's ranking of what is wrong.
  const Json& health() const { return json_.at("health"); }
  /// Returns a sentence, or an empty text if all members with a copy or a vote are active, all copies exist, nothing
  /// moves, and there is no symptom, no suspect copy and no damaged member.
  std::string why_not_healthy(std::size_t least_members = 1) const;
  std::string why_not_healthy_besides_damage(std::size_t least_members) const;

 private:
  explicit ClusterStatus(Json json);
  std::vector<std::string> messages_in(const char* list, std::string_view kind = {}) const;
  std::string worst_fault() const;

  Json json_;
  std::vector<MemberRow> members_;
};

/// Prints to the standard error, because scripts read the standard output.
void print_warnings(const std::vector<std::string>& messages);

/// Returns the id of the node's cluster. A node that leaves its cluster goes on answering, but from another table. So a
/// command with many requests must compare this id.
std::string fetch_cluster_id(HttpClient& client);
CommandError cluster_changed_error(const ServerOptions& server);

/// Fetches the status until `obstacle` returns an empty text, and returns this status. Also waits while the node cannot
/// be reached. Tells the user what it waits for. Throws CommandError after --timeout.
/// Afterwards `client` uses the node that has sent the status.
ClusterStatus wait_for_status(HttpClient& client, const Invocation& call,
                              const std::function<std::string(const ClusterStatus&)>& obstacle);
/// Waits until all partitions are served, and the cluster has --members. Throws CommandError after --timeout.
ClusterStatus wait_until_served(HttpClient& client, Invocation call);

}  // namespace dht_tool
