#include "redis/transactions/translation.h"

#include <algorithm>
#include <ranges>
#include <utility>

#include "model/edit.h"
#include "model/tree/paging.h"

namespace dhtd::redis {

Translation fixed_reply(std::string reply) {
  return {.reply = [reply = std::move(reply)](ReplyWriter& out, StepResults) { out.raw(reply); }};
}

Translation integer_reply(std::int64_t number) {
  return {.reply = [number](ReplyWriter& out, StepResults) { out.integer(number); }};
}

Translation all_or_none(const dht::Precondition& condition, std::vector<Step> steps, std::int64_t success) {
  const auto reply = [success](ReplyWriter& out, StepResults results) {
    out.integer(results[0].is_done ? success : 0);
  };
  if (steps.size() == 1) return {{skip_unless(condition, steps.front())}, reply};
  Translation translation;
  for (const Step& step : steps)
    translation.steps.push_back(skip_unless(condition, read_without_value(step.key)));
  translation.decide = [steps = std::move(steps), reply](StepResults read) {
    return std::ranges::all_of(read, &dht::StepResult::is_done) ? Translation{steps, reply} : integer_reply(0);
  };
  return translation;
}

Translation replace_value(std::string_view key, std::string value, ReplyFunction reply) {
  Translation translation{.reply = std::move(reply), .value = std::make_unique<const std::string>(std::move(value))};
  translation.steps = {borrowed::put(key, *translation.value, {}, dht::Ttl::keep())};
  return translation;
}

Translation load_collection(std::string_view key, std::string flat, std::size_t max_value_bytes, ReplyFunction reply) {
  if (flat.size() > dht::base::most_loaded_bytes(max_value_bytes)) throw RefusedEntry(kLoadTooLarge);
  Translation translation = replace_value(key, std::move(flat), std::move(reply));
  translation.steps.front().ttl = {};
  translation.steps.front().flags = dht::base::kIsLoad;
  return translation;
}

Translation edit_value(std::string_view key, dht::Edit::Kind kind, Arguments words, ReplyFunction reply) {
  return edit_value(key, dht::base::encode_edit(kind, words), std::move(reply));
}

Translation edit_value(std::string_view key, std::string edit, ReplyFunction reply) {
  Translation translation{.reply = std::move(reply), .value = std::make_unique<const std::string>(std::move(edit))};
  translation.steps = {{.action = Step::Action::edit, .key = key, .value = *translation.value, .skips = true}};
  return translation;
}

Translation edit_values(Arguments keys, std::span<const std::string> edits, ReplyFunction reply) {
  Translation translation{.reply = std::move(reply),
                          .value = std::make_unique<const std::string>(std::from_range, edits | std::views::join)};
  std::string_view rest = *translation.value;
  for (const auto& [key, edit] : std::views::zip(keys, edits)) {
    translation.steps.push_back(
        {.action = Step::Action::edit, .key = key, .value = rest.substr(0, edit.size()), .skips = true});
    rest.remove_prefix(edit.size());
  }
  return translation;
}

void refuse_forgery(std::string_view value) {
  if (dht::base::Collection::in(value)) throw RefusedEntry(kForgedValue);
}

std::string_view string_in(const dht::StepResult& result) {
  if (is_collection(result)) throw CommandError(kWrongType);
  return value_of(result);
}

Translation refuse_if_present(std::string_view key, const CommandError& error, ReplyFunction if_absent) {
  return {{read_unless_large(key)},
          [text = std::string(error.what()), if_absent = std::move(if_absent)](ReplyWriter& out,
                                                                               StepResults results) mutable {
            if (!results[0].existed) return if_absent(out, results);
            out.error(is_collection(results[0]) ? kWrongType : text);
          }};
}

void reply_ok(ReplyWriter& out, StepResults results) { results.front().is_done ? out.ok() : out.null(); }

void reply_value(ReplyWriter& out, StepResults results) {
  results.front().error ? out.error(kWrongType) : out.value_or_null(results.front().value);
}

void reply_sum(ReplyWriter& out, StepResults results) {
  const dht::StepResult& result = results.front();
  result.is_done ? out.decimal(value_of(result)) : result.error ? out.error(kWrongType) : out.null();
}

void reply_string_edit(ReplyWriter& out, StepResults results) {
  const std::error_code error = results[0].error;
  if (error == dht::Errc::too_large || error == dht::Errc::invalid_argument) {
    out.error(error == dht::Errc::too_large ? kStringTooLong : kForgedValue);
  } else {
    reply_sum(out, results);
  }
}

void reply_done_count(ReplyWriter& out, StepResults results) {
  out.integer(std::ranges::count(results, true, &dht::StepResult::is_done));
}

void reply_existed_count(ReplyWriter& out, StepResults results) {
  out.integer(std::ranges::count(results, true, &dht::StepResult::existed));
}

}  // namespace dhtd::redis
