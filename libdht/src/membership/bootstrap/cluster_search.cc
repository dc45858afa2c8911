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

/// The time between two questions to one address, while this node is a member and holds a lease.
constexpr Duration kMemberInterval = std::chrono::seconds(10);
constexpr const char* kJustStarted = "This node has just started, and looks for its cluster.";

}  // namespace

ClusterSearch::ClusterSearch(MembershipParts parts, Join join)
    : parts_(parts),
      member_(parts.member),
      join_(std::move(join)),
      peers_(member_.make_call(CallKind::hello).node, member_.options().join, member_.options().expect),
      table_search_(member_, [this] { on_table_news(); }),
      watch_(parts),
      bootstrap_(
          parts, peers_, [this] { return has_proof(); }, [this] { publish({}, {}); }),
      looked_in_(member_.map()->cluster) {
  if (is_seeking()) view_ = SearchView{.summary = kJustStarted};
  const FileClaim claim = member_.remembered().claim();
  if (!member_.has_past() && claim != FileClaim::none)
    former_ = {.awaited_in = looked_in_, .referral = member_.remembered().referral(), .claim = claim};
}

void ClusterSearch::add_to(MembershipView& view) const {
  watch_.add_to(view);
  std::lock_guard lock(mutex_);
  view.search = view_;
}

void ClusterSearch::add_to(wire::Answer& greeting) const {
  bootstrap_.add_to(greeting);
  greeting.hello.has_seeds = is_seeking();
  if (awaits_former() && former_->claim == FileClaim::in_memory) greeting.hello.referral = former_->referral;
}

bool ClusterSearch::may_bootstrap() const {
  const ReplacementStatus replacement = member_.replacement();
  if (replacement.is_unreadable || replacement.has_old_files) return false;
  return !awaits_former() || (former_->claim != FileClaim::same_directory && former_->claim != FileClaim::unreadable);
}

void ClusterSearch::start() {
  if (is_waiting()) {
    tell_former();
    return watch();
  }
  if (!is_seeking()) return;
  logged_at_ = member_.scheduler().now() - kSearchLogInterval;
  bootstrap_.start();
  publish(kJustStarted, {});
  watch();
  member_.later(kListeningTime, [this] {
    if (is_seeking()) consider();
  });
}

void ClusterSearch::on_missed(const wire::Call& call) {
  const ClusterMapPtr own = member_.map();
  const MembershipStore& store = member_.store();
  const ClusterId table = call.hello.table;
  if (!member_.options().join.empty() || call.hello.missed_name != member_.options().name) return;
  if (call.hello.missed == member_.id()) return;  // this process was a member for a moment, in a join that has failed
  if (is_stopped_ || !is_alone(*own, member_.id()) || store.has_left() || store.refused_for()) return;
  if (!table || table == own->table() || table == store.tolerated()) return;
  if (!is_waiting()) {
    table_search_.reset();
    refused_join_.clear();
    const bool is_stranger = member_.remembered().claim() == FileClaim::stranger;
    former_ = {.awaited_in = own->cluster,
               .referral = {.table = table},
               .claim = is_stranger ? FileClaim::stranger : FileClaim::in_memory};
    tell_former();
  }
  if (!former_->referral.table) former_->referral.table = table;  // the file has named none
  if (former_->referral.table != table) return;
  former_->missed = call.hello.missed;
  learn_address(call.node);
  // Greetings repeat often, so the node joins soon after its cluster has elected a leader.
  if (former_->claim != FileClaim::stranger) ask_for_table();
  watch();
}

void ClusterSearch::learn_address(const NodeRecord& node) {
  std::vector<wire::KnownMember>& members = former_->referral.members;
  if (!std::ranges::contains(members, node.address, &wire::KnownMember::address))
    members.insert(members.begin(), {.address = node.address, .has_disk = node.is_durable});
}

void ClusterSearch::on_table_news() {
  // The answering member may end, and the table is then with the others in its map.
  if (const auto& found = table_search_.member(); found && awaits_former()) {
    for (const NodeRecord& node : found->peer.map->nodes)
      learn_address(node);
  }
  consider();
}

void ClusterSearch::serve_alone(Function<void()> then) {
  const ClusterId other = is_waiting() ? former_->referral.table : member_.store().refused_for();
  if (other) member_.store().tolerate(other);
  end_wait(std::move(then));
}

