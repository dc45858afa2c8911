// Reads certificates: until when the trusted authorities vouch for one, and for which hosts it is.
//
// Thread rule: pure functions.
#pragma once

#include <chrono>
#include <optional>
#include <set>
#include <string>

namespace dhtd::access {

/// Both texts are PEM. Only authorities that have signed the chain count, because the file may also have retired or
/// future ones. Of several that have signed the same certificate, the one that expires last counts. Returns nullopt if
/// none has signed the chain.
std::optional<std::chrono::sys_seconds> find_authority_expiry(const std::string& chain, const std::string& authorities);

/// The names and IP addresses of the first certificate. Empty if the text is malformed.
std::set<std::string> certified_hosts(const std::string& chain);

}  // namespace dhtd::access
