#include "redis/commands/support/whole_collections.h"

#include <optional>

#include "redis/protocol/error_texts.h"

namespace dhtd::redis {
namespace {

/// The event loop that combines them also serves other clients.
constexpr std::size_t kMostOperandMembers = 500'000;
constexpr std::string_view kOperandsLimit =
    "the sets of one command have at most 500,000 members. Page through one with SSCAN or ZSCAN, and look its members "
    "up in the others with SMISMEMBER or ZMSCORE";

void check_operand_type(ValueType found, ValueType type) {
  if (found != type && found != ValueType::set) throw CommandError(kWrongType);
}

}  // namespace

Translation read_up_to(Arguments keys, std::size_t most_bytes) {
  Translation translation = read_with_query(keys.front(), {.limit = most_bytes}, nullptr);
  for (const std::string_view key : keys.subspan(1))
    translation.steps.push_back(dht::base::query_step(key, *translation.value));
  return translation;
}

Translation read_operands(Arguments keys) {
  Translation translation;
  for (const std::string_view key : keys)
    translation.steps.push_back(borrowed::read(key));
  return translation;
}

Operands::Operands(StepResults reads, ValueType type) {
  for (const dht::StepResult& read : reads) {
    const std::optional<Collection> set = read.value ? Collection::in(read.value->view()) : Collection(type);
    if (!set) throw CommandError(kWrongType);
    check_operand_type(set->type(), type);
    members_ += set->size();
    if (members_ > kMostOperandMembers) throw LimitExceeded(limit_text(kOperandsLimit));
    all_.push_back(*set);
  }
}

void check_operand_types(StepResults reads, ValueType type) {
  for (const dht::StepResult& read : reads) {
    if (read.value) check_operand_type(dht::base::excerpt_in(read, {}).type, type);
  }
}

Destination::Destination(const KeyCall& call, std::string_view events)
    : key_(call.key()),
      events_(events),
      max_value_bytes_(call.service.limits.max_value_bytes),
      has_trees_(call.service.has_trees()) {}

Translation Destination::store(std::string flat, std::size_t members) const {
  ReplyFunction reply = integer_reply(static_cast<std::int64_t>(members)).reply;
  if (members == 0) return {{borrowed::erase(key_)}, std::move(reply)};
  if (flat.size() > max_value_bytes_ && !has_trees_) throw RefusedEntry(kCollectionTooLarge);
  Translation translation = load_collection(key_, std::move(flat), max_value_bytes_, std::move(reply));
  translation.steps.front().events = events_;
  return translation;
}

std::size_t to_count_limit(std::string_view argument) {
  constexpr const char* kBadLimit = "ERR LIMIT can't be negative";
  const std::int64_t limit = to_integer(argument, kBadLimit);
  if (limit < 0) throw CommandError(kBadLimit);
  return limit == 0 ? SIZE_MAX : static_cast<std::size_t>(limit);
}

}  // namespace dhtd::redis
