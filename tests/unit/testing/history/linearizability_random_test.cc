// check_linearizability compared with a simple checker, which tries every order, on small random histories.

#include <algorithm>
#include <map>
#include <numeric>
#include <optional>
#include <random>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include <dht/testing/linearizability.h>

#include "operations.h"

namespace {

using dht::testing::check_linearizability;
using dht::testing::Verdict;
using namespace histories;
using Kind = Operation::Kind;
using Outcome = Operation::Outcome;

/// A table with one key. `happens` carries out an operation. It returns false if the table would have answered
/// otherwise.
class OneKey {
 public:
  /// `versions` also has the versions of puts whose answer did not tell them.
  explicit OneKey(const std::map<std::string, Version>& versions) : versions_(versions) {}

  bool happens(const Operation& operation) {
    const Version before = entry_ ? entry_->version : 0;
    switch (operation.kind) {
      case Kind::get:
        if (operation.outcome == Outcome::unchanged) return before == *operation.changed_from;
        return operation.entry == entry_;
      case Kind::loss:
        // A loss with a value is the end of the entry that was written with this value, or that has kept its end.
        if (!operation.value.empty() && (!entry_ || end_ != operation.value)) return false;
        entry_.reset();
        return true;
      case Kind::merge:
        if (entry_ && entry_->version >= operation.entry->version) return false;
        entry_ = operation.entry;
        end_.clear();
        return true;
      default:
        break;
    }
    const bool holds = condition_of(operation).holds(before, entry_ ? entry_->value.view() : std::string_view());
    if (operation.outcome == Outcome::precondition_failed) return !holds;
    if (!holds || (operation.existed && operation.existed != entry_.has_value())) return false;
    const bool keeps_end = entry_ && operation.ttl.kind() == dht::Ttl::Kind::keep;
    if (!keeps_end) end_ = operation.ttl.kind() == dht::Ttl::Kind::after ? operation.value : std::string();
    entry_.reset();
    if (operation.kind == Kind::put) entry_ = Entry{Value(operation.value), versions_.at(operation.value)};
    if (entry_ && !end_.empty()) entry_->ttl = std::chrono::milliseconds(0);
    return true;
  }

 private:
  const std::map<std::string, Version>& versions_;
  std::optional<Entry> entry_;
  std::string end_;  ///< the value that was written with the end of the present entry; empty if it does not end
};

std::map<std::string, Version> versions_in(const History& history) {
  std::map<std::string, Version> versions;
  Version unseen = 0;  // for values that nobody has seen: below all known versions
  for (const Operation& operation : history) {
    if (operation.kind == Kind::put) versions.emplace(operation.value, 0);
  }
  for (const Operation& operation : history) {
    if (operation.version != 0) versions[operation.value] = operation.version;
    if (operation.kind == Kind::get && operation.entry)
      versions[std::string(operation.entry->value.view())] = operation.entry->version;
  }
  for (auto& [value, version] : versions) {
    if (version == 0) version = ++unseen;
  }
  return versions;
}

/// True if this order of the operations agrees with real time and with what a table would answer.
bool is_right(const History& order, const std::map<std::string, Version>& versions) {
  for (std::size_t later = 0; later < order.size(); ++later) {
    for (std::size_t earlier = 0; earlier < later; ++earlier) {
      if (order[later].returned < order[earlier].invoked) return false;
    }
  }
  OneKey key(versions);
  return std::all_of(order.begin(), order.end(), [&](const Operation& operation) { return key.happens(operation); });
}

bool naive_check(const History& history) {
  const auto versions = versions_in(history);
  History relevant;
  for (const Operation& operation : history) {
    const bool is_unknown_get = operation.kind == Kind::get && operation.outcome == Outcome::unknown;
    if (operation.outcome != Outcome::not_applied && !is_unknown_get) relevant.push_back(operation);
    if (operation.outcome == Outcome::unchanged) relevant.back().invoked = std::max(operation.invoked, operation.due);
    if (operation.kind == Kind::put && operation.ttl.kind() == dht::Ttl::Kind::after) {
      relevant.push_back({.kind = Kind::loss, .value = operation.value});
      relevant.back().invoked = operation.due;
    }
  }
  for (unsigned chosen = 0; chosen < 1u << relevant.size(); ++chosen) {
    std::vector<std::size_t> places;
    bool has_all_required = true;
    for (std::size_t at = 0; at < relevant.size(); ++at) {
      const bool is_chosen = (chosen >> at & 1) != 0;
      if (is_chosen) places.push_back(at);
      has_all_required = has_all_required && (is_chosen || relevant[at].outcome == Outcome::unknown);
    }
    if (!has_all_required) continue;
    do {
      History order;
      for (const std::size_t at : places)
        order.push_back(relevant[at]);
      if (is_right(order, versions)) return true;
    } while (std::next_permutation(places.begin(), places.end()));
  }
  return false;
}

class RandomHistories {
 public:
  explicit RandomHistories(std::uint64_t seed) : random_(seed) {}

