#include "import/json_entries.h"

#include <algorithm>
#include <chrono>
#include <utility>
#include <vector>

#include <dht/export_format.h>
#include <dht/units.h>

#include "import/foreign_fields.h"
#include "import/json_fault.h"
#include "import/json_splitter.h"

namespace dht_tool {

JsonObject parse_object(simdjson::dom::parser& parser, std::string_view text, std::uint64_t line, JsonNumbers numbers) {
  JsonObject object;
  simdjson::error_code error = parser.parse(text.data(), text.size()).get(object);
  if (error != simdjson::SUCCESS && numbers == JsonNumbers::as_text) {
    const std::string shortened = with_short_numbers(text);
    error = parser.parse(shortened.data(), shortened.size()).get(object);
  }
  if (error == simdjson::SUCCESS) return object;
  const JsonFault fault = find_json_fault(text);
  refuse_file("line {} cannot be parsed as JSON ({})", line + fault.lines_above,
              fault.cause.empty() ? simdjson::error_message(error) : fault.cause);
}

std::optional<simdjson::dom::element> find_field(JsonObject object, std::string_view name) {
  for (const auto [key, value] : object) {
    if (key.size() == name.size() && plain_name(key) == name) return value;
  }
  return std::nullopt;
}

std::vector<std::string_view> names_in(JsonObject object) {
  std::vector<std::string_view> names;
  for (const auto [name, value] : object)
    names.push_back(name);
  return names;
}

bool has_records_inside(simdjson::dom::element value, const std::function<bool(JsonObject)>& is_record) {
  JsonObject object;
  if (value.at(0).get(object) == simdjson::SUCCESS && is_record(object)) return true;
  if (value.get(object) != simdjson::SUCCESS) return false;
  for (const auto [name, inner] : object) {
    if (has_records_inside(inner, is_record)) return true;
  }
  return false;
}

bool is_entry(JsonObject object) { return find_field(object, "key") || find_field(object, "key64"); }

bool is_record_with_key(JsonObject object) {
  constexpr std::string_view kListedFields[] = {"key", "key64", "version", "ttl", "end_ms"};
  if (!is_entry(object) || reading_by_look(object) != FileReading::entries) return false;
  if (find_field(object, "value") || find_field(object, "value64") || find_field(object, "op")) return false;
  if (std::string_view type; object["type"].get(type) == simdjson::SUCCESS && is_redis_type(type)) return false;
  for (const auto [name, value] : object) {
    if (!std::ranges::contains(kListedFields, plain_name(name))) return true;
  }
  return false;
}

std::optional<std::string> text_of(simdjson::dom::element value, std::string_view literal) {
  if (value.is_null()) return std::nullopt;
  return std::string(value.is_string() ? value.get_string().value_unsafe() : literal);
}

bool is_dumped_key(JsonObject object) {
  std::string_view type;
  if (object["type"].get(type) != simdjson::SUCCESS || !is_redis_type(type) || !find_field(object, "value"))
    return false;
  for (const auto [name, value] : object) {
    if (is_expiry_field(name)) return true;
  }
  return object.size() == 2;
}

FileReading reading_by_look(JsonObject entry) {
  if (find_field(entry, "mod_revision")) return FileReading::etcd;
  return find_field(entry, "flags") ? FileReading::consul : FileReading::entries;
}

void JsonEntries::begin(JsonObject first, Place place) {
  place_ = place;
  is_of_etcd_ = reading_by_look(first) == FileReading::etcd;
  if (is_guessed_) reading_ = place == Place::output_of_etcdctl ? FileReading::etcd : reading_by_look(first);
  sink_.report.format = reading_ == FileReading::etcd     ? "the entries of etcd"
                        : reading_ == FileReading::consul ? "an export of Consul"
                        : place == Place::line            ? "JSON lines"
                                                          : "a JSON array";
  if (!is_guessed_ || reading_ != FileReading::consul) return;
  if (const auto flags = find_field(first, "flags"); place == Place::array && flags && flags->is_uint64()) return;
  refuse_file(
      "line {} has 'flags', so its value may be Consul's base64, or plain. Choose --format consul or --format entries",
      line_);
}

void JsonEntries::take(JsonObject object, std::string_view text, Place place, std::uint64_t line) {
  line_ = line;
  if (!place_) begin(object, place);
  const std::vector<std::string_view> literals = literal_values_of(text);
  JsonLine entry;
  std::size_t index = 0;
  ForeignFields others;
  for (const auto [name, value] : object) {
    std::optional<std::string> field = text_of(value, literals.at(index++));
    if (field) others.add(name, *field);
    take_field(plain_name(name), std::move(field), entry);
  }
  others.check(entry, reading_ != FileReading::entries || find_field(object, "value64"), line, sink_);
  const bool has_value = entry.value || find_field(object, "value");
  has_values_ = has_values_ || entry.value.has_value();
  if ((is_of_etcd_ || reading_ != FileReading::entries) && !entry.value)
    entry.value.emplace();  // both leave an empty value out
  if (!entry.value && !has_value) {
    refuse_file("line {} has a field 'key', but no value. A listing needs ?values{}", line,
                place == Place::line ? ". If each name of the object is a key, add --format object" : "");
  }
  if (entry.end_ms && !entry.ttl_s) refuse_file("line {} has end_ms, but no ttl. Keep both, or remove both", line);
  sink_.add(std::move(entry), line);
}

void JsonEntries::finish() {
  if (is_of_etcd_ && reading_ == FileReading::entries && are_keys_base64_) {
    sink_.report.notices.insert(
        "Warning: the keys look like etcd's base64, but are read as they are. Decode them like the values, or decode "
        "neither and use --format etcd.");
  }
  // With --format etcd or consul, the user has accepted that all values are empty.
  const bool needs_values = reading_ == FileReading::entries ? is_of_etcd_ : is_guessed_;
  if (place_ && needs_values && !has_values_) {
    refuse_file(
        "it has no values: they were left out, as by etcdctl's --keys-only, or all are empty. Export them too, or add "
        "--format {} for empty ones",
        name_of(is_of_etcd_ ? FileReading::etcd : reading_));
  }
}

void JsonEntries::take_field(const std::string& name, std::optional<std::string> text, JsonLine& entry) {
  constexpr std::uint64_t kLeastVersion = std::uint64_t{1} << 56;  // a smaller number is no version of dhtd
  if (!text || (name == "op" && text == "put") || (name == "flags" && text == "0")) return;
  if (name == "op" || name == "if_version" || name == "if_absent")
    refuse_file("line {} is a request, and not an entry. Send such lines to POST /batch", line_);
  if (name == "key" || name == "key64") {
    if (!entry.key.empty()) refuse_file("line {} has two keys", line_);
    entry.key = bytes_of(name, *std::move(text));
  } else if (name == "value" || name == "value64") {
    if (entry.value) refuse_file("line {} has two values", line_);
    entry.value = bytes_of(name, *std::move(text));
  } else if (name == "ttl") {
    entry.ttl_s = parse_ttl(*text, line_);
  } else if (name == "end_ms") {
    const auto time = dht::parse_duration(*text, std::chrono::milliseconds(1));
    if (!time) refuse_file("'end_ms' in line {} is no number of milliseconds", line_);
    entry.end_ms = std::chrono::duration<double, std::milli>(*time).count();
  } else if (const auto version = name == "version" ? dht::parse_count(*text) : std::nullopt;
             version >= kLeastVersion) {
    entry.version = version.value_or(0);
  } else if (reading_ == FileReading::etcd && name == "lease") {
    if (text == "0") return;
    refuse_file(
        "line {} has a lease, but would never expire. Remove such entries, or replace 'lease' by the seconds that are "
        "left as 'ttl'. To keep them for ever: jq 'del(..|.lease?)' FILE | dht import -",
        line_);
  } else if (place_ != Place::output_of_etcdctl) {
    sink_.ignore(name);
  }
}

std::string JsonEntries::bytes_of(std::string_view name, std::string text) {
  const bool is_by_reading = reading_ == FileReading::etcd || (reading_ == FileReading::consul && name == "value");
  if (!is_by_reading && !name.ends_with("64")) {
    if (name == "key" && are_keys_base64_) are_keys_base64_ = is_text(dht::decode_base64(text));
    return text;
  }
  std::optional<std::string> bytes = dht::decode_base64(text);
  if (!bytes) {
    refuse_file("line {} has a key or value that should be base64, but is not{}", line_,
                is_by_reading ? ". If all keys and values are decoded already, use --format entries" : "");
  }
  if (is_by_reading && is_guessed_ && !is_text(bytes)) {
    refuse_file(
        "line {} has binary data in base64, or text that is decoded already, as by jq. --format {} decodes it, and "
        "--format entries takes all keys and values as they are",
        line_, name_of(reading_));
  }
  if (name.starts_with("value")) sink_.trust_values();
  return *std::move(bytes);
}

}  // namespace dht_tool
