// Lets the operations on several keys or steps take any range. Not for direct use.
//
// Thread rule: plain values.
#pragma once

#include <concepts>
#include <iterator>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <dht/transaction.h>

namespace dht::detail {

/// A range that is no span already. <ranges> is avoided, because it is slow to compile.
template <typename Range, typename Element>
concept OtherRangeOf = !std::convertible_to<Range, std::span<const Element>> && requires(Range & range) {
  { *std::ranges::begin(range) } -> std::convertible_to<Element>;
  std::ranges::end(range);
};
template <typename Range>
concept KeyRange = OtherRangeOf<Range, std::string_view>;
template <typename Range>
concept StepRange = OtherRangeOf<Range, TransactionStep>;

/// Copies the keys, because a view may make each of them only for a moment.
std::vector<std::string> collect_keys(auto&& keys) {
  std::vector<std::string> all;
  for (auto&& key : keys)
    all.emplace_back(std::string_view(key));
  return all;
}
inline std::vector<std::string_view> views_of(const std::vector<std::string>& keys) {
  return {keys.begin(), keys.end()};
}

std::vector<TransactionStep> collect_steps(auto&& steps) {
  std::vector<TransactionStep> all;
  for (auto&& step : steps)
    all.push_back(std::forward<decltype(step)>(step));
  return all;
}

}  // namespace dht::detail
