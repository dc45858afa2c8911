#include "own_events.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include <dht/collections.h>

#include "../watched_keys.h"
#include "model/key_events.h"
#include "model/patch.h"

namespace dht::testing::simulation {
namespace {

constexpr std::size_t kGroupCounters = 3;

/// The event of a step that has stored `result.value`.
WatchEvent put_event(std::string_view key, const StepResult& result, std::string_view names) {
  return {.key = std::string(key),
          .entry = {.value = result.value.value_or(Value()), .version = result.version},
          .events = std::string(names)};
}

WatchEvent erase_event(std::string_view key, std::string_view names) {
  return {.kind = WatchEvent::Kind::erase, .key = std::string(key), .events = std::string(names)};
}

}  // namespace

std::vector<OwnEvents::Write> OwnEvents::draw_burst(bool is_raised) {
  std::vector<Write> burst(dice_.between(3, 6));
  for (Write& write : burst) {
    if (is_raised && is_synced_) write.span = spans_.size() - 1;
    // Each counter is the home of some, and any two transactions share a counter.
    const std::size_t first = dice_.below(kGroupCounters);
    for (const std::size_t number : {first, (first + 1) % kGroupCounters}) {
      const std::string counter = fmt::format("{}group{{{}}}", kWatchedPrefix, number);
      write.steps.push_back(TransactionStep::add(counter, 1));
      add_steps_beside(counter, write.steps);
    }
  }
  return burst;
}

void OwnEvents::add_steps_beside(const std::string& counter, std::vector<TransactionStep>& steps) {
  const auto key = [&](std::string_view name) { return partitions_.key_beside(counter, counter + std::string(name)); };
  const std::string value = std::to_string(++values_);
  const std::size_t drawn = dice_.below(100);
  if (drawn < 25) {
    steps.push_back(TransactionStep::put(key(kFlagMark), value));
    steps.back().returns = TransactionStep::Returns::value_after;
  } else if (drawn < 50) {
    steps.push_back(TransactionStep::erase(key(kFlagMark)));
    steps.back().returns = TransactionStep::Returns::value_before;
  } else if (drawn < 60) {
    const std::string brief = key(std::string(kBriefKeyMark) + value);
    steps.push_back(TransactionStep::put(brief, value));
    steps.push_back(TransactionStep::erase(brief));
  } else if (drawn < 75) {
    // The value is so large that a single change would travel as a patch.
    const std::string offset = std::to_string(base::kLeastPatchedBytes + dice_.below(64));
    steps.push_back(Edit(Edit::Kind::overwrite, {offset, "<" + value + ">"}).on(key("/large")));
    steps.push_back(TransactionStep::read(key("/large")));
  }
}

void OwnEvents::note_success(const Write& write, const TransactionResult& result) {
  using enum TransactionStep::Action;
  using base::event_list;
  using base::KeyEvent;
  if (!write.span) return;
  Expected next{.span = *write.span};
  for (std::size_t i = 0; i < write.steps.size(); ++i) {
    const TransactionStep& step = write.steps[i];
    const StepResult& answer = result.steps.at(i);
    const bool is_brief = step.key.contains(kBriefKeyMark);
    next.erased = step.action == erase ? answer.value : std::nullopt;
    if (step.action == add) {
      next.counter = step.key;
      next.counter_version = answer.version;
      next.event = put_event(step.key, answer, event_list<KeyEvent::incrby>());
    } else if (step.action == put && !is_brief) {
      next.event = put_event(step.key, answer, event_list<KeyEvent::set>());
    } else if (step.action == erase && answer.existed) {
      next.event =
          erase_event(step.key, is_brief ? event_list<KeyEvent::set, KeyEvent::del>() : event_list<KeyEvent::del>());
    } else if (step.action == read) {
      next.event = put_event(step.key, answer, event_list<KeyEvent::setrange>());
    } else {
      continue;
    }
    if (!has_names_) next.event.events.clear();
    expected_.push_back(next);
  }
}

void OwnEvents::note_event(const WatchEvent& event) {
  using enum WatchEvent::Kind;
  if (event.kind == put || event.kind == erase) spans_.back()[event.key].push_back(event);
  if (event.kind == synced) is_synced_ = true;
  if (event.kind != reset) return;
  is_synced_ = false;
  spans_.emplace_back();
}

bool OwnEvents::is_due(const Expected& expected) const {
  const auto found = spans_[expected.span].find(expected.counter);
  return found != spans_[expected.span].end() && found->second.back().entry.version >= expected.counter_version;
}

std::size_t OwnEvents::count_events(const Expected& expected) const {
  const auto found = spans_[expected.span].find(expected.event.key);
  if (found == spans_[expected.span].end()) return 0;
  std::size_t count = 0;
  const Value* before = nullptr;
  for (const WatchEvent& event : found->second) {
    const bool is_same = event.kind == expected.event.kind && event.cause == ChangeCause::client &&
                         event.entry == expected.event.entry && event.events == expected.event.events;
    const bool follows_value = !expected.erased || (before != nullptr && *before == *expected.erased);
    if (is_same && follows_value) ++count;
    before = &event.entry.value;
  }
  return count;
}

bool OwnEvents::is_behind() const {
  return std::ranges::any_of(
      expected_, [this](const Expected& expected) { return expected.span + 1 == spans_.size() && !is_due(expected); });
}

std::optional<std::string> OwnEvents::first_fault() const {
  for (const Expected& expected : expected_) {
    const std::size_t count = count_events(expected);
    if (count == 1 || !is_due(expected)) continue;
    const WatchEvent& event = expected.event;
    return fmt::format("a watch has delivered {} events for an acknowledged {} of {} (beside version {} of {})", count,
                       to_string(event.kind), event.key, expected.counter_version, expected.counter);
  }
  return std::nullopt;
}

}  // namespace dht::testing::simulation
