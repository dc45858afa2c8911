// The commands on single members of a sorted set. Ranges, set operations and the pops from several keys have their own
// files.

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "redis/command_table.h"
#include "redis/commands/support/scores.h"

namespace dhtd::redis {
namespace {

using dht::base::encode_score;
using dht::base::ScoreOptions;

// Reading.

Translation zcard(const KeyCall& call) { return count_elements(call, ValueType::sorted_set); }
Translation zrandmember(const KeyCall& call) { return pick_elements(call, ValueType::sorted_set); }
Translation zscan(const KeyCall& call) { return scan_elements(call, ValueType::sorted_set); }

template <bool kIsReversed>
Translation zrank(const KeyCall& call) {
  const CollectionQuery query{
      .kind = CollectionQuery::Kind::rank, .is_reversed = kIsReversed, .text = std::string(call[2])};
  return read_excerpt(call, ValueType::sorted_set, query, [](ReplyWriter& out, const Excerpt& rank) {
    rank.number == rank.size ? out.null() : out.integer(rank.number);
  });
}

Translation zscore(const KeyCall& call) {
  return read_named(
      call, ValueType::sorted_set,
      [name = std::string(call[2])](ReplyWriter& out, const Collection& set) { write_score(out, set.find(name)); });
}

Translation zmscore(const KeyCall& call) {
  return read_named(call, ValueType::sorted_set,
                    [names = OwnedArguments(call.arguments.subspan(2))](ReplyWriter& out, const Collection& set) {
                      out.array(names.get().size());
                      for (const auto& score : find_each(set, names.get()))
                        write_score(out, score);
                    });
}

// Writing.

void reply_new_score(ReplyWriter& out, StepResults results) {
  if (results[0].error == dht::Errc::out_of_range) {
    out.error("ERR resulting score is not a number (NaN)");
  } else if (!reply_if_failed(out, results[0])) {
    const std::string_view score = value_of(results[0]);
    write_score(out, score.size() == dht::base::kScoreBytes ? std::optional(score) : std::nullopt);
  }
}

std::uint8_t score_option_of(std::string_view word) noexcept {
  constexpr std::pair<std::string_view, ScoreOptions::Bit> kOptions[] = {
      {"nx", ScoreOptions::only_absent}, {"xx", ScoreOptions::only_present},   {"gt", ScoreOptions::only_greater},
      {"lt", ScoreOptions::only_less},   {"ch", ScoreOptions::counts_changes}, {"incr", ScoreOptions::increments}};
  for (const auto& [name, bit] : kOptions) {
    if (is_word(word, name)) return bit;
  }
  return 0;
}

Translation put_members(const KeyCall& call, ScoreOptions options) {
  Arguments pairs = call.arguments.subspan(2);
  for (; !pairs.empty() && score_option_of(pairs.front()) != 0; pairs = pairs.subspan(1))
    options.bits |= score_option_of(pairs.front());
  if (pairs.empty() || pairs.size() % 2 != 0) throw CommandError(kSyntaxError);
  const int only_absent = options.has(ScoreOptions::only_absent) ? 1 : 0;
  if (only_absent == 1 && options.has(ScoreOptions::only_present))
    throw CommandError("ERR XX and NX options at the same time are not compatible");
  if (only_absent + int{options.has(ScoreOptions::only_greater)} + int{options.has(ScoreOptions::only_less)} > 1)
    throw CommandError("ERR GT, LT, and/or NX options at the same time are not compatible");
  const bool increments = options.has(ScoreOptions::increments);
  if (increments && pairs.size() > 2) throw CommandError("ERR INCR option supports a single increment-element pair");
  std::string bytes(1, static_cast<char>(options.bits));
  for (std::size_t i = 0; i < pairs.size(); i += 2)
    bytes += encode_score(to_score(pairs[i]));
  std::vector<std::string_view> words(1 + pairs.size(), {bytes.data(), 1});
  for (std::size_t i = 0; i < pairs.size(); i += 2) {
    words[1 + i] = std::string_view(bytes).substr(1 + i / 2 * dht::base::kScoreBytes, dht::base::kScoreBytes);
    words[2 + i] = pairs[i + 1];
  }
  return edit_scores(call.key(), SortedSetEdit::put, words, increments ? reply_new_score : reply_edit_number);
}

Translation zadd(const KeyCall& call) { return put_members(call, {}); }
Translation zincrby(const KeyCall& call) { return put_members(call, {ScoreOptions::increments}); }
Translation zrem(const KeyCall& call) {
  return edit_scores(call.key(), SortedSetEdit::erase, call.arguments.subspan(2));
}

// Pops.

template <bool kIsHighest>
Translation zpop(const KeyCall& call) {
  using enum MembersReply::Pairs;
  constexpr const char* kBadCount = "ERR value is out of range, must be positive";
  if (call.size() > 3) throw CommandError(kSyntaxError);
  const bool has_count = call.size() == 3;
  const std::int64_t count = has_count ? to_integer(call[2], kBadCount) : 1;
  if (count < 0) throw CommandError(kBadCount);
  const MembersReply reply{.is_reversed = kIsHighest, .with_scores = true, .pairs = has_count ? in_resp3 : never};
  return edit_value(call.key(), pop_members_edit(kIsHighest, count),
                    reply_with_collection(ValueType::sorted_set, reply));
}

constexpr Command kSortedSetCommands[] = {
    {"zadd", -4, Access::writes, kOneKey, zadd},
    {"zcard", 2, Access::reads, kOneKey, zcard},
    {"zincrby", 4, Access::writes, kOneKey, zincrby},
    {"zmscore", -3, Access::reads, kOneKey, zmscore},
    {"zpopmax", -2, Access::writes, kOneKey, zpop<true>},
    {"zpopmin", -2, Access::writes, kOneKey, zpop<false>},
    {"zrandmember", -2, Access::reads, kOneKey, zrandmember},
    {"zrank", 3, Access::reads, kOneKey, zrank<false>},
    {"zrem", -3, Access::writes, kOneKey, zrem},
    {"zrevrank", 3, Access::reads, kOneKey, zrank<true>},
    {"zscan", -3, Access::reads, kOneKey, zscan},
    {"zscore", 3, Access::reads, kOneKey, zscore},
};

}  // namespace

std::span<const Command> sorted_set_commands() { return kSortedSetCommands; }

}  // namespace dhtd::redis
