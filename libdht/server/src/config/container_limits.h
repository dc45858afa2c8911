// ContainerLimits: what the control groups of this process allow it, as Docker, Kubernetes and systemd set them.
//
// Thread rule: plain values and functions.
#pragma once

#include <cstdint>
#include <filesystem>
#include <limits>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <dht/server_options.h>

namespace dhtd {

struct ContainerLimits {
  std::optional<double> cpus{};
  std::optional<std::uint64_t> memory_bytes{};
};

/// Returns the lowest limits of the process's groups and their parents, in cgroup v2 or v1. Reads `proc/self/cgroup`
/// and `sys/fs/cgroup` below `root`.
ContainerLimits read_container_limits(const std::filesystem::path& root = "/");

/// One thread for each core that the process may run on, but no more than its quota keeps busy.
unsigned default_threads(const ContainerLimits& limits);

/// Clients' puts leave a tenth of --max-memory free. Requests under way get this tenth.
std::size_t default_request_memory(const dht::ServerOptions& options);

struct MemoryNeed {
  struct Part {
    std::string_view name{};  ///< as in the table of libdht/doc/reference/capacity.md
    std::uint64_t bytes = 0;
  };
  std::vector<Part> parts{};
  std::uint64_t total_bytes = 0;
};

/// Sums all memory budgets of a node. Entries in memory without a limit count as zero. `options` must be `completed`.
MemoryNeed memory_need(const dht::ServerOptions& options);

struct MemoryLimits {
  std::uint64_t resident_bytes = 0;  ///< the least of the control groups' limit and the machine's RAM
  /// The least of `ulimit -d` and `ulimit -v`. They also count unused pages, such as most of each stack.
  std::uint64_t mapped_bytes = std::numeric_limits<std::uint64_t>::max();
  std::uint64_t stack_bytes = 0;  ///< of a new thread
};

MemoryLimits read_memory_limits();

/// The memory that the limits leave for the budgets of `memory_need`. `options` must be `completed`.
std::uint64_t usable_memory_bytes(const dht::ServerOptions& options, const MemoryLimits& limits);

/// The `--max-memory` with which a node in memory fits into the limits, or else a small part of them. It is never zero,
/// which would mean no limit. `options` must be `completed`.
std::uint64_t fitting_memory_bytes(const dht::ServerOptions& options, const MemoryLimits& limits);

/// Returns a warning if the node may need more memory than the limit, or an empty text. `options` must be `completed`.
std::string warning_for_memory_limit(const dht::ServerOptions& options, const ContainerLimits& limits);

}  // namespace dhtd
