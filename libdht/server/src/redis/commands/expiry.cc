// The commands that set and tell the end of an entry: EXPIRE, TTL and their relatives.

#include <chrono>
#include <optional>
#include <string>

#include "redis/command_table.h"
#include "redis/commands/support/time_to_live.h"

namespace dhtd::redis {
namespace {

struct ExpireOptions {
  bool needs_no_end = false;     ///< NX
  bool needs_end = false;        ///< XX
  bool must_be_later = false;    ///< GT
  bool must_be_earlier = false;  ///< LT

  bool allow(std::optional<std::chrono::milliseconds> present, std::chrono::milliseconds wanted) const noexcept {
    if (!present) return !needs_end && !must_be_later;
    return !needs_no_end && (!must_be_later || wanted > *present) && (!must_be_earlier || wanted < *present);
  }
};

ExpireOptions parse_expire_options(Arguments words) {
  ExpireOptions options;
  for (const std::string_view word : words) {
    if (is_word(word, "nx")) {
      options.needs_no_end = true;
    } else if (is_word(word, "xx")) {
      options.needs_end = true;
    } else if (is_word(word, "gt")) {
      options.must_be_later = true;
    } else if (is_word(word, "lt")) {
      options.must_be_earlier = true;
    } else {
      throw CommandError("ERR Unsupported option " + std::string(excerpt_of(word)));
    }
  }
  if (options.needs_no_end && (options.needs_end || options.must_be_later || options.must_be_earlier)) {
    throw CommandError("ERR NX and XX, GT or LT options at the same time are not compatible");
  }
  if (options.must_be_later && options.must_be_earlier)
    throw CommandError("ERR GT and LT options at the same time are not compatible");
  return options;
}

Translation expire_in(const KeyCall& call, TimeUnit unit) {
  const ExpireOptions options = parse_expire_options(call.arguments.subspan(3));
  const std::chrono::milliseconds time = time_left(call, call[2], unit);
  Step step = end_after(call.key(), time);
  // A step has only one condition on the end, and an erase has none.
  if ((options.needs_end && options.must_be_earlier) || (time.count() == 0 && call.size() > 3)) {
    return {.steps = {read_without_value(call.key())}, .decide = [options, time, step](StepResults read) {
              return options.allow(read[0].ttl, time) ? Translation{{step}, reply_done_count} : integer_reply(0);
            }};
  }
  if (options.needs_no_end) step.only_if = Step::OnlyIf::has_no_ttl;
  if (options.needs_end) step.only_if = Step::OnlyIf::has_ttl;
  if (options.must_be_later) step.only_if = Step::OnlyIf::later;  // implies XX: skips an entry without an end
  if (options.must_be_earlier) step.only_if = Step::OnlyIf::earlier;
  return {{step}, reply_done_count};
}

template <const TimeUnit& kUnit>
Translation expire(const KeyCall& call) {
  return expire_in(call, kUnit);
}

template <const TimeUnit& kUnit>
Translation ttl(const KeyCall& call) {
  return {{read_without_value(call.key())}, [&service = call.service](ReplyWriter& out, StepResults results) {
            const std::int64_t left_ms = pttl_of(results[0]);
            const std::int64_t origin_ms = kUnit.is_since_1970 ? service.wall_ms() : 0;
            out.integer(left_ms < 0 ? left_ms : (origin_ms + left_ms + kUnit.ms / 2) / kUnit.ms);
          }};
}

Translation persist(const KeyCall& call) { return {{remove_end(call.key())}, reply_done_count}; }

constexpr Command kExpiryCommands[] = {
    {"expire", -3, Access::writes, kOneKey, expire<kSeconds>},
    {"expireat", -3, Access::writes, kOneKey, expire<kUnixSeconds>},
    {"expiretime", 2, Access::reads, kOneKey, ttl<kUnixSeconds>},
    {"persist", 2, Access::writes, kOneKey, persist},
    {"pexpire", -3, Access::writes, kOneKey, expire<kMilliseconds>},
    {"pexpireat", -3, Access::writes, kOneKey, expire<kUnixMilliseconds>},
    {"pexpiretime", 2, Access::reads, kOneKey, ttl<kUnixMilliseconds>},
    {"pttl", 2, Access::reads, kOneKey, ttl<kMilliseconds>},
    {"ttl", 2, Access::reads, kOneKey, ttl<kSeconds>},
};

}  // namespace

std::span<const Command> expiry_commands() { return kExpiryCommands; }

}  // namespace dhtd::redis
