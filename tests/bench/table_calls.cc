#include "table_calls.h"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <ctime>
#include <iostream>
#include <optional>
#include <random>
#include <stdexcept>
#include <string_view>
#include <vector>

#include <fmt/format.h>

#include <dht/collections.h>

namespace table_calls {
namespace {

constexpr std::size_t kStepsOfFill = 500;
constexpr std::size_t kReadKeys = 40;
constexpr std::size_t kWrittenKeys = 6;
constexpr std::size_t kListedKeys = 10;
constexpr std::string_view kDocument = "document";

void require(bool holds, const char* what) {
  if (!holds) throw std::runtime_error(fmt::format("{} has a wrong result", what));
}

std::string name_of(std::size_t number) { return fmt::format("customer-{}", number); }

/// All lines have the same length.
std::string line_of(std::size_t number) {
  return fmt::format("{{\"order\":{:9},\"state\":\"shipped\",\"items\":{:2}}}\n", number % 1'000'000'000, number % 17);
}

class Calls {
 public:
  Calls(dht::Table& table, std::size_t elements, std::span<const std::string> keys)
      : table_(table), elements_(elements), keys_(keys), hash_(table, "hash"), ranking_(table, "ranking") {
    fill_keys();
    fill_collections();
    std::string document;
    for (std::size_t i = 0; i < elements_; ++i)
      document += line_of(i);
    table_.put(kDocument, document);
  }

  void get() { require(table_.get(keys_[below(keys_.size())]).has_value(), "get"); }
  void put() { table_.put(keys_[below(keys_.size())], line_of(random_())); }
  void get_field() { require(hash_.get(name_of(below(elements_))).has_value(), "Hash::get"); }
  void put_field() { require(!hash_.put(name_of(below(elements_)), field_value()), "Hash::put"); }
  void increment_score() { ranking_.increment(name_of(below(elements_)), static_cast<double>(1 + below(200))); }

  void update() {
    table_.update(kDocument, [this](const std::optional<dht::Entry>& entry) -> std::optional<std::string> {
      if (!entry) throw std::runtime_error("the document is missing");
      const std::string line = line_of(random_());
      std::string document(entry->value.view());
      document.replace(below(elements_) * line.size(), line.size(), line);
      return document;
    });
  }

  void multi_get() {
    const auto entries = table_.multi_get(some_keys(kReadKeys));
    require(!std::ranges::contains(entries, false, &std::optional<dht::Entry>::has_value), "multi_get");
  }

  void transact() { put_together(some_keys(kWrittenKeys)); }

  void count() {
    std::uint64_t entries = 0;
    dht::TableCursor cursor = 0;
    do {
      const dht::TablePage page = table_.list(cursor, {.with_values = false, .only_counts = true});
      entries += page.count;
      cursor = page.next;
    } while (cursor != 0);
    require(entries == keys_.size() + kOtherEntries, "the count");
  }

  /// The keys end with consecutive numbers, so ten of them differ only in the last digit.
  void list() {
    const std::string_view key = keys_[below(keys_.size() / kListedKeys * kListedKeys)];
    std::size_t listed = 0;
    for ([[maybe_unused]] const dht::ListedEntry& entry : table_.entries(key.substr(0, key.size() - 1)))
      ++listed;
    require(listed == kListedKeys, "the listing");
  }

 private:
  /// The hash, the ranking and the document.
  static constexpr std::size_t kOtherEntries = 3;

  std::size_t below(std::size_t end) { return random_() % end; }
  std::string field_value() { return fmt::format("last seen on page {}", below(1'000'000)); }
  std::span<const std::string> some_keys(std::size_t size) { return keys_.subspan(below(keys_.size() - size), size); }

  void put_together(std::span<const std::string> keys) {
    const std::string value = line_of(random_());
    std::vector<dht::TransactionStep> steps;
    for (const std::string& key : keys)
      steps.push_back(dht::TransactionStep::put(key, value));
    table_.transact(steps);
  }

  void fill_keys() {
    for (std::size_t first = 0; first < keys_.size(); first += kStepsOfFill)
      put_together(keys_.subspan(first, std::min(kStepsOfFill, keys_.size() - first)));
  }

  void fill_collections() {
    for (std::size_t first = 0; first < elements_; first += kStepsOfFill) {
      std::vector<std::string> fields;
      std::vector<dht::Edit> scores;
      for (std::size_t i = first; i < std::min(first + kStepsOfFill, elements_); ++i) {
        fields.push_back(name_of(i));
        fields.push_back(field_value());
        scores.push_back(dht::Edit::put_score(name_of(i), static_cast<double>(i)));
      }
      const std::vector<std::string_view> words(fields.begin(), fields.end());
      table_.transact({dht::Edit(dht::Edit::Kind::put_fields, words).on(hash_.key())});
      apply(scores, ranking_.key());
    }
  }

  void apply(std::span<const dht::Edit> edits, std::string_view key) {
    std::vector<dht::TransactionStep> steps;
    for (const dht::Edit& edit : edits)
      steps.push_back(edit.on(key));
    table_.transact(steps);
  }

  dht::Table& table_;
  const std::size_t elements_;
  const std::span<const std::string> keys_;
  const dht::Hash hash_;
  const dht::SortedSet ranking_;
  std::mt19937_64 random_{std::random_device{}()};
};

struct Row {
  std::string label;
  void (Calls::*call)();
};

std::vector<Row> make_rows(std::size_t elements, std::size_t keys) {
  const auto grouped = [](std::size_t number) { return fmt::to_string(fmt::group_digits(number)); };
  return {
      {"`get` of a small value", &Calls::get},
      {"`put` of a small value", &Calls::put},
      {fmt::format("`Hash::get`, {} fields", grouped(elements)), &Calls::get_field},
      {fmt::format("`Hash::put`, {} fields", grouped(elements)), &Calls::put_field},
      {fmt::format("`SortedSet::increment`, {} members", grouped(elements)), &Calls::increment_score},
      {fmt::format("`update` of one line in {} kB", elements * line_of(0).size() / 1000), &Calls::update},
      {fmt::format("`multi_get` of {} keys", kReadKeys), &Calls::multi_get},
      {fmt::format("`transact` with puts of {} keys", kWrittenKeys), &Calls::transact},
      {fmt::format("a count of {} keys", grouped(keys)), &Calls::count},
      {fmt::format("`entries` with a prefix, {} of {} keys", kListedKeys, grouped(keys)), &Calls::list},
  };
}

void take_turn(Calls& calls, const Row& row, std::chrono::duration<double> time) {
  const auto end = std::chrono::steady_clock::now() + time;
  const std::clock_t start = std::clock();
  std::size_t count = 0;
  do {
    (calls.*row.call)();
    ++count;
  } while (std::chrono::steady_clock::now() < end);
  const double cpu_us = static_cast<double>(std::clock() - start) * 1e6 / CLOCKS_PER_SEC;
  std::cout << count << ' ' << cpu_us << '\n' << std::flush;
}

}  // namespace

void take_turns(dht::Table& table, std::size_t elements, std::span<const std::string> keys) {
  if (elements == 0 || keys.size() <= kReadKeys)
    throw std::invalid_argument(fmt::format("the calls need an element, and more than {} keys", kReadKeys));
  Calls calls(table, elements, keys);
  const std::vector<Row> rows = make_rows(elements, keys.size());
  for (const Row& row : rows)
    std::cout << row.label << (&row == &rows.back() ? '\n' : '\t');
  std::cout << std::flush;
  std::size_t index = 0;
  for (double seconds = 0; std::cin >> index >> seconds;)
    take_turn(calls, rows.at(index), std::chrono::duration<double>(seconds));
}

}  // namespace table_calls
