// ExportReader: checks the header, the count and the checksum of an export that arrives in pieces. libdht/doc/tool.md
// describes the format. All faults are thrown as CommandError.
//
// Thread rule: use an object from one thread at a time.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <utility>

#include "json_line.h"
#include "line_splitter.h"

namespace dht_tool {

inline constexpr std::string_view kExportBegin = R"({"dht_export":)";

class ExportReader {
 public:
  using EntryHandler = std::function<void(JsonLine)>;

  /// `name` stands for the export in messages. Without a handler the entries are counted, but not parsed.
  explicit ExportReader(std::string name, EntryHandler handler = {})
      : name_(std::move(name)), handler_(std::move(handler)) {}

  void feed(std::string_view piece);
  /// Throws unless the export is complete.
  void finish() const;

  std::uint64_t entries() const noexcept { return entries_; }
  std::uint64_t bytes() const noexcept { return bytes_; }
  /// Such as "3 entries (1.5 KiB)". Names the prefix, if the export has only a part of the keys.
  std::string summary() const;

 private:
  enum class Part : std::uint8_t { header, entries, end };

  void take_line(std::string_view line);
  void take_header(std::string_view line);
  void take_entry(std::string_view line);
  void take_trailer(std::string_view line);
  [[noreturn]] void refuse(std::string_view reason) const;

  std::string name_;
  EntryHandler handler_;
  LineSplitter lines_;
  JsonLineParser parser_;
  Part expected_ = Part::header;
  std::string prefix_;
  std::uint64_t entries_ = 0;
  std::uint64_t bytes_ = 0;
  std::uint32_t checksum_ = 0;
};

}  // namespace dht_tool
