// SliceWriter: writes the lines of a collection that an export has in slices. Nodes and `dht` both write them.
// libdht/doc/reference/tool.md describes the format.
//
// Thread rule: use an object from one thread at a time.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include <dht/collections.h>
#include <dht/export_format.h>

namespace dht::base {

/// A slice ends with the element that reaches this size.
inline constexpr std::size_t kExportSliceBytes = std::size_t{1} << 20U;
/// Each member of a sorted set may change a page of its own, and a transaction changes at most 32 MiB of pages.
inline constexpr std::size_t kMostSliceMembers = 4096;

/// A larger tree is written in slices. In one line it would be imported as one value, or refused.
constexpr std::size_t most_unsliced_bytes(std::size_t max_value_bytes) noexcept {
  return std::min(max_value_bytes, kMaxCollectionLoadBytes);
}

/// Must stand before the first slice if the header has format 1. A reader of format 1 refuses this line.
inline constexpr std::string_view kSecondFormatLine = "{\"dht_export\":2}\n";

class SliceWriter {
 public:
  /// `fields` are the key, the version and the expiry, as JSON without braces. Each line repeats them.
  explicit SliceWriter(std::string fields) noexcept : fields_(std::move(fields)) {}

  /// `elements` is a flat form. Its line is appended by the next call, which knows whether it is the last one.
  void add(std::string& out, std::string elements) {
    if (!held_.empty()) append_line(out, "");
    held_ = std::move(elements);
  }
  /// `damage` is a word that tells why elements are missing, or empty.
  void finish(std::string& out, std::string_view damage) {
    std::string ending = R"("last":true,)";
    if (!damage.empty()) ending.append(R"("damage":")").append(damage).append("\",");
    append_line(out, ending);
  }

 private:
  void append_line(std::string& out, std::string_view ending) {
    out.append(R"({"slice":)").append(std::to_string(++lines_)).append(",").append(ending).append(fields_);
    // The field is not named "value", so that no reader takes a slice for the whole collection.
    if (!held_.empty()) append_bytes_field(out.append(","), "elements", held_);
    out.append("}\n");
  }

  std::string fields_;
  std::string held_;
  std::uint64_t lines_ = 0;
};

}  // namespace dht::base
