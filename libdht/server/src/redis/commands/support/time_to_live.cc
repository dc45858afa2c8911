#include "redis/commands/support/time_to_live.h"

#include <algorithm>
#include <string>

namespace dhtd::redis {
namespace {

CommandError invalid_time(const KeyCall& call) {
  return CommandError("ERR invalid expire time in '" + std::string(call.command.name) + "' command");
}

}  // namespace

std::optional<TimeUnit> unit_of_option(std::string_view option) noexcept {
  if (is_word(option, "ex")) return kSeconds;
  if (is_word(option, "px")) return kMilliseconds;
  if (is_word(option, "exat")) return kUnixSeconds;
  if (is_word(option, "pxat")) return kUnixMilliseconds;
  return std::nullopt;
}

std::chrono::milliseconds time_left(const KeyCall& call, std::string_view argument, TimeUnit unit) {
  const std::int64_t now_ms = call.service.wall_ms();
  std::int64_t end_ms = 0;
  if (__builtin_mul_overflow(to_integer(argument), unit.ms, &end_ms) ||
      __builtin_add_overflow(end_ms, unit.is_since_1970 ? 0 : now_ms, &end_ms)) {
    throw invalid_time(call);
  }
  return std::min(std::chrono::milliseconds(std::max(end_ms, now_ms) - now_ms), dht::Ttl::kLongest);
}

std::chrono::milliseconds time_left_of_positive(const KeyCall& call, std::string_view argument, TimeUnit unit) {
  if (to_integer(argument) <= 0) throw invalid_time(call);
  return time_left(call, argument, unit);
}

Step end_after(std::string_view key, std::chrono::milliseconds time) {
  return time.count() > 0 ? borrowed::expire(key, time)
                          : skip_unless(dht::Precondition::present(), borrowed::erase(key));
}

Step remove_end(std::string_view key) {
  return {.action = Step::Action::expire, .key = key, .only_if = Step::OnlyIf::has_ttl};
}

std::int64_t pttl_of(const dht::StepResult& result) noexcept {
  if (result.version == 0) return -2;
  return result.ttl ? result.ttl->count() : -1;
}

}  // namespace dhtd::redis
