#include "redis/commands/support/scores.h"

#include <algorithm>
#include <vector>

#include "base/float_text.h"
#include "base/integer_text.h"
#include "model/sequences/words.h"

namespace dhtd::redis {

double to_score(std::string_view argument, const char* error) {
  if (const auto integer = dht::base::parse_integer(argument)) return static_cast<double>(*integer);
  if (const auto score = dht::base::parse_float<double>(argument)) return *score;
  throw CommandError(error);
}

void write_score(ReplyWriter& out, std::optional<std::string_view> score) {
  score ? out.floating(dht::base::decode_score(*score)) : out.null();
}

std::string pop_members_edit(bool is_highest, std::int64_t count) {
  if (count == 0) return dht::base::make_edit(SortedSetEdit::pop_ranks, 1, 0);
  return dht::base::make_edit(SortedSetEdit::pop_ranks, is_highest ? -count : 0, is_highest ? -1 : count - 1);
}

void MembersReply::operator()(ReplyWriter& out, const Collection& set) const {
  std::vector<Element> members = elements_of(set);
  if (is_reversed) std::ranges::reverse(members);
  const bool is_nested = with_scores && (pairs == Pairs::always || (pairs == Pairs::in_resp3 && out.is_resp3()));
  out.array(members.size() * (with_scores && !is_nested ? 2 : 1));
  for (const Element& member : members) {
    (is_nested ? out.array(2) : out).bulk(member.name);
    if (with_scores) write_score(out, member.value);
  }
}

}  // namespace dhtd::redis
