#include "model/indexed_query.h"

#include <optional>
#include <string>
#include <utility>

#include "model/collection_query.h"

namespace dht::base {
namespace {

Excerpt indexed_excerpt(const CollectionQuery& query, const IndexedCollection& all) {
  using Kind = CollectionQuery::Kind;
  Excerpt excerpt{all.type(), all.size()};
  if (query.kind != Kind::summary && all.type() != ValueType::sorted_set) return excerpt;
  if (query.kind == Kind::summary) {
    excerpt.number = all.value_bytes();
    if (all.value_bytes() <= query.limit) excerpt.elements = all.encode();
  } else if (query.kind == Kind::rank) {
    const std::optional<std::size_t> rank = all.rank_of(query.text);
    excerpt.number = rank && query.is_reversed ? all.size() - 1 - *rank : rank.value_or(all.size());
  } else if (query.kind == Kind::count_scores) {
    excerpt.number = all.ranks_within(query.scores).size();
  } else {
    const RankRange within_scores = query.kind == Kind::by_score ? all.ranks_within(query.scores) : RankRange();
    excerpt.elements = all.encode(queried_range(query, all.size(), within_scores)).value_or("");
  }
  return excerpt;
}

}  // namespace

bool has_indexed_query(const TransactionStep& step) {
  using Kind = CollectionQuery::Kind;
  const bool is_plain_read =
      step.returns == TransactionStep::Returns::value_after && step.condition.kind == Precondition().kind;
  const std::optional<CollectionQuery> query =
      is_plain_read && has_query(step) ? decode_query(step.value) : std::nullopt;
  return query && (query->kind == Kind::summary || (query->kind >= Kind::rank && query->kind <= Kind::by_score));
}

void answer_indexed_query(const TransactionStep& step, const IndexedCollection& collection, StepResult& read) {
  std::string answer = encode_excerpt(indexed_excerpt(decode_query(step.value).value(), collection));
  read.is_done = answer.size() > collection.value_bytes();
  read.value = Value(read.is_done ? collection.encode() : std::move(answer));
}

}  // namespace dht::base
