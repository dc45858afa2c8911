// ExportChecker: checks the header, the count and the checksum of an export, object by object.
// libdht/doc/reference/tool.md describes the format.
//
// Tools such as jq write the same objects with other blanks, escapes or digits. So the checksum may also be that of the
// objects as a node would write them.
//
// Thread rule: use an object from one thread at a time. Faults are thrown as in EntryFormat.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include <simdjson.h>

#include "import/entry_format.h"

namespace dht_tool {

inline constexpr std::string_view kExportBegin = R"({"dht_export":)";

class ExportChecker {
 public:
  /// `report` must outlive this object. `text` is that of `header`.
  ExportChecker(FileReport& report, bool needs_checksum, simdjson::dom::object header, std::string_view text);

  /// For the header, and for the line with which a streamed export changes to format 2.
  void take_format_line(simdjson::dom::object line, std::string_view text);
  bool may_have_slices() const noexcept { return format_ > 1; }
  /// For an export that is known to be unchanged.
  void add_text(std::string_view text);
  void add_entry(simdjson::dom::object entry, std::string_view text);
  void take_trailer(simdjson::dom::object trailer);
  /// `is_cut` is true if the text ends within an object.
  void finish(bool is_cut);
  bool has_ended() const noexcept { return has_ended_; }

 private:
  FileReport& report_;
  bool needs_checksum_;
  std::int64_t format_ = 0;
  bool has_ended_ = false;
  std::uint32_t checksum_ = 0;
  std::uint32_t rewritten_checksum_ = 0;
  std::string rewritten_;  ///< keeps its memory from entry to entry
};

}  // namespace dht_tool
