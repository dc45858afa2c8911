// The two passes of `dht import` and `dht restore` over a file: the first checks all of it, and the second writes its
// entries. Errors are thrown as CommandError.
//
// Thread rule: plain functions.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "entry_importer.h"
#include "file.h"
#include "import/entry_format.h"
#include "interrupt_notice.h"

namespace dht_tool {

/// What the first pass has found.
struct CheckedFile {
  FileReport report;
  std::string summary;
  std::uint64_t selected = 0;
  std::size_t longest_key_bytes = 0;  ///< of the selected entries, as are the next three
  std::size_t largest_value_bytes = 0;
  std::uint64_t newest_version = 0;
  std::uint64_t expiring = 0;
};

/// Reads the whole file, and also writes its bytes to `copy` unless this is null.
CheckedFile check_file(const Invocation& call, File& file, File* copy);
ImportCounts write_entries(const Invocation& call, File& file, const CheckedFile& checked, InterruptNotice& notice);

void print_counts(const ImportCounts& counts, bool is_dry_run, bool only_if_absent, double seconds);
/// Throws unless the table has the file's entries, or the user has chosen which values stay.
void throw_if_incomplete(const Invocation& call, const ImportCounts& counts);

}  // namespace dht_tool
