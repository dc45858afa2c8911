#include "doctor/member_facts.h"

#include <algorithm>
#include <utility>

#include "codec/tagged.h"

namespace dhtd::doctor {
namespace {

namespace facts_tag {
enum : std::uint8_t {
  kind = 96,
  id,
  certificate_expiry,
  authority_expiry,
  skips_syncs,
  requires_tls,
  refuses_after_leave,
  has_refused_file,
  scrub_age_ms,
  scrub_interval_ms,
  tokens_digest,
  operators_with_prefix,
  option,  ///< FLAG=VALUE
  lacks_seeds,
  lacks_memory,
  lacks_member_file,
  refusal,  ///< NAME,REASON
  possible_loss,
  has_new_certificate,
  tls_records,
  other_cluster,
  refused_scripts,
  refused_command,
  refused_other_commands,
  old_intent,
};
}  // namespace facts_tag

namespace intent_tag {
enum : std::uint8_t { transaction = 1, partition, home, age_ms, key_count, key };
}  // namespace intent_tag

constexpr std::pair<std::uint8_t, bool MemberFacts::*> kFactFlags[] = {
    {facts_tag::skips_syncs, &MemberFacts::skips_syncs},
    {facts_tag::requires_tls, &MemberFacts::requires_tls},
    {facts_tag::refuses_after_leave, &MemberFacts::refuses_after_leave},
    {facts_tag::has_refused_file, &MemberFacts::has_refused_file},
    {facts_tag::lacks_seeds, &MemberFacts::lacks_seeds},
    {facts_tag::lacks_memory, &MemberFacts::lacks_memory},
    {facts_tag::lacks_member_file, &MemberFacts::lacks_member_file},
    {facts_tag::has_new_certificate, &MemberFacts::has_new_certificate}};

/// The end of the year 9999, which is the latest time in X.509.
constexpr std::uint64_t kLatestExpiryS = 253'402'300'799;

void put_expiry(dht::wire::TaggedWriter& out, std::uint32_t tag, std::optional<std::chrono::sys_seconds> time) {
  if (time) out.put_u64(tag, static_cast<std::uint64_t>(std::max<std::int64_t>(0, time->time_since_epoch().count())));
}

std::chrono::sys_seconds read_expiry(dht::wire::TaggedReader& in) {
  return std::chrono::sys_seconds(std::chrono::seconds(static_cast<std::int64_t>(std::min(in.u64(), kLatestExpiryS))));
}

void read_pair(dht::wire::TaggedReader& in, char separator, std::map<std::string, std::string>& pairs) {
  const std::size_t sign = in.bytes().find(separator);
  if (sign == std::string_view::npos) return in.fail();
  pairs.emplace(in.bytes().substr(0, sign), in.bytes().substr(sign + 1));
}

void put_refused_calls(dht::wire::TaggedWriter& out, const RefusedCalls& calls) {
  if (calls.has_scripts) out.put_bool(facts_tag::refused_scripts, true);
  for (const std::string& name : calls.commands)
    out.put_bytes(facts_tag::refused_command, name);
  if (calls.has_other_commands) out.put_bool(facts_tag::refused_other_commands, true);
}

/// The names go into messages unescaped, so only short and plain ones are kept.
void add_refused_command(std::string_view name, RefusedCalls& calls) {
  constexpr std::size_t kLongestName = 24;
  const bool is_plain = std::ranges::all_of(name, [](char c) { return (c >= 'a' && c <= 'z') || c == '_'; });
  if (is_plain && !name.empty() && name.size() <= kLongestName && calls.commands.size() < RefusedCalls::kMostNames) {
    calls.commands.emplace(name);
  } else {
    calls.has_other_commands = true;
  }
}

void put_intent(dht::wire::TaggedWriter& out, const dht::base::OldIntent& intent) {
  dht::wire::TaggedWriter fields;
  fields.put_u64(intent_tag::transaction, intent.transaction);
  fields.put_u64(intent_tag::partition, intent.partition);
  fields.put_u64(intent_tag::home, intent.home);
  fields.put_u64(intent_tag::age_ms, intent.age_ms);
  fields.put_u64(intent_tag::key_count, intent.key_count);
  for (const dht::base::KeyFingerprint key : intent.keys)
    fields.put_u64(intent_tag::key, key);
  out.put_message(facts_tag::old_intent, fields);
}

void read_intent(dht::wire::TaggedReader& in, std::vector<dht::base::OldIntent>& intents) {
  if (intents.size() == dht::base::kMostOldIntents) return;
  dht::base::OldIntent& intent = intents.emplace_back();
  dht::wire::TaggedReader fields = in.message();
  while (fields.next()) {
    if (fields.tag() == intent_tag::transaction) intent.transaction = fields.u64();
    if (fields.tag() == intent_tag::partition) intent.partition = fields.u32();
    if (fields.tag() == intent_tag::home) intent.home = fields.u32();
    if (fields.tag() == intent_tag::age_ms) intent.age_ms = fields.u64();
    if (fields.tag() == intent_tag::key_count) intent.key_count = fields.u32();
    if (fields.tag() == intent_tag::key && intent.keys.size() < dht::base::kMostOldIntentKeys)
      intent.keys.push_back(fields.u64());
  }
  if (!fields.ok()) in.fail();
}

}  // namespace

bool is_doctor_message(std::string_view bytes) noexcept { return bytes.starts_with(char{facts_tag::kind}); }

std::string encode_message(const Message& message) {
  const MemberFacts& facts = message.facts;
  dht::wire::TaggedWriter out;
  out.put_enum(facts_tag::kind, message.kind);
  out.put_id(facts_tag::id, facts.id);
  put_expiry(out, facts_tag::certificate_expiry, facts.expiries.certificate);
  put_expiry(out, facts_tag::authority_expiry, facts.expiries.authority);
  for (const auto& [tag, flag] : kFactFlags)
    out.put_bool(tag, facts.*flag);
  out.put_u64(facts_tag::scrub_age_ms, facts.scrub_age_ms);
  out.put_u64(facts_tag::scrub_interval_ms, facts.scrub_interval_ms);
  out.put_bytes(facts_tag::tokens_digest, facts.tokens_digest);
  out.put_bytes(facts_tag::operators_with_prefix, facts.operators_with_prefix);
  for (const auto& [flag, value] : facts.options)
    out.put_bytes(facts_tag::option, flag + '=' + value);
  for (const auto& [name, reason] : facts.refusals)
    out.put_bytes(facts_tag::refusal, name + ',' + reason);
  out.put_bytes(facts_tag::possible_loss, facts.possible_loss);
  out.put_bytes(facts_tag::tls_records, message.tls_records);
  out.put_bytes(facts_tag::other_cluster, facts.other_cluster);
  put_refused_calls(out, facts.refused_calls);
  for (const dht::base::OldIntent& intent : facts.old_intents)
    put_intent(out, intent);
  return std::move(out).take();
}

std::optional<Message> decode_message(std::string_view bytes) {
  if (!is_doctor_message(bytes)) return std::nullopt;
  Message message;
  MemberFacts& facts = message.facts;
  dht::wire::TaggedReader in(bytes);
  while (in.next()) {
    if (in.tag() == facts_tag::kind) message.kind = in.enumeration(Message::Kind::handshake);
    if (in.tag() == facts_tag::id) facts.id = in.id<dht::NodeId>();
    if (in.tag() == facts_tag::certificate_expiry) facts.expiries.certificate = read_expiry(in);
    if (in.tag() == facts_tag::authority_expiry) facts.expiries.authority = read_expiry(in);
    if (in.tag() == facts_tag::scrub_age_ms) facts.scrub_age_ms = in.u64();
    if (in.tag() == facts_tag::scrub_interval_ms) facts.scrub_interval_ms = in.u64();
    if (in.tag() == facts_tag::tokens_digest) facts.tokens_digest = in.string();
    if (in.tag() == facts_tag::operators_with_prefix) facts.operators_with_prefix = in.string();
    if (in.tag() == facts_tag::option) read_pair(in, '=', facts.options);
    if (in.tag() == facts_tag::refusal) read_pair(in, ',', facts.refusals);
    if (in.tag() == facts_tag::possible_loss) facts.possible_loss = in.string();
    if (in.tag() == facts_tag::tls_records) message.tls_records = in.string();
    if (in.tag() == facts_tag::other_cluster) facts.other_cluster = in.string();
    if (in.tag() == facts_tag::refused_scripts) facts.refused_calls.has_scripts = in.boolean();
    if (in.tag() == facts_tag::refused_command) add_refused_command(in.bytes(), facts.refused_calls);
    if (in.tag() == facts_tag::refused_other_commands) facts.refused_calls.has_other_commands = in.boolean();
    if (in.tag() == facts_tag::old_intent) read_intent(in, facts.old_intents);
    for (const auto& [tag, flag] : kFactFlags) {
      if (in.tag() == tag) facts.*flag = in.boolean();
    }
  }
  if (!in.ok()) return std::nullopt;
  return message;
}

}  // namespace dhtd::doctor
