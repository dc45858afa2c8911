#include "routes/entries/element_lines.h"

#include <algorithm>
#include <cmath>
#include <iterator>
#include <vector>

#include <fmt/format.h>

#include <dht/export_format.h>

#include "model/collection.h"
#include "model/sequences/queue_job.h"
#include "model/sequences/stream_id.h"

namespace dhtd {
namespace {

void append_field_pair(std::string& out, const dht::base::Element& field) {
  dht::append_bytes_field(out, "field", field.name);
  dht::append_bytes_field(out.append(","), "value", field.value);
}

void append_scored_member(std::string& out, const dht::base::Element& member) {
  dht::append_bytes_field(out, "member", member.name);
  const double score = dht::base::decode_score(member.value);
  // JSON has no infinite number.
  fmt::format_to(std::back_inserter(out), R"(,"score":{0}{1}{0})", std::isinf(score) ? "\"" : "", score);
}

void append_stream_entry(std::string& out, const dht::base::Element& entry) {
  fmt::format_to(std::back_inserter(out), R"("id":"{}","fields":[)", dht::base::StreamId::ending(entry.name).text());
  dht::base::walk_items(entry.value, dht::ValueType::hash, [&out](const dht::base::Element& field) {
    append_field_pair(out.append(out.ends_with('[') ? "{" : ",{"), field);
    out += '}';
  });
  out += ']';
}

void append_job(std::string& out, const dht::base::Element& element) {
  const auto job = dht::base::StoredJob::decode(element.name, element.value);
  fmt::format_to(std::back_inserter(out), R"("id":"{}","state":"{}","attempts":{},)", job.id,
                 dht::base::name_of_job_state(job.state), job.attempts);
  dht::append_bytes_field(out, "value", job.body);
}

void append_element_fields(std::string& out, const dht::base::Element& element, dht::ValueType type) {
  using enum dht::ValueType;
  switch (type) {
    case hash:
      return append_field_pair(out, element);
    case set:
      return dht::append_bytes_field(out, "member", element.name);
    case sorted_set:
      return append_scored_member(out, element);
    case stream:
      return append_stream_entry(out, element);
    case queue:
      return append_job(out, element);
    case list:
    case string:
      return dht::append_bytes_field(out, "value", element.value);
  }
}

}  // namespace

std::string json_lines_of(std::string_view flat, dht::ValueType type, bool is_reversed) {
  std::vector<dht::base::Element> elements;
  for (const dht::base::Element& element : dht::base::Collection::in(flat).value_or(dht::base::Collection(type))) {
    if (!dht::base::is_sequence(type) || !dht::base::is_bookkeeping(element.name)) elements.push_back(element);
  }
  if (is_reversed) std::ranges::reverse(elements);
  std::string lines;
  for (const dht::base::Element& element : elements) {
    append_element_fields(lines.append("{"), element, type);
    lines.append("}\n");
  }
  return lines;
}

}  // namespace dhtd
