#include "senders.h"

#include <algorithm>

namespace dht::testing::simulation {

bool Senders::is_usable(std::size_t place) {
  if (!cluster_.is_running(place) || cluster_.is_paused(place)) return false;
  return (!rules_.needs_ready || cluster_.node(place).is_ready()) && rules_.is_member(place);
}

bool Senders::may_refuse(std::size_t place) {
  if (!is_usable(place) || cluster_.node(place).has_left()) return true;
  // A lone node with a used table refuses clients after its former cluster has greeted it.
  return has_recorder() && rules_.recorder->world().is_outside(place);
}

bool Senders::may_fail(const Sender& sender, std::error_code error, bool is_write, bool may_lack_room) {
  const bool is_remote = sender.place == kRemote;
  if (error == Errc::outcome_unknown) return is_write;
  if (error == Errc::out_of_memory) return may_lack_room && is_write;
  if (error == Errc::unreachable || error == Errc::conflict) return is_remote;
  if (error == Errc::no_cluster) return is_remote || may_refuse(sender.place);
  return error == Errc::not_applied || error == Errc::overloaded || error == Errc::cancelled || error == Errc::stopped;
}

std::vector<std::size_t> Senders::usable_places() {
  std::vector<std::size_t> places;
  for (std::size_t place = 0; place < cluster_.size(); ++place) {
    if (is_usable(place)) places.push_back(place);
  }
  return places;
}

std::optional<Sender> Senders::draw_node(Dice& dice) {
  const std::vector<std::size_t> places = usable_places();
  if (places.empty()) return std::nullopt;
  const std::size_t place = dice.pick(places);
  return Sender{place, &cluster_.table(place)};
}

std::optional<Sender> Senders::draw(Dice& dice) {
  if (!rules_.remotes.empty() && dice.percent(25)) return Sender{kRemote, dice.pick(rules_.remotes)};
  return draw_node(dice);
}

std::string Senders::name_of(const Sender& sender) {
  return sender.place == kRemote ? "a dht::Client" : "node" + std::to_string(sender.place);
}

Senders::Call Senders::begin(const Sender& sender) {
  OpenCall& open = open_[++calls_];
  open.place = sender.place;
  if (rules_.recorder != nullptr)
    open.ticket = rules_.recorder->begin_call(sender.place, "transaction on " + name_of(sender));
  return calls_;
}

bool Senders::end(Call call) {
  const auto open = open_.extract(call);
  if (open.empty()) {
    findings_.add("answered once", "the handler of a transaction was called twice");
    return false;
  }
  if (rules_.recorder != nullptr) rules_.recorder->end_call(open.mapped().place, open.mapped().ticket);
  return true;
}

void Senders::await_answers(Duration deadline) {
  if (!cluster_.run_until([this] { return open_.empty(); }, deadline * 2 + std::chrono::minutes(1)))
    findings_.add({Ending::stall, "answered once", "the handler of a transaction was never called", {}});
}

bool Senders::has_call_at(std::size_t place) const {
  return std::ranges::any_of(open_, [place](const auto& item) { return item.second.place == place; });
}

SenderRules members_of(OperationRecorder& recorder, std::vector<Table*> remotes) {
  const auto is_member = [&world = recorder.world()](std::size_t place) {
    return world.standing(place) == Standing::member && world.is_at_home(place);
  };
  return {.is_member = is_member, .remotes = std::move(remotes), .recorder = &recorder};
}

}  // namespace dht::testing::simulation
