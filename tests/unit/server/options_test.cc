// dht::parse_command_line: where options come from, which of them wins, and the errors for bad ones.
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <map>
#include <random>
#include <set>
#include <sstream>
#include <string>

#include <doctest/doctest.h>

#include <dht/server_options.h>

#include "config/container_limits.h"
#include "log.h"

using namespace dhtd;

namespace {

dht::ParsedCommandLine parse(const std::vector<std::string>& arguments,
                             const std::map<std::string, std::string>& variables = {}) {
  return dht::parse_command_line(arguments, [&](const std::string& name) -> std::optional<std::string> {
    const auto found = variables.find(name);
    return found == variables.end() ? std::nullopt : std::optional(found->second);
  });
}

/// A temporary file that exists as long as the object.
class File {
 public:
  explicit File(const std::string& text)
      : path_(std::filesystem::temp_directory_path() / ("dhtd-options-" + std::to_string(std::random_device{}()))) {
    std::ofstream(path_) << text;
  }
  ~File() { std::filesystem::remove(path_); }
  File(const File&) = delete;
  File& operator=(const File&) = delete;
  std::string path() const { return path_.string(); }

 private:
  std::filesystem::path path_;
};

}  // namespace

TEST_CASE("the defaults") {
  const auto parsed = parse({});
  REQUIRE(parsed.options.has_value());
  CHECK(parsed.options->host == "localhost");
  CHECK(parsed.options->port == 9876);
  CHECK(parsed.options->name.empty());
  CHECK(parsed.options->max_value_bytes == 1024 * 1024);
  CHECK(parsed.options->max_memory_bytes == 0);
  CHECK_FALSE(parsed.options->partitions.has_value());
  CHECK_FALSE(parsed.options->lease.has_value());
  CHECK(parsed.options->idle_timeout == std::chrono::seconds(60));
}

TEST_CASE("the options of the scrub") {
  CHECK(parse({"--scrub-interval=30d"}).options.value().scrub_interval == std::chrono::days(30));
  CHECK(parse({"--scrub-interval=0"}).options.value().scrub_interval.count() == 0);
  CHECK(parse({"--scrub-rate=1M"}).options.value().scrub_bytes_per_s == 1U << 20U);
  for (const char* bad : {"--scrub-interval=1us", "--scrub-interval=366d", "--scrub-interval=nan", "--scrub-rate=8"})
    CHECK(parse({bad}).exit_code == 2);
}

TEST_CASE("no number wraps into the range of its option") {
  const std::set<std::string> numeric{"N", "PORT", "MS", "MICROS", "SECONDS", "BYTES"};
  const dht::CommandLineHelp help = parse({"--man"}).manual.value();
  for (const dht::FlagHelp& flag : help.flags) {
    if (!numeric.contains(flag.value_name)) continue;
    // 100, 2 and 100, modulo 2^32 or 2^64
    for (const char* number : {"-4294967196", "-18446744073709551614", "-18446744073709551516"}) {
      const std::string argument = flag.names.substr(flag.names.find("--")) + "=" + number;
      CAPTURE(argument);
      CHECK(parse({argument, "--join=a:1"}).exit_code == 2);
    }
  }
}

TEST_CASE("the options of durable storage") {
  CHECK(parse({}).options->data_dir.empty());
  CHECK(parse({}).options->sync_answers);
  const auto parsed = parse({"--data-dir", "/var/lib/dht", "--sync=none", "--cache", "1G", "--return-patience", "2.5"});
  REQUIRE(parsed.options.has_value());
  CHECK(parsed.options->data_dir == "/var/lib/dht");
  CHECK_FALSE(parsed.options->sync_answers);
  CHECK(parsed.options->cache_bytes == 1024u * 1024 * 1024);
  CHECK(parsed.options->return_patience == std::chrono::milliseconds(2500));
  CHECK(parse({"--sync=sometimes"}).exit_code == 2);
  CHECK(parse({"--help"}).out.find("lost if the machine") != std::string::npos);
}

