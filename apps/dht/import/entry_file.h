// EntryFile: reads a file of entries that arrives in pieces, and finds out its encoding and format by itself.
// libdht/doc/reference/tool.md describes the formats. All faults are thrown as CommandError.
//
// Thread rule: use an object from one thread at a time.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include <dht/text.h>

#include "import/entry_format.h"

namespace dht_tool {

class EntryFile {
 public:
  /// `name` stands for the file in messages. Without a handler the entries of an export are counted, but not parsed.
  explicit EntryFile(std::string name, EntrySink::Handler handler = {}, bool needs_checksum = true,
                     FileReading reading = FileReading::by_look, RecordOptions records = {})
      : name_(std::move(name)),
        sink_(std::move(handler)),
        needs_checksum_(needs_checksum),
        reading_(reading),
        records_(std::move(records)) {}
  EntryFile(const EntryFile&) = delete;
  EntryFile& operator=(const EntryFile&) = delete;

  /// Without this handler the slices of collections are only checked.
  void set_slice_handler(EntrySink::SliceHandler handler) { sink_.set_slice_handler(std::move(handler)); }
  void feed(std::string_view piece);
  /// Throws unless the file is complete.
  void finish();

  std::uint64_t bytes() const noexcept { return bytes_; }
  const FileReport& report() const noexcept { return sink_.report; }
  /// Such as "3 entries (1.5 KiB)". Names the prefix, if an export has only a part of the keys.
  std::string summary() const;

 private:
  void take_text(std::string_view text, bool is_last);
  std::unique_ptr<EntryFormat> make_format(std::string_view beginning);

  std::string name_;
  EntrySink sink_;
  bool needs_checksum_;
  FileReading reading_;
  RecordOptions records_;
  dht::TextDecoder decoder_;
  std::string beginning_;  ///< the text until the format is known
  std::unique_ptr<EntryFormat> format_;
  std::uint64_t bytes_ = 0;
};

}  // namespace dht_tool
