// The commands that add to a value: INCR and its relatives.

#include <cmath>
#include <string>

#include "base/float_text.h"
#include "model/key_events.h"
#include "redis/command_table.h"

namespace dhtd::redis {
namespace {

Translation add_amount(const KeyCall& call, std::int64_t amount) {
  return {{borrowed::add(call.key(), amount)}, reply_sum};
}

Translation incr(const KeyCall& call) { return add_amount(call, 1); }
Translation decr(const KeyCall& call) { return add_amount(call, -1); }
Translation incrby(const KeyCall& call) { return add_amount(call, to_integer(call[2])); }

Translation decrby(const KeyCall& call) {
  const std::int64_t amount = to_integer(call[2]);
  if (amount == INT64_MIN) throw CommandError("ERR decrement would overflow");
  return add_amount(call, -amount);
}

Translation incrbyfloat(const KeyCall& call) {
  return {.steps = {read_unless_large(call.key())}, .decide = [key = call.key(), amount = call[2]](StepResults read) {
            long double sum = read[0].existed ? to_float(string_in(read[0])) : 0;
            sum += to_float(amount);
            if (!std::isfinite(sum)) throw CommandError("ERR increment would produce NaN or Infinity");
            const std::string text = dht::base::float_text(sum);
            Translation translation =
                replace_value(key, text, [text](ReplyWriter& out, StepResults) { out.bulk(text); });
            translation.steps.front().events = dht::base::event_list<dht::base::KeyEvent::incrbyfloat>();
            return translation;
          }};
}

constexpr Command kNumberCommands[] = {
    {"decr", 2, Access::writes, kOneKey, decr},
    {"decrby", 3, Access::writes, kOneKey, decrby},
    {"incr", 2, Access::writes, kOneKey, incr},
    {"incrby", 3, Access::writes, kOneKey, incrby},
    {"incrbyfloat", 3, Access::writes, kOneKey, incrbyfloat},
};

}  // namespace

std::span<const Command> number_commands() { return kNumberCommands; }

}  // namespace dhtd::redis