TEST_CASE("the weight comes from each source, and has a range") {
  CHECK(parse({}).options.value().weight == 100);
  CHECK(parse({"--weight=10000"}).options.value().weight == 10'000);
  CHECK(parse({}, {{"DHTD_WEIGHT", "1"}}).options.value().weight == 1);
  const File file("weight = 50\n");
  CHECK(parse({"--config", file.path()}).options.value().weight == 50);
  for (const char* bad : {"--weight=0", "--weight=10001", "--weight=-1", "--weight=1.5"})
    CHECK(parse({bad}).exit_code == 2);
}

TEST_CASE("indexed prefixes keep their case, and add up") {
  const std::vector<std::string> expected{"Config/", "b:", "c"};
  CHECK(parse({"--index-prefix", "Config/,b:", "--index-prefix", "c"}).options.value().index_prefixes == expected);
  const File file("index-prefix = Config/,b:\nindex-prefix = c\n");
  CHECK(parse({"--config", file.path()}).options.value().index_prefixes == expected);
}

TEST_CASE("short and long names") {
  const auto parsed = parse({"-n",           "a",
                             "-k",           "::1",
                             "-p",           "0",
                             "--threads=2",  "--idle-timeout",
                             "0.5",          "--log-format",
                             "json",         "--log-level=debug",
                             "--partitions", "64",
                             "--replicas",   "1",
                             "--join",       "a:localhost:1,localhost:2",
                             "--advertise",  "[::1]:5",
                             "--max-memory", "512M"});
  REQUIRE_MESSAGE(parsed.options.has_value(), parsed.err);
  CHECK(parsed.options->name == "a");
  CHECK(parsed.options->host == "::1");
  CHECK(parsed.options->port == 0);
  CHECK(parsed.options->threads == 2);
  CHECK(parsed.options->idle_timeout == std::chrono::milliseconds(500));
  CHECK(parsed.log_format == LogFormat::json);
  CHECK(parsed.log_level == dht::LogLevel::debug);
  CHECK(parsed.options->partitions == 64u);
  CHECK(parsed.options->replicas == 1u);
  CHECK(parsed.options->max_memory_bytes == 512u * 1024 * 1024);
  CHECK(parse({"--max-batch-bytes", "1M"}).options->max_batch_bytes == 1024u * 1024);
  CHECK(parsed.options->join == "a:localhost:1,localhost:2");
}

TEST_CASE("the command line wins over the environment, and the environment over the file") {
  const File file("name = \"of-file\"\nport = 1\nmax-value-bytes = 10\n");
  const std::map<std::string, std::string> variables{{"DHTD_NAME", "of-environment"}, {"DHTD_PORT", "2"}};
  const auto parsed = parse({"--config", file.path(), "--name", "of-line"}, variables);
  REQUIRE_MESSAGE(parsed.options.has_value(), parsed.err);
  CHECK(parsed.options->name == "of-line");
  CHECK(parsed.options->port == 2);
  CHECK(parsed.options->max_value_bytes == 10);

  const auto by_variable = parse({}, {{"DHTD_CONFIG", file.path()}, {"DHTD_JOIN", ""}});
  REQUIRE_MESSAGE(by_variable.options.has_value(), by_variable.err);
  CHECK(by_variable.options->name == "of-file");
  CHECK(by_variable.options->port == 1);
}

TEST_CASE("every option can come from the environment") {
  const auto parsed = parse({}, {{"DHTD_HOST", "h"},
                                 {"DHTD_ADVERTISE", "x:1"},
                                 {"DHTD_JOIN", "y:2"},
                                 {"DHTD_PARTITIONS", "16"},
                                 {"DHTD_REPLICAS", "1"},
                                 {"DHTD_THREADS", "3"},
                                 {"DHTD_MAX_KEY_BYTES", "100"},
                                 {"DHTD_MAX_MEMORY", "2g"},
                                 {"DHTD_MAX_CONNECTIONS", "5"},
                                 {"DHTD_MAX_IN_FLIGHT", "6"},
                                 {"DHTD_MAX_BATCHING_DELAY", "0"},
                                 {"DHTD_HEADER_TIMEOUT", "1"},
                                 {"DHTD_STOP_TIMEOUT", "2"},
                                 {"DHTD_LOG_LEVEL", "error"},
                                 {"DHTD_LOG_FORMAT", "json"}});
  REQUIRE_MESSAGE(parsed.options.has_value(), parsed.err);
  CHECK(parsed.options->host == "h");
  CHECK(parsed.options->advertise == "x:1");
  CHECK(parsed.options->join == "y:2");
  CHECK(parsed.options->threads == 3);
  CHECK(parsed.options->max_key_bytes == 100);
  CHECK(parsed.options->max_memory_bytes == 2ull * 1024 * 1024 * 1024);
  CHECK(parsed.options->max_connections == 5);
  CHECK(parsed.options->max_in_flight == 6);
  CHECK(parsed.options->max_batching_delay.count() == 0);
  CHECK(parsed.options->header_timeout == std::chrono::seconds(1));
  CHECK(parsed.options->stop_timeout == std::chrono::seconds(2));
  CHECK(parsed.log_level == dht::LogLevel::error);
}

TEST_CASE("an error names the variable or the line that has the bad value") {
  CHECK(parse({}, {{"DHTD_REPLICAS", "9"}}).err.starts_with("DHTD_REPLICAS: the number of copies must be from 1 to 7"));
  CHECK(parse({}, {{"DHTD_PORT", "x"}}).err.starts_with("DHTD_PORT: "));
  CHECK(parse({}, {{"DHTD_LOG_LEVEL", "loud"}}).err.starts_with("DHTD_LOG_LEVEL: "));
  CHECK(parse({}, {{"DHTD_EXPECT", "2"}}).err.find("DHTD_EXPECT") != std::string::npos);
  const File replicas("# copies\nreplicas = 9\n");
  const File unknown("port = 1\nno-such-option = 1\n");
  const File flag("help = 1\n");
  const File no_setting("port = 1\nname\n");
  for (const auto& [file, text] : {std::pair(&replicas, ", line 2: replicas: the number of copies must be from 1 to 7"),
                                   std::pair(&unknown, ", line 2: there is no option 'no-such-option'"),
                                   std::pair(&flag, ", line 1: there is no option 'help'"),
                                   std::pair(&no_setting, ", line 2: the line is not of the form name = value")}) {
    const auto parsed = parse({}, {{"DHTD_CONFIG", file->path()}});
    CHECK(parsed.exit_code == 2);
    CHECK_MESSAGE(parsed.err.starts_with(file->path() + text), parsed.err);
  }
  const std::string directory = std::filesystem::temp_directory_path().string();
  CHECK(parse({"--config", directory}).err.starts_with(directory + ": "));
}

TEST_CASE("a value that is overridden is not checked") {
  CHECK(parse({"--port", "1"}, {{"DHTD_PORT", "x"}}).options.value().port == 1);
  const File file("port = x\nreplicas = 9\n");
  const auto parsed = parse({"--config", file.path(), "-p", "1"}, {{"DHTD_REPLICAS", "3"}, {"DHTD_PORT", "tcp://a:1"}});
  REQUIRE_MESSAGE(parsed.options.has_value(), parsed.err);
  CHECK(parsed.options->port == 1);
  CHECK(parsed.options->replicas == 3u);
  CHECK(parsed.warnings.empty());
  CHECK(parse({"--help"}, {{"DHTD_PORT", "x"}}).exit_code == 0);
}

TEST_CASE("the variables of a Kubernetes service or a Docker link are ignored with a warning") {
  for (const auto& [variable, value] :
       std::map<std::string, std::string>{{"DHTD_PORT", "tcp://10.96.7.11:9876"}, {"DHTD_NAME", "/web/dhtd"}}) {
    const auto parsed = parse({}, {{variable, value}});
    REQUIRE_MESSAGE(parsed.options.has_value(), parsed.err);
    CHECK(parsed.options->port == 9876);
    CHECK(parsed.options->name.empty());
    REQUIRE(parsed.warnings.size() == 1);
    CHECK(parsed.warnings.front().find(variable) != std::string::npos);
  }
  const File file("port = 1\n");
  CHECK(parse({"--config", file.path()}, {{"DHTD_PORT", "udp://10.96.7.11:53"}}).options.value().port == 1);
}

TEST_CASE("--expect needs a list of nodes, from whatever source") {
  const File file("join = a:1\n");
  CHECK(parse({"--expect", "2"}, {{"DHTD_JOIN", "a:1"}}).options.value().expect == 2);
  CHECK(parse({"--expect", "2", "--config", file.path()}).options.value().expect == 2);
  CHECK(parse({"--expect", "2"}).err.find("--join") != std::string::npos);
}

TEST_CASE("options that exclude or need one another are named as they were given") {
  const File file("port = 1\nexpect = 2\n");
  const auto expecting = parse({"--config", file.path()});
  CHECK(expecting.exit_code == 2);
  CHECK_MESSAGE(expecting.err.starts_with(file.path() + ", line 2: expect needs the option --join"), expecting.err);
  const auto both = parse({"--data-dir", "/d"}, {{"DHTD_MAX_MEMORY", "1G"}});
  CHECK(both.exit_code == 2);
  CHECK_MESSAGE(both.err.starts_with("DHTD_MAX_MEMORY cannot be used with --data-dir"), both.err);
  CHECK(parse({"--data-dir", "/d", "--max-memory", "0"}).options);
}

TEST_CASE("what a full cluster does is left open, or is refuse or evict") {
  CHECK_FALSE(parse({}).options.value().when_full);
  CHECK(parse({"--when-full", "refuse"}).options.value().when_full == dht::WhenFull::refuse);
  const auto evicting = parse({"--when-full=evict", "--max-memory=1G"});
  CHECK(evicting.options.value().when_full == dht::WhenFull::evict);
  CHECK(evicting.warnings.empty());
  CHECK(parse({"--when-full=evict"}).warnings.empty());  // it evicts at the default limit
  const auto on_disk = parse({"--when-full", "evict", "--data-dir", "/d"});
  CHECK(on_disk.exit_code == 2);
  CHECK_MESSAGE(on_disk.err.starts_with("--when-full evict cannot be used with --data-dir"), on_disk.err);
  CHECK(parse({"--when-full", "refuse", "--data-dir", "/d"}).options);
}

TEST_CASE("a minimum of copies that another option prevents is a usage error") {
  for (const std::string other : {"--replicas=2", "--sync=none"}) {
    const auto parsed = parse({"--data-dir=/d", other.c_str()}, {{"DHTD_MIN_COPIES", "2"}});
    CHECK(parsed.exit_code == 2);
    CHECK_MESSAGE(parsed.err.starts_with("DHTD_MIN_COPIES 2 needs"), parsed.err);
    CHECK(parsed.err.find(other.substr(0, other.find('='))) != std::string::npos);
  }
  CHECK(parse({"--min-copies=2", "--replicas=3", "--sync=none"}).options);
  CHECK(parse({"--min-copies=2", "--keep-protocol"}).options);
}

TEST_CASE("options with which no node can start are a usage error") {
  const std::vector<std::vector<std::string>> cases{{"--min-copies=7"},
                                                    {"--host=0.0.0.0", "--join=a:1"},
                                                    {"--host=::", "--join=a:1"},
                                                    {"--sentinel-names=a b"},
                                                    {"--index-prefix=a,b,c,d,e,f,g,h,i,j,k,l,m,n,o,p,q"}};
  for (const auto& arguments : cases)
    CHECK_MESSAGE(parse(arguments).exit_code == 2, arguments.front());
  CHECK(parse({"--min-copies=6", "--host=0.0.0.0", "--join=a:1", "--advertise=b:1"}).options);
}

TEST_CASE("--query-plus is left open, or is plus or blank") {
  CHECK_FALSE(parse({}).options.value().query_plus_is_blank.has_value());
  CHECK((parse({"--query-plus=plus"}).options.value().query_plus_is_blank == false));
  CHECK((parse({"--query-plus=Blank"}).options.value().query_plus_is_blank == true));
  CHECK(parse({"--query-plus=yes"}).exit_code == 2);
}

TEST_CASE("only a node in memory without --max-memory gets a default limit") {
  CHECK(parse({}).fitting_memory_bytes >= read_memory_limits().resident_bytes / 8);
  CHECK(parse({}).fitting_memory_bytes < read_memory_limits().resident_bytes / 2);
  for (const char* option : {"--max-memory=0", "--max-memory=1G", "--data-dir=/d"})
    CHECK(parse({option}).fitting_memory_bytes == 0);
}

TEST_CASE("only a node with a data directory and without --write-buffer gets a default size") {
  CHECK(parse({"--data-dir=/d", "--max-disk=1G"}).fitting_write_buffer_bytes == 32U << 20U);
  CHECK(parse({"--data-dir=/d", "--write-buffer=0"}).fitting_write_buffer_bytes != 0);
  CHECK(parse({"--data-dir=/d", "--write-buffer=64M"}).fitting_write_buffer_bytes == 0);
  CHECK(parse({}).fitting_write_buffer_bytes == 0);
}

TEST_CASE("a safety option that would have no effect is a usage error") {
  CHECK(parse({}, {{"DHTD_SYNC", "always"}}).err.starts_with("DHTD_SYNC always needs --data-dir"));
  CHECK(parse({"--sync=always", "--data-dir=/d"}).options);
  CHECK(parse({"--flush-role=operate"}).err.starts_with("--flush-role operate needs --tokens"));
  CHECK(parse({"--flush-role=operate", "--tokens=t"}).options);
  const std::string directory = std::filesystem::temp_directory_path().string();
  CHECK(parse({"--data-dir=/d", "--join=a:1", "--member-file", directory})
            .err.starts_with("--member-file names a directory"));
}

TEST_CASE("an empty variable of a safety option is a usage error, unless that option is set") {
  for (const std::string variable :
       {"DHTD_CONFIG", "DHTD_DATA_DIR", "DHTD_MEMBER_FILE", "DHTD_TOKENS", "DHTD_CLUSTER_SECRET_FILE",
        "DHTD_TLS_CERTIFICATE", "DHTD_TLS_KEY", "DHTD_TLS_AUTHORITY"}) {
    for (const char* value : {"", "\r"})
      CHECK(parse({}, {{variable, value}}).err.starts_with(variable + " is empty"));
  }
  CHECK(parse({"--data-dir=/d"}, {{"DHTD_DATA_DIR", ""}, {"DHTD_ZONE", ""}}).options);
}

TEST_CASE("a member file that cannot be written stops the start, and --check warns of it") {
  for (const std::string file : {"/no/such/directory/member", "/dev/null"}) {
    const std::string fault = "--member-file " + file + " cannot be written";
    const auto started = parse({"--data-dir=/d", "--join=a:1", "--member-file", file});
    CHECK((started.exit_code == 2 && started.err.starts_with(fault)));
    const auto checked = parse({"--data-dir=/d", "--join=a:1", "--member-file", file, "--check"});
    CHECK((checked.exit_code == 0 && checked.err.starts_with("Warning: " + fault)));
  }
  const std::string writable = std::filesystem::temp_directory_path() / "dhtd-absent-member";
  CHECK(parse({"--data-dir=/d", "--join=a:1", "--member-file", writable}).options);
}

TEST_CASE("tokens beyond loopback need TLS, or --tls off") {
  const std::map<std::string, std::string> exposed{{"DHTD_TOKENS", "t"}, {"DHTD_HOST", "192.0.2.1"}};
  CHECK(parse({}, exposed).err.starts_with("tokens would travel to 192.0.2.1 in plain text"));
  CHECK(parse({"--tls=off"}, exposed).options);
  CHECK(parse({"--tls-certificate=c", "--tls-key=k"}, exposed).options);
  CHECK(parse({"--host=127.0.0.2"}, exposed).options);
}

TEST_CASE("a variable that is nearly an option's name is a usage error, unless that option is set") {
  // Only the environment of the process can be listed.
  const auto error_with = [](const char* variable, const char* value, const std::vector<std::string>& arguments = {}) {
    ::setenv(variable, value, 1);  // NOLINT(concurrency-mt-unsafe): no other thread runs
    std::string error = dht::parse_command_line(arguments).err;
    ::unsetenv(variable);  // NOLINT(concurrency-mt-unsafe)
    return error;
  };
  CHECK(error_with("DHTD_DATADIR", "/d")
            .starts_with("DHTD_DATADIR: there is no such option. Did you mean DHTD_DATA_DIR?"));
  CHECK(error_with("DHTD_TOKEN", "t").find("Did you mean DHTD_TOKENS?") != std::string::npos);
  CHECK(error_with("DHTD_DATADIR", "/d", {"--data-dir=/d"}).empty());
  CHECK(error_with("DHTD_DATADIR", "").empty());
  CHECK(error_with("DHTD_REDIS_PORT_6379_TCP_PORT", "6379").empty());
  CHECK(error_with("DHTD_FROBNICATE", "1").empty());
}

TEST_CASE("a prefix with a blank gets a warning") {
  for (const std::string option : {"--audit-prefix", "--index-prefix"}) {
    CHECK(parse({option + "=a:,b:"}).warnings.empty());
    CHECK(parse({option + "=a: b:"}).warnings.at(0).starts_with(option + " 'a: b:' is one prefix"));
  }
}

TEST_CASE("a mistyped flag gets a suggestion") {
  for (const char* typed : {"--data-dri", "--datadir=x", "--data_dir", "--data"})
    CHECK_MESSAGE(parse({typed}).err.find("Did you mean '--data-dir'?") != std::string::npos, typed);
  CHECK(parse({"--frobnicate"}).err.find("Did you mean") == std::string::npos);
  CHECK(parse({"--frobnicate"}).exit_code == 2);
}

TEST_CASE("the short help fits one screen, and has only flags of the long one") {
  const std::string all = parse({"--help"}).out;
  std::istringstream brief(parse({"-h"}).out);
  CHECK(brief.str().find("--data-dir") != std::string::npos);
  int lines = 0;
  for (std::string line; std::getline(brief, line); ++lines) {
    CHECK(line.size() <= 80);
    if (line.starts_with("  --"))
      CHECK_MESSAGE(all.find(line.substr(2, line.find("  ", 2) - 2)) != std::string::npos, line);
  }
  CHECK(lines < 24);
}

TEST_CASE("a mistyped command gets a suggestion") {
  for (const char* typed : {"mkae-cluster", "make_cluster", "create-cluster", "cluster"})
    CHECK_MESSAGE(parse({typed}).err.find("Did you mean 'make-cluster'?") != std::string::npos, typed);
  CHECK(parse({"status"}).err.find("'dht --help'") != std::string::npos);
}

TEST_CASE("options that have no effect without a data directory are named in a warning") {
  const auto parsed = parse({"--cache", "1G"}, {{"DHTD_SYNC", "none"}});
  REQUIRE(parsed.options);
  REQUIRE(parsed.warnings.size() == 2);
  CHECK(parsed.warnings[0].starts_with("DHTD_SYNC has no effect without --data-dir"));
  CHECK(parsed.warnings[1].starts_with("--cache has no effect without --data-dir"));
  CHECK(parse({"--cache", "1G", "--data-dir", "/d"}).warnings.empty());
}

TEST_CASE("a file of options may begin with a byte order mark, and names no further file") {
  const File marked("\xEF\xBB\xBFport = 1\n");
  CHECK(parse({"--config", marked.path()}).options.value().port == 1);
  const File nested("config = other\n");
  CHECK(parse({"--config", nested.path()}).err.find("line 1: there is no option 'config'") != std::string::npos);
}

TEST_CASE("a list that is given several times has all items") {
  CHECK(parse({"--join", "a:1", "--join", "b:1,c:1"}).options.value().join == "a:1,b:1,c:1");
  CHECK(parse({"--allowed-hosts", "a", "--allowed-hosts", "b"}).options.value().allowed_hosts == "a,b");
  const std::vector<std::string> names{"a", "b", "c"};
  CHECK(parse({"--sentinel-names", "a,b", "--sentinel-names", "c"}).options.value().sentinel_names == names);
}

TEST_CASE("bad usage is exit code 2 and a message on stderr") {
  const std::vector<std::vector<std::string>> cases{{"--port", "65536"},
                                                    {"--port", "x"},
                                                    {"--port"},
                                                    {"--partitions", "1000"},
                                                    {"--partitions", "0"},
                                                    {"--replicas", "0"},
                                                    {"--replicas", "8"},
                                                    {"--lease", "9"},
                                                    {"--lease", "60001"},
                                                    {"--lease", "-10"},
                                                    {"--lease", "1h"},
                                                    {"--lease", "0.5"},
                                                    {"--lease", "99999999999999999999"},
                                                    {"--lease", ""},
                                                    {"--advertise", "nowhere"},
                                                    {"--join", "nonsense"},
                                                    {"--join", "a:1,:::"},
                                                    {"--expect", "2"},
                                                    {"--advertise", "0.0.0.0:1"},
                                                    {"--advertise", "[::]:1"},
                                                    {"--join", "a:1", "--expect", "0"},
                                                    {"--unknown"},
                                                    {"stray"},
                                                    {"--max-value-bytes", "0"},
                                                    {"--max-key-bytes", "65537"},
                                                    {"--max-memory", "half"},
                                                    {"--max-memory", "-1"},
                                                    {"--max-memory", ""},
                                                    {"--max-memory", "99999999999G"},
                                                    {"--when-full", "explode"},
                                                    {"--log-level", "loud"},
                                                    {"--log-format", "xml"},
                                                    {"--name", ""},
                                                    {"--name", "a\nb"},
                                                    {"--idle-timeout", "-1"},
                                                    {"--config", "/nonexistent/file"}};
  for (const auto& arguments : cases) {
    CAPTURE(arguments.front());
    const auto parsed = parse(arguments);
    CHECK_FALSE(parsed.options.has_value());
    CHECK(parsed.exit_code == 2);
    CHECK(parsed.out.empty());
    CHECK(parsed.err.size() > 10);
  }
  CHECK(parse({}, {{"DHTD_PORT", "x"}}).exit_code == 2);
  const File file("no-such-option = 1\n");
  CHECK(parse({"--config", file.path()}).exit_code == 2);
}

TEST_CASE("help and version go to stdout with exit code 0") {
  const auto help = parse({"--help"});
  CHECK_FALSE(help.options.has_value());
  CHECK(help.exit_code == 0);
  CHECK(help.err.empty());
  for (const char* text : {"--name", "--join", "--max-value-bytes", "curl", "DHTD_", "Exit codes"}) {
    CAPTURE(text);
    CHECK(help.out.find(text) != std::string::npos);
  }
  const auto version = parse({"--version"});
  CHECK(version.exit_code == 0);
  CHECK(version.out.starts_with("dhtd "));
}

TEST_CASE("a value in the file may have blanks and brackets, and the lines of a list add up") {
  const File file(
      "# a comment\n; another\n\n  name=hello world of [all]#1  \njoin = a:1\n join = [::1]:1, b:2,c:3\r\n"
      "host = '::1'\nadvertise = \"x:1\"\nport=1");
  const auto read = parse({"--config", file.path()});
  REQUIRE_MESSAGE(read.options.has_value(), read.err);
  CHECK(read.options->name == "hello world of [all]#1");
  CHECK(read.options->join == "a:1,[::1]:1, b:2,c:3");
  CHECK(read.options->host == "::1");
  CHECK(read.options->advertise == "x:1");
  CHECK(read.options->port == 1);
}

TEST_CASE("by default moves follow the load, and a hand-over has no time-out") {
  CHECK(parse({}).options->move_bytes_per_s == 0);
  CHECK_FALSE(parse({}).options->stop_timeout);
  CHECK(parse({"--move-rate", "50M"}).options->move_bytes_per_s == 50u << 20);
  for (const char* value : {"50", "fast", "-1", ""})
    CHECK(parse({"--move-rate", value}).exit_code == 2);
}

TEST_CASE("a time-out is a number of seconds in its range") {
  for (const char* option : {"--idle-timeout", "--header-timeout", "--stop-timeout"}) {
    for (const char* value : {"nan", "NAN", "-nan", "inf", "-inf", "0", "-1", "1e9", "soon", ""}) {
      CAPTURE(option);
      CAPTURE(value);
      CHECK(parse({option, value}).exit_code == 2);
    }
    CHECK(parse({option, "0.001"}).options.has_value());
    CHECK(parse({option, "604800"}).options.has_value());
  }
}

TEST_CASE("a lease comes from the command line, the environment or the file, and the help says when it is fixed") {
  CHECK(parse({"--lease", "10"}).options.value().lease == std::chrono::milliseconds(10));
  CHECK(parse({"--lease=60000"}).options.value().lease == std::chrono::milliseconds(60000));
  CHECK(parse({}, {{"DHTD_LEASE", "250"}}).options.value().lease == std::chrono::milliseconds(250));
  const File file("lease = 500\n");
  CHECK(parse({"--config", file.path()}).options.value().lease == std::chrono::milliseconds(500));
  const File bad("lease = 5\n");
  CHECK(parse({"--config", bad.path()}).err.find("'5' is not a number of milliseconds from 10 to 60000") !=
        std::string::npos);
  const auto help = parse({"--help"}).out;
  CHECK(help.find("--lease MS") != std::string::npos);
  CHECK(help.find("fixed at bootstrap") != std::string::npos);
}

TEST_CASE("a log entry is always one line") {
  const auto at = std::chrono::system_clock::time_point(std::chrono::milliseconds(1'700'000'000'123));
  CHECK(format_log_line(LogFormat::text, dht::LogLevel::warning, at, "a\nb\x1b[0m") ==
        "2023-11-14T22:13:20.123Z warning a\\x0ab\\x1b[0m\n");
  CHECK(format_log_line(LogFormat::json, dht::LogLevel::info, at, "a\n\"b\"\xff") ==
        "{\"time\":\"2023-11-14T22:13:20.123Z\",\"level\":\"info\",\"message\":\"a\\n\\\"b\\\"\xef\xbf\xbd\"}\n");
}

TEST_CASE("an option is not taken for the missing value of another one") {
  const auto parsed = parse({"--zone", "--data-dir=/d"});
  CHECK_FALSE(parsed.options);
  CHECK(parsed.err.starts_with("'--zone' has no value"));
}

TEST_CASE("the ports for Redis clients are closed by default, and each needs a number of its own") {
  CHECK_FALSE(parse({}).options->redis_port);
  CHECK_FALSE(parse({}).options->redis_cluster_port);
  const auto parsed = parse({"--redis-port", "6379", "--redis-cluster-port", "7000", "--redis-exec=one-slot"});
  REQUIRE(parsed.options.has_value());
  CHECK(parsed.options->redis_port == 6379);
  CHECK(parsed.options->redis_cluster_port == 7000);
  CHECK(parsed.options->exec_needs_one_slot);
  CHECK(parse({"--redis-exec=by-slot"}).options.value().exec_by_slot);
  const dht::ServerOptions atomic = parse({"--redis-exec=atomic"}).options.value();
  CHECK((!atomic.exec_by_slot && !atomic.exec_needs_one_slot));
  CHECK(parse({"--redis-port", "9876"}).err.starts_with("--port and --redis-port are both 9876"));
  CHECK(parse({"--sentinel-port", "9876"}).err.starts_with("--port and --sentinel-port are both 9876"));
  CHECK(parse({"--advertise-sentinel", "a:1"}).err.starts_with("--advertise-sentinel needs the option"));
}
