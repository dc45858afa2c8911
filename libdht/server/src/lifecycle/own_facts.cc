#include "lifecycle/own_facts.h"

#include <set>
#include <string>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "access/shown_text.h"
#include "config/container_limits.h"
#include "doctor/warnings.h"

namespace dhtd {
namespace {

std::string text_of_set(const std::vector<std::string>& values) {
  std::set<std::string> sorted;
  for (const std::string& value : values)
    sorted.insert(access::quoted_for_log(value));
  return fmt::format("{}", fmt::join(sorted, ","));
}

/// Leaves out the options that depend on the machine, and those that a cluster checks when a node joins. Members of
/// different releases compare these texts, so their form must stay.
std::map<std::string, std::string> shared_options(const dht::ServerOptions& options) {
  const auto set_if = [](bool is_set) { return is_set ? "set" : ""; };
  const char* exec_mode = options.exec_by_slot ? "by-slot" : "";
  if (options.exec_needs_one_slot) exec_mode = "one-slot";
  return {{"--audit-prefix", text_of_set(options.audit_prefixes)},
          {"--balance", options.balance_bytes ? "" : "partitions"},
          {"--flush-role", options.flush_needs_operate ? "operate" : "write"},
          {"--full-collection-error", options.full_collection_is_oom ? "oom" : ""},
          {"--index-prefix", text_of_set(options.index_prefixes)},
          {"--keep-protocol", set_if(options.keep_protocol)},
          {"--lua", set_if(options.lua)},
          {"--max-batch-bytes", std::to_string(options.max_batch_bytes)},
          {"--max-key-bytes", std::to_string(options.max_key_bytes)},
          {"--max-value-bytes", std::to_string(options.max_value_bytes)},
          {"--query-plus", options.query_plus_is_blank.value_or(true) ? "blank" : ""},
          {"--redis-cluster-port", set_if(options.redis_cluster_port.has_value())},
          {"--redis-exec", exec_mode},
          {"--return-patience", fmt::format("{}ms", options.return_patience.count())},
          {"--sentinel-names", text_of_set(options.sentinel_names)},
          {"--version", DHTD_VERSION}};
}

/// The order of the lines does not count.
std::string digest_of_tokens(const std::vector<access::Token>& tokens) {
  std::set<std::string> lines;
  for (const access::Token& token : tokens)
    lines.insert(fmt::format("{} {} {} {}", token.sha256, token.name, to_string(token.role), token.prefix));
  return access::sha256_of(fmt::format("{}", fmt::join(lines, "\n")));
}

}  // namespace

doctor::Expiries own_expiries(const CredentialFiles& credentials) {
  return {credentials.certificate_expiry(), credentials.authority_expiry()};
}

doctor::MemberFacts own_facts(const dht::ServerOptions& options, const CredentialFiles& credentials,
                              const dht::node::DiskMemberFile* member_file, const dht::Storage& storage,
                              const dht::NodeStatus& status) {
  return {.id = status.id,
          .expiries = own_expiries(credentials),
          .skips_syncs = storage.is_durable() && !storage.syncs_answers(),
          .requires_tls = options.tls == dht::TlsMode::required,
          .refuses_after_leave = true,
          .has_refused_file = credentials.has_refused_file(),
          .scrub_age_ms = storage.is_durable() ? status.scrub.age_ms : 0,
          .scrub_interval_ms = status.scrub.interval_ms,
          .tokens_digest = options.tokens_file.empty() ? "" : digest_of_tokens(credentials.tokens()),
          .options = shared_options(options),
          .lacks_seeds = options.join.empty() && status.members.size() > 1,
          .lacks_memory = !warning_for_memory_limit(options, read_container_limits()).empty(),
          .lacks_member_file = member_file != nullptr && member_file->has_failed(),
          .other_cluster = status.other_cluster};
}

}  // namespace dhtd
