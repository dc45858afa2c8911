// Reads the formats that are JSON. The first object decides which one a file has.
#include <chrono>
#include <optional>

#include <dht/export_format.h>
#include <dht/units.h>

#include "import/entry_format.h"
#include "import/export_checker.h"
#include "import/json_splitter.h"
#include "output.h"

namespace dht_tool {
namespace {

using JsonObject = simdjson::dom::object;

/// Returns the field with this name in any letter case.
std::optional<simdjson::dom::element> find_field(JsonObject object, std::string_view name) {
  for (const auto [key, value] : object) {
    if (key.size() == name.size() && plain_name(key) == name) return value;
  }
  return std::nullopt;
}

bool is_entry(JsonObject object) { return find_field(object, "key") || find_field(object, "key64"); }

/// A value that is no string is stored as it is written.
std::optional<std::string> text_of(simdjson::dom::element value, std::string_view literal) {
  if (value.is_null()) return std::nullopt;
  return std::string(value.is_string() ? value.get_string().value_unsafe() : literal);
}

class JsonFormat final : public EntryFormat {
 public:
  JsonFormat(EntrySink& sink, bool needs_checksum) : sink_(sink), needs_checksum_(needs_checksum) {
    sink.report.format = "a JSON array";
  }

  void feed(std::string_view text) override { objects_.feed(text, std::bind_front(&JsonFormat::take, this)); }
  void finish() override {
    if (export_) return export_->finish(!objects_.is_complete());
    if (!objects_.is_complete())
      refuse_file("it is cut off after {}", counted(sink_.report.entries, "entry", "entries"));
    if (objects_.line() == 0 && !objects_.has_array()) refuse_file("it is empty");
  }

 private:
  void take(std::string_view text) {
    if (export_ && export_->has_ended()) refuse_file("more bytes follow the checksum. Import one export at a time");
    if (has_ended_)
      refuse_file("line {} follows an object with many entries. Import one such object at a time", line());
    if (export_ && !sink_.wants_entries() && text.starts_with(R"({"key)")) {
      ++sink_.report.entries;
      return export_->add_text(text);
    }
    JsonObject object;
    if (const simdjson::error_code error = parser_.parse(text.data(), text.size()).get(object))
      refuse_file("line {} cannot be parsed as JSON ({})", line(), simdjson::error_message(error));
    const bool is_first = std::exchange(is_first_, false);
    if (is_entry(object)) return export_ ? take_exported(object, text) : take_entry(object, text, is_first);
    if (is_first && find_field(object, "dht_export"))
      return void(export_.emplace(sink_.report, needs_checksum_, object, text));
    if (take_last_line(object, is_first)) return;
    if (!is_first || objects_.has_array()) refuse_file("line {} has no key", line());
    has_ended_ = true;
    object["header"]["cluster_id"].error() == simdjson::SUCCESS ? take_etcd(object) : take_pairs(object, text);
  }

  /// Returns false if the object is not the last line of an export or of a listing.
  bool take_last_line(JsonObject object, bool is_first) {
    if (find_field(object, "error") && find_field(object, "message") && object.size() <= 3)
      refuse_file("the node could not finish it ({}). See 'dht status'",
                  simdjson::minify(*find_field(object, "message")));
    std::uint64_t count = 0;
    if (find_field(object, "crc32c") && (export_ || object["count"].get(count) == simdjson::SUCCESS)) {
      if (export_) export_->take_trailer(object);
      if (!export_) sink_.report.format = "an export without its first line";
      if (!export_ && sink_.report.entries < count) sink_.report.is_filtered = true;
      return true;
    }
    const auto next = export_ || object.size() != 1 ? std::nullopt : find_field(object, "next");
    if (!next || (is_first && !next->is_null())) return false;
    sink_.report.format = "a listing of GET /kv";
    if (!next->is_null()) sink_.report.notices.insert("A listing in the file has further pages.");
    return true;
  }

  void take_exported(JsonObject object, std::string_view text) {
    std::optional<JsonLine> entry = to_json_line(object);
    if (!entry || entry->version == 0 || entry->ttl_s.has_value() != entry->end_ms.has_value())
      refuse_file("line {} is damaged", line());
    export_->add_entry(object, text);
    sink_.add(*std::move(entry), line());
  }

