#include "config/container_limits.h"

#include <algorithm>
#include <cmath>
#include <sstream>
#include <thread>
#include <utility>

#include <fmt/format.h>
#include <pthread.h>
#include <sched.h>
#include <sys/resource.h>
#include <unistd.h>

#include <dht/defaults.h>
#include <dht/node.h>
#include <dht/units.h>

#include "base/accounting/memory_budgets.h"
#include "base/read_file.h"
#include "http/text.h"
#include "lua/interpreter.h"

namespace dhtd {
namespace {

constexpr std::uint64_t kMebibyte = std::uint64_t{1} << 20;
/// cgroup v1 writes a number near 2^63 for "no limit".
constexpr std::uint64_t kNoMemoryLimit = std::uint64_t{1} << 62;
constexpr std::uint64_t kProcessBytes = 64 * kMebibyte;
/// The threads besides those that serve requests: for the log, signals, name lookups and the allocator.
constexpr std::uint64_t kOtherThreads = 8;
/// What the allocator maps ahead for a thread that has its own arena.
constexpr std::uint64_t kArenaBytes = 4 * kMebibyte;
/// Larger options count as this much, so that the sum cannot overflow.
constexpr std::uint64_t kLargestBudget = std::uint64_t{1} << 56;

/// Returns word number `index` of a file as a number; nullopt for "max", "-1" or a missing file.
std::optional<std::uint64_t> number_in(const std::filesystem::path& path, int index = 0) {
  std::istringstream file(dht::base::read_file(path));
  std::string word;
  for (int i = 0; i <= index; ++i) {
    if (!(file >> word)) return std::nullopt;
  }
  return dht::parse_count(word);
}

/// For a file with a name and a number in each line.
std::optional<std::uint64_t> statistic_in(const std::filesystem::path& path, std::string_view wanted) {
  std::istringstream file(dht::base::read_file(path));
  for (std::string name, number; file >> name >> number;) {
    if (name == wanted) return dht::parse_count(number);
  }
  return std::nullopt;
}

void add_limits_of_group(const std::filesystem::path& group, ContainerLimits& limits) {
  const auto add_quota = [&limits](std::optional<std::uint64_t> quota, std::optional<std::uint64_t> period) {
    if (!quota || period.value_or(0) == 0) return;
    const double cpus = static_cast<double>(*quota) / static_cast<double>(*period);
    limits.cpus = std::min(limits.cpus.value_or(cpus), cpus);
  };
  add_quota(number_in(group / "cpu.max"), number_in(group / "cpu.max", 1));
  add_quota(number_in(group / "cpu.cfs_quota_us"), number_in(group / "cpu.cfs_period_us"));
  const auto add_memory = [&limits](std::optional<std::uint64_t> bytes) {
    if (bytes && *bytes < limits.memory_bytes.value_or(kNoMemoryLimit)) limits.memory_bytes = bytes;
  };
  add_memory(number_in(group / "memory.max"));
  add_memory(number_in(group / "memory.limit_in_bytes"));
  // In cgroup v1, only this line tells a container the limits of the groups above its own.
  add_memory(statistic_in(group / "memory.stat", "hierarchical_memory_limit"));
}

/// An upper bound. Each read thread comes with two threads for writes, and the rest covers scans and compactions.
std::uint64_t storage_threads(const dht::ServerOptions& options) {
  if (options.data_dir.empty()) return 0;
  return std::uint64_t{4} * std::max({options.read_threads, dht::kDefaultReadThreads, 2 * options.threads});
}

/// The address space that the threads of a node map, whether or not they use it.
std::uint64_t mapped_for_threads(const dht::ServerOptions& options, std::uint64_t stack_bytes) {
  const std::uint64_t threads = std::uint64_t{options.threads} + kOtherThreads + storage_threads(options);
  const std::uint64_t script_threads = options.lua ? dht::base::quick_script_threads(options.threads) + 1 : 0;
  return threads * stack_bytes + script_threads * lua::kInterpreterStackBytes +
         (options.threads + script_threads) * kArenaBytes;
}

std::uint64_t default_stack_bytes() {
  pthread_attr_t attributes;
  std::size_t bytes = 0;
  ::pthread_attr_init(&attributes);
  ::pthread_attr_getstacksize(&attributes, &bytes);
  ::pthread_attr_destroy(&attributes);
  return bytes;
}

/// The largest `--max-memory`, in MiB, with which the node fits into the limit; zero if there is none.
std::uint64_t fitting_mib(dht::ServerOptions options, std::uint64_t limit_bytes) {
  const bool has_default_requests = options.max_request_memory_bytes == default_request_memory(options);
  std::uint64_t fitting = 0;
  for (std::uint64_t step = kLargestBudget; step >= kMebibyte; step /= 2) {
    options.max_memory_bytes = fitting + step;
    if (has_default_requests) options.max_request_memory_bytes = default_request_memory(options);
    if (memory_need(options).total_bytes <= limit_bytes) fitting += step;
  }
  return fitting / kMebibyte;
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

std::size_t default_request_memory(const dht::ServerOptions& options) {
  const std::size_t usual = dht::kDefaultRequestMemoryBytes;
  const std::size_t wanted =
      options.max_memory_bytes == 0 ? usual : std::min<std::uint64_t>(usual, options.max_memory_bytes / 10);
  return std::max({wanted, usual / 8, 16 * options.max_value_bytes});
}

MemoryNeed memory_need(const dht::ServerOptions& options) {
  namespace base = dht::base;
  const auto capped = [](std::uint64_t bytes) { return std::min(bytes, kLargestBudget); };
  const bool is_durable = !options.data_dir.empty();
  const std::uint64_t requests = capped(options.max_request_memory_bytes);
  const base::WatchBudgets watches = base::watch_budgets(capped(options.watch_history_bytes), options.max_memory_bytes);
  const std::uint64_t scripts = base::kScriptEntriesBytes + base::kScriptChangesBytes + base::kScriptCacheBytes +
                                base::slow_script_bytes(options.max_value_bytes) +
                                base::quick_script_threads(options.threads) * base::kQuickScriptBytes;
  // Three write buffers, and their filters.
  const std::uint64_t buffers = std::max(capped(options.write_buffer_bytes), base::kUsualWriteBufferBytes) / 8 * 25;
  MemoryNeed need{.parts = {{"entries", is_durable ? capped(options.cache_bytes) * 3 / 2 + buffers
                                                   : 2 * capped(options.max_memory_bytes)},
                            {"requests in flight", requests},
                            {"requests behind a hanging disk", is_durable ? requests : 0},
                            {"results of recent writes",
                             base::write_record_budget(dht::kDefaultWriteRecordBytes, options.max_memory_bytes)},
                            {"recently erased keys", base::erase_history_budget(options.max_memory_bytes)},
                            {"watch history", watches.journal_bytes + watches.buffer_bytes},
                            {"watched prefixes", watches.feed_bytes},
                            {"scripts", options.lua ? scripts : 0},
                            {"program", kProcessBytes}}};
  for (const MemoryNeed::Part& part : need.parts)
    need.total_bytes += part.bytes;
  return need;
}

MemoryLimits read_memory_limits() {
  const auto pages = static_cast<std::uint64_t>(::sysconf(_SC_PHYS_PAGES));
  const std::uint64_t machine_bytes = pages * static_cast<std::uint64_t>(::sysconf(_SC_PAGESIZE));
  MemoryLimits limits{
      .resident_bytes = std::min(machine_bytes, read_container_limits().memory_bytes.value_or(machine_bytes)),
      .stack_bytes = default_stack_bytes()};
  for (const auto resource : {RLIMIT_DATA, RLIMIT_AS}) {
    if (rlimit limit{}; ::getrlimit(resource, &limit) == 0)
      limits.mapped_bytes = std::min<std::uint64_t>(limits.mapped_bytes, limit.rlim_cur);
  }
  return limits;
}

std::uint64_t usable_memory_bytes(const dht::ServerOptions& options, const MemoryLimits& limits) {
  const std::uint64_t for_threads = std::min(mapped_for_threads(options, limits.stack_bytes), limits.mapped_bytes);
  return std::min(limits.resident_bytes, limits.mapped_bytes - for_threads);
}

std::uint64_t fitting_memory_bytes(const dht::ServerOptions& options, const MemoryLimits& limits) {
  const std::uint64_t usable = usable_memory_bytes(options, limits);
  return std::max({fitting_mib(options, usable) * kMebibyte, usable / 8, kMebibyte});
}

std::string warning_for_memory_limit(const dht::ServerOptions& options, const ContainerLimits& limits) {
  const bool is_durable = !options.data_dir.empty();
  const bool is_bounded = is_durable || options.max_memory_bytes != 0;
  const MemoryNeed need = memory_need(options);
  if (!limits.memory_bytes || (is_bounded && need.total_bytes <= *limits.memory_bytes)) return {};
  std::string sum = fmt::format("{} MiB", (need.total_bytes + kMebibyte - 1) / kMebibyte);
  for (std::string_view separator = " ("; const auto& [name, bytes] : need.parts) {
    if (bytes != 0) sum += fmt::format("{}{} {}", std::exchange(separator, ", "), name, bytes / kMebibyte);
  }
  std::string cure =
      is_durable
          ? "lower --max-request-memory, --cache or --watch-history. The watched prefixes count only if clients watch"
          : "set a low --max-memory and --max-request-memory";
  if (const std::uint64_t fitting = is_durable ? 0 : fitting_mib(options, *limits.memory_bytes))
    cure = fmt::format("set --max-memory to at most {}M", fitting);
  return fmt::format(
      "the control group of this process has {} MiB of memory. The node may need {}, and would then be killed. Raise "
      "the limit, or {}",
      *limits.memory_bytes / kMebibyte, is_bounded ? sum + ")" : "more", cure);
}

}  // namespace dhtd