void ClusterSearch::end_wait(Function<void()> then) {
  former_.reset();
  table_search_.reset();
  member_.store().end_seeking();
  member_.store().when_durable([this, then = std::move(then)]() mutable {
    member_.remember_members();
    if (!is_waiting()) member_.set_misplaced({});
    then();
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
  if (!std::exchange(is_looking_, true)) look();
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
  const bool has_seeds = !member_.options().join.empty();
  if (is_stopped_ || (!has_seeds && !is_waiting())) {
    is_looking_ = false;
    return;
  }
  member_.later(kSearchInterval, [this] { look(); });
  ask_for_table();
  if (!has_seeds) return;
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
  if (!forget_former_cluster() && !peers_.addresses().empty()) consider(/*are_answers_fresh=*/false);
  greets_all_ = is_served ? watch_.sees_others_move() : !peers_.addresses().empty() && needs_all_answers();
  for (const Address& name : peers_.names())
    resolve(name);
  const std::set<Address> addresses = peers_.addresses();
  greet_sample({addresses.begin(), addresses.end()});
}

/// An explicit `expect` replaces the proof of the seeds.
std::vector<SearchedAddress> ClusterSearch::seeds_to_prove() const {
  const bool needs_proof = is_seeking() && member_.options().expect == 0 && may_bootstrap();
  return needs_proof && peers_.members().empty() ? peers_.counted_seeds() : std::vector<SearchedAddress>();
}

void ClusterSearch::ask_for_table() {
  if (has_cluster() || is_joining_) return;
  TableSearch::Question question{.seeds = seeds_to_prove(), .rules = {.has_disk = member_.is_durable()}};
  if (awaits_former()) {
    question.former = former_->referral;
    question.rules.trusts_refusals =
        former_->claim == FileClaim::other_directory || former_->claim == FileClaim::stranger;
  }
  if (question.former || !question.seeds.empty()) table_search_.ask(std::move(question));
}

bool ClusterSearch::has_proof() const {
  if (!may_bootstrap() || table_search_.member()) return false;
  const bool had_disks =
      awaits_former() && std::ranges::any_of(former_->referral.members, &wire::KnownMember::has_disk);
  if (is_seeking() && member_.options().expect != 0 && !had_disks) return true;
  return peers_.members().empty() && table_search_.has_proof(seeds_to_prove());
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

void ClusterSearch::consider(bool are_answers_fresh) {
  if (is_stopped_ || is_joining_) return;
  if (is_waiting()) return consider_former();
  if (bootstrap_.is_running() || parts_.lifecycle.runs_request()) return;
  if (!is_seeking()) {
    const std::optional<FoundMember> other = watch_.consider(peers_, are_answers_fresh);
    if (other && member_.scheduler().now() >= next_join_) join(*other);
    return;
  }
  if (member_.replacement().is_unreadable) return;
  const auto members = peers_.members();
  const auto names_this_node =
      std::ranges::find_if(members, [this](const auto& item) { return has_joined(*item.second->map, member_.id()); });
  if (names_this_node != members.end()) return bootstrap_.enter(names_this_node->second->map, [] {});
  std::optional<FoundMember> host = peers_.host();
  if (const auto& former = table_search_.member(); !host && former && former->peer.holds_lease)
    host.emplace(former->address, &former->peer);
  if (host) {
    if (member_.scheduler().now() >= next_join_) join(*host);
    return;
  }
  if (members.empty()) bootstrap_.found_if_due();
  tell_wait();
}

void ClusterSearch::consider_former() {
  // Another node may have joined this one before a greeting came.
  if (!is_alone(*member_.map(), member_.id())) return end_wait([] {});
  if (has_proof()) {
    tell_own_table();
    return end_wait([] {});
  }
  if (parts_.lifecycle.runs_request()) return;
  const std::optional<TableSearch::Member> found = table_search_.member();
  if (!found) {
    refused_join_.clear();
    return tell_former();
  }
  const NodeRecord* const missed = found->peer.map->find(former_->missed);
  if (missed != nullptr && missed->is_durable && !member_.is_durable()) former_->claim = FileClaim::stranger;
  if (former_->claim == FileClaim::stranger) return tell_former();
  // A refusal lasts, so it needs a cluster that serves. Until then this node only waits.
  if (found->peer.holds_lease && parts_.heartbeats.table_use() == TableUse::used) {
    former_.reset();
    table_search_.reset();
    return watch_.refuse_for(found->peer.map->table(), found->address);
  }
  tell_former();
  if (found->peer.holds_lease && member_.scheduler().now() >= next_join_) join({found->address, &found->peer});
}

void ClusterSearch::join(const FoundMember& host) {
  is_joining_ = true;
  join_(host.first, host.second->map->table(), [this](const Status& status) {
    is_joining_ = false;
    table_search_.reset();
    if (!status) return;
    const bool has_cluster = !is_seeking();
    if (!has_cluster) publish(fmt::format("The cluster refused the join: {}", status.message), {});
    // A copy that does not fit would keep the other cluster full.
    const bool is_full = status.code == Errc::out_of_memory && has_cluster;
    // A node that has left finds out only in the other cluster that it has entries of its own.
    const bool has_own_entries = status.code == Errc::conflict && member_.store().has_left();
    // After a final refusal, try again only rarely: an operator must first correct the settings or a clock.
    const bool is_final =
        status.code == Errc::incompatible || status.code == Errc::invalid_argument || is_full || has_own_entries;
    const bool is_busy = status.code == Errc::conflict && !has_cluster;
    next_join_ = member_.scheduler().now() + (is_final  ? kSearchLogInterval
                                              : is_busy ? 5 * kSearchInterval
                                                        : Duration{});
    if (is_waiting()) {
      refused_join_ = status.message;
      tell_former();
    }
  });
}

}  // namespace dht::cluster
