// Functions that say what a file is, if no reader takes it.
//
// Thread rule: pure functions. Faults are thrown as in EntryFormat.
#pragma once

#include <string_view>

#include "import/file_reading.h"
#include "import/record_options.h"

namespace dht_tool {

/// Throws if the file is compressed, an archive, or a data file of another store.
void refuse_foreign_format(std::string_view beginning);

/// For a file that is neither JSON, nor CSV with the wanted titles.
[[noreturn]] void refuse_unknown_text(std::string_view beginning, FileReading reading, const RecordOptions& options);

}  // namespace dht_tool
