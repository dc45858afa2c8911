// Options, secrets and tokens as people save and type them, and the limits of a container.
#include <filesystem>
#include <fstream>
#include <random>
#include <string>

#include <doctest/doctest.h>

#include <dht/server_options.h>

#include "../../saved_text.h"
#include "../../temp_directory.h"
#include "access/secret_file.h"
#include "access/token.h"
#include "config/config_file.h"
#include "config/container_limits.h"
#include "config/option_checks.h"

namespace dhtd::saved_files {
namespace {

using namespace std::chrono_literals;
using dht::testing::saved_variants;

struct Home {
  void save(const std::string& name, const std::string& bytes) const {
    std::filesystem::create_directories((directory.path() / name).parent_path());
    std::ofstream(directory.path() / name, std::ios::binary) << bytes;
  }
  dht::ParsedCommandLine read(const std::string& config) const {
    save("config", config);
    return dht::parse_command_line({"--config=~/config"}, [this](const std::string& variable) {
      return variable == "HOME" ? std::optional(directory.path().string()) : std::nullopt;
    });
  }
  bool warns(const std::string& config, std::string_view words) const {
    const std::vector<std::string> warnings = read(config).warnings;
    return warnings.size() == 1 && warnings.front().find(words) != std::string::npos;
  }

  dht::testing::TempDirectory directory;
};

TEST_CASE_FIXTURE(Home, "a file of options means the same however it is saved") {
  for (const std::string& file : saved_variants("Data_Dir = ~/x # ssd\nzone = a ; rack\nname = 'n #1'\njoin = a:1\n"
                                                "join = http://b:2/\nmax-value-bytes = 2M\ncache = 1.5GB\nlease = 2s\n"
                                                "idle-timeout = 1h\nlog-level = WARN\nsync = None\n")) {
    const dht::ParsedCommandLine parsed = read(file);
    REQUIRE_MESSAGE(parsed.options, parsed.err);
    CHECK(parsed.warnings.empty());
    CHECK(parsed.log_level == dht::LogLevel::warning);
    const dht::ServerOptions& options = *parsed.options;
    CHECK(options.data_dir == (directory.path() / "x").string());
    CHECK(options.zone == "a");
    CHECK(options.name == "n #1");
    CHECK((dht::parse_peer_list(options.join) == dht::parse_peer_list("a:1,b:2")));
    CHECK(options.max_value_bytes == 2U << 20);
    CHECK(options.cache_bytes == 3U << 29);
    CHECK(options.lease == 2s);
    CHECK(options.idle_timeout == 1h);
    CHECK_FALSE(options.sync_answers);
  }
}

TEST_CASE_FIXTURE(Home, "invisible characters around a name or value are no part of it") {
  for (const std::string blank : {"\u00a0", "\u202f ", " \u200b", "\ufeff"}) {
    const std::string file = "#\n" + blank + "# note\n" + blank + "zone" + blank + "=" + blank + "a" + blank + "# b\n";
    REQUIRE(read(file).options);
    CHECK(read(file).options->zone == "a");
    CHECK(read(file).warnings.empty());
    CHECK(read("data-dir = '/x'" + blank + "# ssd").options->data_dir == "/x");
    CHECK(read("data-dir =" + blank + "\"/x y\"" + blank).options->data_dir == "/x y");
  }
}

TEST_CASE_FIXTURE(Home, "a path that exists with its comment or its invisible characters is refused") {
  const auto path_of = [this](const std::string& name) { return (directory.path() / name).string(); };
  for (const auto& [name, rest] : {std::pair("a # ssd", ""), {"b #1", ""}, {"c\u00a0", ""}, {"d\u00a0", " # ssd"}}) {
    const std::string line = "data-dir = " + path_of(name) + rest;
    CHECK(read(line).options.value().data_dir == path_of(std::string(name, 1)));
    save(std::string(name) + "/file", "");
    CHECK(read(line).err.find("line 1: data-dir is") != std::string::npos);
    CHECK(read("data-dir = '" + path_of(name) + "'" + rest).options.value().data_dir == path_of(name));
    CHECK(read(std::string("data-dir = ") + name + rest).err.find("line 1: data-dir is") != std::string::npos);
  }
}

TEST_CASE_FIXTURE(Home, "a path with ~ is refused if it exists in the working directory") {
  const std::filesystem::path former = std::filesystem::current_path();
  save("work/~/data/file", "");
  std::filesystem::current_path(directory.path() / "work");
  const dht::ParsedCommandLine parsed = read("data-dir = ~/data");
  std::filesystem::current_path(former);
  CHECK(parsed.err.find("./~/data, which exists") != std::string::npos);
}

TEST_CASE_FIXTURE(Home, "a name whose comment may be a part of it is refused") {
  CHECK(read("zone = \"\" # none").err.find("Put the value in quotes") == std::string::npos);
  for (const char* line : {"name = node #1", "zone = rack ;2", "zone = # 2"})
    CHECK(read(line).err.find("Put the value in quotes") != std::string::npos);
  CHECK(read("name = #1").options.value().name == "#1");
  CHECK(read("name = 'node' #1").options.value().name == "node");
  CHECK(read("port = 1 #first").options.value().port == 1);
}

TEST_CASE_FIXTURE(Home, "a number with a leading zero is decimal") {
  CHECK(read("partitions = 064").options.value().partitions == 64U);
  CHECK_FALSE(read("partitions = 0100").options);
  CHECK(read("lease = 0500").options.value().lease == 500ms);
}

TEST_CASE_FIXTURE(Home, "an audit prefix that would match nothing is refused") {
  CHECK((read("audit-prefix = a:,b:").options->audit_prefixes == std::vector<std::string>{"a:", "b:"}));
  CHECK(read("audit-prefix = a:*").err.find("without the *") != std::string::npos);
  for (const std::string list : {"a:, b:", "a:,\u00a0b:", "\u201ca:\u201d", R"("a:","b:")"})
    CHECK(read("audit-prefix = " + list).err.find("blank or quote") != std::string::npos);
}

TEST_CASE_FIXTURE(Home, "a doubtful value keeps working, with a warning") {
  CHECK(warns("data-dir = $HOME/x", "no variable is replaced"));
  CHECK_FALSE(read("data-dir = # none").options);
  CHECK(read("tls-cert = x").err.find("'tls-certificate'") != std::string::npos);
  CHECK(warns("lease = 30", "30s"));
  CHECK(warns("max-memory = 512", "512M"));
  CHECK(warns("port = 1\nport = 2", "earlier line is ignored"));
  CHECK(read("maxmemory = 1G").err.find("Did you mean 'max-memory'") != std::string::npos);
  CHECK(read("join = https://a:1").err.find("no TLS") != std::string::npos);
  CHECK(read("join = b:2, HTTPS://a:1").err.find("no TLS") != std::string::npos);
  CHECK(warns("advertise = HTTPS://a:1", "this node has no TLS"));
  const std::string with_certificate = "advertise = https://a:1\ntls-certificate = c\ntls-key = k\n";
  CHECK(warns(with_certificate + "tls = optional", "TLS is optional"));
  CHECK(read(with_certificate).warnings.empty());
  CHECK(read(std::string(2 << 20, '\n')).err.find("larger than 1 MiB") != std::string::npos);
}

TEST_CASE_FIXTURE(Home, "a relative data-dir begins at the file, unless only the working directory has the data") {
  namespace fs = std::filesystem;
  const fs::path former = fs::current_path();
  save("work/file", "");
  fs::current_path(directory.path() / "work");
  const dht::ParsedCommandLine without_data = read("data-dir = data");
  save("work/data/format", "");
  const dht::ParsedCommandLine with_misplaced_data = read("data-dir = data");
  save("data/format", "");
  const dht::ParsedCommandLine with_both = read("data-dir = data");
  fs::current_path(former);
  CHECK(without_data.options.value().data_dir == (directory.path() / "data").string());
  CHECK_FALSE(with_misplaced_data.options);
  CHECK(with_misplaced_data.err.find("/work/data, and not in") != std::string::npos);
  CHECK(with_both.options.value().data_dir == (directory.path() / "data").string());
}

TEST_CASE("a quoted value is read back whatever it contains") {
  std::mt19937_64 random(1);
  for (int i = 0; i < 2000; ++i) {
    std::string value;
    while (random() % 8 != 0)
      value.push_back("a #;='\t"[random() % 7]);
    REQUIRE(parse_config_file("x = \"" + value + (i % 2 == 0 ? "\" # \"c\"" : "\"")).at(0).value == value);
  }
}

TEST_CASE("a saved secret is that of a clean file") {
  const std::string secret(32, 's');
  for (const std::string& text :
       {secret + "\n", secret + " # main\n", "# a comment of some length\n" + secret + "\n"}) {
    for (const std::string& file : saved_variants(text))
      CHECK(access::parse_secret_file(file) == std::vector{secret});
  }
  const std::string binary = secret + '\0' + "\xff#";
  CHECK((access::parse_secret_file(binary + '\n' + secret) == std::vector{binary, secret}));
  CHECK_THROWS_WITH(access::parse_secret_file("short # but a long pass phrase"), doctest::Contains("a comment"));
}

TEST_CASE("a file of tokens means the same however it is saved") {
  const std::vector<access::Token> expected{{"app", access::Role::write, "#a", std::string(64, 'a')}};
  for (const std::string& file : saved_variants("app Write #a " + std::string(64, 'A') + " # the shop\n"))
    CHECK((access::parse_tokens(file) == expected));
}

TEST_CASE_FIXTURE(Home, "the lowest limits of the control groups count") {
  CHECK_FALSE(read_container_limits(directory.path()).cpus);
  SUBCASE("v2") {
    save("proc/self/cgroup", "0::/pod/dhtd\n");
    save("sys/fs/cgroup/pod/cpu.max", "50000 100000\n");
    save("sys/fs/cgroup/pod/memory.max", "max\n");
    save("sys/fs/cgroup/pod/dhtd/cpu.max", "max 100000\n");
    save("sys/fs/cgroup/pod/dhtd/memory.max", "1073741824\n");
  }
  SUBCASE("v1, in a container") {
    save("proc/self/cgroup", "4:memory:/docker/1\n3:cpu,cpuacct:/docker/1\n1:name=systemd:/\n");
    save("sys/fs/cgroup/cpu,cpuacct/cpu.cfs_quota_us", "50000\n");
    save("sys/fs/cgroup/cpu,cpuacct/cpu.cfs_period_us", "100000\n");
    save("sys/fs/cgroup/memory/memory.limit_in_bytes", "1073741824\n");
  }
  SUBCASE("v1, in a container whose parent has the limit") {
    save("proc/self/cgroup", "4:memory:/task/1\n3:cpu:/task/1\n");
    save("sys/fs/cgroup/cpu/cpu.cfs_quota_us", "50000\n");
    save("sys/fs/cgroup/cpu/cpu.cfs_period_us", "100000\n");
    save("sys/fs/cgroup/memory/memory.limit_in_bytes", "9223372036854771712\n");
    save("sys/fs/cgroup/memory/memory.stat",
         "cache 0\nrss 4096\nhierarchical_memory_limit 1073741824\nhierarchical_memsw_limit 9223372036854771712\n");
  }
  const ContainerLimits limits = read_container_limits(directory.path());
  CHECK(limits.cpus == 0.5);
  CHECK(limits.memory_bytes == 1U << 30U);
  CHECK(default_threads(limits) == 1);
  CHECK(warning_for_memory_limit(completed({}), limits).find("--max-memory to at most") != std::string::npos);
  CHECK_FALSE(warning_for_memory_limit(completed({.max_memory_bytes = 1 << 30}), limits).empty());
  CHECK(warning_for_memory_limit(completed({.max_memory_bytes = 380 << 20}), limits).empty());
  CHECK(warning_for_memory_limit(completed({.max_request_memory_bytes = 48 << 20, .data_dir = "d"}), limits).empty());
  CHECK(warning_for_memory_limit(completed({.data_dir = "d", .cache_bytes = 1 << 30}), limits).find("--cache") !=
        std::string::npos);
}

}  // namespace
}  // namespace dhtd::saved_files
