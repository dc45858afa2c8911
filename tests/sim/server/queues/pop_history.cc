#include "pop_history.h"

#include <algorithm>
#include <array>
#include <map>
#include <utility>

namespace sim::server {
namespace {

class PopChecker {
 public:
  PopChecker(const PopHistory& history, Observations& seen) : history_(history), seen_(seen) {}

  void check() {
    for (const Pop& pop : history_.pops)
      note_taker(pop);
    for (const Push& push : history_.pushes) {
      for (const Element& element : push.elements)
        follow(push, element);
    }
    for (const auto& [element, pop] : takers_)
      seen_.wrong("no element doubled", fmt::format("{} gets {}, which was not there", text_of(*pop), element.name));
    check_totals();
    for (const Stay& stay : stays_) {
      if (stay.taker != nullptr) check_order(stay);
    }
    for (const Pop& pop : history_.pops) {
      if (pop.outcome == Pop::Outcome::empty) check_empty(pop);
    }
  }

 private:
  using Element = PopHistory::Element;
  using Pop = PopHistory::Pop;
  using Push = PopHistory::Push;
  static constexpr std::size_t kTarget = PopHistory::kTarget;

  /// The time of one element in one key.
  struct Stay {
    Element element;
    TimeSpan arrival;
    TimeSpan departure;
    const Push* push;  ///< null after a move
    const Pop* taker;  ///< null if no reply has named the element
  };

  static std::string text_of(const Pop& pop) { return fmt::format("{} ({})", pop.text, pop.time.text()); }
  static bool uses(const Pop& pop, std::size_t key) { return std::ranges::contains(pop.keys, key); }

  void note_taker(const Pop& pop) {
    if (pop.outcome != Pop::Outcome::found) return;
    const auto [first, is_new] = takers_.emplace(pop.element, &pop);
    if (is_new) return;
    seen_.wrong("no element doubled",
                fmt::format("{} and {} both get {}", text_of(*first->second), text_of(pop), pop.element.name));
  }

  const Pop* extract_taker(const Element& element) {
    const auto taker = takers_.extract(element);
    return taker ? taker.mapped() : nullptr;
  }

  /// When the first pop or move began that may have taken an element of `key` without a reply.
  Instant first_doubt(std::size_t key, bool is_move) const {
    Instant first = kNever;
    for (const Pop& pop : history_.pops) {
      if (pop.may_have_taken && pop.is_move == is_move && uses(pop, key)) first = std::min(first, pop.time.begin);
    }
    return first;
  }

  void follow(const Push& push, const Element& element) {
    if (push.fate == Fate::refused) return;
    const Pop* const taker = extract_taker(element);
    if (taker != nullptr) stays_.push_back({element, push.time, taker->time, &push, taker});
    if (taker != nullptr && !taker->is_move) return;

    const Element moved{kTarget, element.name};
    const TimeSpan move = taker != nullptr ? taker->time : TimeSpan{first_doubt(element.key, true)};
    const Pop* const last_taker = move.begin == kNever ? nullptr : extract_taker(moved);
    if (last_taker != nullptr) {
      stays_.push_back({moved, move, last_taker->time, nullptr, last_taker});
      if (taker != nullptr) return;
      stays_.push_back({element, push.time, move, &push, nullptr});
      ++unseen_moves_.at(element.key);
    } else if (taker != nullptr) {
      note_loss({moved, move, {first_doubt(kTarget, false)}, nullptr, nullptr});
    } else if (push.fate == Fate::applied) {
      Instant departure = first_doubt(element.key, false);
      if (departure != kNever || first_doubt(kTarget, false) != kNever) departure = std::min(departure, move.begin);
      note_loss({element, push.time, {departure}, &push, nullptr});
    }
  }

  void note_loss(const Stay& stay) {
    if (stay.departure.begin == kNever) {
      seen_.wrong("no element lost", fmt::format("{} arrives in key {} at {}, and no pop gets it", stay.element.name,
                                                 stay.element.key, stay.arrival.text()));
    }
    lost_.push_back(stay.element.name);
    stays_.push_back(stay);
  }

