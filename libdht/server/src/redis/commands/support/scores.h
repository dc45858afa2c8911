// What the commands on sorted sets have in common: scores in arguments and in replies.
//
// Thread rule: plain values and pure functions.
#pragma once

#include <optional>
#include <string_view>
#include <utility>

#include "redis/commands/support/collections.h"

namespace dhtd::redis {

using dht::base::SortedSetEdit;

/// Throws a CommandError with the text `error` if the argument is no number.
double to_score(std::string_view argument, const char* error = "ERR value is not a valid float");
/// Writes an encoded score, or null.
void write_score(ReplyWriter& out, std::optional<std::string_view> score);

/// Writes members of a sorted set as an array.
struct MembersReply {
  /// When each member and its score are an array of their own.
  enum class Pairs : std::uint8_t { never, in_resp3, always };

  bool is_reversed = false;
  bool with_scores = false;
  Pairs pairs = Pairs::in_resp3;

  void operator()(ReplyWriter& out, const Collection& set) const;
};

std::string pop_members_edit(bool is_highest, std::int64_t count);

inline Translation edit_scores(std::string_view key, SortedSetEdit kind, Arguments words,
                               ReplyFunction reply = reply_edit_number) {
  return edit_value(key, static_cast<EditKind>(kind), words, std::move(reply));
}

}  // namespace dhtd::redis
