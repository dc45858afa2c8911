// Options, secrets and tokens as people save and type them, and the limits of a container.
#include <filesystem>
#include <fstream>
#include <random>
#include <string>

#include <doctest/doctest.h>

#include <dht/gnutls.h>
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
    CHECK(parsed.warnings.size() == 1);  // nodes of 0.2.0 would be in another zone
    CHECK(parsed.log_level == dht::LogLevel::warning);
    const dht::ServerOptions& options = *parsed.options;
    CHECK(options.data_dir == (directory.path() / "x").string());
    CHECK(options.zone == "a");
    CHECK(options.former_zone == "a ; rack");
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
    CHECK(warns(file, "no-break space"));
    CHECK(read("data-dir = '/x'" + blank + "# ssd").options->data_dir == "/x");
    CHECK(read("data-dir =" + blank + "\"/x y\"" + blank).options->data_dir == "/x y");
  }
  CHECK(read("zone =\u00a0a").options->former_zone == "\u00a0a");
  const std::string misread = (directory.path() / "data\u00a0").string();
  save("data\u00a0/file", "");
  CHECK(read("data-dir = " + misread).options->data_dir == misread);
}

TEST_CASE_FIXTURE(Home, "an audit prefix that would match nothing is refused") {
  CHECK((read("audit-prefix = a:,b:").options->audit_prefixes == std::vector<std::string>{"a:", "b:"}));
  CHECK(read("audit-prefix = a:*").err.find("without the *") != std::string::npos);
  for (const std::string list : {"a:, b:", "a:,\u00a0b:", "\u201ca:\u201d", R"("a:","b:")"})
    CHECK(read("audit-prefix = " + list).err.find("blank or quote") != std::string::npos);
}

TEST_CASE_FIXTURE(Home, "a doubtful value keeps working, with a warning") {
  const std::string misread = (directory.path() / "data # ssd").string();
  save("data # ssd/file", "");
  CHECK(read("data-dir = " + misread).options->data_dir == misread);
  CHECK(warns("data-dir = " + misread, "this path exists"));
  CHECK(read("name = node #1").options->name == "node #1");
  CHECK(read("partitions = 0100").options->partitions == 64U);
  CHECK(read("lease = 0500").options->lease == 500ms);
  CHECK(read("lease = 0500").options->adopts_cluster_lease);
  CHECK(warns("lease = 0500", "320 ms"));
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

TEST_CASE("a saved secret is that of a clean file, and also what release 0.2.0 has read") {
  const auto connect = [](const std::string& file, const std::string& other_secret) {
    const auto secrets = access::parse_secret_file(file).secrets;
    const dht::HmacSecret own(secrets[0], secrets[1]);
    const dht::HmacSecret other(other_secret);
    return own.verify("m", other.prove("m")) && other.verify("m", own.prove("m"));
  };
  const std::string secret(32, 's');
  for (const std::string& text :
       {secret + "\n", secret + " # main\n", "# a comment of some length\n" + secret + "\n"}) {
    for (const std::string& file : saved_variants(text))
      CHECK(connect(file, secret));
  }
  CHECK(connect("\xef\xbb\xbf" + secret, "\xef\xbb\xbf" + secret));
  CHECK(connect(secret + " # main", secret + " # main"));
  CHECK(connect("\xff\xfe" + secret + "x", "\xff\xfe" + secret + "x"));
  CHECK(access::parse_secret_file("short # but a long pass phrase").secrets[0] == "short # but a long pass phrase");
  CHECK_FALSE(connect("# a comment of some length\n" + secret, "# a comment of some length"));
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
  const ContainerLimits limits = read_container_limits(directory.path());
  CHECK(limits.cpus == 0.5);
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
