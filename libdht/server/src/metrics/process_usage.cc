#include "metrics/process_usage.h"

#include <filesystem>
#include <sstream>

#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/read_file.h"

namespace dhtd::metrics {

ProcessUsage read_process_usage() {
  rusage times{};
  getrusage(RUSAGE_SELF, &times);
  rlimit descriptors{};
  getrlimit(RLIMIT_NOFILE, &descriptors);
  std::uint64_t virtual_pages = 0;
  std::uint64_t resident_pages = 0;
  std::istringstream sizes(dht::base::read_file("/proc/self/statm"));
  sizes.imbue(std::locale::classic());
  sizes >> virtual_pages >> resident_pages;
  const auto page_bytes = static_cast<std::uint64_t>(sysconf(_SC_PAGESIZE));
  const auto seconds = [](timeval time) { return static_cast<double>(time.tv_sec * 1'000'000 + time.tv_usec) / 1e6; };
  return {.user_seconds = seconds(times.ru_utime),
          .system_seconds = seconds(times.ru_stime),
          .resident_bytes = resident_pages * page_bytes,
          .virtual_bytes = virtual_pages * page_bytes,
          .max_descriptors = descriptors.rlim_cur};
}

std::uint64_t count_open_descriptors() {
  constexpr const char* kDirectory = "/proc/self/fd";
  struct stat directory {};
  if (::stat(kDirectory, &directory) == 0 && directory.st_size > 0)
    return static_cast<std::uint64_t>(directory.st_size);
  std::uint64_t count = 0;
  std::error_code error;
  for (std::filesystem::directory_iterator at(kDirectory, error), end; !error && at != end; at.increment(error))
    ++count;
  return count;
}

}  // namespace dhtd::metrics
