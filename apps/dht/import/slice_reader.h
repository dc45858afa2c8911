// SliceReader: reads the lines of export format 2 that have a part of a collection, and checks that each collection
// has all its slices, in order and with no other entry between them.
//
// Thread rule: use an object from one thread at a time. Faults are thrown as in EntryFormat.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include <simdjson.h>

#include <dht/collections.h>

#include "import/entry_format.h"

namespace dht_tool {

class SliceReader {
 public:
  /// `sink` must outlive this object.
  explicit SliceReader(EntrySink& sink) noexcept : sink_(sink) {}

  /// `entry` has the fields that a slice shares with an entry. `line` is for messages.
  void take(simdjson::dom::object object, JsonLine entry, std::uint64_t line);
  /// Call this for anything but a slice, and at the end of the file.
  void require_last_slice() const;

 private:
  /// A collection whose last slice has not come yet.
  struct Open {
    std::string key;
    std::uint64_t version;
    dht::ValueType type;
    std::uint64_t slices;
  };

  void note_damage(const std::string& key, std::string_view damage);

  EntrySink& sink_;
  std::optional<Open> open_;
};

}  // namespace dht_tool
