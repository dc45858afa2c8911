// The questions that servers send each other about scripts, and the answers. They have tagged fields, so that a later
// release may add some: see libdht/doc/internals/wire_format.md.
//
// Thread rule: plain values and pure functions.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "redis/scripts/script_run.h"

namespace dhtd::redis {

/// A larger reply would delay the replication on the same connection, so its script runs on its client's node.
inline constexpr std::size_t kMostForeignReplyBytes = std::size_t{128} * 1024;

struct ScriptQuestion {
  enum class Kind : std::uint8_t { run, load, flush };

  Kind kind = Kind::run;
  std::string_view sha1{};
  std::string_view text{};
  // Only for `run`.
  dht::ClusterId cluster{};
  std::chrono::milliseconds time_left{};
  dht::detail::WriteAttempt attempt{};  ///< see `ForeignCall::attempt`
  ScriptRequest request{};              ///< without its script
};

/// False for the questions of operators.
bool is_script_question(std::string_view bytes) noexcept;

std::string encode_run_question(const ScriptRequest& request, dht::ClusterId cluster,
                                std::chrono::milliseconds time_left, const dht::detail::WriteAttempt& attempt = {});
std::string encode_load_question(const Script& script);
std::string encode_flush_question();
/// The result refers to `bytes`.
std::optional<ScriptQuestion> decode_script_question(std::string_view bytes);

/// Never empty. Omits the found keys that exceed kMostForeignReplyBytes, because only statistics need them.
std::string encode_script_outcome(const ScriptOutcome& outcome);
std::optional<ScriptOutcome> decode_script_outcome(std::string_view bytes);

}  // namespace dhtd::redis
