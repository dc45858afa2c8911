// The part of ClusterSearch that tells people what a node without a cluster waits for.

#include <chrono>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "membership/bootstrap/cluster_search.h"

namespace dht::cluster {
namespace {

constexpr const char* kWasDamaged =
    "Waiting for its cluster. This node does not bootstrap one, because it has replaced a damaged data directory.";
constexpr const char* kForceAdvice =
    "run 'dht recover --force' at one waiting node, which makes it a cluster of its own, and let the others join it.";

std::string list_faults(const std::vector<SearchedAddress>& addresses) {
  constexpr std::size_t kMostListed = 16;
  std::string list;
  std::size_t count = 0;
  for (const SearchedAddress& searched : addresses) {
    if (searched.fault.empty()) continue;
    ++count;
    if (count <= kMostListed)
      list += fmt::format("{}{} ({})", list.empty() ? "" : ", ", to_string(searched.address), searched.fault);
  }
  return count > kMostListed ? fmt::format("{}, and {} more", list, count - kMostListed) : list;
}

const char* why_not_serving(const FoundPeer& peer) {
  return peer.is_refusing ? "refuses requests for the sake of another cluster" : "has no majority of its voters";
}

const char* cure_for(const FoundPeer& peer) {
  if (peer.is_refusing) return " The status there says what to do.";
  return " Start the missing members. If they are lost for good, recover the cluster there ('dht recover', or POST "
         "/dht/recover?force=true).";
}

}  // namespace

void ClusterSearch::set_view(const std::string& summary) {
  std::optional<SearchView> view;
  if (is_seeking()) {
    view = peers_.view();
    view->summary = summary;
  }
  std::lock_guard lock(mutex_);
  view_ = std::move(view);
}

void ClusterSearch::publish(const std::string& state, const std::string& details, LogLevel level) {
  set_view(state + details);
  if (state.empty()) return;
  const Instant now = member_.scheduler().now();
  if (logged_ == state && now - logged_at_ < kSearchLogInterval) return;
  member_.log(level, state + details);
  logged_ = state;
  logged_at_ = now;
}

std::string ClusterSearch::describe_gaps() const {
  const bool is_from_file = awaits_former() && member_.remembered().claim() != FileClaim::none;
  return fmt::format(
      "{} It cannot tell whether a cluster exists at {}. Start these nodes, or repair the network. If they are gone "
      "for good, {}",
      is_from_file ? fmt::format(" This node has been a member, as {} says.", member_.options().member_file->path())
                   : "",
      list_faults(table_search_.gaps()), kForceAdvice);
}

void ClusterSearch::tell_former() {
  const std::optional<TableSearch::Member>& found = table_search_.member();
  if (found && former_->claim == FileClaim::stranger) {
    return member_.set_misplaced(fmt::format(
        "This node refuses requests, because its name and address belong to a member with a data directory, whose "
        "cluster answers at {0}. Start it with that --data-dir, or on another port. To take that member's place "
        "without a disk, run 'dht join {0}'. To serve beside that cluster, run 'dht recover --force' here.",
        to_string(found->address)));
  }
  if (found && !found->peer.holds_lease) {
    // An election may be all that is missing, so requests wait as they do at a member without a lease.
    return member_.set_misplaced(
        fmt::format("This node was restarted without its entries, and waits for its cluster at {}, which {}.{} To give "
                    "that cluster up, {}",
                    to_string(found->address), why_not_serving(found->peer), cure_for(found->peer), kForceAdvice),
        /*holds_requests=*/!found->peer.is_refusing);
  }
  if (!refused_join_.empty()) {
    const bool retries_soon = next_join_ <= member_.scheduler().now() + kSearchInterval;
    return member_.set_misplaced(
        fmt::format("This node was restarted without its entries, and serves when it has joined its cluster, which has "
                    "not worked yet: {}{} To give that cluster up, {}",
                    refused_join_, refused_join_.ends_with('.') ? "" : ".", kForceAdvice),
        /*holds_requests=*/retries_soon);
  }
  if (found || !table_search_.has_result())
    return member_.set_misplaced("This node has been a member, and looks for its cluster.", /*holds_requests=*/true);
  if (!may_bootstrap()) return member_.set_misplaced(why_never_bootstrap());
  member_.set_misplaced("Waiting for its cluster." + describe_gaps());
}

void ClusterSearch::tell_own_table() const {
  const FileClaim claim = member_.remembered().claim();
  if (claim != FileClaim::other_directory && claim != FileClaim::stranger)
    return member_.log(LogLevel::info, "no member of the former cluster runs, so this node serves a table of its own");
  member_.log(
      LogLevel::warning,
      fmt::format("this node serves a table of its own. As {} says, the last member at this address had another "
                  "--data-dir, and no member of its cluster runs. If this node should be that member, correct "
                  "the option",
                  member_.options().member_file->path()));
}

std::string ClusterSearch::why_never_bootstrap() const {
  if (awaits_former() && former_->claim == FileClaim::unreadable) {
    return fmt::format(
        "Waiting for its cluster. This node may have been a member, but {} is damaged or cannot be read. Let the node "
        "join its cluster ('dht join'). If there is none, delete that file, and restart the node.",
        member_.options().member_file->path());
  }
  if (!awaits_former() || former_->claim != FileClaim::same_directory) return kWasDamaged;
  return fmt::format(
      "Waiting for its cluster. This node has been a member, as {} says, but its data directory is empty. Mount the "
      "data disk, and restart the node. To start over, delete that file, and restart the node. If all disks are lost "
      "for good, {} See \"Recover from a total loss\" in recovery.md.",
      member_.options().member_file->path(), kForceAdvice);
}

void ClusterSearch::tell_wait() {
  std::vector<FoundMember> members = peers_.members();
  if (const auto& former = table_search_.member()) members.emplace_back(former->address, &former->peer);
  for (const auto& [address, peer] : members) {
    const NodeRecord* node = peer->map->find(peer->node);
    return publish(fmt::format("This node waits for cluster {} at {}, which {}.", to_string(peer->map->cluster),
                               node == nullptr ? to_string(address) : node->name, why_not_serving(*peer)),
                   cure_for(*peer));
  }
  const SearchView found = peers_.view();
  std::string silent = list_faults(found.addresses);
  if (!silent.empty()) silent = " Unreachable: " + silent + ".";
  if (!may_bootstrap()) return publish(why_never_bootstrap(), silent, LogLevel::warning);
  if (bootstrap_.is_called()) {
    return publish("This node does not bootstrap a cluster, because a running cluster has its address as a seed.",
                   fmt::format(" To join that cluster, give this node the same seed addresses (--join), and make sure "
                               "that it reaches {}. Otherwise remove its address from the seeds of that cluster.",
                               to_string(last_caller_)));
  }
  if (!peers_.may_found()) {
    return publish(
        "Waiting for a cluster to join. This node does not bootstrap one, because it has only one seed address and no "
        "expected number of nodes (--expect).",
        silent);
  }
  const bool lacks_proof = found.found >= found.needed && !has_proof();
  if (lacks_proof && !bootstrap_.is_listening() && table_search_.has_result() && !table_search_.gaps().empty()) {
    std::string details = describe_gaps();
    if (member_.options().expect == 0 && !awaits_former())
      details +=
          fmt::format(" At a first start without them, give each running node --expect {} instead.", found.found);
    return publish("Waiting to bootstrap.", details);
  }
  if (!bootstrap_.last_refusal().empty()) {
    return publish(fmt::format("Cannot bootstrap a cluster: {}.", bootstrap_.last_refusal()), silent);
  }
  if (bootstrap_.is_listening() && found.found >= found.needed && silent.empty())
    return publish("Ready to bootstrap, but first listening for a running cluster.", {});
  if (found.found < found.needed) {
    return publish(fmt::format("Waiting to bootstrap: {} of {} required nodes reachable.", found.found, found.needed),
                   silent);
  }
  if (lacks_proof && !silent.empty())
    return publish("Waiting to bootstrap: looking for a cluster at the seeds.", silent);
  if (silent.empty() || !bootstrap_.waits_for_silent())
    return publish("Waiting to bootstrap: the reachable nodes have not yet agreed on a new cluster.", silent);
  publish(fmt::format("Ready to bootstrap, but waiting {} seconds for unreachable seed addresses.",
                      std::chrono::duration_cast<std::chrono::seconds>(kFoundersPatience).count()),
          silent);
}

}  // namespace dht::cluster
