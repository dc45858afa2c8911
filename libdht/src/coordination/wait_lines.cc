#include "coordination/wait_lines.h"

#include <algorithm>
#include <chrono>

#include "base/accounting/flow.h"
#include "coordination/transact/retry_policy.h"
#include "model/collection.h"

namespace dht::coordination {
namespace {

/// The primary keeps a cancelled read for this long.
constexpr std::chrono::seconds kLineReadTime{10};
constexpr std::chrono::milliseconds kPauseAfterFailedRead{250};
/// So many lines without waiters keep their reads, because a worker usually comes back to the same keys.
constexpr std::size_t kMostLingeringLines = 64;
constexpr std::uint64_t kAllWaiters = UINT64_MAX;

std::string name_of_line(std::string_view key, const Interest& interest) {
  std::string name{static_cast<char>(interest.sharing), static_cast<char>(interest.type)};
  base::append_item(name, interest.group);
  return name.append(key);
}

}  // namespace

/// While a waiter sleeps, its lines are reading.
struct WaitLine {
  using Sharing = Interest::Sharing;

  /// A value of another type concerns all waiters, because some must fail.
  std::uint64_t turns_for(const std::optional<Entry>& entry) const noexcept {
    if (interest.sharing != Sharing::by_element) return interest.sharing == Sharing::in_turn ? 1 : kAllWaiters;
    if (!entry) return 0;
    const std::optional<CollectionSummary> summary = summary_of(*entry);
    return summary && summary->type == interest.type ? summary->size : kAllWaiters;
  }
  void note_empty() noexcept { most_turns = interest.sharing == Sharing::by_all ? kAllWaiters : 0; }

