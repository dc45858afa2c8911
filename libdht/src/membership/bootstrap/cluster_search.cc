#include "membership/bootstrap/cluster_search.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include <fmt/format.h>

#include <dht/error.h>

#include "base/sip_hash.h"
#include "map/node_roles.h"

namespace dht::cluster {
namespace {

using wire::CallKind;

constexpr Duration kLogInterval = std::chrono::seconds(30);
/// The time between two questions to one address, while this node is a member and holds a lease.
constexpr Duration kMemberInterval = std::chrono::seconds(10);
constexpr const char* kJustStarted = "This node has just started, and looks for its cluster.";
constexpr const char* kWasDamaged =
    "Waiting for its cluster. This node does not bootstrap one, because it has replaced a damaged data directory.";
constexpr const char* kWasMember =
    "Waiting for its cluster. This node has been a member (--member-file), but its data directory is empty. Mount the "
    "data disk, and restart the node. If all disks are lost for good, see \"Recover from a total loss\" in "
    "recovery.md.";

}  // namespace

ClusterSearch::ClusterSearch(MembershipParts parts, Join join)
    : parts_(parts),
      member_(parts.member),
      join_(std::move(join)),
      peers_(member_.make_call(CallKind::hello).node, member_.options().join, member_.options().expect),
      watch_(parts),
      bootstrap_(parts, peers_, [this] { publish({}, {}); }),
      looked_in_(member_.map()->cluster) {
  if (is_seeking()) view_ = SearchView{.summary = kJustStarted};
}

void ClusterSearch::add_to(MembershipView& view) const {
  watch_.add_to(view);
  std::lock_guard lock(mutex_);
  view.search = view_;
}

void ClusterSearch::start() {
  logged_at_ = member_.scheduler().now() - kLogInterval;
  bootstrap_.start();
  publish(kJustStarted, {});
  watch();
  member_.later(kListeningTime, [this] {
    if (is_seeking()) consider();
  });
}

void ClusterSearch::on_member_calls(const wire::Call& call) {
  if (is_stopped_ || member_.map()->find(call.node.id) != nullptr) return;
  bootstrap_.on_member_calls();
  last_caller_ = call.node.address;
  // A cluster with other seeds may only have a stale address in its list, so an operator decides.
  if (call.hello.seeds_digest == peers_.digest() && peers_.add_caller(call.node, member_.scheduler().now()))
    greet_sample({call.node.address});
}

void ClusterSearch::on_broken(const Peer& peer) {
  if (peer.is_guest() && peers_.has_member_at(peer.address, *member_.map())) next_member_look_ = {};
}

void ClusterSearch::watch() {
  is_stopped_ = false;
  if (!member_.options().join.empty() && !std::exchange(is_looking_, true)) look();
}

void ClusterSearch::stop() {
  is_stopped_ = true;
  forget_former_cluster();
}

bool ClusterSearch::forget_former_cluster() {
  if (std::exchange(looked_in_, member_.map()->cluster) == member_.map()->cluster) return false;
  peers_.forget_answers();
  watch_.reset();
  return true;
}

void ClusterSearch::look() {
  if (is_stopped_) {
    is_looking_ = false;
    return;
  }
  member_.later(kSearchInterval, [this] { look(); });
  const Instant now = member_.scheduler().now();
  const bool is_served = !is_seeking() && parts_.heartbeats.holds_lease();
  // DirectoryReplacement needs recent answers.
  const bool is_damaged = member_.replacement().is_allowed && !member_.options().storage->damage().empty();
  if (is_served && !watch_.suspects_split_brain() && !is_damaged && now < next_member_look_)
    return greet_vacant_seeds();
  if (!is_served && !is_seeking()) greet_vacant_seeds();
  peers_.forget_old_callers(member_.map()->cluster, now);
  next_member_look_ = is_served ? now + kMemberInterval : now;
  // Decide now, without waiting for silent addresses.
  if (!forget_former_cluster() && !peers_.addresses().empty()) consider();
  greets_all_ = is_served ? watch_.sees_others_move() : !peers_.addresses().empty() && needs_all_answers();
  for (const Address& name : peers_.names())
    resolve(name);
  const std::set<Address> addresses = peers_.addresses();
  greet_sample({addresses.begin(), addresses.end()});
}

/// For a node without a lease: true if the answers of a sample are not enough.
bool ClusterSearch::needs_all_answers() const {
  const ClusterMapPtr own = member_.map();
  // Voters greet all addresses, to find members that have moved. Another cluster does not help them.
  if (!is_seeking() && !own->is_voter(member_.id())) return false;
  return std::ranges::none_of(peers_.members(), [&](const auto& item) {
    return item.second->holds_lease && (is_seeking() || item.second->map->is_or_was(own->cluster));
  });
}

/// Greets each address that is in this node's sample of the `join` list. Different nodes have different samples. Greets
/// all `addresses` if the list is short, or if `greets_all_` is set.
void ClusterSearch::greet_sample(const std::vector<Address>& addresses) {
  const std::size_t listed = peers_.address_count();
  for (const Address& address : addresses) {
    const std::uint64_t hash = base::sip_hash(member_.id().value, address.port, address.host);
    if (!greets_all_ && listed > kSmallCluster && hash % listed >= kSmallCluster) {
      peers_.on_silence(address, "not in this node's sample of the list");
    } else if (!survey_.is_greeting(address)) {
      member_.identity().confinement.release(address);
      survey_.greet(
          address, kAnswerTime, [this](const Greeting& greeting) { on_greeted(greeting); },
          make_hello(peers_.is_seed(address)));
    }
  }
}

wire::Call ClusterSearch::make_hello(bool is_to_seed) const {
  wire::Call call = member_.make_call(CallKind::hello);
  if (is_to_seed && !is_seeking() && !member_.store().has_left()) call.hello.seeds_digest = peers_.digest();
  return call;
}

bool ClusterSearch::may_greet_vacant_seeds() const {
  const ClusterMapPtr map = member_.map();
  if (is_stopped_ || member_.store().has_left()) return false;
  if (map->nodes.size() > kSmallCluster && !map->is_voter(member_.id())) return false;
  return peers_.address_count() <= kSmallCluster;  // more seeds do not restart together
}

void ClusterSearch::greet_vacant_seeds() {
  if (!may_greet_vacant_seeds()) return;
  for (const Address& name : peers_.names_without_member(*member_.map())) {
    vacant_seeds_.resolve(name, [this](std::error_code, const std::vector<Address>& addresses) {
      for (const Address& address : addresses)
        greet_vacant(address);
    });
  }
}

void ClusterSearch::greet_vacant(const Address& address) {
  if (!may_greet_vacant_seeds()) return;
  if (vacant_seeds_.is_greeting(address) || peers_.has_member_at(address, *member_.map())) return;
  wire::Call call = make_hello(true);
  call.hello.wants_no_map = true;
  const auto on_answer = [this](const Greeting& greeting) {
    if (!greeting.error) {
      if (is_member(member_.map()->find(greeting.answer.hello.who))) next_member_look_ = {};
      return;
    }
    // TCP retransmits ever more rarely, so only a new attempt reaches a new process soon.
    if (greeting.error == Errc::outcome_unknown) member_.transport().disconnect({.address = greeting.address});
    if (member_.scheduler().now() - greeting.asked_at < kSearchInterval) return;
    if (peers_.is_seed(greeting.address)) return greet_vacant(greeting.address);
    // The address is either no seed any more, or newer than `peers_`. Only its name can tell.
    greet_vacant_seeds();
  };
  // The transport's attempt must end first, or it would take the next greeting with it.
  vacant_seeds_.greet(address, kAnswerTime + kSearchInterval, on_answer, std::move(call));
}

void ClusterSearch::resolve(const Address& name) {
  survey_.resolve(name, [this, name](std::error_code error, const std::vector<Address>& addresses) {
    if (is_stopped_) return;
    peers_.on_resolved(name, addresses, error ? "the name does not resolve" : "");
    if (!error) member_.addresses().note_resolved_seed(name, addresses);
    greet_sample(addresses);
    if (!survey_.is_greeting()) consider();
  });
}

void ClusterSearch::on_greeted(const Greeting& greeting) {
  const Address& address = greeting.address;
  std::optional<FoundPeer> peer = greeting.error ? std::nullopt : to_found_peer(greeting.answer, greeting.asked_at);
  if (const std::optional<wire::ClusterAge>& age = greeting.answer.hello.age; peer && age) {
    peer->origin = origin_from(age, greeting.answered_at);
    peer->origin.is_from_seeds = age->seeds_digest == peers_.digest();
  }
  if (!peer) {
    peers_.on_silence(address, greeting.fault());
  } else if (peer->has_left && is_seeking()) {
    peers_.on_silence(address, "the node has left its cluster, and has at most an old copy");
  } else if (peer->seeker && peer->node != member_.id() && peer->seeker->address != address) {
    greet_where_advertised(address, *peer);
  } else {
    peers_.on_answer(address, *peer);
  }
  if (survey_.is_done()) consider();
}

void ClusterSearch::greet_where_advertised(const Address& found_at, const FoundPeer& seeker) {
  const auto on_checked = [this, found_at, seeker](const std::optional<wire::Answer>& refused) {
    refused ? peers_.on_silence(found_at, refused->message) : peers_.on_answer(found_at, seeker);
    if (survey_.is_done()) consider();
  };
  survey_.check_address(*seeker.seeker, kAnswerTime, on_checked, found_at);
}

void ClusterSearch::consider() {
  if (is_stopped_ || is_joining_ || bootstrap_.is_running() || parts_.lifecycle.runs_request()) return;
  if (!is_seeking()) {
    const std::optional<FoundMember> other = watch_.consider(peers_);
    if (other && member_.scheduler().now() >= next_join_) join(*other);
    return;
  }
  if (member_.replacement().is_unreadable) return;
  const auto members = peers_.members();
  const auto names_this_node =
      std::ranges::find_if(members, [this](const auto& item) { return has_joined(*item.second->map, member_.id()); });
  if (names_this_node != members.end()) return bootstrap_.enter(names_this_node->second->map, [] {});
  if (const std::optional<FoundMember> host = peers_.host()) {
    if (member_.scheduler().now() >= next_join_) join(*host);
    return;
  }
  if (members.empty() && member_.may_bootstrap()) bootstrap_.found_if_due();
  tell_wait();
}

void ClusterSearch::join(const FoundMember& host) {
  is_joining_ = true;
  join_(host.first, host.second->map->table(), [this](const Status& status) {
    is_joining_ = false;
    watch_.note_join(status);
    if (!status) return;
    const bool has_cluster = !is_seeking();
    if (!has_cluster) publish(fmt::format("The cluster refused the join: {}", status.message), {});
    // A copy that does not fit would keep the other cluster full.
    const bool is_full = status.code == Errc::out_of_memory && has_cluster;
    // After a final refusal, try again only rarely: an operator must first correct the settings or a clock.
    const bool is_final = status.code == Errc::incompatible || status.code == Errc::invalid_argument || is_full;
    const bool is_busy = status.code == Errc::conflict && !has_cluster;
    next_join_ = member_.scheduler().now() + (is_final ? kLogInterval : is_busy ? 5 * kSearchInterval : Duration{});
  });
}

void ClusterSearch::set_view(const std::string& summary) {
  std::optional<SearchView> view;
  if (is_seeking()) {
    view = peers_.view();
    view->summary = summary;
  }
  std::lock_guard lock(mutex_);
  view_ = std::move(view);
}

void ClusterSearch::publish(const std::string& state, const std::string& details) {
  set_view(state + details);
  if (state.empty()) return;
  const Instant now = member_.scheduler().now();
  if (logged_ == state && now - logged_at_ < kLogInterval) return;
  member_.log(state == kWasMember ? LogLevel::warning : LogLevel::info, state + details);
  logged_ = state;
  logged_at_ = now;
}

void ClusterSearch::tell_wait() {
  for (const auto& [address, peer] : peers_.members()) {
    const NodeRecord* node = peer->map->find(peer->node);
    return publish(fmt::format("This node waits for cluster {} at {}, which has no majority of its voters.",
                               to_string(peer->map->cluster), node == nullptr ? to_string(address) : node->name),
                   " Start the missing members. If they are lost for good, recover the cluster there ('dht recover', "
                   "or POST /dht/recover?force=true).");
  }
  const SearchView found = peers_.view();
  std::string silent;
  for (const SearchedAddress& searched : found.addresses) {
    if (!searched.fault.empty())
      silent += fmt::format("{}{} ({})", silent.empty() ? "" : ", ", to_string(searched.address), searched.fault);
  }
  if (!silent.empty()) silent = " Unreachable: " + silent + ".";
  if (!member_.may_bootstrap()) return publish(member_.replacement().has_old_files ? kWasDamaged : kWasMember, silent);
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
  if (!bootstrap_.last_refusal().empty()) {
    return publish(fmt::format("Cannot bootstrap a cluster: {}.", bootstrap_.last_refusal()), silent);
  }
  if (bootstrap_.is_listening() && found.found >= found.needed && silent.empty())
    return publish("Ready to bootstrap, but first listening for a running cluster.", {});
  if (found.found < found.needed) {
    return publish(fmt::format("Waiting to bootstrap: {} of {} required nodes reachable.", found.found, found.needed),
                   silent);
  }
  if (silent.empty() || !bootstrap_.waits_for_silent())
    return publish("Waiting to bootstrap: the reachable nodes have not yet agreed on a new cluster.", silent);
  publish(fmt::format("Ready to bootstrap, but waiting {} seconds for unreachable seed addresses.",
                      std::chrono::duration_cast<std::chrono::seconds>(kFoundersPatience).count()),
          silent);
}

}  // namespace dht::cluster