  History next() {
    History history;
    ends_ = 0;
    const std::size_t size = 2 + below(5);
    for (std::size_t at = 0; at < size; ++at) {
      history.push_back(operation(std::string(1, static_cast<char>('a' + at))));
    }
    answer(history);
    for (std::size_t times = below(4); times > 0; --times)
      spoil(history[below(history.size())], history);
    return history;
  }

 private:
  std::size_t below(std::size_t limit) { return static_cast<std::size_t>(random_() % limit); }

  Operation operation(const std::string& value) {
    const int from = 1 + static_cast<int>(below(12));
    const Span span{from, from + 1 + static_cast<int>(below(8))};
    switch (below(8)) {
      case 0:
        return erase(span, condition());
      case 1:
        return merge(below(2) == 0 ? span : Span{from, 0}, value);
      case 2:
        return loss(below(2) == 0 ? span : Span{from, 0});
      case 3:
      case 4:
      case 5:
        return put_some(from, put(below(4) == 0 ? Span{from, 0} : span, value, condition()));
      default:
        if (below(4) == 0) return unchanged(span, below(2) == 0 ? 0 : version_of(any_value()), from + 3);
        return get_nothing(span);
    }
  }

  std::string any_value() { return std::string(1, static_cast<char>('a' + below(6))); }

  Operation put_some(int from, Operation put) {
    if (below(6) == 0) put = if_equals(put, any_value());
    switch (below(6)) {
      case 0:
      case 1:
        return ends_ < 2 ? (++ends_, ending(put, from + static_cast<int>(below(10)))) : put;
      case 2:
        return keeping(put);
      default:
        return put;
    }
  }

  Precondition condition() {
    switch (below(5)) {
      case 0:
        return if_absent();
      case 1:
        return if_is(any_value());
      default:
        return {};
    }
  }

  /// Fills in the answers of a table that carries out each operation at a random moment between its call and its end.
  void answer(History& history) {
    std::vector<std::size_t> order(history.size());
    std::iota(order.begin(), order.end(), std::size_t{0});
    std::vector<int> moments;
    for (const Operation& operation : history) {
      const Instant last = std::min(operation.returned, at(30));
      const auto length = static_cast<std::size_t>((last - operation.invoked) / std::chrono::milliseconds(1)) + 1;
      moments.push_back(static_cast<int>(operation.invoked.since_start / std::chrono::milliseconds(1)) +
                        static_cast<int>(below(length)));
    }
    std::stable_sort(order.begin(), order.end(), [&](auto a, auto b) { return moments[a] < moments[b]; });
    std::optional<Entry> entry;
    Instant due;
    for (const std::size_t place : order) {
      if (entry && entry->ttl && at(moments[place]) > due && below(2) == 0) entry.reset();
      answer(history[place], entry, due);
    }
  }

