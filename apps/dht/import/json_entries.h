// JsonEntries: reads objects with a key and a value that are not from an export. Unless the user has chosen a reading,
// the first object decides whether they are in base64.
//
// Thread rule: use an object from one thread at a time. Faults are thrown as in EntryFormat.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "import/entry_format.h"

namespace dht_tool {

using JsonObject = simdjson::dom::object;

enum class JsonNumbers : std::uint8_t {
  parsed,
  as_text,  ///< a number may have any size, and only its literal text is right
};

/// The result is valid until `parser` parses again. `line` is that of the object's beginning, for messages.
JsonObject parse_object(simdjson::dom::parser& parser, std::string_view text, std::uint64_t line, JsonNumbers numbers);
/// Returns the field with this name in any letter case.
std::optional<simdjson::dom::element> find_field(JsonObject object, std::string_view name);
std::vector<std::string_view> names_in(JsonObject object);
/// True if `value` is an array that begins with a record, or an object that has such an array at any depth.
bool has_records_inside(simdjson::dom::element value, const std::function<bool(JsonObject)>& is_record);
bool is_entry(JsonObject object);
/// True for an object that has a key, no value, and fields that neither a listing nor another store writes.
bool is_record_with_key(JsonObject object);
/// A value that is no string is stored as it is written.
std::optional<std::string> text_of(simdjson::dom::element value, std::string_view literal);
/// True for an object with the type and the value of a key of Redis, and either a TTL or nothing else.
bool is_dumped_key(JsonObject object);
FileReading reading_by_look(JsonObject entry);

class JsonEntries {
 public:
  enum class Place : std::uint8_t { line, array, output_of_etcdctl };

  JsonEntries(EntrySink& sink, FileReading chosen) noexcept
      : sink_(sink), is_guessed_(chosen == FileReading::by_look), reading_(chosen) {}

  /// `text` is the object as it is written, and `line` is for messages.
  void take(JsonObject object, std::string_view text, Place place, std::uint64_t line);
  void finish();

 private:
  void begin(JsonObject first, Place place);
  void take_field(const std::string& name, std::optional<std::string> text, JsonLine& entry);
  std::string bytes_of(std::string_view name, std::string text);

  EntrySink& sink_;
  const bool is_guessed_;
  FileReading reading_;
  std::optional<Place> place_;
  std::uint64_t line_ = 0;
  bool has_values_ = false;
  bool are_keys_base64_ = true;
  bool is_of_etcd_ = false;
};

}  // namespace dht_tool
