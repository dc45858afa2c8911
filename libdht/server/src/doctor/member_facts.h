// MemberFacts: what only a member's own server knows of its safety. The facts travel in queries between members, so
// their tags never change.
//
// Thread rule: plain values and pure functions.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <dht/types.h>

#include "admin/refused_calls.h"
#include "base/old_intent.h"

namespace dhtd::doctor {

struct Expiries {
  std::optional<std::chrono::sys_seconds> certificate{};  ///< none without TLS
  std::optional<std::chrono::sys_seconds> authority{};    ///< none if no file names the certificate's authority

  bool operator==(const Expiries&) const = default;
};

struct MemberFacts {
  dht::NodeId id{};
  Expiries expiries{};
  bool skips_syncs = false;
  bool requires_tls = false;
  bool refuses_after_leave = false;
  bool has_refused_file = false;
  std::uint64_t scrub_age_ms = 0;
  std::uint64_t scrub_interval_ms = 0;
  std::string tokens_digest{};                   ///< empty without --tokens; never shown
  std::string operators_with_prefix{};           ///< the names of such tokens; sent only by releases before 0.8.0
  std::map<std::string, std::string> options{};  ///< by flag: the values that all members should share
  bool lacks_seeds = false;
  bool lacks_memory = false;
  bool lacks_member_file = false;
  std::string other_cluster{};
  std::map<std::string, std::string> refusals{};  ///< by name of a member: why this one refuses its certificate
  std::string possible_loss{};
  bool has_new_certificate = false;  ///< or new authorities
  RefusedCalls refused_calls{};
  std::vector<dht::base::OldIntent> old_intents{};  ///< only in a notice

  bool operator==(const MemberFacts&) const = default;
};

struct Message {
  /// A `notice` has only the sender's id, its expiries, `has_refused_file`, and the facts from `refusals` on.
  enum class Kind : std::uint8_t { question, answer, notice, handshake };

  Kind kind = Kind::question;
  MemberFacts facts{};
  std::string tls_records{};  ///< of a `handshake`

  bool operator==(const Message&) const = default;
};

bool is_doctor_message(std::string_view bytes) noexcept;
std::string encode_message(const Message& message);
std::optional<Message> decode_message(std::string_view bytes);

}  // namespace dhtd::doctor
