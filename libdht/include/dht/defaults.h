// Default values that several structs of options share. Each value stands only here.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>

namespace dht {

inline constexpr std::uint16_t kDefaultPort = 9876;
inline constexpr std::size_t kDefaultRequestMemoryBytes = std::size_t{256} << 20;
inline constexpr std::uint64_t kDefaultCacheBytes = std::uint64_t{256} << 20;
inline constexpr std::uint64_t kLeastMaxDiskBytes = std::uint64_t{64} << 20U;
inline constexpr unsigned kDefaultReadThreads = 8;
/// The highest value of `RocksdbOptions::max_open_files` that follows from `ulimit -n`: enough for 4 TiB.
inline constexpr int kMostOpenTableFiles = 65'536;
inline constexpr std::uint64_t kDefaultWatchHistoryBytes = std::uint64_t{64} << 20;
inline constexpr std::uint64_t kDefaultWriteRecordBytes = std::uint64_t{16} << 20;
inline constexpr std::chrono::seconds kDefaultReturnPatience{20};
inline constexpr std::chrono::seconds kDefaultReadyTimeout{30};
inline constexpr std::chrono::milliseconds kDefaultGreetingWait{250};
inline constexpr std::chrono::seconds kDefaultScrubInterval = std::chrono::weeks(1);
inline constexpr std::uint64_t kDefaultScrubBytesPerS = std::uint64_t{8} << 20;

// Limits for the clients of a server.
inline constexpr std::size_t kDefaultMaxBatchBytes = std::size_t{128} << 20;
inline constexpr std::size_t kDefaultMaxConnections = 10'000;
inline constexpr std::size_t kDefaultMaxInFlight = 128;
inline constexpr std::chrono::seconds kDefaultIdleTimeout{60};
inline constexpr std::chrono::seconds kDefaultHeaderTimeout{10};
/// The default of `NodeOptions::weight`. It is not 1, so that a single smaller node can have less.
inline constexpr std::uint32_t kDefaultWeight = 100;
inline constexpr std::uint32_t kMostWeight = 10'000;

}  // namespace dht
