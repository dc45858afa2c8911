#include "routes/entries/entry_json.h"

#include <iterator>

#include <fmt/format.h>

#include <dht/export_format.h>

#include "model/type_names.h"
#include "routes/seconds.h"

namespace dhtd {

void append_version_fields(std::string& out, dht::Version version, std::optional<std::chrono::milliseconds> ttl) {
  fmt::format_to(std::back_inserter(out), "\"version\":\"{}\"", version);
  if (!ttl) return;
  out.append(",\"ttl\":");
  append_seconds(out, *ttl);
}

void append_entry_fields(std::string& out, const dht::ListedEntry& listed, bool with_value) {
  dht::append_bytes_field(out, "key", listed.key);
  out.push_back(',');
  append_version_fields(out, listed.entry.version, listed.entry.ttl);
  if (!with_value) return;
  out.push_back(',');
  dht::append_bytes_field(out, "value", listed.entry.value.view());
}

void append_listed_fields(std::string& out, const dht::ListedEntry& listed, bool with_value) {
  const std::optional<dht::base::Head> head = with_value ? dht::base::head_in(listed.entry) : std::nullopt;
  append_entry_fields(out, listed, with_value && !head);
  if (head) out.append(",\"summary\":").append(summary_to_json(*head));
}

std::string summary_to_json(const dht::CollectionSummary& summary, bool is_incomplete) {
  const std::string_view type = dht::base::name_of_type(summary.type);
  return fmt::format(R"({{"type":"{}","elements":{},"bytes":{}{}}})", type, summary.size, summary.bytes,
                     is_incomplete ? R"(,"incomplete":true)" : "");
}

std::string summary_to_json(const dht::base::Head& head) { return summary_to_json(head.summary(), head.is_incomplete); }

void append_exported_fields(std::string& out, const dht::ListedEntry& listed, std::int64_t now_ms) {
  append_entry_fields(out, listed, /*with_value=*/true);
  if (listed.entry.ttl) fmt::format_to(std::back_inserter(out), ",\"end_ms\":{}", now_ms + listed.entry.ttl->count());
  out.append("}\n");
}

}  // namespace dhtd