  void take_entry(JsonObject object, std::string_view text, bool is_first) {
    if (is_first) {
      is_etcd_ = find_field(object, "mod_revision").has_value();
      is_consul_ = find_field(object, "flags").has_value();
      sink_.report.format = is_etcd_               ? "the entries of etcd"
                            : is_consul_           ? "an export of Consul"
                            : objects_.has_array() ? "a JSON array"
                                                   : "JSON lines";
      if (is_consul_ && (!objects_.has_array() || !find_field(object, "flags")->is_uint64())) {
        refuse_file(
            "line {} has 'flags', so its value may be Consul's base64. Import Consul's own array, or remove "
            "'flags' if the values are plain",
            line());
      }
    }
    const std::vector<std::string_view> literals = literal_values_of(text);
    JsonLine entry;
    std::size_t index = 0;
    for (const auto [name, value] : object)
      take_field(plain_name(name), text_of(value, literals.at(index++)), entry);
    if ((is_consul_ || is_etcd_) && !entry.value) entry.value.emplace();
    if (!entry.value && !find_field(object, "value")) {
      refuse_file(
          "line {} has a field 'key', but no value. A listing needs ?values, and an object with an entry named "
          "'key' must be written as lines {{\"key\":...,\"value\":...}}",
          line());
    }
    if (entry.end_ms && !entry.ttl_s) refuse_file("line {} has end_ms, but no ttl. Keep both, or remove both", line());
    sink_.add(std::move(entry), line());
  }

  void take_field(const std::string& name, std::optional<std::string> text, JsonLine& entry) {
    constexpr std::uint64_t kLeastVersion = std::uint64_t{1} << 56;  // a smaller number is no version of dhtd
    if (!text || (name == "op" && text == "put") || (name == "flags" && text == "0")) return;
    if (name == "op" || name == "if_version" || name == "if_absent")
      refuse_file("line {} is a request, and not an entry. Send such lines to POST /batch", line());
    const bool is_base64 = name.ends_with("64") || is_etcd_ || (is_consul_ && name == "value");
    if (name == "key" || name == "key64") {
      if (!entry.key.empty()) refuse_file("line {} has two keys", line());
      entry.key = is_base64 ? decoded(*text) : *std::move(text);
    } else if (name == "value" || name == "value64") {
      if (entry.value) refuse_file("line {} has two values", line());
      entry.value = is_base64 ? decoded(*text) : *std::move(text);
    } else if (name == "ttl" || name == "end_ms") {
      const auto time = dht::parse_duration(*text, std::chrono::milliseconds(name == "ttl" ? 1000 : 1));
      if (!time) refuse_file("'{}' in line {} is no time such as 60, 1.5 or \"2h\"", name, line());
      (name == "ttl" ? entry.ttl_s : entry.end_ms) = static_cast<double>(time->count()) / (name == "ttl" ? 1e6 : 1e3);
    } else if (name == "version" && dht::parse_count(*text) >= kLeastVersion) {
      entry.version = *dht::parse_count(*text);
    } else {
      sink_.ignore(name);
    }
  }

  void take_pairs(JsonObject object, std::string_view text) {
    sink_.report.format = "a JSON object";
    const std::vector<std::string_view> literals = literal_values_of(text);
    std::size_t index = 0;
    for (const auto [name, value] : object)
      sink_.add({.key = std::string(name), .value = text_of(value, literals.at(index++))}, line());
  }

  void take_etcd(JsonObject answer) {
    sink_.report.format = "the output of etcdctl";
    if (find_field(answer, "more")) sink_.report.notices.insert("etcd has more keys than the file.");
    simdjson::dom::array pairs;
    if (!find_field(answer, "kvs")) return;
    if (answer["kvs"].get(pairs) != simdjson::SUCCESS) refuse_file("'kvs' is no array");
    bool has_values = false;
    for (const simdjson::dom::element pair : pairs)
      has_values |= pair["value"].error() == simdjson::SUCCESS;
    if (!has_values && pairs.size() != 0) refuse_file("it has no values. Run etcdctl without --keys-only");
    for (const simdjson::dom::element pair : pairs) {
      std::string_view key;
      std::string_view value;
      const simdjson::error_code of_value = pair["value"].get(value);  // etcdctl leaves an empty value out
      if (pair["key"].get(key) != simdjson::SUCCESS || of_value == simdjson::INCORRECT_TYPE)
        refuse_file("an item of 'kvs' is damaged");
      if (pair["lease"].error() == simdjson::SUCCESS)
        sink_.report.notices.insert("Leases are not imported, so their entries do not expire.");
      sink_.add({.key = decoded(key), .value = decoded(value)}, line());
    }
  }

  std::string decoded(std::string_view base64) const {
    std::optional<std::string> bytes = dht::decode_base64(base64);
    if (!bytes) refuse_file("line {} has a key or value that should be base64, but is not", line());
    return *std::move(bytes);
  }
  std::uint64_t line() const noexcept { return objects_.line(); }

  EntrySink& sink_;
  const bool needs_checksum_;
  JsonSplitter objects_;
  simdjson::dom::parser parser_;
  std::optional<ExportChecker> export_;
  bool is_first_ = true;
  bool is_consul_ = false;
  bool is_etcd_ = false;
  bool has_ended_ = false;  ///< an object with all entries was read
};

}  // namespace

std::unique_ptr<EntryFormat> make_json_format(EntrySink& sink, bool needs_checksum) {
  return std::make_unique<JsonFormat>(sink, needs_checksum);
}

}  // namespace dht_tool
