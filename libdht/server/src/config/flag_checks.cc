#include "config/flag_checks.h"

#include <algorithm>
#include <cstdint>
#include <sstream>

#include <CLI/CLI.hpp>
#include <fmt/format.h>

#include <dht/cluster_map.h>
#include <dht/types.h>
#include <dht/units.h>

#include "config/option_checks.h"
#include "http/allowed_hosts.h"

namespace dhtd {
namespace {

constexpr double kLongestSeconds = std::chrono::duration<double>(kLongestTimeout).count();

/// Converts `text` exactly as CLI11 will convert the flag's value. Returns false if it is no number of this type.
bool read_as_flag(const std::string& text, auto& number) {
  try {
    CLI::App().add_option("number")->add_result(text)->results(number);
    return !text.empty();
  } catch (const CLI::ConversionError&) {
    return false;
  }
}

}  // namespace

std::string check_name(const std::string& name) {
  if (name.empty() || name.size() > 255) return "a name must have 1 to 255 bytes";
  const bool printable = std::none_of(
      name.begin(), name.end(), [](char c) { return static_cast<unsigned char>(c) < 0x20 || c == 0x7f || c == ','; });
  if (!printable) return "a name must not have control characters or commas";
  return dht::is_valid_name(name) ? "" : "a name must not begin or end with a blank or a colon";
}

std::string check_advertised(const std::string& text) {
  const auto address = dht::parse_address(text);
  if (address && (address->host == "0.0.0.0" || address->host == "::")) {
    return fmt::format("'{}' is no address that other nodes or clients can connect to", text);
  }
  return address ? "" : fmt::format("'{}' is not of the form HOST:PORT", text);
}

std::string check_peers(const std::string& text) {
  std::string bad;
  const auto peers = dht::parse_peer_list(text, &bad);
  if (!peers) return fmt::format("'{}' is not of the form HOST:PORT or NAME:HOST:PORT", bad);
  return peers->empty() ? "the list of peers is empty" : "";
}

std::string check_hosts(const std::string& text) {
  const std::string_view bad = http::find_bad_host(text);
  return bad.empty() ? "" : fmt::format("'{}' is not a host name such as dht.example.com or *.example.com", bad);
}

std::string check_partitions(const std::string& text) {
  std::uint32_t count = 0;
  if (read_as_flag(text, count) && dht::is_valid_partition_count(count)) return "";
  return "the number of partitions must be a power of two from 1 to 16384";
}

std::string check_replicas(const std::string& text) {
  std::uint32_t copies = 0;
  if (read_as_flag(text, copies) && copies >= 1 && copies <= dht::kMostReplicas) return "";
  return fmt::format("the number of copies must be from 1 to {}, not '{}'", dht::kMostReplicas, text);
}

std::string check_lease(const std::string& text) {
  std::uint32_t milliseconds = 0;
  if (read_as_flag(text, milliseconds) && milliseconds >= dht::kShortestLeaseMs &&
      milliseconds <= dht::kLongestLeaseMs) {
    return "";
  }
  return fmt::format("'{}' is not a number of milliseconds from {} to {}", text, dht::kShortestLeaseMs,
                     dht::kLongestLeaseMs);
}

std::string check_move_rate(const std::string& text) {
  const std::uint64_t bytes_per_s = dht::parse_count(text).value_or(0);
  if (bytes_per_s == 0 || bytes_per_s >= kLeastMoveBytesPerS) return "";
  return fmt::format("{} bytes a second is too slow to move data; give at least 16K, such as 50M", bytes_per_s);
}

std::string check_scrub_interval(const std::string& text) {
  const double longest = std::chrono::duration<double>(kLongestScrubInterval).count();
  double seconds = 0;
  if (read_as_flag(text, seconds) && (seconds == 0 || (seconds >= 0.001 && seconds <= longest))) return "";
  return fmt::format("'{}' is neither 0 nor a time from 1ms to {}d, such as 12h or 30d", text,
                     kLongestScrubInterval.count());
}

std::string check_scrub_rate(const std::string& text) {
  if (dht::parse_count(text) >= kLeastScrubBytesPerS) return "";
  return "it must be at least 16K, such as 8M. To switch the scrub off, use --scrub-interval 0";
}

/// Also refuses "nan", because nan >= 0.001 is false.
std::string check_seconds(const std::string& text) {
  double seconds = 0;
  if (read_as_flag(text, seconds) && seconds >= 0.001 && seconds <= kLongestSeconds) return "";
  return fmt::format("'{}' is not a number of seconds from 0.001 to {}", text, kLongestSeconds);
}

std::optional<std::chrono::microseconds> parse_time(const std::string& text) {
  const auto time = dht::parse_duration(text, {});
  return time && *time <= kLongestTimeout ? time : std::nullopt;
}

std::string check_time(const std::string& text) {
  return parse_time(text) ? "" : fmt::format("'{}' is not a time such as 500us, 100ms or 2s", text);
}

std::string check_audit_prefix(const std::string& text) {
  if (text.ends_with('*')) return fmt::format("'{}' is a pattern. Give the prefix without the *", text);
  for (const std::string_view pasted : {" ", "\u00a0", "\u202f", "\"", "'", "\u201c", "\u201d", "\u2018", "\u2019"}) {
    if (text.starts_with(pasted) || text.ends_with(pasted))
      return fmt::format("'{}' would match only keys with this blank or quote. Leave it out", text);
  }
  return "";
}

std::string check_file_name(const std::string& text) { return text.empty() ? "the name of the file is empty" : ""; }

}  // namespace dhtd
