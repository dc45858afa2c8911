// The commands that read, count, store or erase a range of a sorted set: by rank, by score or by name.

#include <array>
#include <cmath>
#include <cstdint>
#include <limits>
#include <string>
#include <utility>

#include "base/float_text.h"
#include "base/integer_text.h"
#include "model/key_events.h"
#include "redis/command_table.h"
#include "redis/commands/support/scores.h"
#include "redis/commands/support/whole_collections.h"

namespace dhtd::redis {
namespace {

using dht::base::NameRange;
using dht::base::ScoreRange;
using RangeKind = CollectionQuery::Kind;

constexpr double kInfinity = std::numeric_limits<double>::infinity();

// Arguments.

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

NameRange to_name_range(std::string_view lowest, std::string_view highest) {
  if (!dht::base::is_name_bound(lowest) || !dht::base::is_name_bound(highest))
    throw CommandError("ERR min or max not valid string range item");
  return {lowest, highest};
}

struct RangeOptions {
  RangeKind kind = RangeKind::by_rank;
  bool is_reversed = false;
  bool may_choose = false;  ///< the command has options for the kind and the direction
  bool may_have_scores = true;
  bool with_scores = false;
  std::int64_t offset = 0;
  std::int64_t limit = -1;  ///< negative: none
};

/// `options` has what the name of the command tells.
RangeOptions parse_range_options(Arguments words, RangeOptions options) {
  for (std::size_t i = 0; i < words.size(); ++i) {
    const bool may_choose_kind = options.may_choose && options.kind == RangeKind::by_rank;
    if (options.may_have_scores && is_word(words[i], "withscores")) {
      options.with_scores = true;
    } else if (is_word(words[i], "limit") && i + 2 < words.size()) {
      options.offset = to_integer(words[++i]);
      options.limit = to_integer(words[++i]);
    } else if (options.may_choose && !options.is_reversed && is_word(words[i], "rev")) {
      options.is_reversed = true;
    } else if (may_choose_kind && is_word(words[i], "byscore")) {
      options.kind = RangeKind::by_score;
    } else if (may_choose_kind && is_word(words[i], "bylex")) {
      options.kind = RangeKind::by_name;
    } else {
      throw CommandError(kSyntaxError);
    }
  }
  if (options.kind == RangeKind::by_rank && options.limit != -1)
    throw CommandError("ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX");
  if (options.kind == RangeKind::by_name && options.with_scores)
    throw CommandError("ERR syntax error, WITHSCORES not supported in combination with BYLEX");
  return options;
}

CollectionQuery to_range_query(std::string_view from, std::string_view to, const RangeOptions& options) {
  CollectionQuery range{.kind = options.kind, .is_reversed = options.is_reversed};
  if (options.kind == RangeKind::by_rank) {
    range.first = to_integer(from);
    range.last = to_integer(to);
    return range;
  }
  range.first = options.offset;
  range.limit = static_cast<std::uint64_t>(options.limit);
  if (options.is_reversed) std::swap(from, to);
  if (options.kind == RangeKind::by_score) {
    range.scores = to_score_range(from, to);
  } else {
    range.text = dht::base::encode_name_range(to_name_range(from, to));
  }
  return range;
}

// Reading.

Translation read_range(const KeyCall& call, RangeOptions options) {
  options = parse_range_options(call.arguments.subspan(4), options);
  const CollectionQuery range = to_range_query(call[2], call[3], options);
  const MembersReply reply{.is_reversed = options.is_reversed, .with_scores = options.with_scores};
  if (range.kind == RangeKind::by_rank && range.first == 0 && range.last == -1)
    return read_collection(call.key(), ValueType::sorted_set, reply);
  return read_excerpt(call, ValueType::sorted_set, range,
                      [reply](ReplyWriter& out, const Excerpt& found) { reply(out, found.collection()); });
}

Translation zrange(const KeyCall& call) { return read_range(call, {.may_choose = true}); }

template <RangeKind kKind, bool kIsReversed>
Translation read_fixed_range(const KeyCall& call) {
  return read_range(call, {.kind = kKind, .is_reversed = kIsReversed});
}

Translation count_range(const KeyCall& call, const CollectionQuery& query) {
  return read_excerpt(call, ValueType::sorted_set, query,
                      [](ReplyWriter& out, const Excerpt& count) { out.integer(count.number); });
}

Translation zcount(const KeyCall& call) {
  return count_range(call, {.kind = RangeKind::count_scores, .scores = to_score_range(call[2], call[3])});
}

Translation zlexcount(const KeyCall& call) {
  return count_range(
      call, {.kind = RangeKind::count_names, .text = dht::base::encode_name_range(to_name_range(call[2], call[3]))});
}

// Writing.

Translation zrangestore(const KeyCall& call) {
  const RangeOptions options =
      parse_range_options(call.arguments.subspan(5), {.may_choose = true, .may_have_scores = false});
  const CollectionQuery range = to_range_query(call[3], call[4], options);
  const Destination destination(call, dht::base::event_list<dht::base::KeyEvent::zrangestore>());
  Translation translation = read_with_query(call[2], range, nullptr);
  translation.decide = [range, destination](StepResults reads) {
    Excerpt found = dht::base::excerpt_in(reads[0], range);
    if (reads[0].value && found.type != ValueType::sorted_set) throw CommandError(kWrongType);
    const std::size_t members = found.collection().size();
    return destination.store(std::move(found.elements), members);
  };
  return translation;
}

Translation zremrangebyrank(const KeyCall& call) {
  to_integer(call[2]);
  to_integer(call[3]);
  return edit_scores(call.key(), SortedSetEdit::erase_ranks, call.arguments.subspan(2));
}

Translation zremrangebyscore(const KeyCall& call) {
  const ScoreRange scores = to_score_range(call[2], call[3]);
  return edit_scores(
      call.key(), SortedSetEdit::erase_scores,
      std::array<std::string_view, 2>{dht::base::encode_score(scores.lowest), dht::base::encode_score(scores.highest)});
}

Translation zremrangebylex(const KeyCall& call) {
  to_name_range(call[2], call[3]);
  return edit_scores(call.key(), SortedSetEdit::erase_names, call.arguments.subspan(2),
                     [](ReplyWriter& out, StepResults results) {
                       if (results[0].error != dht::Errc::invalid_argument) return reply_edit_number(out, results);
                       out.error(
                           "ERR nothing was changed: the primary of this key has release 0.8.0, which lacks "
                           "ZREMRANGEBYLEX. Upgrade all members.");
                     });
}

constexpr Command kSortedSetRangeCommands[] = {
    {"zcount", 4, Access::reads, kOneKey, zcount},
    {"zlexcount", 4, Access::reads, kOneKey, zlexcount},
    {"zrange", -4, Access::reads, kOneKey, zrange},
    {"zrangebylex", -4, Access::reads, kOneKey, read_fixed_range<RangeKind::by_name, false>},
    {"zrangebyscore", -4, Access::reads, kOneKey, read_fixed_range<RangeKind::by_score, false>},
    {"zrangestore", -5, Access::writes, {1, 2, 1}, zrangestore},
    {"zremrangebylex", 4, Access::writes, kOneKey, zremrangebylex},
    {"zremrangebyrank", 4, Access::writes, kOneKey, zremrangebyrank},
    {"zremrangebyscore", 4, Access::writes, kOneKey, zremrangebyscore},
    {"zrevrange", -4, Access::reads, kOneKey, read_fixed_range<RangeKind::by_rank, true>},
    {"zrevrangebylex", -4, Access::reads, kOneKey, read_fixed_range<RangeKind::by_name, true>},
    {"zrevrangebyscore", -4, Access::reads, kOneKey, read_fixed_range<RangeKind::by_score, true>},
};

}  // namespace

std::span<const Command> sorted_set_range_commands() { return kSortedSetRangeCommands; }

}  // namespace dhtd::redis
