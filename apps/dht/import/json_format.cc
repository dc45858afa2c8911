// Reads the formats that are JSON. The first object decides which one a file has.
#include <algorithm>
#include <optional>

#include "import/entry_format.h"
#include "import/export_checker.h"
#include "import/foreign_fields.h"
#include "import/json_entries.h"
#include "import/json_fault.h"
#include "import/json_splitter.h"
#include "import/key_field.h"
#include "import/record_advice.h"
#include "import/slice_reader.h"
#include "output.h"

namespace dht_tool {
namespace {

using Place = JsonEntries::Place;

/// The codes of a node's errors have only small letters and underscores.
bool is_error_of_node(JsonObject object) {
  std::string_view code;
  const bool has_code = object["error"].get(code) == simdjson::SUCCESS && !code.empty() &&
                        code.find_first_not_of("abcdefghijklmnopqrstuvwxyz_") == std::string_view::npos;
  const bool has_third_field = find_field(object, "next") || find_field(object, "status");
  return has_code && object["message"].is_string() && object.size() == (has_third_field ? 3 : 2);
}

std::optional<JsonObject> first_entry_in(simdjson::dom::element array) {
  JsonObject first;
  if (array.at(0).get(first) != simdjson::SUCCESS || !is_entry(first)) return std::nullopt;
  return first;
}

/// Refuses an object of another store's tool, whose names or values are not the keys and values of that store.
void refuse_foreign_object(JsonObject object) {
  constexpr std::string_view kAsItIs = "To store each value of the object as JSON text, add --format object";
  if (object["action"].is_string() &&
      (object["node"]["nodes"].is_array() || object["node"]["modifiedIndex"].is_number())) {
    refuse_file(
        "it is a response of etcd's API v2. Take the entries out of it: jq '.. | objects | select(.value)' FILE | dht "
        "import -. {}",
        kAsItIs);
  }
  std::size_t dumped_keys = 0;
  for (const auto [name, value] : object) {
    if (JsonObject inner; value.get(inner) == simdjson::SUCCESS && is_dumped_key(inner)) ++dumped_keys;
    if (const auto first = first_entry_in(value); first && is_dumped_key(*first))
      refuse_file("'{}' has the keys of a dump of Redis. {}. {}", printable(name.substr(0, 100)), kRedisDumpCure,
                  kAsItIs);
  }
  if (dumped_keys > 0 && dumped_keys == object.size())
    refuse_file("it looks like a dump of Redis, with a type for each key. {}. {}", kRedisDumpCure, kAsItIs);
}

bool is_output_of_etcdctl(JsonObject object) { return object["header"]["cluster_id"].error() == simdjson::SUCCESS; }

std::uint64_t line_ends_in(std::string_view text) { return static_cast<std::uint64_t>(std::ranges::count(text, '\n')); }

class JsonFormat final : public EntryFormat {
 public:
  JsonFormat(EntrySink& sink, std::string_view beginning, bool needs_checksum, FileReading reading,
             const RecordOptions& options)
      : sink_(sink),
        beginning_(beginning),
        needs_checksum_(needs_checksum),
        chosen_(reading),
        options_(options),
        entries_(sink, reading),
        slices_(sink) {
    sink.report.format = "a JSON array";
  }

  void feed(std::string_view text) override { objects_.feed(text, std::bind_front(&JsonFormat::take, this)); }
  void finish() override {
    if (export_) {
      export_->finish(!objects_.is_complete());
      return slices_.require_last_slice();
    }
    objects_.finish(sink_.report.entries);
    if (!unkeyed_object_.empty()) take_only_object(parse(unkeyed_object_), unkeyed_object_);
    entries_.finish();
  }