  /// Each request without a reply explains one element at most.
  void check_totals() {
    std::size_t doubtful_pops = 0;
    std::array<std::size_t, PopHistory::kKeys> doubtful_moves{};
    for (const Pop& pop : history_.pops) {
      if (pop.may_have_taken) ++(pop.is_move ? doubtful_moves.at(pop.keys.front()) : doubtful_pops);
    }
    if (lost_.size() > doubtful_pops) {
      seen_.wrong("no element lost", fmt::format("{} elements are gone, such as {}, but only {} pops are in doubt",
                                                 lost_.size(), lost_.front(), doubtful_pops));
    }
    if (!std::ranges::equal(unseen_moves_, doubtful_moves, std::less_equal()))
      seen_.wrong("no element doubled", "more elements have moved than the moves in doubt explain");
  }

  std::vector<TimeSpan> restorations_during(std::size_t key, const TimeSpan& time) const {
    std::vector<TimeSpan> found;
    for (const Pop& pop : history_.pops) {
      if (pop.may_restore && uses(pop, key) && pop.time.overlaps(time)) found.push_back(pop.time);
    }
    return found;
  }

  /// True if an element that has arrived before `time` is in its key during all of it.
  bool remains(const Stay& stay, const TimeSpan& time) const {
    return time.precedes(stay.departure) && restorations_during(stay.element.key, time).empty();
  }

  /// Two elements that are on their way back at the same time may arrive in either order.
  bool may_have_swapped(std::size_t key, const TimeSpan& time) const {
    const auto overlap = [](const TimeSpan& earlier, const TimeSpan& later) { return earlier.overlaps(later); };
    const std::vector<TimeSpan> restorations = restorations_during(key, time);
    return std::ranges::adjacent_find(restorations, overlap) != restorations.end();
  }

  /// Both elements are in the same key. `stays_` has the elements of one push in their order.
  bool is_ahead(const Stay& other, const Stay& taken) const {
    if (history_.is_sorted) return other.element.name < taken.element.name;
    if (may_have_swapped(taken.element.key, {taken.arrival.begin, taken.departure.end})) return false;
    return arrive_together(other, taken) ? &other < &taken : other.arrival.precedes(taken.arrival);
  }

  static bool arrive_together(const Stay& one, const Stay& other) {
    return one.push != nullptr && one.push == other.push;
  }

  void check_order(const Stay& taken) {
    const Pop& pop = *taken.taker;
    const TimeSpan time{std::max(pop.time.begin, taken.arrival.begin), pop.time.end};
    const std::ranges::subrange earlier_keys(pop.keys.begin(), std::ranges::find(pop.keys, taken.element.key));
    for (const Stay& other : stays_) {
      const bool is_in_same_key = other.element.key == taken.element.key;
      if (!is_in_same_key && !std::ranges::contains(earlier_keys, other.element.key)) continue;
      if (!other.arrival.precedes(time) && !arrive_together(other, taken)) continue;
      if (!remains(other, time) || (is_in_same_key && !is_ahead(other, taken))) continue;
      seen_.wrong(
          is_in_same_key ? "elements in order" : "exact priorities",
          fmt::format("{} gets {}, although {} comes first", text_of(pop), taken.element.name, other.element.name));
    }
  }

  void check_empty(const Pop& pop) {
    for (const Stay& stay : stays_) {
      if (!uses(pop, stay.element.key) || !stay.arrival.precedes(pop.time) || !remains(stay, pop.time)) continue;
      seen_.wrong("true empty replies",
                  fmt::format("{} gets nothing, although {} is there", text_of(pop), stay.element.name));
    }
  }

  const PopHistory& history_;
  Observations& seen_;
  std::map<Element, const Pop*> takers_;  ///< `follow` removes those that it explains
  std::vector<Stay> stays_;
  Words lost_;
  std::array<std::size_t, PopHistory::kKeys> unseen_moves_{};  ///< by source
};

}  // namespace

void PopHistory::check(Observations& seen) const { PopChecker(*this, seen).check(); }

}  // namespace sim::server
