#include "import_outcomes.h"

#include <algorithm>
#include <iterator>

#include <fmt/format.h>

#include <dht/redis_database.h>

#include "http_client.h"
#include "output.h"

namespace dht_tool {
namespace {

constexpr std::size_t kMostKeysInSummary = 10;

}  // namespace

void ImportCounts::add(const ImportCounts& other) {
  written += other.written;
  skipped += other.skipped;
  ended += other.ended;
  refused += other.refused;
  created += other.created;
  same += other.same;
  different += other.different;
  for (const std::string& key : other.first_different) {
    if (first_different.size() < kMostKeysInSummary) first_different.push_back(key);
  }
  if (first_refusal.empty()) first_refusal = other.first_refusal;
}

PresentEntry present_entry_in(const JsonLine& answer, std::string_view line) {
  if (answer.status != 200 || (!answer.value && parse_json(line).value("incomplete", false))) return {};
  return {.version = answer.version, .has_ttl = answer.ttl_s.has_value()};
}

bool is_error_of_collection(const JsonLine& answer, std::string_view line) {
  if (answer.status < 400) return false;
  const std::string error = parse_json(line).value("error", "");
  return error == "too_large" || error == "incomplete" || error == "corrupt";
}

bool ImportOutcomes::may_write(const JsonLine& entry, const PresentEntry& present) const noexcept {
  return present.version == 0 || call_.rule == ImportRule::always ||
         (call_.rule == ImportRule::newer && present.version < entry.version);
}

bool ImportOutcomes::has_expired(const JsonLine& entry, std::int64_t now_ms) const {
  return entry.ttl_s && seconds_left(entry, now_ms) <= 0;
}

void ImportOutcomes::append_ttl_and_condition(std::string& request, const JsonLine& entry,
                                              std::uint64_t present_version, std::int64_t now_ms) const {
  if (entry.ttl_s)
    fmt::format_to(std::back_inserter(request), R"(,"ttl":{})", std::max(seconds_left(entry, now_ms), 0.001));
  if (call_.rule != ImportRule::always)
    fmt::format_to(std::back_inserter(request), R"(,"if_version":"{}")", present_version);
}

void ImportOutcomes::foresee(const JsonLine& entry, const PresentEntry& present) {
  if (!may_write(entry, present)) return skip(entry, present);
  const bool exists = present.version != 0;
  ++counts_.written;
  if (!exists) ++counts_.created;
  if (exists && present.has_same_value) return void(++counts_.same);
  list_key(exists ? "overwrite" : "create", entry);
}

void ImportOutcomes::skip(const JsonLine& entry, const PresentEntry& present) {
  ++counts_.skipped;
  const bool is_same = present.has_same_value && present.has_ttl == entry.ttl_s.has_value();
  const std::optional<std::string> key = is_same ? std::nullopt : shown_key(entry);
  if (!key) return;
  if (counts_.different++ < kMostKeysInSummary) counts_.first_different.push_back("'" + shortened(*key, 100) + "'");
  if (call_.lists_differences) list_key("differs", entry);
}

void ImportOutcomes::refuse(const JsonLine& entry, std::string_view reason) {
  if (call_.lists_differences) list_key("refused", entry);
  if (counts_.refused++ != 0) return;
  const std::string key = shown_key(entry).value_or(printable(entry.key));
  counts_.first_refusal = fmt::format("'{}': {}", shortened(key, 100), reason);
}

std::optional<std::string> ImportOutcomes::shown_key(const JsonLine& entry) const {
  if (call_.database) return printable(entry.key);
  const dht::RedisDatabase database = database_ ? dht::RedisDatabase(*database_) : dht::RedisDatabase::of(entry.key);
  if (database.has_prefix())
    return fmt::format("[db {}] {}", database.number(),
                       printable(entry.key.substr(database_ ? 0 : database.prefix_bytes())));
  if (dht::RedisDatabase::is_reserved(entry.key)) return std::nullopt;
  return printable(entry.key);
}

void ImportOutcomes::list_key(std::string_view outcome, const JsonLine& entry) {
  if (const auto key = shown_key(entry)) counts_.changes += fmt::format("{}\t{}\n", outcome, *key);
}

double ImportOutcomes::seconds_left(const JsonLine& entry, std::int64_t now_ms) const {
  if (call_.restart_ttl || !entry.end_ms) return *entry.ttl_s;
  // Even if this machine's clock is behind, no entry gets more time than it had.
  return std::min(*entry.ttl_s, (*entry.end_ms - static_cast<double>(now_ms)) / 1000);
}

}  // namespace dht_tool