 private:
  void take(std::string_view text) {
    if (export_ && export_->has_ended()) refuse_file("more bytes follow the checksum. Import one export at a time");
    if (!unkeyed_object_.empty()) {
      refuse_records(parse(unkeyed_object_),
                     ". If the names in these objects are the keys, merge the objects instead: jq -s add FILE");
    }
    // A merge with jq is no cure, because it keeps only the last of several arrays with one name.
    if (has_ended_)
      refuse_file("line {} follows an object with many entries. Import one such object at a time", line());
    if (export_ && !sink_.wants_entries() && text.starts_with(R"({"key)")) {
      ++sink_.report.entries;
      return export_->add_text(text);
    }
    const JsonObject object = parse(text);
    const bool is_first = std::exchange(is_first_, false);
    const bool is_guessed = chosen_ == FileReading::by_look;
    if (is_first && find_field(object, "dht_export") && chosen_ != FileReading::object) {
      if (!is_guessed) refuse_file("it is an export. Leave --format out");
      return void(export_.emplace(sink_.report, needs_checksum_, object, text));
    }
    if (export_ && object.size() == 1 && find_field(object, "dht_export"))
      return export_->take_format_line(object, text);
    if (is_first && is_guessed && is_record_with_key(object)) {
      refuse_records(object,
                     objects_.has_array() ? "" : ". If each name of one object is a key, add --format object instead");
    }
    if (chosen_ != FileReading::object) {
      if (is_entry(object) && export_) return take_exported(object, text);
      if (is_entry(object))
        return entries_.take(object, text, objects_.has_array() ? Place::array : Place::line, line());
      if (take_last_line(object, is_first)) return;
    }
    if (is_first && objects_.has_array() && is_guessed) refuse_array_of_records(object);
    if (!is_first || objects_.has_array())
      refuse_file("line {} {}", line(),
                  chosen_ == FileReading::object ? "is in an array, and no single object" : "has no key");
    has_ended_ = true;
    if (is_guessed && !is_output_of_etcdctl(object)) {
      unkeyed_object_ = text;
    } else {
      take_only_object(object, text);
    }
  }

  void take_only_object(JsonObject object, std::string_view text) {
    const bool is_guessed = chosen_ == FileReading::by_look;
    if (is_guessed) refuse_foreign_object(object);
    const bool is_of_etcdctl = is_output_of_etcdctl(object);
    if (chosen_ == FileReading::object || (is_guessed && !is_of_etcdctl)) return take_pairs(object, text);
    take_wrapped(object, text, is_of_etcdctl);
  }

  /// Outside of an export, numbers are read from their text.
  JsonObject parse(std::string_view text) {
    return parse_object(parser_, text, line(), export_ ? JsonNumbers::parsed : JsonNumbers::as_text);
  }

  [[noreturn]] void refuse_records(JsonObject first, std::string_view other_reading) const {
    const std::vector<std::string_view> names = names_in(first);
    refuse_file("it has JSON records with the fields {}. {}{}", list_field_names(names),
                advise_key_field(names, beginning_, chosen_, options_), other_reading);
  }

  /// redis-rdb-tools writes such an array, too. Its names are keys of Redis, which often have a colon.
  [[noreturn]] void refuse_array_of_records(JsonObject first) const {
    const auto has_colon = [](std::string_view name) { return name.contains(':'); };
    if (std::ranges::none_of(names_in(first), has_colon)) refuse_records(first, "");
    refuse_records(first, fmt::format(". Is it a dump of Redis, with an object for each database? {}", kRedisDumpCure));
  }

  /// Returns false if the object is not the last line of an export or of a listing.
  bool take_last_line(JsonObject object, bool is_first) {
    if (is_error_of_node(object)) {
      refuse_file("the node could not finish it ({}). See 'dht status'{}", simdjson::minify(object["message"]),
                  is_first ? ". If 'error' and 'message' are keys, add --format object" : "");
    }
    std::uint64_t count = 0;
    if (find_field(object, "crc32c") && (export_ || object["count"].get(count) == simdjson::SUCCESS)) {
      slices_.require_last_slice();
      if (export_) export_->take_trailer(object);
      if (!export_) sink_.report.format = "an export without its first line";
      if (!export_ && sink_.report.entries < count)
        sink_.report.gap = fmt::format("it has fewer entries than the {} that its last line counts", count);
      return true;
    }
    const auto next = export_ || object.size() != 1 ? std::nullopt : find_field(object, "next");
    if (!next || (is_first && !next->is_null())) return false;
    sink_.report.format = "a listing of GET /kv";
    sink_.report.gap = next->is_null() ? "" : "it is a listing that has further pages";
    return true;
  }

