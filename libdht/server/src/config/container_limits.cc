#include "config/container_limits.h"

#include <algorithm>
#include <cmath>
#include <sstream>
#include <thread>

#include <fmt/format.h>
#include <sched.h>

#include <dht/node.h>
#include <dht/units.h>

#include "base/read_file.h"
#include "http/text.h"

namespace dhtd {
namespace {

constexpr std::uint64_t kMebibyte = std::uint64_t{1} << 20;
/// cgroup v1 writes a number near 2^63 for "no limit".
constexpr std::uint64_t kNoMemoryLimit = std::uint64_t{1} << 62;
// The memory that a node needs besides requests in flight. libdht/doc/capacity.md states the same numbers.
constexpr std::uint64_t kProcessBytes = 64 * kMebibyte;
constexpr std::uint64_t kWriteBufferBytes = 100 * kMebibyte;
constexpr double kMemoryPerCacheByte = 1.5;
constexpr double kMemoryPerEntryByte = 2;

/// Returns word number `index` of a file as a number; nullopt for "max", "-1" or a missing file.
std::optional<std::uint64_t> number_in(const std::filesystem::path& path, int index = 0) {
  std::istringstream file(dht::base::read_file(path));
  std::string word;
  for (int i = 0; i <= index; ++i) {
    if (!(file >> word)) return std::nullopt;
  }
  return dht::parse_count(word);
}

void add_limits_of_group(const std::filesystem::path& group, ContainerLimits& limits) {
  const auto add_quota = [&limits](std::optional<std::uint64_t> quota, std::optional<std::uint64_t> period) {
    if (!quota || period.value_or(0) == 0) return;
    const double cpus = static_cast<double>(*quota) / static_cast<double>(*period);
    limits.cpus = std::min(limits.cpus.value_or(cpus), cpus);
  };
  add_quota(number_in(group / "cpu.max"), number_in(group / "cpu.max", 1));
  add_quota(number_in(group / "cpu.cfs_quota_us"), number_in(group / "cpu.cfs_period_us"));
  for (const char* name : {"memory.max", "memory.limit_in_bytes"}) {
    const std::uint64_t bytes = number_in(group / name).value_or(kNoMemoryLimit);
    if (bytes < limits.memory_bytes.value_or(kNoMemoryLimit)) limits.memory_bytes = bytes;
  }
}

}  // namespace

ContainerLimits read_container_limits(const std::filesystem::path& root) {
  ContainerLimits limits;
  std::istringstream groups(dht::base::read_file(root / "proc/self/cgroup"));
  for (std::string id, controllers, path;
       std::getline(groups, id, ':') && std::getline(groups, controllers, ':') && std::getline(groups, path);) {
    if (!controllers.empty() && !http::list_contains(controllers, "cpu") && !http::list_contains(controllers, "memory"))
      continue;
    // In a container the path may not exist, because the mount shows the container's own group as its root.
    std::filesystem::path group = root / "sys/fs/cgroup" / controllers;
    add_limits_of_group(group, limits);
    for (const std::filesystem::path& name : std::filesystem::path(path).relative_path())
      add_limits_of_group(group /= name, limits);
  }
  return limits;
}

unsigned default_threads(const ContainerLimits& limits) {
  cpu_set_t allowed;
  const bool is_known = ::sched_getaffinity(0, sizeof allowed, &allowed) == 0;
  const double cores = is_known ? static_cast<unsigned>(CPU_COUNT(&allowed)) : std::thread::hardware_concurrency();
  const double busy = std::min(cores, std::ceil(limits.cpus.value_or(cores)));
  return static_cast<unsigned>(std::clamp<double>(busy, 1, dht::kMostThreads));
}

std::string warning_for_memory_limit(const dht::ServerOptions& options, const ContainerLimits& limits) {
  if (!limits.memory_bytes) return {};
  const bool is_durable = !options.data_dir.empty();
  const std::uint64_t fixed = kProcessBytes + options.max_request_memory_bytes + (is_durable ? kWriteBufferBytes : 0);
  const std::uint64_t left = *limits.memory_bytes - std::min(*limits.memory_bytes, fixed);
  const auto fitting =
      static_cast<std::uint64_t>(static_cast<double>(left) / (is_durable ? kMemoryPerCacheByte : kMemoryPerEntryByte));
  const std::uint64_t given = is_durable ? options.cache_bytes : options.max_memory_bytes;
  if ((is_durable || given != 0) && given <= fitting) return {};
  const std::string_view option = is_durable ? "--cache" : "--max-memory";
  const std::string cure = fitting < kMebibyte ? fmt::format("lower {} and --max-request-memory", option)
                                               : fmt::format("set {} to at most {}M", option, fitting / kMebibyte);
  return fmt::format(
      "the control group of this process has {} MiB of memory. The node may need more, and would then be killed. Raise "
      "the limit, or {}",
      *limits.memory_bytes / kMebibyte, cure);
}

}  // namespace dhtd
