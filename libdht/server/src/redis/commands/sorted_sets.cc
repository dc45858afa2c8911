// The commands on sorted sets.

#include <algorithm>
#include <array>
#include <cmath>
#include <limits>
#include <string>
#include <utility>
#include <vector>

#include "base/float_text.h"
#include "base/integer_text.h"
#include "redis/command_table.h"
#include "redis/commands/support/collections.h"

namespace dhtd::redis {
namespace {

using dht::base::decode_score;
using dht::base::encode_score;
using dht::base::ScoreOptions;
using dht::base::ScoreRange;
using dht::base::SortedSetEdit;

constexpr double kInfinity = std::numeric_limits<double>::infinity();

// Arguments.

double to_score(std::string_view argument) {
  if (const auto integer = dht::base::parse_integer(argument)) return static_cast<double>(*integer);
  if (const auto score = dht::base::parse_float<double>(argument)) return *score;
  throw CommandError("ERR value is not a valid float");
}

/// Redis is less strict with the end of a range than with a score: it may be empty, or too large.
double to_range_end(std::string_view argument) {
  if (const auto integer = dht::base::parse_integer(argument)) return static_cast<double>(*integer);
  const std::string text(argument);
  char* end = nullptr;
  const double score = ::strtod_l(text.c_str(), &end, dht::base::plain_locale());
  if (*end != '\0' || std::isnan(score)) throw CommandError("ERR min or max is not a float");
  return score;
}

/// "(" excludes an end.
ScoreRange to_score_range(std::string_view lowest, std::string_view highest) {
  const bool excludes_lowest = lowest.starts_with('(');
  const bool excludes_highest = highest.starts_with('(');
  const double low = to_range_end(lowest.substr(excludes_lowest ? 1 : 0));
  const double high = to_range_end(highest.substr(excludes_highest ? 1 : 0));
  if ((excludes_lowest || excludes_highest) && low >= high) return {kInfinity, -kInfinity};
  return {excludes_lowest ? std::nextafter(low, kInfinity) : low,
          excludes_highest ? std::nextafter(high, -kInfinity) : high};
}

// Reading.

void write_score(ReplyWriter& out, std::optional<std::string_view> score) {
  score ? out.floating(decode_score(*score)) : out.null();
}

struct RangeReply {
  bool is_reversed = false;
  bool with_scores = false;
  bool has_pairs = true;  ///< in RESP3 each member and its score are an array