  void take_exported(JsonObject object, std::string_view text) {
    std::optional<JsonLine> entry = to_json_line(object);
    if (!entry || entry->version == 0 || entry->ttl_s.has_value() != entry->end_ms.has_value())
      refuse_file("line {} is damaged", line());
    export_->add_entry(object, text);
    if (export_->may_have_slices() && find_field(object, "slice"))
      return slices_.take(object, *std::move(entry), line());
    slices_.require_last_slice();
    sink_.add(*std::move(entry), line());
  }

  void take_pairs(JsonObject object, std::string_view text) {
    sink_.report.format = "a JSON object";
    const std::vector<std::string_view> literals = literal_values_of(text);
    std::size_t index = 0;
    std::uint64_t value_line = line();
    const char* counted_to = text.data();
    for (const auto [name, value] : object) {
      const std::string_view literal = literals.at(index++);
      value_line += line_ends_in({std::exchange(counted_to, literal.data()), literal.data()});
      if (chosen_ == FileReading::by_look) refuse_wrapper(name, value, object.size() == 1);
      sink_.add({.key = std::string(name), .value = text_of(value, literal)}, value_line);
    }
  }

  static void refuse_wrapper(std::string_view name, simdjson::dom::element value, bool is_alone) {
    const std::optional<JsonObject> first = first_entry_in(value);
    const auto has_id = [](JsonObject object) { return find_usual_key_field(names_in(object)).has_value(); };
    if (!first && !(is_alone && (value.is_array() || value.is_object())) && !has_records_inside(value, has_id)) return;
    refuse_file(
        "'{}' may be the key of one entry, or have the entries inside. For one entry, add --format object. For the "
        "entries inside, {}",
        printable(name.substr(0, 100)),
        first ? fmt::format("use --format {}", name_of(reading_by_look(*first))) : "remove the outer object");
  }

  /// Takes the arrays of entries in an object.
  void take_wrapped(JsonObject object, std::string_view text, bool is_of_etcdctl) {
    if (is_of_etcdctl && find_field(object, "more")) sink_.report.gap = "etcd has more keys than the file";
    const std::vector<std::string_view> literals = literal_values_of(text);
    std::vector<std::string_view> arrays;
    std::size_t index = 0;
    for (const auto [name, value] : object) {
      const std::string_view literal = literals.at(index++);
      if (is_of_etcdctl ? name == "kvs" : first_entry_in(value).has_value()) {
        arrays.push_back(literal);
      } else if (!is_of_etcdctl) {
        sink_.ignore(name);
      }
    }
    if (arrays.empty() && !is_of_etcdctl)
      refuse_file("it has no array of objects with a key. If its names are the keys, use --format object");
    std::uint64_t array_line = line();
    const char* counted_to = text.data();
    for (const std::string_view array : arrays) {
      if (!array.starts_with('[')) refuse_file("'kvs' is no array");
      array_line += line_ends_in({std::exchange(counted_to, array.data()), array.data()});
      JsonSplitter items;
      items.feed(array, [&](std::string_view item) {
        entries_.take(parse(item), item, is_of_etcdctl ? Place::output_of_etcdctl : Place::array,
                      array_line + items.line() - 1);
      });
    }
    if (is_of_etcdctl) sink_.report.format = "the output of etcdctl";
  }

  std::uint64_t line() const noexcept { return objects_.line(); }

  EntrySink& sink_;
  const std::string beginning_;  ///< to try an advice
  const bool needs_checksum_;
  const FileReading chosen_;
  const RecordOptions& options_;
  JsonEntries entries_;
  SliceReader slices_;
  JsonSplitter objects_;
  simdjson::dom::parser parser_;
  std::optional<ExportChecker> export_;
  bool is_first_ = true;
  bool has_ended_ = false;  ///< an object with all entries was read
  /// The first object, if it has no key. Its names are the keys if it stays alone, and otherwise it is a record.
  std::string unkeyed_object_;
};

}  // namespace

std::unique_ptr<EntryFormat> make_json_format(EntrySink& sink, std::string_view beginning, bool needs_checksum,
                                              FileReading reading, const RecordOptions& options) {
  return std::make_unique<JsonFormat>(sink, beginning, needs_checksum, reading, options);
}

}  // namespace dht_tool
