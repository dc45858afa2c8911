// Fetches an export from a node, checks it on the way, and writes it into a file. Errors are thrown as CommandError.
//
// Thread rule: a plain function.
#pragma once

#include "cluster_status.h"
#include "file.h"
#include "import/entry_file.h"

namespace dht_tool {

/// Follows `prefix`, `is_plain`, `is_salvage` and `quiet` of `call`. Does not commit the file. A
/// snapshot passes through a temporary file in `spool_directory`.
void download_export(HttpClient& client, const Invocation& call, const ClusterStatus& status, EntryFile& reader,
                     ReplacingFile& file, const std::string& spool_directory = {});

/// Names the collections of which a downloaded file lacks elements, and then throws. `what_is_kept` is a sentence.
void throw_if_damaged(const FileReport& report, std::string_view what_is_kept);

}  // namespace dht_tool