  void operator()(ReplyWriter& out, const Collection& set) const {
    std::vector<Element> members = elements_of(set);
    if (is_reversed) std::ranges::reverse(members);
    const bool is_nested = with_scores && has_pairs && out.is_resp3();
    out.array(members.size() * (with_scores && !is_nested ? 2 : 1));
    for (const Element& member : members) {
      (is_nested ? out.array(2) : out).bulk(member.name);
      if (with_scores) write_score(out, member.value);
    }
  }
};

struct RangeQuery {
  RangeReply reply{};
  bool is_by_score = false;
  std::int64_t offset = 0;
  std::int64_t limit = -1;  ///< negative: none
};

/// Only ZRANGE has options for the direction and the kind of the range.
Translation read_range(const KeyCall& call, RangeQuery query) {
  const bool may_choose = call.command.name == "zrange";
  for (std::size_t i = 4; i < call.size(); ++i) {
    if (is_word(call[i], "withscores")) {
      query.reply.with_scores = true;
    } else if (is_word(call[i], "limit") && i + 2 < call.size()) {
      query.offset = to_integer(call[++i]);
      query.limit = to_integer(call[++i]);
    } else if (may_choose && !query.reply.is_reversed && is_word(call[i], "rev")) {
      query.reply.is_reversed = true;
    } else if (may_choose && !query.is_by_score && is_word(call[i], "byscore")) {
      query.is_by_score = true;
    } else if (may_choose && !query.is_by_score && is_word(call[i], "bylex")) {
      throw CommandError("ERR dhtd has no ranges by name (BYLEX). Read the members by rank or by score.");
    } else {
      throw CommandError(kSyntaxError);
    }
  }
  CollectionQuery range{.is_reversed = query.reply.is_reversed};
  if (query.is_by_score) {
    range.kind = CollectionQuery::Kind::by_score;
    range.first = query.offset;
    range.limit = static_cast<std::uint64_t>(query.limit);
    range.scores = range.is_reversed ? to_score_range(call[3], call[2]) : to_score_range(call[2], call[3]);
  } else {
    if (query.limit != -1)
      throw CommandError("ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX");
    range.kind = CollectionQuery::Kind::by_rank;
    range.first = to_integer(call[2]);
    range.last = to_integer(call[3]);
    if (range.first == 0 && range.last == -1) return read_collection(call.key(), ValueType::sorted_set, query.reply);
  }
  return read_excerpt(
      call, ValueType::sorted_set, range,
      [reply = query.reply](ReplyWriter& out, const Excerpt& found) { reply(out, found.collection()); });
}

template <bool kIsReversed, bool kIsByScore>
Translation zrange(const KeyCall& call) {
  return read_range(call, {.reply = {.is_reversed = kIsReversed}, .is_by_score = kIsByScore});
}

Translation zcard(const KeyCall& call) { return count_elements(call, ValueType::sorted_set); }
Translation zscan(const KeyCall& call) { return scan_elements(call, ValueType::sorted_set); }

Translation zcount(const KeyCall& call) {
  const CollectionQuery query{.kind = CollectionQuery::Kind::count_scores, .scores = to_score_range(call[2], call[3])};
  return read_excerpt(call, ValueType::sorted_set, query,
                      [](ReplyWriter& out, const Excerpt& count) { out.integer(count.number); });
}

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

Translation edit_scores(const KeyCall& call, SortedSetEdit kind, Arguments words,
                        ReplyFunction reply = reply_edit_number) {
  return edit_value(call.key(), static_cast<EditKind>(kind), words, std::move(reply));
}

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
  return edit_scores(call, SortedSetEdit::put, words, increments ? reply_new_score : reply_edit_number);
}

Translation zadd(const KeyCall& call) { return put_members(call, {}); }
Translation zincrby(const KeyCall& call) { return put_members(call, {ScoreOptions::increments}); }
Translation zrem(const KeyCall& call) { return edit_scores(call, SortedSetEdit::erase, call.arguments.subspan(2)); }

Translation zremrangebyrank(const KeyCall& call) {
  to_integer(call[2]);
  to_integer(call[3]);
  return edit_scores(call, SortedSetEdit::erase_ranks, call.arguments.subspan(2));
}

Translation zremrangebyscore(const KeyCall& call) {
  const ScoreRange scores = to_score_range(call[2], call[3]);
  return edit_scores(call, SortedSetEdit::erase_scores,
                     std::array<std::string_view, 2>{encode_score(scores.lowest), encode_score(scores.highest)});
}

template <bool kIsHighest>
Translation zpop(const KeyCall& call) {
  constexpr const char* kBadCount = "ERR value is out of range, must be positive";
  if (call.size() > 3) throw CommandError(kSyntaxError);
  const std::int64_t count = call.size() == 3 ? to_integer(call[2], kBadCount) : 1;
  if (count < 0) throw CommandError(kBadCount);
  const std::int64_t first = count == 0 ? 1 : kIsHighest ? -count : 0;
  const std::int64_t last = count == 0 ? 0 : kIsHighest ? -1 : count - 1;
  const RangeReply reply{.is_reversed = kIsHighest, .with_scores = true, .has_pairs = call.size() == 3};
  return edit_scores(call, SortedSetEdit::pop_ranks,
                     std::array<std::string_view, 2>{std::to_string(first), std::to_string(last)},
                     reply_with_collection(ValueType::sorted_set, reply));
}

constexpr Command kSortedSetCommands[] = {
    {"zadd", -4, Access::writes, kOneKey, zadd},
    {"zcard", 2, Access::reads, kOneKey, zcard},
    {"zcount", 4, Access::reads, kOneKey, zcount},
    {"zincrby", 4, Access::writes, kOneKey, zincrby},
    {"zmscore", -3, Access::reads, kOneKey, zmscore},
    {"zpopmax", -2, Access::writes, kOneKey, zpop<true>},
    {"zpopmin", -2, Access::writes, kOneKey, zpop<false>},
    {"zrange", -4, Access::reads, kOneKey, zrange<false, false>},
    {"zrangebyscore", -4, Access::reads, kOneKey, zrange<false, true>},
    {"zrank", 3, Access::reads, kOneKey, zrank<false>},
    {"zrem", -3, Access::writes, kOneKey, zrem},
    {"zremrangebyrank", 4, Access::writes, kOneKey, zremrangebyrank},
    {"zremrangebyscore", 4, Access::writes, kOneKey, zremrangebyscore},
    {"zrevrange", -4, Access::reads, kOneKey, zrange<true, false>},
    {"zrevrangebyscore", -4, Access::reads, kOneKey, zrange<true, true>},
    {"zrevrank", 3, Access::reads, kOneKey, zrank<true>},
    {"zscan", -3, Access::reads, kOneKey, zscan},
    {"zscore", 3, Access::reads, kOneKey, zscore},
};

}  // namespace

std::span<const Command> sorted_set_commands() { return kSortedSetCommands; }

}  // namespace dhtd::redis
