#include "redis/blocking/pop.h"

#include <algorithm>
#include <array>
#include <utility>

#include "model/sequences/list.h"
#include "redis/commands/support/sequences.h"
#include "redis/protocol/error_texts.h"

namespace dhtd::redis {
namespace {

using dht::base::ListEdit;

constexpr std::size_t kPopOfMove = 1;

Step strict_edit(std::string_view key, std::string_view edit) noexcept {
  return {.action = Step::Action::edit, .key = key, .value = edit};
}

std::string push_edit_of(const Pop::Target& target) { return make_edit(ListEdit::push_popped, target.is_at_tail); }

/// The first step makes the target's partition the home, which runs last. No step skips, so a push that fails also
/// undoes the pop.
std::vector<Step> move_steps(std::string_view source, const Pop& move, std::string_view push) {
  const std::string& target = move.target.value().key;
  return {read_without_value(target), strict_edit(source, move.edit), strict_edit(target, push)};
}

ReplyFunction reply_of_pop(const Pop& pop, std::string_view key) {
  return [is_move = pop.is_move(), write = pop.reply, name = std::string(key)](ReplyWriter& out, StepResults results) {
    if (reply_if_failed(out, results[0])) return;
    if (results[0].existed) return write(out, name, results[0]);
    is_move ? out.null() : out.null_array();
  };
}

/// Each key is first searched for the element that the pop takes, which also checks its type.
Translation translate_move(Pop move) {
  const bool pops_tail = dht::base::WordReader(move.edit).flag();
  const std::string search = make_edit(ListEdit::range, pops_tail ? -1 : 0, pops_tail ? -1 : 0);
  Translation translation = edit_values(move.keys.first(2), std::array{search, search}, nullptr);
  translation.decide = [move = std::move(move)](StepResults found) -> Translation {
    if (!found[0].existed) return {.reply = [](ReplyWriter& out, StepResults) { out.null(); }};
    for (const dht::StepResult& search_result : found) {
      if (search_result.error) throw CommandError(error_text(search_result.error));
    }
    const std::string push = dht::base::push_of_popped(push_edit_of(move.target.value()), found[0]);
    Translation decided =
        edit_values(std::array{move.keys[1], move.keys[0]}, std::array{push, move.edit},
                    [write = move.reply](ReplyWriter& out, StepResults results) { write(out, {}, results[1]); });
    for (Step& step : decided.steps)
      step.skips = false;
    return decided;
  };
  return translation;
}

class BlockingPop final : public BlockingCommand {
 public:
  BlockingPop(Pop pop, bool has_priorities) : pop_(std::move(pop)), has_priorities_(has_priorities) {
    for (const std::string_view key : pop_.is_move() ? pop_.keys.first(1) : pop_.keys)
      keys.emplace_back(key);
    pop_.keys = {};
    interest.type = pop_.type;
    timeout = pop_.timeout;
    states_.resize(keys.size());
    if (pop_.target) push_ = push_edit_of(*pop_.target);
  }

  /// The further steps require the earlier keys to be absent, so that priorities are exact.
  std::vector<Step> attempt(std::size_t key) override {
    key_ = key;
    guarded_.clear();
    std::vector<Step> steps;
    if (key != Waiter::kNoKey) {
      states_[key].has_other_type = false;
      if (pop_.target) return move_steps(keys[key], pop_, push_);
      steps.push_back(strict_edit(keys[key], pop_.edit));
      steps.back().flags = dht::base::kTellsFormerTtl;
      if (!has_priorities_) return steps;
    }
    for (std::size_t i = 0; i < std::min(key, keys.size()); ++i) {
      if (states_[i].has_other_type) continue;
      guarded_.push_back(i);
      steps.push_back({.key = keys[i], .condition = dht::Precondition::absent()});
    }
    if (steps.empty()) steps.push_back(read_without_value(keys.front()));
    return steps;
  }

