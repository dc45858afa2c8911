#include "membership/recovery/directory_check.h"

#include <algorithm>
#include <functional>
#include <utility>

#include <fmt/format.h>

#include "agreement/quorum.h"
#include "lease/rules.h"

namespace dht::cluster {
namespace {

/// After this many lease lengths without a majority, log which voters are missing.
constexpr int kSilence = 3;

}  // namespace

void DirectoryCheck::start() {
  survey_.cancel();
  began_ = member_.scheduler().now();
  evidence_ = {.newest = member_.map(), .compared = {member_.id()}};
  is_tried_.clear();
  asked_anew_.clear();
  has_logged_ = false;
  // Ask in a later task: `done_` must not run inside `start`.
  timer_ = member_.scheduler().call_later({}, [this] { ask_all(); });
}

void DirectoryCheck::stop() {
  survey_.cancel();
  timer_.reset();
}

void DirectoryCheck::on_hello(const NodeRecord& caller) {
  const bool is_overdue = own().elapsed >= lease::ask_interval(member_.lease()) && survey_.is_greeting(caller.address);
  if (!timer_ || !is_overdue || evidence_.compared.contains(caller.id)) return;
  // TCP retransmits ever more rarely, so the attempt could outlast the check. `ask_all` makes a new one.
  if (asked_anew_.insert(caller.address).second) member_.transport().disconnect({.address = caller.address});
}

OwnDirectory DirectoryCheck::own() const {
  return {member_.id(), member_.boot(), member_.map(), voter_.accepted_map(), member_.scheduler().now() - began_};
}

void DirectoryCheck::ask_all() {
  timer_ = member_.scheduler().call_later(lease::ask_interval(member_.lease()), [this] { ask_all(); });
  // Each call takes another sample of a long list. If all nodes of a large cluster asked everybody after a loss of
  // power, the questions would keep the voters from electing a leader.
  const auto is_in_sample = [this](std::size_t listed) {
    return listed <= kSmallCluster || member_.scheduler().random() % listed < kSmallCluster;
  };
  std::set<Address> addresses;
  const std::vector<Address> seeds = member_.addresses().seeds();
  for (const Address& address : seeds) {
    if (is_in_sample(seeds.size())) addresses.insert(address);
  }
  // Also ask at this node's former address: another process of this node may run there. Also ask joining nodes: they
  // may be members now. In a large cluster the voters are enough, once a majority of them is found.
  const std::size_t size = evidence_.newest->nodes.size();
  const bool needs_others =
      size <= kSmallCluster || (!evidence_.majority_seen && !has_compared_majority(evidence_, own()));
  for (const NodeRecord& node : evidence_.newest->nodes) {
    const bool is_needed = node.id == member_.id() || evidence_.newest->is_voter(node.id);
    if (!is_needed && !(needs_others && is_in_sample(size))) continue;
    addresses.insert(node.id == member_.id() ? node.address
                                             : member_.addresses().peer_of(*evidence_.newest, node.id).address);
  }
  // Ask again at the addresses asked before: a node that has left may be a member again, or know the members.
  for (const auto& [address, is_tried] : is_tried_) {
    if (is_in_sample(is_tried_.size())) addresses.insert(address);
  }
  addresses.erase(member_.options().address);
  for (const Address& address : addresses)
    ask(address);
  look();
}

void DirectoryCheck::ask(const Address& address) {
  if (survey_.is_greeting(address)) return;
  is_tried_.try_emplace(address, false);
  wire::Call call = member_.make_call(wire::CallKind::hello);
  call.boot = member_.boot();
  const NodeRecord* const self = evidence_.newest->find(member_.id());
  if (self != nullptr && self->address == address && member_.identity().confinement.is_fenced(address)) {
    // Only probe for a twin. No release notes an empty address, so the call leaves no trace.
    call.node.address = {};
    call.hello.wants_no_map = true;
  }
  survey_.greet(address, member_.lease(), std::bind_front(&DirectoryCheck::on_greeted, this), std::move(call));
}

void DirectoryCheck::on_greeted(const Greeting& greeting) {
  is_tried_[greeting.address] = true;
  const wire::Answer& answer = greeting.answer;
  const RollbackDetector& rollbacks = member_.identity().rollbacks;
  if (add_evidence(evidence_, own(), greeting,
                   {rollbacks.lacks(answer.remembered), rollbacks.remembered(answer.hello.who)}))
    member_.addresses().note_address(answer.hello.who, greeting.address);
  if (answer.sender && shows_fork(evidence_, own(), answer)) member_.identity().filter.note_fork(*answer.sender);
  if (evidence_.former_cluster) log_divided(*evidence_.former_cluster);
  look();
}

void DirectoryCheck::look() {
  // A join or leave that was in flight has moved this node, so the evidence is about its former cluster.
  if (!evidence_.newest->is_or_was(member_.map()->cluster)) return start();
  if (!evidence_.other_process && member_.identity().restart_record.is_writing())
    return;  // the fence must be on disk first
  const bool has_tried_all = std::ranges::all_of(is_tried_, [](const auto& item) { return item.second; });
  const DirectoryVerdict verdict = judge_directory(evidence_, own(), has_tried_all);
  if (verdict == DirectoryVerdict::undecided) return;
  if (verdict == DirectoryVerdict::no_majority) return log_waiting();
  stop();
  done_(verdict, std::exchange(evidence_, {}));
}

void DirectoryCheck::log_divided(const Address& address) {
  if (std::exchange(has_logged_, true)) return;
  member_.log(LogLevel::error, fmt::format("there are two clusters, and both take writes: this node's was recovered by "
                                           "force, but the former one still runs, for example at {}. Stop all nodes of "
                                           "one cluster, and start them with empty directories and --join to the other",
                                           to_string(address)));
}

void DirectoryCheck::log_waiting() {
  if (has_logged_ || own().elapsed < kSilence * member_.lease()) return;
  has_logged_ = true;
  if (const std::string fork = member_.identity().filter.outage(); !fork.empty())
    return member_.log(LogLevel::error, fork);
  const auto is_fenced = [this](const NodeRecord& node) {
    return member_.identity().confinement.is_fenced(node.address);
  };
  if (std::ranges::any_of(evidence_.newest->nodes, is_fenced)) {
    member_.log(LogLevel::warning,
                "this node avoids the stored addresses of its cluster, because its directory is at a new address, and "
                "--join leads to none of them. If the directory was moved, not copied, add a running member to --join");
  }
  std::string missing;
  for (const NodeId voter : agreement::all_voters(*evidence_.newest)) {
    if (!evidence_.compared.contains(voter))
      missing += (missing.empty() ? "" : ", ") + evidence_.newest->find(voter)->name;
  }
  member_.log(LogLevel::warning,
              fmt::format("requests are refused until a majority of the voters answers. Start the missing ones: {}. If "
                          "they are lost for good, recover the cluster by force{}",
                          missing,
                          evidence_.other_cluster
                              ? fmt::format(". At {} there is another cluster. To bring this node's entries "
                                            "into it, recover first, then join it",
                                            to_string(*evidence_.other_cluster))
                              : ""));
}

}  // namespace dht::cluster
