// For the commands that read whole collections in order to combine or copy them, and that store a computed one.
//
// Thread rule: plain values and pure functions.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "redis/commands/support/collections.h"

namespace dhtd::redis {

enum class SetOperation : std::uint8_t { intersection, union_of_all, difference };

/// Reads the keys, but of a collection above `most_bytes` only the summary.
Translation read_up_to(Arguments keys, std::size_t most_bytes);
/// Reads the sources of a SetOperation, for `Operands`.
Translation read_operands(Arguments keys);

/// The sources of a SetOperation, in the order of their keys. It borrows the results.
class Operands {
 public:
  /// The commands on sorted sets also take sets. Throws CommandError for another type, and if there are too many
  /// members.
  Operands(StepResults reads, ValueType type);

  std::span<const Collection> all() const noexcept { return all_; }
  /// The sum of their sizes.
  std::size_t members() const noexcept { return members_; }

 private:
  std::vector<Collection> all_;
  std::size_t members_ = 0;
};

/// Throws CommandError unless each result of `read_up_to` can be an operand of a command on this type.
void check_operand_types(StepResults reads, ValueType type);

/// Calls `reply` with the ReplyWriter and the Operands.
template <typename Reply>
Translation reply_with_operands(Arguments keys, ValueType type, Reply reply) {
  Translation translation = read_operands(keys);
  translation.reply = [type, reply = std::move(reply)](ReplyWriter& out, StepResults reads) {
    try {
      reply(out, Operands(reads, type));
    } catch (const CommandError& error) {
      out.error(error.what());
    }
  };
  return translation;
}

/// The key into which a STORE command puts its result.
class Destination {
 public:
  /// See model/key_events.h for `events`. Borrows them and the key.
  Destination(const KeyCall& call, std::string_view events);

  /// Answers the number of members. Without members it erases the key. Throws RefusedEntry if the result is too large.
  Translation store(std::string flat, std::size_t members) const;

 private:
  std::string_view key_;
  std::string_view events_;
  std::size_t max_value_bytes_;
  bool has_trees_;
};

/// The option LIMIT of SINTERCARD and ZINTERCARD, where zero means none. Throws CommandError.
std::size_t to_count_limit(std::string_view argument);

}  // namespace dhtd::redis
