#include "redis/scripts/script_messages.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "codec/tagged.h"

namespace dhtd::redis {
namespace {

/// An operator's question begins with the tag 1.
namespace question_tag {
enum : std::uint8_t {
  kind = 16,
  sha1,
  text,
  cluster,
  time_left_ms,
  word,
  key_count,
  found_key,
  is_resp3,
  database,
  prefix,
  is_read_only,
  reports_changes,
  token_name,
  may_span_slots,
  yields_renewal,
  attempt_id,
  attempt_term,
};
}  // namespace question_tag

namespace outcome_tag {
enum : std::uint8_t {
  error = 1,
  reply,
  has_written,
  was_refused,
  written_key,
  erased_key,
  is_malformed,
  was_stopped,
  run_time_us,
  found_key
};
}  // namespace outcome_tag

dht::wire::TaggedWriter begin_question(ScriptQuestion::Kind kind, const Script* script) {
  dht::wire::TaggedWriter out;
  out.put_enum(question_tag::kind, kind);
  if (script == nullptr) return out;
  out.put_bytes(question_tag::sha1, script->sha1);
  out.put_bytes(question_tag::text, script->text);
  return out;
}

// An outcome has no field for its Rerun on the wire, because release 0.8.0 reads none. No script fails with this error
// for another reason than Rerun::as_renewal, and none is stopped with CROSSSLOT but for Rerun::in_any_slots.
constexpr dht::Errc kRenewalOnWire = dht::Errc::precondition_failed;

dht::Errc error_on_wire(const ScriptOutcome& outcome) {
  if (outcome.rerun == Rerun::as_renewal) return kRenewalOnWire;
  const bool is_errc = outcome.error.category() == dht::error_category();
  return is_errc || !outcome.error ? dht::Errc{outcome.error.value()} : dht::Errc::outcome_unknown;
}

void restore_rerun(ScriptOutcome& outcome) {
  if (outcome.error == kRenewalOnWire) {
    outcome.error = dht::Errc::conflict;
    outcome.rerun = Rerun::as_renewal;
  } else if (outcome.was_stopped && outcome.reply.starts_with("-CROSSSLOT ")) {
    outcome.rerun = Rerun::in_any_slots;
  }
}

}  // namespace

bool is_script_question(std::string_view bytes) noexcept { return bytes.starts_with(char{question_tag::kind}); }

std::string encode_run_question(const ScriptRequest& request, dht::ClusterId cluster,
                                std::chrono::milliseconds time_left, const dht::detail::WriteAttempt& attempt) {
  dht::wire::TaggedWriter out = begin_question(ScriptQuestion::Kind::run, request.script.get());
  out.put_id(question_tag::cluster, cluster);
  out.put_u64(question_tag::time_left_ms, static_cast<std::uint64_t>(time_left.count()));
  for (const std::string_view word : request.words.get())
    out.put_bytes(question_tag::word, word);
  out.put_u64(question_tag::key_count, request.key_count);
  for (const std::string& key : request.found_keys)
    out.put_bytes(question_tag::found_key, key);
  out.put_bool(question_tag::is_resp3, request.version == RespVersion::three);
  out.put_u64(question_tag::database, request.database.number());
  out.put_bytes(question_tag::prefix, request.prefix);
  out.put_bool(question_tag::is_read_only, request.is_read_only);
  out.put_bool(question_tag::reports_changes, request.reports_changes);
  if (!request.token_name.empty()) out.put_bytes(question_tag::token_name, request.token_name);
  if (request.may_span_slots) out.put_bool(question_tag::may_span_slots, true);
  if (request.yields_renewal) out.put_bool(question_tag::yields_renewal, true);
  if (attempt) {
    out.put_u64(question_tag::attempt_id, attempt.id);
    out.put_u64(question_tag::attempt_term, attempt.term);
  }
  return std::move(out).take();
}

std::string encode_load_question(const Script& script) {
  return begin_question(ScriptQuestion::Kind::load, &script).take();
}

std::string encode_flush_question() { return begin_question(ScriptQuestion::Kind::flush, nullptr).take(); }

std::optional<ScriptQuestion> decode_script_question(std::string_view bytes) {
  ScriptQuestion question;
  ScriptRequest& request = question.request;
  std::vector<std::string_view> words;
  unsigned database = 0;
  dht::wire::TaggedReader in(bytes);
  while (in.next()) {
    const std::uint32_t tag = in.tag();
    if (tag == question_tag::kind) question.kind = in.enumeration(ScriptQuestion::Kind::flush);
    if (tag == question_tag::sha1) question.sha1 = in.bytes();
    if (tag == question_tag::text) question.text = in.bytes();
    if (tag == question_tag::cluster) question.cluster = in.id<dht::ClusterId>();
    if (tag == question_tag::time_left_ms) question.time_left = std::chrono::milliseconds(in.u32());
    if (tag == question_tag::word) words.push_back(in.bytes());
    if (tag == question_tag::key_count) request.key_count = in.u32();
    if (tag == question_tag::found_key) request.found_keys.push_back(in.string());
    if (tag == question_tag::is_resp3) request.version = in.boolean() ? RespVersion::three : RespVersion::two;
    if (tag == question_tag::database) database = in.u16();
    if (tag == question_tag::prefix) request.prefix = in.string();
    if (tag == question_tag::is_read_only) request.is_read_only = in.boolean();
    if (tag == question_tag::reports_changes) request.reports_changes = in.boolean();
    if (tag == question_tag::token_name) request.token_name = in.bytes();
    if (tag == question_tag::may_span_slots) request.may_span_slots = in.boolean();
    if (tag == question_tag::yields_renewal) request.yields_renewal = in.boolean();
    if (tag == question_tag::attempt_id) question.attempt.id = in.u64();
    if (tag == question_tag::attempt_term) question.attempt.term = in.u64();
  }
  if (!in.ok() || request.key_count > words.size() || database >= access::Database::kCount) return std::nullopt;
  request.words = OwnedArguments(words);
  request.database = access::Database(database);
  return question;
}

std::string encode_script_outcome(const ScriptOutcome& outcome) {
  dht::wire::TaggedWriter out;
  out.put_enum(outcome_tag::error, error_on_wire(outcome));
  out.put_bytes(outcome_tag::reply, outcome.reply);
  out.put_bool(outcome_tag::has_written, outcome.has_written);
  out.put_bool(outcome_tag::was_refused, outcome.was_refused);
  out.put_bool(outcome_tag::is_malformed, outcome.is_malformed);
  for (const auto& [key, is_erased] : outcome.changes)
    out.put_bytes(is_erased ? outcome_tag::erased_key : outcome_tag::written_key, key);
  if (outcome.was_stopped) out.put_bool(outcome_tag::was_stopped, true);
  if (const auto time_us = std::chrono::ceil<std::chrono::microseconds>(outcome.run_time).count(); time_us > 0)
    out.put_u64(outcome_tag::run_time_us, static_cast<std::uint64_t>(std::min<std::int64_t>(time_us, UINT32_MAX)));
  for (std::size_t bytes = outcome.reply.size(); const std::string& key : outcome.found_keys) {
    bytes += key.size();
    if (bytes <= kMostForeignReplyBytes) out.put_bytes(outcome_tag::found_key, key);
  }
  return std::move(out).take();
}

std::optional<ScriptOutcome> decode_script_outcome(std::string_view bytes) {
  ScriptOutcome outcome;
  dht::wire::TaggedReader in(bytes);
  while (in.next()) {
    const std::uint32_t tag = in.tag();
    if (tag == outcome_tag::error && in.u64() != 0) outcome.error = in.enumeration(dht::kLastErrc);
    if (tag == outcome_tag::reply) outcome.reply = in.string();
    if (tag == outcome_tag::has_written) outcome.has_written = in.boolean();
    if (tag == outcome_tag::was_refused) outcome.was_refused = in.boolean();
    if (tag == outcome_tag::is_malformed) outcome.is_malformed = in.boolean();
    if (tag == outcome_tag::was_stopped) outcome.was_stopped = in.boolean();
    if (tag == outcome_tag::run_time_us) outcome.run_time = std::chrono::microseconds(in.u32());
    if (tag == outcome_tag::found_key) outcome.found_keys.push_back(in.string());
    if (tag == outcome_tag::written_key || tag == outcome_tag::erased_key)
      outcome.changes.push_back({in.string(), tag == outcome_tag::erased_key});
  }
  if (!in.ok()) return std::nullopt;
  restore_rerun(outcome);
  return outcome;
}

}  // namespace dhtd::redis
