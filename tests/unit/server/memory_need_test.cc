// The sum of the memory budgets, as the manual and the warning at the start give it.
#include <array>
#include <cstdint>
#include <sstream>
#include <string>

#include <doctest/doctest.h>
#include <fmt/format.h>

#include "base/read_file.h"
#include "config/container_limits.h"
#include "config/option_checks.h"

namespace dhtd::memory_need_test {
namespace {

constexpr std::uint64_t kMiB = std::uint64_t{1} << 20U;

TEST_CASE("the manual's table has every memory budget with its size") {
  std::array needs{memory_need(completed({.max_memory_bytes = 1000 * kMiB})),
                   memory_need(completed({.data_dir = "DIR"})),
                   memory_need(completed({.threads = 4, .max_memory_bytes = 400 * kMiB, .lua = true}))};
  for (MemoryNeed& need : needs)
    need.parts.push_back({"sum", need.total_bytes});
  const std::string page = dht::base::read_file("libdht/doc/reference/capacity.md");
  const std::size_t head =
      page.find("`--max-memory=1000M` | MiB with `--data-dir=DIR` | MiB with `--max-memory=400M --lua --threads=4` |");
  REQUIRE(head != std::string::npos);
  std::istringstream rows(page.substr(page.find("\n| ", head) + 1));
  for (std::size_t i = 0; i < needs[0].parts.size(); ++i) {
    std::string row;
    std::getline(rows, row);
    std::string sizes = "|";
    for (const MemoryNeed& need : needs)
      sizes += fmt::format(" {} |", need.parts[i].bytes / kMiB);
    CHECK_MESSAGE(row.starts_with(fmt::format("| {} |", needs[0].parts[i].name)), row);
    CHECK_MESSAGE(row.ends_with(sizes), row, " should end with ", sizes);
  }
}

TEST_CASE("the warning begins below the sum of the budgets, and advises a size that fits") {
  dht::ServerOptions options = completed({.threads = 4, .max_memory_bytes = 400 * kMiB, .lua = true});
  CHECK(warning_for_memory_limit(options, {.memory_bytes = 1320 * kMiB}).empty());
  CHECK(warning_for_memory_limit(options, {.memory_bytes = 1319 * kMiB}) ==
        "the control group of this process has 1319 MiB of memory. The node may need 1320 MiB (entries 800, requests "
        "in flight 40, results of recent writes 8, recently erased keys 2, watch history 50, "
        "watched prefixes 100, scripts 256, program 64), and would then be killed. "
        "Raise the limit, or set --max-memory to at most 399M");
  options.max_memory_bytes = 399 * kMiB;
  CHECK(warning_for_memory_limit(options, {.memory_bytes = 1319 * kMiB}).empty());
  options.max_memory_bytes = std::uint64_t{1} << 63U;
  CHECK_FALSE(warning_for_memory_limit(options, {.memory_bytes = 1319 * kMiB}).empty());
}

TEST_CASE("larger write buffers count for the memory, and have limits") {
  const auto with = [](std::uint64_t mib) { return completed({.data_dir = "data", .write_buffer_bytes = mib * kMiB}); };
  CHECK(warning_for_memory_limit(with(128), {.memory_bytes = 1716 * kMiB}).empty());
  CHECK_FALSE(warning_for_memory_limit(with(128), {.memory_bytes = 1715 * kMiB}).empty());
  CHECK_THROWS_WITH(with(31), "--write-buffer must be from 32M to 256M, not 32505856 bytes");
  CHECK_THROWS_WITH(with(257), "--write-buffer must be from 32M to 256M, not 269484032 bytes");
}

TEST_CASE("the advised size does not depend on the size that was given") {
  for (const std::uint64_t given_mib : {0U, 400U, 4000U}) {
    CHECK(warning_for_memory_limit(completed({.max_memory_bytes = given_mib * kMiB}), {.memory_bytes = 512 * kMiB})
              .ends_with("at most 173M"));
  }
}

TEST_CASE("the default limit is the advised size, and at least an eighth of the memory") {
  CHECK(fitting_memory_bytes(completed({}), {.resident_bytes = 512 * kMiB}) == 173 * kMiB);
  CHECK(fitting_memory_bytes(completed({}), {.resident_bytes = 64 * kMiB}) == 8 * kMiB);
}

TEST_CASE("the stacks of threads count against ulimit, but not against a control group") {
  const auto fitting_mib = [](const dht::ServerOptions& options, std::uint64_t resident_mib, std::uint64_t mapped_mib) {
    const MemoryLimits limits{
        .resident_bytes = resident_mib * kMiB, .mapped_bytes = mapped_mib * kMiB, .stack_bytes = 8 * kMiB};
    return fitting_memory_bytes(completed(options), limits) / kMiB;
  };
  CHECK(fitting_mib({.threads = 32}, 512, 100'000) == 173);
  CHECK(fitting_mib({.threads = 1}, 100'000, 512 + 76) == 173);
  CHECK(fitting_mib({.threads = 32}, 100'000, 512 + 448) == 173);
  CHECK(fitting_mib({.threads = 4, .lua = true}, 100'000, 1319 + 172) == 399);
  CHECK(fitting_mib({.threads = 32}, 100'000, 100) == 1);
}

TEST_CASE("the warning does not advise a durable node to give up its cache") {
  CHECK(warning_for_memory_limit(completed({.data_dir = "d"}), {.memory_bytes = 1024 * kMiB})
            .find("lower --max-request-memory, --cache or --watch-history") != std::string::npos);
}

}  // namespace
}  // namespace dhtd::memory_need_test
