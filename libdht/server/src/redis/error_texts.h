// Converts errors of libdht into Redis' error replies. The first word tells a client library what to do. TRYAGAIN: the
// command may be sent again. OUTCOMEUNKNOWN: no library knows this word, so no library repeats the write.
//
// Thread rule: may be called from any thread.
#pragma once

#include <string>
#include <system_error>

#include "admin/cluster_admin.h"

namespace dhtd::redis {

std::string error_text(std::error_code error);
/// Like `error_text`, for an error of the table. If this node is not ready and knows the cause, the text names it.
std::string error_text(std::error_code error, const ClusterAdmin& admin);
/// Like `error_text`, for a command that may have changed some hash slots before the error.
std::string error_text_after_changes(std::error_code error);

}  // namespace dhtd::redis
