#include "redis/scripts/known_scripts.h"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <utility>

#include "redis/commands/support/time_to_live.h"
#include "redis/scripts/script_text.h"

namespace dhtd::redis {
namespace {

using dht::Precondition;

/// Known scripts are much shorter, even with their comments.
constexpr std::size_t kLongestScript = 16 * 1024;

// Locks. The first value is the holder's secret, and the second one is a time in milliseconds.

Step if_held(const ScriptCall& script, const Step& step) {
  return skip_unless(borrowed::equals(script.values[0]), step);
}

Step put_lock(const ScriptCall& script, std::string_view key) {
  return borrowed::put(key, script.values[0], {}, time_left_of_positive(script.call, script.values[1], kMilliseconds));
}

Translation release_lock(const ScriptCall& script) {
  return {{if_held(script, borrowed::erase(script.key()))}, reply_done_count};
}

Translation release_lock_or_tell_absent(const ScriptCall& script) {
  return {release_lock(script).steps, [](ReplyWriter& out, StepResults results) {
            out.integer(results[0].existed ? int{results[0].is_done} : -1);
          }};
}

Translation renew_lock(const ScriptCall& script) {
  return {{if_held(script, end_after(script.key(), time_left(script.call, script.values[1], kMilliseconds)))},
          reply_done_count};
}

Translation renew_or_take_lock(const ScriptCall& script) {
  Translation translation = renew_lock(script);
  translation.steps.push_back(skip_unless(Precondition::absent(), put_lock(script, script.key())));
  return translation;
}

/// If the third value is "0", the time is added to the time left. A lock without an end is not changed.
Translation extend_lock(const ScriptCall& script) {
  const auto time = time_left(script.call, script.values[1], kMilliseconds);
  return {.steps = {borrowed::read(script.key())},
          .decide = [key = script.key(), values = script.values, time](StepResults read) -> Translation {
            if (!read[0].ttl || *read[0].value != values[0]) return integer_reply(0);
            return {{end_after(key, values[2] == "0" ? std::min(time + *read[0].ttl, dht::Ttl::kLongest) : time)},
                    reply_done_count};
          }};
}

Translation put_locks(const ScriptCall& script, const Precondition& condition) {
  std::vector<Step> puts;
  for (const std::string_view key : script.keys)
    puts.push_back(put_lock(script, key));
  return all_or_none(condition, std::move(puts), std::ssize(script.keys));
}

Translation take_locks(const ScriptCall& script) { return put_locks(script, Precondition::absent()); }
Translation renew_locks(const ScriptCall& script) { return put_locks(script, borrowed::equals(script.values[0])); }

Translation release_locks(const ScriptCall& script) {
  Translation translation{.reply = reply_done_count};
  for (const std::string_view key : script.keys)
    translation.steps.push_back(if_held(script, borrowed::erase(key)));
  return translation;
}

// Limiters.

/// Adds to a counter, and gives it an end if it has none. Answers the sum and the milliseconds left.
Translation count_in_window(std::string_view key, std::int64_t amount, std::chrono::milliseconds window,
                            bool always_renews = false) {
  Step set_end = borrowed::expire(key, window);
  if (!always_renews) set_end.only_if = Step::OnlyIf::has_no_ttl;
  return {{borrowed::add(key, amount), set_end}, [](ReplyWriter& out, StepResults results) {
            reply_sum(out.array(2), results);
            out.integer(pttl_of(results[1]));
          }};
}

Translation count_hit(const ScriptCall& script) {
  return count_in_window(script.key(), 1, time_left_of_positive(script.call, script.values[0], kMilliseconds));
}

Translation count_hit_maybe_renew(const ScriptCall& script) {
  return count_in_window(script.key(), 1, time_left_of_positive(script.call, script.values[1], kMilliseconds),
                         script.values[0] == "1");
}

Translation count_points(const ScriptCall& script) {
  return count_in_window(script.key(), to_integer(script.values[0]),
                         time_left_of_positive(script.call, script.values[1], kSeconds));
}

Translation read_hits(const ScriptCall& script) {
  return {{borrowed::read(script.key())}, [](ReplyWriter& out, StepResults results) {
            out.array(2).value_or_null(results[0].value).integer(pttl_of(results[0]));
          }};
}

Translation add_with_end(const ScriptCall& script) {
  return {{borrowed::add(script.key(), to_integer(script.values[1]),
                         time_left_of_positive(script.call, script.values[0], kSeconds))},
          reply_sum};
}

// Caches.

Translation put_if_absent(const ScriptCall& script) {
  const auto time = time_left_of_positive(script.call, script.values[1], kSeconds);
  return {{skip_unless(Precondition::absent(), borrowed::put(script.key(), script.values[0], {}, time))}, reply_ok};
}

Translation add_value(const ScriptCall& script) {
  return {{borrowed::add(script.key(), to_integer(script.values[0]))}, reply_sum};
}

Translation add_value_if_present(const ScriptCall& script) {
  return {{skip_unless(Precondition::present(), add_value(script).steps.front())}, reply_sum};
}

constexpr KnownScript kKnownScripts[] = {
    // Laravel
    {"647c65a442733a1aa440f99908d249d13b4d6c4a", "8e6d12a9c56bc37d28a5ce3e62047dead63a3827", 1, release_lock},
    {"a08c9c69b7c07ae2485190873b90d128a23e502d", "355f0e9bdc44eacfdae05836c3c493b27f0ff4c7", 2, put_if_absent},
    // phpredis
    {"b70c2384248f88e6b75b9f89241a180f856ad852", "8e6d12a9c56bc37d28a5ce3e62047dead63a3827", 1, release_lock},
    // redsync
    {"00583931c4e4d483f6233879c133c71ed5393f9d", "8e6d12a9c56bc37d28a5ce3e62047dead63a3827", 1, release_lock},
    {"e950836ed1e694540c503ef9972b8de518044d3b", "c3c0f2af4b746717255f6ce13cc3cd9bb32590f5", 1,
     release_lock_or_tell_absent},
    {"d75bb8b5bd13532ddedd17762e772346e39b321e", "8eb268dc02854f93658c8c5996f4f84e45440bd0", 2, renew_lock},
    {"b6b55c439e02c6f52ffb8be7ec8c0d0ac816ea79", "042c1581b7c689ecfb304f9ad2f333982d6aa8db", 2, renew_or_take_lock},
    // redis-py
    {"c3f8721cbb97f72bc19e972846bd7aaf91901658", "2023f125ad5b430f19583fd6f775e088f5de952d", 1, release_lock},
    {"a4e8783852e6b949f9ef3a97212805108459a890", "36d0e60ce8ffc25401a8ebbe96509e0127caa036", 3, extend_lock},
    {"1cac51482acf5858da00f6d685d68f886cd6b6b2", "f55a7cd254c0eb6625468374d91e8c88eff43786", 2, renew_lock},
    // redlock 4
    {"e5a322e2634ef59a516e8ea150cb085afafee684", "1eaa2df00ab753379edecae366cfcc99ce144d0c", 2, take_locks},
    {"0f0f23b9048b36752b5be114f357ba083449f908", "f01624e92f9890f81314b486b0f1147a5302be9f", 1, release_locks},
    {"ce46f80993d5dac20dd066eb301a4e37994bdbed", "5a068f5fb4a70ae2c7be49e26d89179f0975c9d4", 2, renew_locks},
    // redlock 5
    {"96da70f7716f27d278a5218544df37fd8b0a5e4c", "1eaa2df00ab753379edecae366cfcc99ce144d0c", 2, take_locks},
    {"e4612211c9f8f51c257e26e056b0a654b3187242", "f01624e92f9890f81314b486b0f1147a5302be9f", 1, release_locks},
    {"aed6f382e410db8ba7926d4e5e9aab410bf2a78a", "5a068f5fb4a70ae2c7be49e26d89179f0975c9d4", 2, renew_locks},
    // rate-limit-redis 3 to 6
    {"3f424a504987d231baa2e19159bb5def8ad32f87", "64bfe68fcafdeb1e29941dc6fde321a354199f8d", 2, count_hit_maybe_renew},
    {"81dbecea94d2d10514719b20ed51faf711529d9d", "dbbd6e133296016c475530c3c427347480395715", 2, count_hit_maybe_renew},
    {"895b92e1712734e1b464999be23953485475357b", "75c3687ad5ee4169061360841397cb1f32177c19", 1, count_hit},
    {"6aeb97ed6086dcdeafdc6fda3999a0d0e38ec96a", "e30b0e9d8a699192438ffd895ebd11270e2e46e8", 0, read_hits},
    // rate-limiter-flexible
    {"a1de965f42e177aa339706bd580f049065eca79a", "cfd58e041b49a96dfd3c997876f18b8e713ed643", 2, count_points},
    // limits
    {"628bd136a573a06b346879695681af12ccef300f", "34baf246d71c142bda2b59e979153e0bbda13db7", 2, add_with_end},
    // django-redis
    {"f4a7da3e5d8ea3b46642af08427151cae0190400", "0ee9a54d51d86e8434c4f856014a1d385f771e28", 1, add_value_if_present},
    {"4d15273b16b10c15e1d9202cbe93c959ab7d250b", "2c58c27deafed9d19d9fed6e69e0004cc2ec3659", 1, add_value},
};

const KnownScript* find_known(std::string_view KnownScript::*digest, std::string_view wanted) noexcept {
  const KnownScript* found = std::ranges::find(kKnownScripts, wanted, digest);
  return found == std::end(kKnownScripts) ? nullptr : found;
}

}  // namespace

const KnownScript* script_with_sha1(std::string_view sha1) noexcept { return find_known(&KnownScript::sha1, sha1); }

const KnownScript* script_with_normal_form_of(std::string_view text) {
  return text.size() > kLongestScript ? nullptr : find_known(&KnownScript::normal_sha1, sha1_of(normal_form_of(text)));
}

}  // namespace dhtd::redis
