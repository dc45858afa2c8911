#include "membership/recovery/directory_check.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "agreement/quorum.h"
#include "base/assert.h"
#include "lease/rules.h"

namespace dht::cluster {
namespace {

/// The last claims of this node's former process may take up to `lease / kSettling` to reach the leader.
constexpr int kSettling = 2;
/// After this many lease lengths without a majority, log which voters are missing.
constexpr int kSilence = 3;

}  // namespace

void DirectoryCheck::start(Function<void(Result)> done) {
  DHT_ASSERT(!is_running());
  done_ = std::move(done);
  ++round_;
  began_ = member_.scheduler().now();
  newest_ = member_.map();
  majority_seen_.reset();
  addresses_.clear();
  compared_.clear();
  is_outdated_ = false;
  baseline_.reset();
  other_cluster_.reset();
  has_logged_ = false;
  // Ask in a later task: `done` must not run inside `start`.
  member_.later({}, [this, round = round_] {
    if (is_running() && round == round_) ask_all();
  });
}

void DirectoryCheck::stop() {
  done_ = nullptr;
  timer_.reset();
}

void DirectoryCheck::ask_also(const std::vector<NamedAddress>& peers) {
  for (const NamedAddress& peer : peers)
    also_.push_back(peer.address);
}

void DirectoryCheck::ask_all() {
  timer_ = member_.scheduler().call_later(lease::ask_interval(member_.lease()), [this] { ask_all(); });
  // Each call takes another sample of a long list. If all nodes of a large cluster asked everybody after a loss of
  // power, the questions would keep the voters from electing a leader.
  const auto is_in_sample = [this](std::size_t listed) {
    return listed <= kSmallCluster || member_.scheduler().random() % listed < kSmallCluster;
  };
  std::set<Address> addresses;
  const std::vector<Address> seeds = member_.seeds_and(also_);
  for (const Address& address : seeds) {
    if (is_in_sample(seeds.size())) addresses.insert(address);
  }
  // Also ask at this node's former address: another process of this node may run there. Also ask joining nodes: they
  // may be members now. In a large cluster the voters are enough, once a majority of them is found.
  const std::size_t size = newest_->nodes.size();
  const bool needs_others = size <= kSmallCluster || (!majority_seen_ && !has_quorum());
  for (const NodeRecord& node : newest_->nodes) {
    const bool is_needed = node.id == member_.id() || newest_->is_voter(node.id);
    if (!is_needed && !(needs_others && is_in_sample(size))) continue;
    addresses.insert(node.id == member_.id() ? node.address : member_.peer_of(*newest_, node.id).address);
  }
  // Ask again at the addresses asked before: a node that has left may be a member again, or know the members.
  for (const auto& [address, status] : addresses_) {
    if (is_in_sample(addresses_.size())) addresses.insert(address);
  }
  addresses.erase(member_.options().address);
  for (const Address& address : addresses)
    ask(address);
  look();
}

void DirectoryCheck::ask(const Address& address) {
  AddressStatus& status = addresses_[address];
  if (std::exchange(status.is_asked, true)) return;
  wire::Call call = member_.make_call(wire::CallKind::hello);
  call.boot = member_.boot();
  const NodeRecord* const self = newest_->find(member_.id());
  if (self != nullptr && self->address == address && member_.confinement().is_fenced(address)) {
    // Only probe for a twin. No release notes an empty address, so the call leaves no trace.
    call.node.address = {};
    call.wants_no_map = true;
  }
  member_.calls().call(Peer{.address = address}, std::move(call), member_.lease(),
                       [this, address, round = round_](std::error_code error, const wire::Answer& answer) {
                         if (is_running() && round == round_) on_word(address, error, answer);
                       });
}

void DirectoryCheck::on_word(const Address& address, std::error_code error, const wire::Answer& answer) {
  addresses_[address] = {.is_settled = true};
  if (answer.who == member_.id()) {
    if (answer.boot != member_.boot()) return end(Verdict::other_process_lives, address);
  } else if (is_restored(answer)) {
    return end(Verdict::ahead);
  } else if (answer.map && (!error || (!answer.is_forked && member_.rollbacks().lacks(answer.remembered)))) {
    if (answer.map->is_or_was(member_.map()->cluster)) {
      member_.note_address(answer.who, address);
      compare(answer);
    } else if (answer.holds_lease && member_.map()->is_or_was(answer.map->cluster)) {
      log_divided(address);
    } else if (answer.holds_lease) {
      other_cluster_ = address;
    }
  }
  if (is_running()) look();
}

bool DirectoryCheck::is_restored(const wire::Answer& answer) const {
  if (!answer.map || answer.map->cluster != member_.map()->cluster || !answer.holds_lease) return false;
  const std::uint64_t remembered = member_.rollbacks().remembered(answer.who);
  return answer.claims < remembered || (answer.sender && answer.sender->gap.contains(remembered));
}

void DirectoryCheck::compare(const wire::Answer& answer) {
  const bool is_own_cluster = answer.map->cluster == member_.map()->cluster;
  const bool is_further = answer.map->former.size() > newest_->former.size() ||
                          (answer.map->cluster == newest_->cluster && answer.map->revision > newest_->revision);
  if (is_further) newest_ = answer.map;
  if (answer.holds_lease && is_own_cluster) majority_seen_ = member_.scheduler().now();
  compared_.insert(answer.who);
  if (member_.rollbacks().lacks(answer.remembered)) is_outdated_ = true;
  if (answer.map->leader != answer.who || !answer.holds_lease || running_for() < member_.lease() / kSettling) return;
  if (!baseline_) baseline_ = answer.remembered;
  if (answer.remembered <= *baseline_ || !member_.rollbacks().lacks(answer.remembered)) return;
  const NodeRecord* self = answer.map->find(member_.id());
  end(Verdict::other_process_lives, self != nullptr ? self->address : Address{});
}

bool DirectoryCheck::has_quorum() const {
  std::set<NodeId> compared = compared_;
  compared.insert(member_.id());
  if (agreement::is_quorum(*newest_, compared)) return true;
  // The last map that this node has accepted may be chosen without its knowledge. So a majority of that map's voters is
  // enough, too.
  const ClusterMapPtr& accepted = voter_.accepted_map();
  return accepted && is_newer(*accepted, *newest_) && agreement::is_quorum(*accepted, compared);
}

void DirectoryCheck::look() {
  const ClusterMapPtr own = member_.map();
  if (member_.restart_record().is_writing()) return;  // the fence must be on disk before a newer map is
  // If the directory seems old, wait half a lease more. If another process of this node runs, it requests its lease
  // twice in that time, and the number that the leader remembers grows.
  const bool has_waited = running_for() >= member_.lease() + (is_outdated_ ? member_.lease() / kSettling : Duration{});
  const bool are_settled =
      std::all_of(addresses_.begin(), addresses_.end(), [](const auto& item) { return item.second.is_settled; });
  const NodeRecord* self = newest_->find(member_.id());
  // True if no former process of this node can hold a lease.
  const bool is_free = self == nullptr || self->state == NodeState::down || newest_->nodes.size() == 1;
  if (!has_waited && (is_outdated_ || !is_free || !are_settled)) return;
  // If a majority still runs under the old cluster id, keep this id: the forced recovery was a mistake.
  const bool was_recovered = newest_->cluster != own->cluster;
  const bool has_majority = majority_seen_ && member_.scheduler().now() - *majority_seen_ < member_.lease();
  if (was_recovered && has_majority) newest_ = own;
  if (!has_quorum() && newest_->cluster == own->cluster) return log_waiting();
  end(is_outdated_ ? Verdict::outdated : Verdict::current);
}

void DirectoryCheck::log_divided(const Address& address) {
  if (std::exchange(has_logged_, true)) return;
  member_.log(LogLevel::error, fmt::format("there are two clusters, and both take writes: this node's was recovered by "
                                           "force, but the former one still runs, for example at {}. Stop all nodes of "
                                           "one cluster, and start them with empty directories and --join to the other",
                                           to_string(address)));
}

void DirectoryCheck::log_waiting() {
  if (has_logged_ || running_for() < kSilence * member_.lease()) return;
  has_logged_ = true;
  const auto is_fenced = [this](const NodeRecord& node) { return member_.confinement().is_fenced(node.address); };
  if (std::ranges::any_of(newest_->nodes, is_fenced)) {
    member_.log(LogLevel::warning,
                "this node avoids the stored addresses of its cluster, because its directory is at a new address, and "
                "--join leads to none of them. If the directory was moved, not copied, add a running member to --join");
  }
  std::string missing;
  for (const NodeId voter : agreement::all_voters(*newest_)) {
    if (voter != member_.id() && !compared_.contains(voter))
      missing += (missing.empty() ? "" : ", ") + newest_->find(voter)->name;
  }
  member_.log(LogLevel::warning,
              fmt::format("requests are refused until a majority of the voters answers. Start the missing ones: {}. If "
                          "they are lost for good, recover the cluster by force{}",
                          missing,
                          other_cluster_ ? fmt::format(". At {} there is another cluster. To bring this node's entries "
                                                       "into it, recover first, then join it",
                                                       to_string(*other_cluster_))
                                         : ""));
}

void DirectoryCheck::end(Verdict verdict, const Address& other) {
  timer_.reset();
  std::exchange(done_, nullptr)({.verdict = verdict, .newest = newest_, .other = other});
}

}  // namespace dht::cluster
