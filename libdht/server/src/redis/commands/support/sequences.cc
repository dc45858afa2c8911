#include "redis/commands/support/sequences.h"

#include <utility>

#include "base/integer_text.h"

namespace dhtd::redis {
namespace {

/// Each pending entry has the names of its group and its consumer in its keys.
constexpr std::size_t kLongestStreamNameBytes = 1024;

std::string_view text_of_refusal(dht::base::EditRefusal refusal, const MissingTexts& missing) noexcept {
  using enum dht::base::EditRefusal;
  switch (refusal) {
    case no_key:
      return missing.key;
    case no_index:
      return "ERR index out of range";
    case ids_exhausted:
      return "ERR The stream has exhausted the last possible ID, unable to add more items";
    case id_not_above_last:
      return "ERR The ID specified in XADD is equal or smaller than the target stream top item";
    case id_below_top:
      return "ERR The ID specified in XSETID is smaller than the target stream top item";
    case id_below_deleted:
      return "ERR The ID specified in XSETID is smaller than current max_deleted_entry_id";
    case too_few_added:
      return "ERR The entries_added specified in XSETID is smaller than the target stream length";
    case no_group:
      return missing.group;
    case group_exists:
      return "BUSYGROUP Consumer Group name already exists";
  }
  return "ERR the primary has refused the command, and nothing was changed";
}

}  // namespace

/// The primary checks this again, because this node may have joined another cluster since.
void require_sequences(const KeyCall& call) {
  RedisService& service = call.service;
  if (service.has_sequences.load(std::memory_order_relaxed) || !service.admin.has_cluster()) return;
  if (!service.has_trees()) {
    throw RefusedEntry(
        "ERR the command was not carried out: lists, streams and blocking commands need protocol version 7. Upgrade "
        "all members, and then run 'dht raise-protocol'.");
  }
  service.has_sequences = true;
}

void write_answer(ReplyWriter& out, AnswerReader answer, const MissingTexts& missing) {
  using enum AnswerToken::Kind;
  do {
    const AnswerToken token = answer.next();
    switch (token.kind) {
      case integer:
        out.integer(token.number);
        break;
      case text:
        out.bulk(token.text);
        break;
      case null:
        out.null();
        break;
      case null_list:
        out.null_array();
        break;
      case list:
        out.array(static_cast<std::size_t>(token.number));
        break;
      case map:
        out.map(static_cast<std::size_t>(token.number));
        break;
      case ok:
        out.ok();
        break;
      case refusal:
        out.error(text_of_refusal(static_cast<dht::base::EditRefusal>(token.number), missing));
        break;
    }
  } while (!answer.empty());
}

void write_answer(ReplyWriter& out, AnswerReader answer) { write_answer(out, answer, {}); }

void reply_answer(ReplyWriter& out, StepResults results) {
  if (!reply_if_failed(out, results[0])) write_answer(out, AnswerReader(results[0]));
}

Translation edit_sequence(const KeyCall& call, std::string edit, ReplyFunction reply) {
  require_sequences(call);
  return edit_value(call[static_cast<std::size_t>(call.command.keys.first)], std::move(edit), std::move(reply));
}

std::optional<StreamId> parse_stream_id(std::string_view word, std::uint64_t sequence) noexcept {
  const std::size_t dash = word.find('-');
  const auto ms = dht::base::parse_decimal<std::uint64_t>(word.substr(0, dash));
  const auto given =
      dash == std::string_view::npos ? sequence : dht::base::parse_decimal<std::uint64_t>(word.substr(dash + 1));
  return ms && given ? std::optional(StreamId{*ms, *given}) : std::nullopt;
}

StreamId to_stream_id(std::string_view word) {
  if (const std::optional<StreamId> id = parse_stream_id(word)) return *id;
  throw CommandError(kBadStreamId);
}

StreamId to_stream_bound(std::string_view word, std::uint64_t sequence) {
  if (word == "-" || word == "+") return word == "-" ? StreamId() : StreamId::highest();
  if (const std::optional<StreamId> id = parse_stream_id(word, sequence)) return *id;
  throw CommandError(kBadStreamId);
}

StreamId to_first_stream_id(std::string_view word) {
  if (!word.starts_with('(')) return to_stream_bound(word);
  if (const std::optional<StreamId> id = to_stream_id(word.substr(1)).next()) return *id;
  throw CommandError("ERR invalid start ID for the interval");
}

StreamId to_last_stream_id(std::string_view word) {
  if (!word.starts_with('(')) return to_stream_bound(word, UINT64_MAX);
  const std::optional<StreamId> excluded = parse_stream_id(word.substr(1), UINT64_MAX);
  if (!excluded) throw CommandError(kBadStreamId);
  if (const std::optional<StreamId> id = excluded->previous()) return *id;
  throw CommandError("ERR invalid end ID for the interval");
}

std::string_view to_stream_name(std::string_view word) {
  if (word.size() <= kLongestStreamNameBytes) return word;
  throw RefusedEntry("ERR the command was not carried out: the name of a group or consumer has at most 1024 bytes.");
}

}  // namespace dhtd::redis
