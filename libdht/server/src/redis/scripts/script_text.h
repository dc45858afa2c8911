// The digests by which Lua scripts are recognized.
//
// Thread rule: pure functions.
#pragma once

#include <string>
#include <string_view>

namespace dhtd::redis {

/// Returns 40 hexadecimal digits in lower case.
std::string sha1_of(std::string_view text);

/// Returns a script's *normal form*. Two scripts have the same normal form if they differ only in comments, blanks,
/// semicolons, the kind of quotes, the letter case of quoted text and the names of local variables.
std::string normal_form_of(std::string_view script);

/// False if each call that could be a PUBLISH is a statement, so that the script ignores the number of receivers.
bool may_use_publish_result(std::string_view script);

}  // namespace dhtd::redis
