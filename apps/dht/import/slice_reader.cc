#include "import/slice_reader.h"

#include <utility>

#include <dht/export_format.h>

#include "model/collection.h"
#include "output.h"

namespace dht_tool {
namespace {

[[noreturn]] void refuse_lacking_slice(std::string_view key, std::uint64_t number) {
  refuse_file(
      "slice {} of the collection '{}' is missing, or out of order. To import the other entries, remove all lines of "
      "this key, and add --no-checksum",
      number, printable(key.substr(0, 100)));
}

}  // namespace

void SliceReader::take(simdjson::dom::object object, JsonLine entry, std::uint64_t line) {
  Slice slice{.entry = std::move(entry)};
  if (bool is_last = false; object["last"].get(is_last) == simdjson::SUCCESS) slice.is_last = is_last;
  std::string_view damage;
  const bool has_damage = slice.is_last && object["damage"].get(damage) == simdjson::SUCCESS;
  std::string_view text;
  const bool has_elements = object["elements64"].get(text) == simdjson::SUCCESS;
  slice.entry.value = dht::decode_base64(has_elements ? text : "").value_or("");
  const std::optional<dht::base::Collection> elements = dht::base::Collection::in(*slice.entry.value);
  if (object["slice"].get(slice.number) != simdjson::SUCCESS || slice.entry.key.empty() ||
      (!elements && (has_elements || !has_damage || slice.number != 1)))
    refuse_file("line {} is damaged", line);
  const dht::ValueType type = elements ? elements->type() : dht::ValueType::string;

  if (!open_) open_ = {slice.entry.key, slice.entry.version, type, 0};
  const bool is_of_open = open_->key == slice.entry.key && open_->version == slice.entry.version && open_->type == type;
  if (!is_of_open || slice.number != open_->slices + 1) refuse_lacking_slice(open_->key, open_->slices + 1);
  open_->slices = slice.number;
  if (has_damage) note_damage(slice.entry.key, damage);
  if (slice.is_last) {
    open_.reset();
    ++sink_.report.entries;
  }
  if (elements) sink_.add_slice(std::move(slice));
}

void SliceReader::require_last_slice() const {
  if (open_) refuse_lacking_slice(open_->key, open_->slices + 1);
}

void SliceReader::note_damage(const std::string& key, std::string_view damage) {
  FileReport& report = sink_.report;
  report.damaged.push_back(fmt::format("'{}' ({})", printable(key.substr(0, 100)), printable(damage.substr(0, 20))));
  report.gap = fmt::format("it lacks elements of {}, such as {}",
                           counted(report.damaged.size(), "collection", "collections"), report.damaged.front());
}

}  // namespace dht_tool