  void answer(Operation& operation, std::optional<Entry>& entry, Instant& due) {
    if (operation.kind == Kind::get) {
      if (operation.outcome == Outcome::done) operation.entry = entry;
      return;
    }
    if (operation.outcome == Outcome::unknown && below(2) == 0) return;
    if (operation.kind == Kind::merge) {
      if (!entry || entry->version < operation.entry->version) entry = operation.entry;
      return;
    }
    const bool existed = entry.has_value();
    const bool holds =
        condition_of(operation).holds(existed ? entry->version : 0, existed ? entry->value.view() : std::string_view());
    if (!holds) {
      if (operation.outcome == Outcome::done) operation = failed(operation);
      return;
    }
    const bool keeps_end = operation.ttl.kind() == dht::Ttl::Kind::keep && existed && entry->ttl;
    const bool has_end = operation.ttl.kind() == dht::Ttl::Kind::after;
    entry.reset();
    if (operation.kind == Kind::put) entry = entry_of(operation.value);
    if (keeps_end || has_end) entry->ttl = std::chrono::milliseconds(0);
    if (has_end) due = operation.due;
    if (operation.outcome == Outcome::done && operation.kind != Kind::loss && below(2) == 0)
      operation = found(operation, existed);
  }

  /// Replaces an answer by another one, which may be wrong.
  void spoil(Operation& operation, const History& history) {
    const Operation& other = history[below(history.size())];
    if (operation.kind == Kind::get) {
      operation.entry.reset();
      if (operation.outcome == Outcome::done && other.kind == Kind::put) operation.entry = entry_of(other.value);
      if (operation.entry && below(3) == 0) operation.entry->ttl = std::chrono::milliseconds(0);
    } else if (operation.existed) {
      operation.existed = !*operation.existed;
    } else if (operation.outcome == Outcome::precondition_failed) {
      operation.outcome = Outcome::done;
    } else if (operation.outcome == Outcome::done && operation.kind != Kind::loss) {
      operation.existed = below(2) == 0;
    }
  }

  std::mt19937_64 random_;
  int ends_ = 0;  ///< the checker that tries every order needs another operation for each end
};

TEST_CASE("small random histories are judged as by a checker that tries every order") {
  RandomHistories histories(1);
  int good = 0;
  int bad = 0;
  for (int round = 0; round < 8000; ++round) {
    const History history = histories.next();
    const bool expected = naive_check(history);
    ++(expected ? good : bad);
    const auto judgement = check_linearizability(history);
    std::string text;
    for (const Operation& operation : history)
      text += dht::testing::in_seconds(operation.invoked) + " " + dht::testing::in_seconds(operation.returned) + " " +
              to_string(operation) + "\n";
    REQUIRE_MESSAGE((judgement.verdict == Verdict::linearizable) == expected, text);
    REQUIRE(judgement.explanation.empty() == expected);
  }
  CHECK(good > 2000);
  CHECK(bad > 2000);
}

TEST_CASE("a history that is too long for the caller's stack is judged, too") {
  History history;
  for (int i = 1; i <= 40'000; ++i)
    history.push_back(get_nothing({2 * i, 2 * i + 1}));
  CHECK(check_linearizability(history).verdict == Verdict::linearizable);
}

TEST_CASE("histories of hundreds of operations by several clients, with some unknown ones, are judged quickly") {
  std::mt19937_64 random(5);
  for (int round = 0; round < 20; ++round) {
    History history;
    std::optional<Entry> entry;
    for (int i = 0; i < 600; ++i) {
      // Operation i takes effect at 10 * i. It lasts from up to 25 before that to up to 25 after it, as with six
      // clients.
      const Span span{std::max(1, 10 * i - static_cast<int>(random() % 25)),
                      10 * i + 1 + static_cast<int>(random() % 25)};
      const std::string value = std::to_string(i);
      const Version version = static_cast<Version>(i) + 1;
      if (random() % 2 == 0) {
        Operation read = get_nothing(span);
        read.entry = entry;
        history.push_back(read);
      } else if (i % 20 == 3) {
        history.push_back(put({span.from, 0}, value));
        if (random() % 2 == 0) entry = Entry{Value(value), version};
      } else {
        Operation write = put(span, value);
        write.version = version;
        write.existed = entry.has_value();
        history.push_back(write);
        entry = Entry{Value(value), version};
      }
    }
    CHECK(check_linearizability(history).verdict == Verdict::linearizable);
    history.push_back(get_nothing({7000, 7001}));
    CHECK(check_linearizability(history).verdict == Verdict::violated);
  }
}

}  // namespace
