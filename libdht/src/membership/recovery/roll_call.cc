#include "membership/recovery/roll_call.h"

#include <chrono>
#include <utility>

#include "map/node_roles.h"

namespace dht::cluster {
namespace {

/// After this many leases without a leader, an election has had its time.
constexpr int kLeasesBeforeRollCall = 3;
constexpr Duration kPauseBetweenPasses = std::chrono::seconds(1);
constexpr Duration kRollCallTimeout = std::chrono::seconds(3);
constexpr Duration kOutageLogInterval = std::chrono::seconds(30);
/// A node leaves this many passes to each node with a smaller id. It does not wait for ever, because that node may have
/// no `join` list, or miss an address.
constexpr std::size_t kPassesPerRank = 3;

}  // namespace

RollCall::RollCall(MembershipParts parts, Learn learn, Recover recover)
    : parts_(parts), member_(parts.member), learn_(std::move(learn)), recover_(std::move(recover)) {}

std::string RollCall::outage() const {
  const std::lock_guard lock(mutex_);
  return outage_;
}

void RollCall::on_tick() {
  if (member_.is_durable() || (member_.options().join.empty() && !member_.remembered().is_enabled())) return;
  if (!is_needed()) {
    first_.reset();
    passes_yielded_ = 0;
    return set_outage({});
  }
  if (!seeds_ && member_.scheduler().now() >= next_pass_) begin_pass();
}

bool RollCall::is_needed() {
  const Instant now = member_.scheduler().now();
  const Instant long_ago = now - (kLeasesBeforeRollCall * member_.lease());
  return may_run() && !parts_.heartbeats.holds_lease() && member_.leader_heard(member_.map()->cluster) <= long_ago;
}

void RollCall::begin_pass() {
  const MemberOptions& options = member_.options();
  seeds_.emplace(member_.make_call(wire::CallKind::hello).node, options.join, options.expect);
  answers_ = {};
  remembered_ = AddressPass(options.address);
  remembered_.add(member_.remembered().referral());
  for (const Address& name : seeds_->names()) {
    survey_.resolve(name, [this, name](std::error_code, const std::vector<Address>& addresses) {
      seeds_->on_resolved(name, addresses, "the name does not resolve");
    });
  }
  survey_.when_done([this] { greet_seeds(); });
}

void RollCall::greet_seeds() {
  for (const Address& address : seeds_->addresses())
    greet(address);
  survey_.when_done([this] { greet_unlisted_members(); });
}

void RollCall::greet_unlisted_members() {
  if (!seeds_->is_complete()) {
    answers_.silent = seeds_->view().addresses;
    std::erase_if(answers_.silent, [](const SearchedAddress& address) { return address.fault.empty(); });
    return end_pass();
  }
  const ClusterMapPtr own = member_.map();
  for (const NodeRecord& node : own->nodes) {
    const bool is_asked = own->is_voter(node.id) || is_member(&node);
    if (is_asked && node.id != member_.id() && !is_accounted_for(node, answers_)) greet(node.address);
  }
  survey_.when_done([this] {
    skip_replaced_members();
    greet_remembered();
  });
}

/// A member whose name another process has taken has ended, even if its address is silent.
void RollCall::skip_replaced_members() {
  const ClusterMapPtr own = member_.map();
  for (const NodeRecord& node : own->nodes) {
    if (is_accounted_for(node, answers_)) remembered_.note(node.address, {.kind = Sighting::Kind::no_cluster});
  }
}

/// The cluster may have moved on to former members. Their addresses need only prove that it is not there.
void RollCall::greet_remembered() {
  bool has_asked = false;
  while (const std::optional<Address> address = remembered_.take_next()) {
    has_asked = true;
    survey_.greet(*address, kRollCallTimeout, [this](const Greeting& greeting) {
      const std::optional<FoundPeer> peer = note_sighting(greeting);
      if (peer && peer->map && peer->map->table() == member_.map()->table()) note_answer(greeting, *peer);
    });
  }
  if (has_asked) return survey_.when_done([this] { greet_remembered(); });
  // An explicit `expect` replaces this proof.
  if (member_.options().expect == 0 && member_.remembered().is_enabled()) answers_.silent = remembered_.gaps({});
  end_pass();
}

void RollCall::greet(const Address& address) {
  survey_.greet(address, kRollCallTimeout, [this, address](const Greeting& greeting) {
    const std::optional<FoundPeer> peer = note_sighting(greeting);
    if (greeting.error) return seeds_->on_silence(address, greeting.fault());
    if (!peer) return seeds_->on_silence(address, "it refuses the greeting: " + greeting.fault());
    seeds_->on_answer(address, *peer);
    note_answer(greeting, *peer);
  });
}

std::optional<FoundPeer> RollCall::note_sighting(const Greeting& greeting) {
  remembered_.note(greeting.address, to_sighting(greeting.error, greeting.answer, greeting.fault()));
  const std::optional<wire::Referral>& referral = greeting.answer.hello.referral;
  if (referral && referral->table == member_.map()->table()) remembered_.add(*referral);
  return greeting.error ? std::nullopt : to_found_peer(greeting.answer, greeting.asked_at);
}

void RollCall::note_answer(const Greeting& greeting, const FoundPeer& peer) {
  answers_.answering.insert(greeting.address);
  answers_.nodes[peer.node] = peer;
  if (peer.map && may_run()) learn_(peer.map);
}

void RollCall::end_pass() {
  const Instant now = member_.scheduler().now();
  seeds_.reset();
  next_pass_ = now + kPauseBetweenPasses;
  const std::optional<RollCallAnswers> first = std::exchange(first_, std::nullopt);
  if (!is_needed()) return;
  answers_.nodes[member_.id()] = {.node = member_.id(), .map = member_.map(), .accepted = parts_.voter.accepted_map()};
  RollCallVerdict verdict = judge_roll_call(answers_, member_.id(), member_.options().expect);
  if (!verdict.obstacle.empty()) {
    passes_yielded_ = 0;
    return set_outage(std::move(verdict.obstacle));
  }
  if (first && is_unchanged(*first, answers_)) return recover_(verdict);
  set_outage("The cluster has lost a majority of its voters, and is about to recover by itself.");
  if (passes_yielded_++ < verdict.rank * kPassesPerRank) return;
  first_ = std::move(answers_);
  next_pass_ = now + member_.lease();
}

void RollCall::set_outage(std::string outage) {
  const Instant now = member_.scheduler().now();
  if (outage.empty()) {
    next_log_ = now;
  } else if (now >= next_log_) {
    next_log_ = now + kOutageLogInterval;
    member_.log(LogLevel::warning, outage);
  }
  const std::lock_guard lock(mutex_);
  outage_ = std::move(outage);
}

}  // namespace dht::cluster
