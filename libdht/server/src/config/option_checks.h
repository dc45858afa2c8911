// Checks of ServerOptions, whether they come from flags or from a program.
//
// Thread rule: pure functions. They throw std::invalid_argument with a message that names the flag.
#pragma once

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <dht/server_options.h>

namespace dhtd {

inline constexpr std::chrono::seconds kLongestTimeout = std::chrono::hours(7 * 24);
inline constexpr std::chrono::microseconds kLongestBatchingDelay{1000};
inline constexpr std::size_t kMostConnections = 10'000'000;
inline constexpr std::size_t kMostInFlight = 1'000'000;
inline constexpr std::size_t kLeastRequestMemoryBytes = std::size_t{1} << 20;
/// A lower rate is most likely a number of megabytes without its unit.
inline constexpr std::uint64_t kLeastMoveBytesPerS = std::uint64_t{16} << 10;
inline constexpr std::uint64_t kLeastScrubBytesPerS = std::uint64_t{16} * 1024;
inline constexpr std::chrono::days kLongestScrubInterval{365};

/// For error messages: where an option's value comes from if it is not on the command line. The key is the option's
/// name, the value is the environment variable or the line in the file.
using OptionSources = std::map<std::string, std::string>;

/// Returns the source of `option`, or else its name.
std::string source_of(const std::string& option, const OptionSources& sources);

/// `options.tls`, or its default.
dht::TlsMode tls_mode_of(const dht::ServerOptions& options) noexcept;

/// The warning for an address with "https://" in `subject`. Empty if TLS is required, as the scheme suggests.
std::string warning_for_https(std::string_view subject, dht::TlsMode tls);

/// Throws for options that are out of range, or that exclude or need one another. Returns a warning for each option
/// that has no effect, or probably not the intended one.
std::vector<std::string> check_together(const dht::ServerOptions& options, const OptionSources& sources);

/// Checks all options that dht::Node does not check. In the result `tls`, `threads`, `max_request_memory_bytes` and
/// `log` are set.
dht::ServerOptions completed(dht::ServerOptions options);

/// The ports that a node may have besides --port, with their flags.
inline constexpr std::array kExtraPorts{std::pair(&dht::ServerOptions::redis_port, "--redis-port"),
                                        std::pair(&dht::ServerOptions::redis_cluster_port, "--redis-cluster-port"),
                                        std::pair(&dht::ServerOptions::sentinel_port, "--sentinel-port")};

}  // namespace dhtd