  const std::string key;
  const Interest interest;
  std::list<Waiter::Place*> places{};
  std::size_t sleepers = 0;
  Version version = 0;
  std::uint64_t most_turns = 0;  ///< at a time, for this version
  std::uint64_t turns = 0;
  bool is_reading = false;  ///< also during the pause after a failed read
  bool is_lingering = false;
  bool is_erased = false;
  std::uint64_t reads = 0;
  OperationId read = 0;
  std::unique_ptr<Scheduler::Timer> pause{};
};

void Waiter::note_empty(std::size_t key, Version version) noexcept {
  places_[key].note = Note::empty;
  places_[key].empty_at = version;
}

void Waiter::note_used(std::size_t key) noexcept { places_[key].note = Note::used; }

void WaitLines::change(auto under_lock) {
  Effects effects;
  {
    const std::lock_guard lock(mutex_);
    under_lock(effects);
  }
  for (const auto& [waiter, key] : effects.wakes)
    waiter->wake(key);
  for (const auto& [line, known] : effects.reads)
    start_read(line, known);
  for (const OperationId read : effects.cancels) {
    if (Table* const used = table()) used->cancel(read);
  }
}

// The waiters.

bool WaitLines::join(Waiter& waiter, std::span<const std::string> keys, const Interest& interest) {
  waiter.places_.resize(keys.size());
  waiter.joined_self_ = waiter.shared_from_this();
  const std::lock_guard lock(mutex_);
  for (std::size_t i = 0; i < keys.size(); ++i) {
    LinePtr& line = lines_[name_of_line(keys[i], interest)];
    if (!line) {
      line = std::make_shared<WaitLine>(WaitLine{keys[i], interest});
      line->note_empty();
    }
    if (std::exchange(line->is_lingering, false)) --lingering_;
    Waiter::Place& place = waiter.places_[i];
    place = {&waiter, line, line->places.insert(line->places.end(), &place)};
  }
  return interest.sharing != Interest::Sharing::by_element || !waiter.places_.front().line->is_reading;
}

void WaitLines::sleep(Waiter& waiter, std::optional<Duration> alarm) {
  change([&](Effects& effects) {
    end_turn(waiter);
    for (Waiter::Place& place : waiter.places_) {
      const bool is_empty = std::exchange(place.note, Waiter::Note::none) == Waiter::Note::empty;
      if (!is_empty || place.line->is_reading) continue;
      place.line->version = place.empty_at.value_or(0);
      place.line->note_empty();
    }
    set_state(waiter, Waiter::State::asleep);
    if (waiter.is_interrupted_ || table() == nullptr) rouse(waiter, effects);
    for (Waiter::Place& place : waiter.places_) {
      // The others have had their turns, and a long line would cost each of them a walk.
      if (place.line->most_turns == kAllWaiters) {
        offer_turn(place, effects);
        keep_reading(place.line, effects);
      } else {
        serve(place.line, effects);
      }
    }
    set_alarm(waiter, alarm);
  });
}

void WaitLines::pause(Waiter& waiter, Duration time) {
  change([&](Effects& effects) {
    set_state(waiter, Waiter::State::paused);
    if (waiter.is_interrupted_ || table() == nullptr) rouse(waiter, effects);
    set_alarm(waiter, time);
  });
}

void WaitLines::interrupt(Waiter& waiter) {
  change([&](Effects& effects) { rouse(waiter, effects); });
}

void WaitLines::leave(Waiter& waiter) {
  std::shared_ptr<Waiter> kept;
  change([&](Effects& effects) {
    kept = std::move(waiter.joined_self_);
    set_state(waiter, Waiter::State::busy);
    end_turn(waiter);
    for (const Waiter::Place& place : waiter.places_)
      place.line->places.erase(place.in_line);
    for (const Waiter::Place& place : std::exchange(waiter.places_, {})) {
      WaitLine& line = *place.line;
      // Only this waiter may have known when the next job is due.
      if (line.interest.sharing == Interest::Sharing::in_turn && place.note != Waiter::Note::used) {
        line.most_turns = 1;
        const auto is_asleep = [](const Waiter::Place* one) { return one->waiter->state_ == Waiter::State::asleep; };
        if (const auto next = std::ranges::find_if(line.places, is_asleep); next != line.places.end()) {
          (*next)->empty_at.reset();
          (*next)->woken_for.reset();
        }
      }
      if (line.most_turns == kAllWaiters) {
        keep_reading(place.line, effects);
      } else {
        serve(place.line, effects);
      }
    }
  });
}

/// Sets none for a busy waiter.
void WaitLines::set_alarm(Waiter& waiter, std::optional<Duration> time) {
  if (!time || waiter.state_ == Waiter::State::busy) return;
  waiter.alarm_ = scheduler_->call_later(*time, [self = shared_from_this(), weak = waiter.weak_from_this()] {
    const std::shared_ptr<Waiter> woken = weak.lock();
    self->change([&](Effects& effects) {
      if (woken && woken->state_ != Waiter::State::busy) rouse(*woken, effects);
    });
  });
}

void WaitLines::set_state(Waiter& waiter, Waiter::State state) noexcept {
  for (const Waiter::Place& place : waiter.places_) {
    if (waiter.state_ == Waiter::State::asleep) --place.line->sleepers;
    if (state == Waiter::State::asleep) ++place.line->sleepers;
  }
  waiter.state_ = state;
  waiter.alarm_.reset();
}

void WaitLines::rouse(Waiter& waiter, Effects& effects) {
  waiter.is_interrupted_ = waiter.state_ == Waiter::State::busy;
  if (waiter.is_interrupted_) return;
  set_state(waiter, Waiter::State::busy);
  effects.wakes.emplace_back(waiter.shared_from_this(), Waiter::kNoKey);
}

void WaitLines::end_turn(Waiter& waiter) noexcept {
  Waiter::Place* const place = std::exchange(waiter.turn_, nullptr);
  if (place == nullptr) return;
  WaitLine& line = *place->line;
  --line.turns;
  if (place->note == Waiter::Note::none) place->woken_for.reset();
  // A later version may have been read before or after the waiter's request, so it keeps all its turns.
  if (place->woken_for != line.version || line.most_turns == kAllWaiters) return;
  if (place->note == Waiter::Note::empty) {
    line.note_empty();
  } else if (line.interest.sharing == Interest::Sharing::by_element && line.most_turns > 0) {
    --line.most_turns;
  }
}

// The lines.

void WaitLines::offer_turn(Waiter::Place& place, Effects& effects) {
  Waiter& waiter = *place.waiter;
  WaitLine& line = *place.line;
  if (waiter.state_ != Waiter::State::asleep || place.empty_at == line.version || place.woken_for == line.version)
    return;
  set_state(waiter, Waiter::State::busy);
  waiter.turn_ = &place;
  place.woken_for = line.version;
  ++line.turns;
  effects.wakes.emplace_back(waiter.shared_from_this(), static_cast<std::size_t>(&place - waiter.places_.data()));
}

void WaitLines::serve(const LinePtr& line, Effects& effects) {
  for (Waiter::Place* const place : line->places) {
    if (line->turns >= line->most_turns || line->sleepers == 0) break;
    offer_turn(*place, effects);
  }
  keep_reading(line, effects);
}

/// Also erases a line that is no longer needed.
void WaitLines::keep_reading(const LinePtr& line, Effects& effects) {
  if (line->sleepers > 0 && !line->is_reading) {
    line->is_reading = true;
    effects.reads.emplace_back(line, line->version);
  }
  if (!line->places.empty() || line->is_erased) return;
  if (std::exchange(line->is_lingering, false)) --lingering_;
  line->is_lingering = line->is_reading && lingering_ < kMostLingeringLines;
  if (line->is_lingering) {
    ++lingering_;
    return;
  }
  if (line->read != 0) effects.cancels.push_back(line->read);
  line->is_erased = true;
  line->pause.reset();
  lines_.erase(name_of_line(line->key, line->interest));
}

void WaitLines::start_read(const LinePtr& line, Version known) {
  Table* const used = table();
  if (used == nullptr) return;
  // Only the end of a read counts it, and this one has not begun.
  const std::uint64_t earlier_reads = line->reads;
  const ReadOptions options{
      .deadline = kLineReadTime, .changed_from = known, .summarizes = true, .has_summaries = true};
  const base::FlowScope no_client(nullptr);  // the read serves all waiters, and may outlive them
  const OperationId read = used->get(
      line->key, options, [self = shared_from_this(), line](std::error_code error, const std::optional<Entry>& entry) {
        self->on_read(line, error, entry);
      });
  const std::lock_guard lock(mutex_);
  if (line->reads == earlier_reads) line->read = read;
}

void WaitLines::on_read(const LinePtr& line, std::error_code error, const std::optional<Entry>& entry) {
  const std::uint64_t turns = error ? 0 : line->turns_for(entry);
  change([&](Effects& effects) {
    ++line->reads;
    line->read = 0;
    if (line->is_erased || table() == nullptr) return;
    if (!error) {
      line->version = version_of(entry);
      line->most_turns = turns;
    }
    if (!error || error == Errc::unchanged || line->places.empty()) {
      line->is_reading = false;
      return serve(line, effects);
    }
    // The waiters learn of a lasting error by their own requests.
    const bool may_last = !is_transient(error) || error == Errc::no_cluster;
    line->pause = scheduler_->call_later(kPauseAfterFailedRead, [self = shared_from_this(), line, may_last] {
      self->change([&](Effects& later) {
        line->pause.reset();
        line->is_reading = false;
        for (const Waiter::Place* const place : line->places) {
          if (may_last && place->waiter->state_ == Waiter::State::asleep) rouse(*place->waiter, later);
        }
        self->serve(line, later);
      });
    });
  });
}

void WaitLines::on_table_end() noexcept {
  change([this](Effects& effects) {
    for (const auto& [name, line] : lines_) {
      line->pause.reset();
      for (const Waiter::Place* const place : line->places)
        rouse(*place->waiter, effects);
    }
  });
}

}  // namespace dht::coordination
