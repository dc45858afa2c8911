#include "membership/bootstrap/table_search.h"

#include <algorithm>
#include <utility>

#include "membership/bootstrap/bootstrap.h"

namespace dht::cluster {

void TableSearch::ask(Question question) {
  next_question_ = std::move(question);
  if (!running_) begin_pass();
}

void TableSearch::reset() {
  survey_.cancel();
  in_flight_ = 0;
  running_.reset();
  last_.reset();
  found_.reset();
  found_in_pass_.reset();
  has_result_ = false;
}

std::vector<SearchedAddress> TableSearch::gaps() const {
  return last_ ? last_->gaps(question_.rules) : std::vector<SearchedAddress>();
}

bool TableSearch::has_proof(const std::vector<SearchedAddress>& seeds) const {
  const bool has_same_seeds =
      std::ranges::equal(seeds, last_seeds_, {}, &SearchedAddress::address, &SearchedAddress::address);
  return has_result_ && has_same_seeds && !last_->has_member() && gaps().empty();
}

void TableSearch::begin_pass() {
  question_ = next_question_;
  running_.emplace(member_.options().address);
  for (const SearchedAddress& seed : question_.seeds) {
    running_->add_seed(seed.address);
    if (!seed.fault.empty()) running_->note(seed.address, {.fault = seed.fault});
  }
  if (question_.former) running_->add(*question_.former);
  continue_pass();
}

/// Each answer has a whole map, and usually the first one ends the pass. So few questions are in flight.
void TableSearch::continue_pass() {
  while (in_flight_ < kSmallCluster) {
    const std::optional<Address> address = running_->take_next();
    if (!address) break;
    ++in_flight_;
    survey_.greet(*address, kAnswerTime, [this](const Greeting& greeting) { on_greeted(greeting); });
  }
  if (in_flight_ == 0) end_pass();
}

void TableSearch::on_greeted(const Greeting& greeting) {
  --in_flight_;
  const Sighting sighting = to_sighting(greeting.error, greeting.answer, greeting.fault());
  running_->note(greeting.address, sighting);
  if (running_->has_member()) has_result_ = false;
  const std::optional<wire::Referral>& referral = greeting.answer.hello.referral;
  const auto is_former = [this](ClusterId table) { return question_.former && question_.former->table == table; };
  // The former cluster of another node matters only if both nodes could bootstrap together.
  const bool is_fellow = sighting.kind == Sighting::Kind::no_cluster && !question_.seeds.empty();
  if (referral && (is_former(referral->table) || is_fellow)) running_->add(*referral);
  if (sighting.kind != Sighting::Kind::member || !is_former(sighting.table)) return continue_pass();
  note_member({.address = greeting.address, .peer = *to_found_peer(greeting.answer, greeting.asked_at)});
  if (found_->peer.holds_lease) {
    survey_.cancel();
    in_flight_ = 0;
    return end_pass();
  }
  on_news_();
  if (running_) continue_pass();
}

/// Status and log name the member. So one without a lease replaces another only if that has missed a whole pass.
void TableSearch::note_member(Member member) {
  const bool replaces =
      !found_ || found_->address == member.address || found_->peer.holds_lease || member.peer.holds_lease;
  if (replaces) found_ = member;
  if (replaces || !found_in_pass_) found_in_pass_ = std::move(member);
}

void TableSearch::end_pass() {
  const std::optional<AddressPass> before = std::exchange(last_, std::exchange(running_, std::nullopt));
  last_seeds_ = question_.seeds;
  has_result_ = before && before->equals(*last_);
  found_ = std::exchange(found_in_pass_, std::nullopt);
  if (!has_result_ && !last_->has_member()) return begin_pass();
  on_news_();
}

}  // namespace dht::cluster
