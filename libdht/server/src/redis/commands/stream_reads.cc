// XREAD and XREADGROUP.

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "redis/blocking/blocking_command.h"
#include "redis/command_table.h"
#include "redis/commands/support/sequences.h"
#include "redis/protocol/error_texts.h"

namespace dhtd::redis {
namespace {

/// It owns its bytes, because a reply may outlast the arguments.
struct StreamRead {
  struct Source {
    std::string key{};
    std::optional<StreamId> after{};  ///< nullopt for "$" and ">"
  };

  std::vector<Source> sources{};
  std::optional<std::string> group{};
  std::string consumer{};
  std::int64_t count = INT64_MAX;
  bool is_acknowledged = false;
  std::optional<std::chrono::milliseconds> block{};

  /// For "$" it finds the last id.
  std::string edit_for(const Source& source, std::int64_t now_ms) const {
    if (group) return make_edit(StreamEdit::read_group, *group, consumer, now_ms, count, is_acknowledged, source.after);
    return source.after ? make_edit(StreamEdit::read, *source.after, count) : make_edit(StreamEdit::last_id);
  }

  /// A read of the history is answered even without entries.
  bool has_answer(std::size_t source, const dht::StepResult& read) const noexcept {
    const AnswerToken entries = AnswerReader(read).next();
    return entries.kind == AnswerToken::Kind::list && (entries.number > 0 || (group && sources[source].after));
  }

  std::size_t count_answers(StepResults reads) const noexcept {
    std::size_t answers = 0;
    for (std::size_t i = 0; i < reads.size(); ++i)
      answers += has_answer(i, reads[i]) ? 1U : 0U;
    return answers;
  }

  std::string text_of_error(std::size_t source, std::error_code error) const {
    if (error != dht::Errc::precondition_failed) return error_text(error);
    return fmt::format("NOGROUP No such key '{}' or consumer group '{}' in XREADGROUP with GROUP option",
                       excerpt_of(sources[source].key), excerpt_of(group.value_or("")));
  }

  /// Empty if no step has failed.
  std::string first_error(StepResults reads) const {
    for (std::size_t i = 0; i < reads.size(); ++i) {
      if (reads[i].error) return text_of_error(i, reads[i].error);
    }
    return {};
  }

  void write_answers(ReplyWriter& out, StepResults reads) const {
    const std::size_t answers = count_answers(reads);
    answers == 0 ? out.null_array() : out.is_resp3() ? out.map(answers) : out.array(answers);
    for (std::size_t i = 0; i < reads.size(); ++i) {
      if (has_answer(i, reads[i]))
        write_answer((out.is_resp3() ? out : out.array(2)).bulk(sources[i].key), AnswerReader(reads[i]));
    }
  }
};

/// The number of words after an option of these commands.
std::size_t values_of_read_option(std::string_view option) noexcept {
  return is_word(option, "group") ? 2 : is_word(option, "count") || is_word(option, "block") ? 1 : 0;
}

Arguments keys_after_streams(Arguments arguments) noexcept {
  for (std::size_t i = 1; i < arguments.size(); i += 1 + values_of_read_option(arguments[i])) {
    if (is_word(arguments[i], "streams")) return arguments.subspan(i + 1, (arguments.size() - i - 1) / 2);
  }
  return {};
}

void take_read_option(const KeyCall& call, Arguments option, StreamRead& read) {
  const bool is_of_group = is_word(option[0], "group") || is_word(option[0], "noack");
  if (is_of_group && call.command.access != Access::writes) {
    throw CommandError(fmt::format("ERR The {} option is only supported by XREADGROUP. You called XREAD instead.",
                                   option.size() == 1 ? "NOACK" : "GROUP"));
  }
  if (is_word(option[0], "group")) {
    read.group = option[1];
    read.consumer = to_stream_name(option[2]);
  } else if (is_of_group) {
    read.is_acknowledged = true;
  } else if (is_word(option[0], "count")) {
    const std::int64_t count = to_integer(option[1]);
    read.count = count > 0 ? count : INT64_MAX;
  } else if (is_word(option[0], "block")) {
    read.block.emplace(to_integer(option[1], "ERR timeout is not an integer or out of range"));
    if (read.block->count() < 0) throw CommandError("ERR timeout is negative");
  } else {
    throw CommandError(kSyntaxError);
  }
}

std::optional<StreamId> to_read_position(std::string_view word, bool has_group) {
  if (word != "$" && word != ">") return to_stream_id(word);
  if (word == "$" && has_group) {
    throw CommandError(
        "ERR The $ ID is meaningless in the context of XREADGROUP: you want to read the history of this consumer by "
        "specifying a proper ID, or use the > ID to get new messages. The $ ID would just return an empty result set.");
  }
  if (word == ">" && !has_group) {
    throw CommandError(
        "ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group> <consumer> option.");
  }
  return std::nullopt;
}

StreamRead parse_stream_read(const KeyCall& call) {
  StreamRead read;
  Arguments rest = call.arguments.subspan(1);
  while (rest.size() < 2 || !is_word(rest.front(), "streams")) {
    if (rest.empty() || rest.size() <= values_of_read_option(rest.front())) throw CommandError(kSyntaxError);
    const Arguments option = rest.first(1 + values_of_read_option(rest.front()));
    take_read_option(call, option, read);
    rest = rest.subspan(option.size());
  }
  const bool needs_group = call.command.access == Access::writes;
  if (rest.size() % 2 == 0) {
    throw CommandError(
        fmt::format("ERR Unbalanced '{}' list of streams: for each stream key an ID or '{}' must be specified.",
                    call.command.name, needs_group ? '>' : '$'));
  }
  if (needs_group && !read.group) throw CommandError("ERR Missing GROUP option for XREADGROUP");
  const std::size_t keys = rest.size() / 2;
  for (std::size_t i = 1; i <= keys; ++i)
    read.sources.push_back({std::string(rest[i]), to_read_position(rest[keys + i], needs_group)});
  return read;
}

Translation read_sources(Arguments keys, const StreamRead& read, std::int64_t now_ms) {
  std::vector<std::string> edits;
  for (const StreamRead::Source& source : read.sources)
    edits.push_back(read.edit_for(source, now_ms));
  return edit_values(keys, edits, [read](ReplyWriter& out, StepResults reads) {
    const std::string error = read.first_error(reads);
    if (error.empty()) return read.write_answers(out, reads);
    out.error(error);
  });
}

/// With several streams, a missing group must fail the command before it has delivered an entry.
Translation read_streams(const KeyCall& call) {
  StreamRead read = parse_stream_read(call);
  require_sequences(call);
  const Arguments keys = keys_after_streams(call.arguments);
  const std::int64_t now_ms = call.service.wall_ms();
  if (!read.group || keys.size() == 1) return read_sources(keys, read, now_ms);
  Translation translation =
      edit_values(keys, std::vector(keys.size(), make_edit(StreamEdit::find_group, *read.group)), nullptr);
  translation.decide = [keys, now_ms, read = std::move(read)](StepResults groups) {
    if (const std::string error = read.first_error(groups); !error.empty()) throw CommandError(error);
    return read_sources(keys, read, now_ms);
  };
  return translation;
}

/// Each attempt reads all streams.
class BlockingStreamRead final : public BlockingCommand {
 public:
  BlockingStreamRead(StreamRead read, const RedisService& service) : read_(std::move(read)), service_(service) {
    using Sharing = dht::coordination::Interest::Sharing;
    for (const StreamRead::Source& source : read_.sources)
      keys.push_back(source.key);
    interest = {read_.group ? Sharing::in_turn : Sharing::by_all, ValueType::stream, read_.group.value_or("")};
    if (read_.block != std::chrono::milliseconds(0)) timeout = read_.block;
  }