  Verdict take(std::error_code error, const dht::TransactionResult& result, Waiter& waiter) override {
    const bool pops = key_ != Waiter::kNoKey;
    if (error == dht::Errc::precondition_failed && !guarded_.empty()) {
      const std::size_t guard = result.failed_step.value_or(0) - (pops ? 1 : 0);
      return {Verdict::Kind::diverted, guarded_[std::min(guard, guarded_.size() - 1)]};
    }
    // As in Redis, a client that waits already ignores a value of another type.
    if (pops && error == dht::Errc::wrong_type && result.failed_step == place_of_pop() && states_[key_].was_empty) {
      states_[key_].has_other_type = true;
      waiter.note_used(key_);
      return {};
    }
    if (error) return {Verdict::Kind::failed};
    if (pops && result.steps[place_of_pop()].existed) {
      waiter.note_used(key_);
      return {Verdict::Kind::found};
    }
    if (pops) guarded_.push_back(key_);
    for (const std::size_t empty : guarded_) {
      states_[empty].was_empty = true;
      waiter.note_empty(empty, 0);
    }
    return {};
  }

  void reply(ReplyWriter& out, StepResults results) override { pop_.reply(out, keys[key_], results[place_of_pop()]); }
  bool has_seen_all_empty() const noexcept override { return std::ranges::all_of(states_, &SeenKey::was_empty); }
  bool erases() const noexcept override { return !pop_.is_move(); }

  Step restoration(StepResults results) const override {
    const dht::StepResult& popped = results[place_of_pop()];
    const std::string edit = pop_.restoration(popped);
    Step step = strict_edit(keys[key_], edit);
    if (popped.ttl) step.ttl = std::clamp(*popped.ttl, std::chrono::milliseconds(1), dht::Ttl::kLongest);
    return borrowed::to_owned(step);
  }

 private:
  struct SeenKey {
    bool was_empty = false;
    bool has_other_type = false;
  };

  std::size_t place_of_pop() const noexcept { return pop_.target ? kPopOfMove : 0; }

  Pop pop_;
  const bool has_priorities_;
  std::string push_;
  std::vector<SeenKey> states_;       ///< one for each key
  std::size_t key_ = 0;               ///< of the last attempt
  std::vector<std::size_t> guarded_;  ///< the keys that it requires to be absent
};

}  // namespace

Translation translate_pop(Pop pop) {
  if (pop.target) return translate_move(std::move(pop));
  if (pop.keys.size() == 1 || pop.is_move())
    return edit_value(pop.keys.front(), pop.edit, reply_of_pop(pop, pop.keys.front()));
  Translation translation;
  for (const std::string_view key : pop.keys)
    translation.steps.push_back(read_without_value(key));
  translation.decide = [pop = std::move(pop)](StepResults reads) -> Translation {
    for (std::size_t i = 0; i < pop.keys.size(); ++i) {
      if (reads[i].existed) return edit_value(pop.keys[i], pop.edit, reply_of_pop(pop, pop.keys[i]));
    }
    return {.reply = [](ReplyWriter& out, StepResults) { out.null_array(); }};
  };
  return translation;
}

bool run_move(const CommandCall& call, const Pop& move, Replier& replier) {
  if (!move.target || refuses_slots(call)) return false;
  for (const std::string_view key : move.keys)
    check_key(call.service.limits, call.database, key);
  call.table().transact(
      move_steps(move.keys.front(), move, push_edit_of(*move.target)), {call.service.deadline()},
      [reply = reply_of_pop(move, {}), replier = std::move(replier)](std::error_code error,
                                                                     const dht::TransactionResult& result) mutable {
        if (error) return replier.send_error(error);
        replier.send([&](ReplyWriter& out) { reply(out, StepResults(result.steps).subspan(kPopOfMove)); });
      });
  return true;
}

std::unique_ptr<BlockingCommand> make_blocking_pop(const KeyCall& call, Pop pop) {
  return std::make_unique<BlockingPop>(std::move(pop), !call.service.exec_by_slot || call.is_on_cluster_port);
}

}  // namespace dhtd::redis
