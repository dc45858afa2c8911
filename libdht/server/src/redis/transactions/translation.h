// Translation: a command on keys, in the terms of the table: the steps of a transaction, and a function that makes the
// reply from their results.
//
// One translation serves a single command, MULTI and scripts. What steps cannot express is computed on the client's
// node (`decide`), so the primary needs no code for rare commands such as RENAME or INCRBYFLOAT.
//
// Thread rule: plain values.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include <dht/collections.h>
#include <dht/function.h>
#include <dht/transaction.h>

#include "base/borrowed_steps.h"
#include "model/collection_query.h"
#include "model/tree/head.h"
#include "redis/protocol/arguments.h"
#include "redis/protocol/reply_writer.h"

namespace dhtd::redis {

namespace borrowed = dht::borrowed;
using Step = dht::TransactionStep;
using StepResults = std::span<const dht::StepResult>;
using ReplyFunction = dht::Function<void(ReplyWriter&, StepResults)>;

struct Translation {
  /// The views refer to the command's arguments or to `value`. A step with a condition must set `skips`.
  std::vector<Step> steps{};
  /// Gets one result for each step. Must not refer to the command's arguments, which may be gone by then. May be
  /// called twice, to measure the reply and to build it.
  ReplyFunction reply{};
  /// Replaces `reply` if steps alone cannot express the command, as for RENAME. `steps` then only read, in one
  /// transaction. `decide` gets their results, and returns the steps that write. These steps take effect only if the
  /// entries are unchanged. Otherwise `decide` is called again. It may refer to the arguments, and may throw
  /// CommandError.
  std::function<Translation(StepResults)> decide{};
  std::unique_ptr<const std::string> value{};  ///< an edit, or a value that `decide` has computed
  /// True if the first step that `decide` returns may copy the expiry of the first key, by dht::base::kExpiryOfNextKey.
  bool copies_expiry = false;
};

// Translations without steps.
Translation fixed_reply(std::string reply);
Translation integer_reply(std::int64_t number);

/// Carries out all steps if `condition` holds for each key, and answers `success`. Otherwise answers 0.
Translation all_or_none(const dht::Precondition& condition, std::vector<Step> steps, std::int64_t success);
/// Stores a computed value. The entry keeps its end.
Translation replace_value(std::string_view key, std::string value, ReplyFunction reply);
/// Stores a whole collection without an expiry. It may be larger than a value. Throws RefusedEntry above its limit.
Translation load_collection(std::string_view key, std::string flat, std::size_t max_value_bytes, ReplyFunction reply);

/// One edit, which the primary applies. If it fails, `reply` finds the cause in `StepResult::error`.
Translation edit_value(std::string_view key, dht::Edit::Kind kind, Arguments words, ReplyFunction reply);
Translation edit_value(std::string_view key, std::string edit, ReplyFunction reply);
/// The same with one edit for each key.
Translation edit_values(Arguments keys, std::span<const std::string> edits, ReplyFunction reply);
/// Throws RefusedEntry if a string with these bytes would be read as a hash or set.
void refuse_forgery(std::string_view value);

/// Returns an empty text for an absent key.
inline std::string_view value_of(const dht::StepResult& result) noexcept {
  return result.value ? result.value->view() : "";
}
inline bool is_collection(const dht::StepResult& read) noexcept {
  return dht::base::is_collection(read.version, value_of(read));
}
inline bool is_collection(const dht::Entry& entry) noexcept {
  return dht::base::is_collection(entry.version, entry.value.view());
}
/// Reads a string, and of a large collection only enough for `is_collection`.
inline Step read_unless_large(std::string_view key) noexcept { return dht::base::head_step(key); }
/// Like `value_of`, but throws CommandError for a hash or set.
std::string_view string_in(const dht::StepResult& result);
/// Reads a string, and calls `reply` with the ReplyWriter and the StepResult unless the value has another type.
template <typename Reply>
Translation read_string(std::string_view key, Reply reply) {
  return {{read_unless_large(key)}, [reply = std::move(reply)](ReplyWriter& out, StepResults results) {
            if (is_collection(results[0])) {
              out.error(kWrongType);
            } else {
              reply(out, results[0]);
            }
          }};
}
/// Redis looks at some arguments only if the key exists. Answers `error` for a string, and else calls `if_absent`.
Translation refuse_if_present(std::string_view key, const CommandError& error, ReplyFunction if_absent);
/// A step that finds out whether the key exists and when its entry ends, without reading the value.
inline Step read_without_value(std::string_view key) { return {.key = key}; }
/// Returns a step that is skipped unless `condition` holds.
inline Step skip_unless(const dht::Precondition& condition, Step step) {
  step.condition = condition;
  step.skips = true;
  return step;
}

// The usual reply functions.

/// OK, or null if the first step was skipped.
void reply_ok(ReplyWriter& out, StepResults results);
/// The value of the first step, or WRONGTYPE.
void reply_value(ReplyWriter& out, StepResults results);
/// The sum that the first step, an `add`, has computed. Null if its condition did not hold.
void reply_sum(ReplyWriter& out, StepResults results);
/// The number that an edit of a string has answered.
void reply_string_edit(ReplyWriter& out, StepResults results);
/// The number of steps that were not skipped.
void reply_done_count(ReplyWriter& out, StepResults results);
/// The number of steps whose key existed.
void reply_existed_count(ReplyWriter& out, StepResults results);

}  // namespace dhtd::redis