  std::vector<Step> attempt(std::size_t /*key*/) override {
    edits_.clear();
    for (const StreamRead::Source& source : read_.sources)
      edits_.push_back(read_.edit_for(source, service_.wall_ms()));
    // As in Redis, an XREAD that waits already ignores a value of another type.
    const bool skips = has_waited_ && !read_.group;
    std::vector<Step> steps;
    for (std::size_t i = 0; i < keys.size(); ++i)
      steps.push_back({.action = Step::Action::edit, .key = keys[i], .value = edits_[i], .skips = skips});
    return steps;
  }

  Verdict take(std::error_code error, const dht::TransactionResult& result, Waiter& waiter) override {
    if (error == dht::Errc::precondition_failed)
      return {.kind = Verdict::Kind::failed, .error_text = read_.text_of_error(result.failed_step.value_or(0), error)};
    if (error) return {Verdict::Kind::failed};
    if (read_.count_answers(result.steps) > 0) return {Verdict::Kind::found};
    for (std::size_t i = 0; i < keys.size(); ++i) {
      waiter.note_empty(i, result.steps[i].version);
      std::optional<StreamId>& after = read_.sources[i].after;
      if (!after && !read_.group) after = StreamId::ending(AnswerReader(result.steps[i]).next().text);
    }
    has_waited_ = true;
    return {};
  }

  void reply(ReplyWriter& out, StepResults results) override { read_.write_answers(out, results); }
  bool has_seen_all_empty() const noexcept override { return has_waited_; }

 private:
  StreamRead read_;
  const RedisService& service_;
  std::vector<std::string> edits_;  ///< of the last attempt
  bool has_waited_ = false;
};

std::unique_ptr<BlockingCommand> block_for_streams(const KeyCall& call) {
  StreamRead read = parse_stream_read(call);
  return read.block ? std::make_unique<BlockingStreamRead>(std::move(read), call.service) : nullptr;
}

constexpr KeyPositions kKeysAfterStreams{.find = keys_after_streams};

constexpr Command kStreamReadCommands[] = {
    {.name = "xread",
     .arity = -4,
     .access = Access::reads,
     .keys = kKeysAfterStreams,
     .translate = read_streams,
     .block = block_for_streams},
    {.name = "xreadgroup",
     .arity = -7,
     .access = Access::writes,
     .keys = kKeysAfterStreams,
     .translate = read_streams,
     .block = block_for_streams},
};

}  // namespace

std::span<const Command> stream_read_commands() { return kStreamReadCommands; }

}  // namespace dhtd::redis
