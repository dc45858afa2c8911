#include "redis/protocol/error_texts.h"

#include <fmt/format.h>

#include <dht/error.h>

#include "admin/diagnosis.h"
#include "redis/protocol/arguments.h"

namespace dhtd::redis {
namespace {

using dht::Errc;

constexpr std::string_view kDoneInPart =
    "OUTCOMEUNKNOWN the write was done at least in part, so read the keys. Then the command failed: ";

constexpr std::string_view kCollectionLimits =
    "a command reads at most 32 MiB of a collection, and stores one of at most 8 MiB; a transaction reads 64 MiB of "
    "their pages, and changes 32 MiB";
constexpr std::string_view kPartsAdvice =
    " Take a large collection in parts: by HSCAN, SSCAN or ZSCAN, or by ranges of a few thousand elements.";

std::string over(std::string_view limit) { return "it is over a limit: " + std::string(limit) + "."; }

std::string cause_of(std::error_code error) {
  if (error == Errc::not_applied) return "no primary took it in time. GET /dht/status on the HTTP port tells why.";
  if (error == Errc::no_cluster)
    return "this node has left its cluster, or is in no cluster yet. GET /readyz on the HTTP port tells which.";
  if (error == Errc::overloaded) return "too many requests, or too many bytes, are under way.";
  if (error == Errc::stopped) return "this node is stopping. Connect to another member.";
  if (error == Errc::conflict) return "other clients changed its keys again and again.";
  if (error == Errc::out_of_memory)
    return "a member has a full disk, or is at its limit of memory (option --max-memory).";
  if (error == Errc::invalid_argument)
    return "a key must not be empty, nor begin with the byte 0xFF and 'dht-transaction-'.";
  if (error == Errc::too_large)
    return over(fmt::format("{}; {}; {}", kCollectionLimits, kTransactionBytesLimit, kStepsLimit)) +
           std::string(kPartsAdvice);
  if (error == Errc::corrupt)
    return "a page of the collection is damaged. See the log of its primary. DEL still works.";
  return error.message() + ".";
}

}  // namespace

std::string error_text(std::error_code error) {
  if (error == Errc::wrong_type) return kWrongType;
  if (error == Errc::not_an_integer) return kNotAnInteger;
  if (error == Errc::out_of_range) return "ERR increment or decrement would overflow";
  if (error == Errc::access_denied)
    return "NOPERM the command was not carried out: a key is outside the token's prefix.";
  if (error == Errc::different_slots) return fmt::format("{}. Nothing was changed. {}", kCrossSlot, kHashTagAdvice);
  if (error == Errc::out_of_memory)
    return "OOM command not allowed when used memory > 'maxmemory'. Or a disk is full: 'dht status' tells which.";
  if (error == Errc::outcome_unknown) {
    return "OUTCOMEUNKNOWN the write was done or was not: no answer came from the primary. It may still be applied, so "
           "a retry may apply it twice.";
  }
  const bool is_final = error == Errc::invalid_argument || error == Errc::too_large || error == Errc::corrupt ||
                        error == Errc::incomplete;
  return (is_final ? "ERR" : "TRYAGAIN") + (" the command was not carried out: " + cause_of(error));
}

std::string error_text(std::error_code error, const ClusterAdmin& admin) {
  if (error == Errc::different_slots) {
    return fmt::format(
        "{}. Nothing was changed: a member of release 0.8.0 takes such keys only with protocol version 6. Upgrade all "
        "members, or run 'dht raise-protocol' at that member.",
        kCrossSlot);
  }
  if (error == Errc::no_cluster && admin.has_left())
    return "TRYAGAIN the command was not carried out: this node has left its cluster. Connect to a member.";
  const bool is_refusal = error == Errc::not_applied || (error == Errc::no_cluster && admin.has_cluster());
  const std::string cause = is_refusal ? refusal_cause(admin) : std::string();
  if (!cause.empty()) return "TRYAGAIN the command was not carried out: this node is not ready. " + cause;
  const std::string hint = error == Errc::not_applied ? hint_at_intents(admin.intents(), *admin.map()) : "";
  return hint.empty() ? error_text(error) : std::string(kNoPrimaryInTime) + hint;
}

std::string error_text_after_changes(std::error_code error) {
  if (error == Errc::outcome_unknown) return error_text(error);
  return std::string(kDoneInPart) + cause_of(error);
}

std::string stop_text_after_changes(std::string_view stop_reply) {
  return fmt::format("{}one part of the EXEC was not applied. The error of that part: {}", kDoneInPart,
                     stop_reply.substr(1, stop_reply.find('\r') - 1));
}

std::string message_error_text(std::error_code error) {
  if (error == Errc::outcome_unknown)
    return "OUTCOMEUNKNOWN the message may have reached only some subscribers: a member did not answer in time.";
  if (error == Errc::not_applied) {
    return "TRYAGAIN the command was not carried out: this node cannot reach all members. GET /dht/status on the HTTP "
           "port tells why.";
  }
  if (error == Errc::access_denied) {
    return "NOPERM the command was not carried out: a channel is outside the token's prefix, or the message is for "
           "+switch-master, which needs the role operate.";
  }
  if (error == Errc::too_large)
    return limit_text(
        "a channel has at most 1 KiB, a message --max-value-bytes, and the channels of one node in PUBSUB 8 "
        "MiB");
  if (error == Errc::invalid_argument)
    return limit_text("at most 255 characters follow the first wildcard of a pattern");
  return error_text(error);
}

std::string cross_slot_text(const ClusterAdmin& admin) {
  const dht::Partitioner* const custom = admin.custom_partitioner();
  if (custom == nullptr) return error_text(Errc::different_slots);
  return fmt::format(
      "{} and partition. Nothing was changed: use keys with the same {{tag}} that the partitioner \"{}\" keeps in one "
      "partition.",
      kCrossSlot, custom->name());
}

std::string cross_slot_script_text(dht::RedisDatabase database) {
  std::string text = error_text(Errc::different_slots);
  if (database.has_prefix()) text.append(" ").append(kDatabaseAdvice);
  return text;
}

std::string size_limit(std::string_view what, std::size_t limit_bytes) {
  return fmt::format("a {0} has at most {1} bytes (option --max-{0}-bytes)", what, limit_bytes);
}

std::string limit_text(std::string_view limit, bool has_written) {
  return std::string(has_written ? kDoneInPart : "ERR the command was not carried out: ") + over(limit);
}

std::string dropped_reply_text(std::error_code error) {
  return "OUTCOMEUNKNOWN all commands have run, so do not repeat them. Only their replies were dropped: " +
         (error == Errc::too_large ? over(kReplyLimit) : cause_of(error));
}

}  // namespace dhtd::redis
