#include "client.h"

#include <utility>

#include <fmt/format.h>

namespace dht::testing::simulation {
namespace {

constexpr Duration kShortestTtl = std::chrono::milliseconds(10);
constexpr Duration kShortestWait = std::chrono::milliseconds(5);

}  // namespace

Client::Client(OperationRecorder& recorder, std::uint64_t seed, ClientHabits habits)
    : recorder_(recorder), habits_(std::move(habits)), dice_(seed), scheduler_(recorder.world().timeline(), seed) {}

void Client::start() {
  if (std::exchange(running_, true) || busy_) return;
  rest();
}

void Client::stop() {
  running_ = false;
  next_.reset();
}

void Client::rest() {
  next_ = scheduler_.call_later(dice_.between(Duration{1}, habits_.rest * 2), [this] { act(); });
}

void Client::act() {
  const std::optional<Target> target = habits_.choose();
  if (!target) return rest();
  Question question{
      .place = target->place, .key = target->key, .operation = draw_operation(*target), .remote = target->remote};
  question.operation.by = fmt::format(
      "{} on {}", habits_.name, target->remote != nullptr ? "a dht::Client" : recorder_.world().name(target->place));
  question.deadline = habits_.deadline;
  if (question.operation.changed_from) question.deadline = draw_wait();
  busy_ = true;
  const OperationId id = recorder_.ask(question, [this, key = target->key](const Operation& operation) {
    busy_ = false;
    giving_up_.reset();
    learn(key, operation);
    if (running_) rest();
  });
  if (busy_ && dice_.percent(3)) give_up_later(id, *target);
}

Operation Client::draw_operation(const Target& target) {
  Operation operation;
  const std::size_t drawn = dice_.below(100);
  if (drawn < 45) {
    const auto seen = seen_.find(target.key);
    if (drawn < 2) operation.changed_from = seen == seen_.end() ? 0 : seen->second.version;
    return operation;
  }
  operation.kind = target.may_erase && drawn >= 85 ? Operation::Kind::erase : Operation::Kind::put;
  if (operation.kind == Operation::Kind::put) {
    operation.value = fmt::format("{}/{}", habits_.name, ++values_);
    // The end of an entry is like an erase.
    if (target.may_erase) operation.ttl = draw_ttl();
  }
  if (dice_.percent(40)) draw_condition(operation, target.key);
  return operation;
}

void Client::draw_condition(Operation& operation, const std::string& key) {
  const auto seen = seen_.find(key);
  const std::size_t drawn = dice_.below(10);
  if (seen == seen_.end()) {
    operation.precondition = Precondition::absent();
  } else if (drawn == 0) {
    operation.precondition = Precondition::present();
  } else if (drawn <= 2) {
    operation.precondition = {.kind = Precondition::Kind::value};
    operation.expected = seen->second.value;
  } else {
    operation.precondition = Precondition::matches(seen->second.version);
  }
}

/// A third of the entries end, or keep the end of the entry before them.
Ttl Client::draw_ttl() {
  const std::size_t drawn = dice_.below(12);
  if (drawn < 8) return {};
  return drawn < 10 ? Ttl(std::chrono::ceil<std::chrono::milliseconds>(dice_.any_scale(kShortestTtl, kLongestTtl)))
                    : Ttl::keep();
}

std::chrono::milliseconds Client::draw_wait() {
  return std::chrono::ceil<std::chrono::milliseconds>(dice_.any_scale(kShortestWait, habits_.deadline));
}

/// Cancels the operation soon, if the same process still runs.
void Client::give_up_later(OperationId operation, const Target& target) {
  if (Table* const remote = target.remote) {
    giving_up_ = scheduler_.call_later(dice_.between(Duration{0}, habits_.rest),
                                       [remote, operation] { remote->cancel(operation); });
    return;
  }
  const std::size_t place = target.place;
  const unsigned incarnation = recorder_.world().incarnation(place);
  giving_up_ = scheduler_.call_later(dice_.between(Duration{0}, habits_.rest), [this, operation, place, incarnation] {
    World& world = recorder_.world();
    if (world.incarnation(place) == incarnation) world.cluster().table(place).cancel(operation);
  });
}

void Client::learn(const std::string& key, const Operation& operation) {
  if (operation.outcome != Operation::Outcome::done) return;
  if (operation.kind == Operation::Kind::get && operation.entry) {
    seen_[key] = {operation.entry->version, std::string(operation.entry->value.view())};
  } else if (operation.version != 0) {
    seen_[key] = {operation.version, operation.value};
  } else {
    seen_.erase(key);
  }
}

}  // namespace dht::testing::simulation
