#include "doctor/member_facts.h"

#include <algorithm>
#include <utility>

#include "codec/tagged.h"

namespace dhtd::doctor {
namespace {

namespace facts_tag {
enum : std::uint8_t {
  report_kind = 1,  ///< of activity::Question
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
};
}  // namespace facts_tag

/// Release 0.4.0 takes each unknown query for an operator's question. With this kind it makes no report.
constexpr std::uint64_t kNoReport = 255;
/// The end of the year 9999, which is the latest time in X.509.
constexpr std::uint64_t kLatestExpiryS = 253'402'300'799;

void put_expiry(dht::wire::TaggedWriter& out, std::uint32_t tag, std::optional<std::chrono::sys_seconds> time) {
  if (time) out.put_u64(tag, static_cast<std::uint64_t>(std::max<std::int64_t>(0, time->time_since_epoch().count())));
}

std::chrono::sys_seconds read_expiry(dht::wire::TaggedReader& in) {
  return std::chrono::sys_seconds(std::chrono::seconds(static_cast<std::int64_t>(std::min(in.u64(), kLatestExpiryS))));
}

void read_option(dht::wire::TaggedReader& in, MemberFacts& facts) {
  const std::size_t sign = in.bytes().find('=');
  if (sign == std::string_view::npos) return in.fail();
  facts.options.emplace(in.bytes().substr(0, sign), in.bytes().substr(sign + 1));
}

}  // namespace

bool is_doctor_message(std::string_view bytes) noexcept { return bytes.starts_with(char{facts_tag::kind}); }

std::string encode_message(const Message& message) {
  const MemberFacts& facts = message.facts;
  dht::wire::TaggedWriter out;
  out.put_enum(facts_tag::kind, message.kind);
  out.put_u64(facts_tag::report_kind, kNoReport);
  out.put_id(facts_tag::id, facts.id);
  put_expiry(out, facts_tag::certificate_expiry, facts.expiries.certificate);
  put_expiry(out, facts_tag::authority_expiry, facts.expiries.authority);
  out.put_bool(facts_tag::skips_syncs, facts.skips_syncs);
  out.put_bool(facts_tag::requires_tls, facts.requires_tls);
  out.put_bool(facts_tag::refuses_after_leave, facts.refuses_after_leave);
  out.put_bool(facts_tag::has_refused_file, facts.has_refused_file);
  out.put_u64(facts_tag::scrub_age_ms, facts.scrub_age_ms);
  out.put_u64(facts_tag::scrub_interval_ms, facts.scrub_interval_ms);
  out.put_bytes(facts_tag::tokens_digest, facts.tokens_digest);
  out.put_bytes(facts_tag::operators_with_prefix, facts.operators_with_prefix);
  for (const auto& [flag, value] : facts.options)
    out.put_bytes(facts_tag::option, flag + '=' + value);
  return std::move(out).take();
}

std::optional<Message> decode_message(std::string_view bytes) {
  if (!is_doctor_message(bytes)) return std::nullopt;
  Message message;
  MemberFacts& facts = message.facts;
  dht::wire::TaggedReader in(bytes);
  while (in.next()) {
    if (in.tag() == facts_tag::kind) message.kind = in.enumeration(Message::Kind::notice);
    if (in.tag() == facts_tag::id) facts.id = in.id<dht::NodeId>();
    if (in.tag() == facts_tag::certificate_expiry) facts.expiries.certificate = read_expiry(in);
    if (in.tag() == facts_tag::authority_expiry) facts.expiries.authority = read_expiry(in);
    if (in.tag() == facts_tag::skips_syncs) facts.skips_syncs = in.boolean();
    if (in.tag() == facts_tag::requires_tls) facts.requires_tls = in.boolean();
    if (in.tag() == facts_tag::refuses_after_leave) facts.refuses_after_leave = in.boolean();
    if (in.tag() == facts_tag::has_refused_file) facts.has_refused_file = in.boolean();
    if (in.tag() == facts_tag::scrub_age_ms) facts.scrub_age_ms = in.u64();
    if (in.tag() == facts_tag::scrub_interval_ms) facts.scrub_interval_ms = in.u64();
    if (in.tag() == facts_tag::tokens_digest) facts.tokens_digest = in.string();
    if (in.tag() == facts_tag::operators_with_prefix) facts.operators_with_prefix = in.string();
    if (in.tag() == facts_tag::option) read_option(in, facts);
  }
  if (!in.ok()) return std::nullopt;
  return message;
}

}  // namespace dhtd::doctor
