// What the commands on lists and streams have in common. Each is an edit, whose answer is close to its reply.
//
// Thread rule: the functions keep no state.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "model/sequences/answer.h"
#include "model/sequences/edit_kinds.h"
#include "model/sequences/stream_id.h"
#include "redis/commands/support/collections.h"

namespace dhtd::redis {

using dht::base::AnswerReader;
using dht::base::AnswerToken;
using dht::base::make_edit;
using dht::base::StreamEdit;
using dht::base::StreamId;

/// Throws RefusedEntry if the cluster can still go back to release 0.8.0.
void require_sequences(const KeyCall& call);

/// The errors for a missing key or group, which differ between the commands.
struct MissingTexts {
  std::string key = "ERR no such key";
  std::string group{};
};

/// Writes the remaining tokens.
void write_answer(ReplyWriter& out, AnswerReader answer, const MissingTexts& missing);
void write_answer(ReplyWriter& out, AnswerReader answer);
void reply_answer(ReplyWriter& out, StepResults results);
/// One edit of the command's key.
Translation edit_sequence(const KeyCall& call, std::string edit, ReplyFunction reply = reply_answer);

// Arguments of the commands on streams. These functions throw CommandError.

inline constexpr const char* kBadStreamId = "ERR Invalid stream ID specified as stream command argument";

/// `sequence` completes an id that has only milliseconds.
std::optional<StreamId> parse_stream_id(std::string_view word, std::uint64_t sequence = 0) noexcept;
StreamId to_stream_id(std::string_view word);
/// Also takes "-" and "+".
StreamId to_stream_bound(std::string_view word, std::uint64_t sequence = 0);
// These two also take a "(" that excludes the id.
StreamId to_first_stream_id(std::string_view word);
StreamId to_last_stream_id(std::string_view word);
/// The name of a group or consumer.
std::string_view to_stream_name(std::string_view word);

}  // namespace dhtd::redis
