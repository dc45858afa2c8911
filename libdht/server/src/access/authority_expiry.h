// find_authority_expiry: tells until when the trusted authorities vouch for a certificate.
//
// Thread rule: a pure function.
#pragma once

#include <chrono>
#include <optional>
#include <string>

namespace dhtd::access {

/// Both texts are PEM. Only authorities that have signed the chain count, because the file may also have retired or
/// future ones. Of several that have signed the same certificate, the one that expires last counts. Returns nullopt if
/// none has signed the chain.
std::optional<std::chrono::sys_seconds> find_authority_expiry(const std::string& chain, const std::string& authorities);

}  // namespace dhtd::access
