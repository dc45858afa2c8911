// Reads JSON objects with any fields, one after the other or in an array, and makes an entry of each. Values are taken
// as they are written, so a number keeps its digits.
#include <algorithm>
#include <utility>
#include <vector>

#include "base/split.h"
#include "import/entry_format.h"
#include "import/json_entries.h"
#include "import/json_splitter.h"
#include "import/key_field.h"
#include "model/collection.h"
#include "output.h"

namespace dht_tool {
namespace {

/// `json` must be valid.
std::string without_json_space(std::string_view json) {
  std::string compact(json.size() + simdjson::SIMDJSON_PADDING, '\0');
  std::size_t size = 0;
  if (simdjson::minify(json.data(), json.size(), compact.data(), size) != simdjson::SUCCESS) return std::string(json);
  compact.resize(size);
  return compact;
}

/// mongoexport writes an id as {"$oid":"65a1"}. Returns the text in such an object, and any other value as it is.
simdjson::dom::element without_mongodb_type(simdjson::dom::element value) {
  JsonObject object;
  if (value.get(object) != simdjson::SUCCESS || object.size() != 1) return value;
  const auto [type, text] = *object.begin();
  const bool is_id = type == "$oid" || type == "$uuid" || type == "$numberInt" || type == "$numberLong";
  return is_id && text.is_string() ? text : value;
}

class JsonRecords final : public EntryFormat {
 public:
  JsonRecords(EntrySink& sink, const RecordOptions& options) : sink_(sink), options_(options) {}

  void feed(std::string_view text) override { objects_.feed(text, std::bind_front(&JsonRecords::take, this)); }
  void finish() override {
    objects_.finish(sink_.report.entries);
    if (sink_.report.entries == 1 && !field_with_records_.empty()) {
      refuse_file(
          "its only object may be one record, or have the records in '{}', which have the field '{}', too. For the "
          "records inside, remove all around their array. For one record, put [ and ] around the object",
          printable(field_with_records_), printable(options_.key_field));
    }
    sink_.report.format = objects_.has_array() ? "a JSON array" : "JSON lines";
  }

 private:
  void take(std::string_view text) {
    names_.clear();
    values_.clear();
    for (const auto [name, value] : parse_object(parser_, text, objects_.line(), JsonNumbers::as_text)) {
      names_.push_back(name);
      values_.push_back(value);
    }
    std::string json = without_json_space(text);
    const std::vector<std::string_view> literals = literal_values_of(json);
    JsonLine entry{.key = options_.key_prefix + key_of_record(literals)};
    if (sink_.report.entries == 0 && !objects_.has_array()) field_with_records_ = find_field_with_records();
    if (options_.form == RecordForm::hash) {
      entry.value = to_hash(literals);
    } else {
      entry.value = std::move(json);
    }
    sink_.add(std::move(entry), objects_.line());
  }

  std::string key_of_record(const std::vector<std::string_view>& literals) const {
    const std::optional<std::size_t> position = find_key_field(names_, options_.key_field);
    if (!position) refuse_record_without_key();
    const std::string_view name = names_[*position];
    if (std::ranges::count(names_, name) > 1) refuse_repeated(name);
    const simdjson::dom::element value = without_mongodb_type(values_[*position]);
    if (value.is_object() || value.is_array() || value.is_bool())
      refuse_file("{} has a key in the field '{}' that is neither text nor a number", place(), printable(name));
    std::string key = text_of(value, literals.at(*position)).value_or("");
    if (dht::base::trim(key).empty())
      refuse_file("{} has {} in the field '{}'", place(), value.is_null() ? "null as its key" : "an empty key",
                  printable(name));
    return key;
  }

  /// Returns an empty text if the present record has no such field.
  std::string find_field_with_records() const {
    const auto has_key = [this](JsonObject inner) {
      return find_key_field(names_in(inner), options_.key_field).has_value();
    };
    for (std::size_t position = 0; position < names_.size(); ++position) {
      if (has_records_inside(values_[position], has_key)) return std::string(names_[position]);
    }
    return {};
  }

  std::optional<std::string> to_hash(const std::vector<std::string_view>& literals) {
    if (const auto repeated = find_repeated_name(names_)) refuse_repeated(*repeated);
    if (std::ranges::count(names_, "") > 1) refuse_repeated("");
    dht::base::CollectionWriter hash(dht::ValueType::hash);
    for (std::size_t position = 0; position < names_.size(); ++position) {
      if (const auto text = text_of(values_[position], literals.at(position))) {
        hash.add(names_[position], *text);
      } else {
        sink_.ignore_null();
      }
    }
    return std::move(hash).finish();
  }

  [[noreturn]] void refuse_record_without_key() const {
    const auto has_records = [](simdjson::dom::element value) {
      return has_records_inside(value, [](JsonObject) { return true; });
    };
    const bool may_wrap_records =
        sink_.report.entries == 0 && !objects_.has_array() && std::ranges::any_of(values_, has_records);
    refuse_file("{} has no field '{}'. Its fields are {}{}", place(), printable(options_.key_field),
                list_field_names(names_),
                may_wrap_records ? ". If the records are in one of them, remove the outer object" : "");
  }

  [[noreturn]] void refuse_repeated(std::string_view name) const {
    refuse_file("{} has two fields '{}'. Remove one of them", place(), printable(name));
  }

  /// A whole array may be one line.
  std::string place() const {
    if (!objects_.has_array()) return fmt::format("line {}", objects_.line());
    return fmt::format("record {} in line {}", sink_.report.entries + 1, objects_.line());
  }

  EntrySink& sink_;
  const RecordOptions& options_;
  JsonSplitter objects_;
  simdjson::dom::parser parser_;
  std::string field_with_records_;  ///< of the first object, which may be the envelope of an API's response
  // These two have the fields of the present record, and refer to `parser_`.
  std::vector<std::string_view> names_;
  std::vector<simdjson::dom::element> values_;
};

}  // namespace

std::unique_ptr<EntryFormat> make_json_records(EntrySink& sink, const RecordOptions& options) {
  return std::make_unique<JsonRecords>(sink, options);
}

}  // namespace dht_tool
