// advise_key_field: tells the user how to import a file of records. It shows only a command that it has tried on the
// beginning of the file.
//
// Thread rule: a pure function.
#pragma once

#include <string>
#include <string_view>

#include "import/file_reading.h"
#include "import/key_field.h"
#include "import/record_options.h"

namespace dht_tool {

/// `names` are the fields of the first record. As in all faults of a file, the last point of the text is missing.
std::string advise_key_field(FieldNames names, std::string_view beginning, FileReading reading,
                             const RecordOptions& options);

}  // namespace dht_tool
