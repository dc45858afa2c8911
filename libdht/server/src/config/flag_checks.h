// The checks of single values on the command line. Each returns the error, or an empty text.
//
// Thread rule: pure functions.
#pragma once

#include <chrono>
#include <optional>
#include <string>

namespace dhtd {

std::string check_name(const std::string& name);
std::string check_advertised(const std::string& text);
std::string check_peers(const std::string& text);
std::string check_hosts(const std::string& text);
std::string check_partitions(const std::string& text);
std::string check_replicas(const std::string& text);
std::string check_lease(const std::string& text);
std::string check_move_rate(const std::string& text);
std::string check_scrub_interval(const std::string& text);
std::string check_scrub_rate(const std::string& text);
std::string check_seconds(const std::string& text);
std::string check_time(const std::string& text);
std::string check_file_name(const std::string& text);
std::string check_audit_prefix(const std::string& text);

/// Parses a time with its unit, such as "100ms".
std::optional<std::chrono::microseconds> parse_time(const std::string& text);

}  // namespace dhtd
