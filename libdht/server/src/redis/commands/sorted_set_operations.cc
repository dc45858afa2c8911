// The union, intersection and difference of sorted sets. A plain set counts as one whose scores are 1.

#include <algorithm>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <numeric>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/name_index.h"
#include "model/key_events.h"
#include "redis/command_table.h"
#include "redis/commands/support/scores.h"
#include "redis/commands/support/whole_collections.h"

namespace dhtd::redis {
namespace {

enum class Aggregate : std::uint8_t { sum, min, max };
enum class OperationResult : std::uint8_t { listed, stored, counted };

struct ScoreOperation {
  SetOperation kind = SetOperation::union_of_all;
  std::vector<double> weights{};  ///< one for each source
  Aggregate aggregate = Aggregate::sum;
  bool with_scores = false;
  std::size_t limit = SIZE_MAX;
};

// Arguments.

Arguments sources_of(const KeyCall& call) {
  const std::int64_t count = to_integer(call[call.command.keys.count_at]);
  if (count < 1)
    throw CommandError(fmt::format("ERR at least 1 input key is needed for '{}' command", call.command.name));
  const Arguments rest = call.arguments.subspan(call.command.keys.count_at + 1);
  if (count > std::ssize(rest)) throw CommandError(kSyntaxError);
  return rest.first(static_cast<std::size_t>(count));
}

Aggregate to_aggregate(std::string_view word) {
  if (is_word(word, "sum")) return Aggregate::sum;
  if (is_word(word, "min")) return Aggregate::min;
  if (is_word(word, "max")) return Aggregate::max;
  throw CommandError(kSyntaxError);
}

ScoreOperation parse_operation(const KeyCall& call, std::size_t sources, SetOperation kind, OperationResult result) {
  ScoreOperation operation{kind, std::vector<double>(sources, 1)};
  const bool computes_scores = kind != SetOperation::difference && result != OperationResult::counted;
  for (std::size_t i = call.command.keys.count_at + 1 + sources; i < call.size(); ++i) {
    const std::size_t words_left = call.size() - i - 1;
    if (computes_scores && is_word(call[i], "weights") && words_left >= sources) {
      for (double& weight : operation.weights)
        weight = to_score(call[++i], "ERR weight value is not a float");
    } else if (computes_scores && is_word(call[i], "aggregate") && words_left > 0) {
      operation.aggregate = to_aggregate(call[++i]);
    } else if (result == OperationResult::listed && is_word(call[i], "withscores")) {
      operation.with_scores = true;
    } else if (result == OperationResult::counted && is_word(call[i], "limit") && words_left > 0) {
      operation.limit = to_count_limit(call[++i]);
    } else {
      throw CommandError(kSyntaxError);
    }
  }
  return operation;
}

/// Redis looks at the types of the sources before it looks at the options.
Translation refuse_options(Arguments sources, const CommandError& refusal) {
  Translation translation = read_up_to(sources, 0);
  translation.reply = [text = std::string(refusal.what())](ReplyWriter& out, StepResults reads) {
    try {
      check_operand_types(reads, ValueType::sorted_set);
      out.error(text);
    } catch (const CommandError& error) {
      out.error(error.what());
    }
  };
  return translation;
}

// The computation.

using ScoredName = std::pair<double, std::string_view>;

double zero_if_nan(double score) noexcept { return std::isnan(score) ? 0 : score; }

double aggregated(Aggregate aggregate, double so_far, double score) noexcept {
  if (aggregate == Aggregate::sum) return zero_if_nan(so_far + score);
  return aggregate == Aggregate::min ? std::min(so_far, score) : std::max(so_far, score);
}

/// The indexes of the sources. Redis begins with the smallest, and the order decides how a sum is rounded.
std::vector<std::size_t> order_of_sources(std::span<const Collection> sets, SetOperation kind) {
  std::vector<std::size_t> order(sets.size());
  std::ranges::iota(order, std::size_t{0});
  if (kind != SetOperation::difference)
    std::ranges::stable_sort(order, {}, [sets](std::size_t source) { return sets[source].size(); });
  return order;
}

/// The members of the result, in no order.
std::vector<ScoredName> combine_scores(const ScoreOperation& operation, const Operands& operands) {
  struct Candidate {
    double score = 0;
    std::size_t sources = 1;  ///< how many have the member
  };
  const std::span<const Collection> sets = operands.all();
  const std::vector<std::size_t> order = order_of_sources(sets, operation.kind);
  const bool is_union = operation.kind == SetOperation::union_of_all;
  dht::base::NameIndex index(is_union ? operands.members() : sets[order.front()].size());
  std::vector<Candidate> candidates;
  for (const std::size_t source : order) {
    const bool adds_members = is_union || source == order.front();
    for (const Element& member : sets[source]) {
      const std::optional<std::size_t> number = adds_members ? index.add(member.name) : index.find(member.name);
      if (!number) continue;
      const double score =
          operation.weights[source] * (member.value.empty() ? 1 : dht::base::decode_score(member.value));
      if (*number == candidates.size()) {
        candidates.push_back({zero_if_nan(score)});
        continue;
      }
      Candidate& candidate = candidates[*number];
      candidate.score = aggregated(operation.aggregate, candidate.score, is_union ? zero_if_nan(score) : score);
      ++candidate.sources;
    }
  }
  const std::size_t wanted_sources = operation.kind == SetOperation::intersection ? sets.size() : 1;
  std::vector<ScoredName> members;
  for (std::size_t i = 0; i < candidates.size(); ++i) {
    if (is_union || candidates[i].sources == wanted_sources)
      members.emplace_back(candidates[i].score, index.names()[i]);
  }
  return members;
}

/// Empty if there are no members.
std::string sorted_set_of(std::vector<ScoredName> members) {
  std::ranges::sort(members);
  dht::base::CollectionWriter set(ValueType::sorted_set);
  for (const auto& [score, name] : members)
    set.add(name, dht::base::encode_score(score));
  return std::move(set).finish().value_or("");
}

// The commands.

Translation list_result(Arguments sources, const ScoreOperation& operation) {
  return reply_with_operands(sources, ValueType::sorted_set, [operation](ReplyWriter& out, const Operands& sets) {
    const std::string set = sorted_set_of(combine_scores(operation, sets));
    const MembersReply reply{.with_scores = operation.with_scores};
    reply(out, Collection::in(set).value_or(Collection(ValueType::sorted_set)));
  });
}

Translation count_result(Arguments sources, const ScoreOperation& operation) {
  return reply_with_operands(sources, ValueType::sorted_set, [operation](ReplyWriter& out, const Operands& sets) {
    out.integer(std::min(combine_scores(operation, sets).size(), operation.limit));
  });
}

std::string_view events_of_result(SetOperation kind) noexcept {
  using dht::base::event_list;
  using enum dht::base::KeyEvent;
  if (kind == SetOperation::intersection) return event_list<zinterstore>();
  return kind == SetOperation::union_of_all ? event_list<zunionstore>() : event_list<zdiffstore>();
}

Translation store_result(const KeyCall& call, Arguments sources, const ScoreOperation& operation) {
  Translation translation = read_operands(sources);
  translation.decide = [operation,
                        destination = Destination(call, events_of_result(operation.kind))](StepResults reads) {
    const Operands sets(reads, ValueType::sorted_set);
    std::vector<ScoredName> members = combine_scores(operation, sets);
    for (ScoredName& member : members) {
      if (member.first == 0) member.first = 0;  // a stored score is never a negative zero
    }
    const std::size_t count = members.size();
    return destination.store(sorted_set_of(std::move(members)), count);
  };
  return translation;
}

Translation translate_operation(const KeyCall& call, SetOperation kind, OperationResult result) {
  const Arguments sources = sources_of(call);
  ScoreOperation operation;
  try {
    operation = parse_operation(call, sources.size(), kind, result);
  } catch (const CommandError& error) {
    return refuse_options(sources, error);
  }
  if (result == OperationResult::stored) return store_result(call, sources, operation);
  return (result == OperationResult::listed ? list_result : count_result)(sources, operation);
}

template <SetOperation kKind, OperationResult kResult = OperationResult::listed>
Translation operate(const KeyCall& call) {
  return translate_operation(call, kKind, kResult);
}

constexpr KeyPositions kDestinationAndSources{.first = 1, .last = 1, .step = 1, .count_at = 2};

constexpr Command kSortedSetOperationCommands[] = {
    {"zdiff", -3, Access::reads, {.count_at = 1}, operate<SetOperation::difference>},
    {"zdiffstore", -4, Access::writes, kDestinationAndSources,
     operate<SetOperation::difference, OperationResult::stored>},
    {"zinter", -3, Access::reads, {.count_at = 1}, operate<SetOperation::intersection>},
    {"zintercard", -3, Access::reads, {.count_at = 1}, operate<SetOperation::intersection, OperationResult::counted>},
    {"zinterstore", -4, Access::writes, kDestinationAndSources,
     operate<SetOperation::intersection, OperationResult::stored>},
    {"zunion", -3, Access::reads, {.count_at = 1}, operate<SetOperation::union_of_all>},
    {"zunionstore", -4, Access::writes, kDestinationAndSources,
     operate<SetOperation::union_of_all, OperationResult::stored>},
};

}  // namespace

std::span<const Command> sorted_set_operation_commands() { return kSortedSetOperationCommands; }

}  // namespace dhtd::redis
