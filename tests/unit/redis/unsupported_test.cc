// Unknown commands and scripts are counted, and logged once.
#include "redis/unsupported.h"

#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include <doctest/doctest.h>

#include "redis/command_table.h"

namespace dhtd::redis::unsupported_test {
namespace {

struct Noted {
  std::vector<std::string> lines;
  UnsupportedLog log{[this](dht::LogLevel, std::string_view line) { lines.emplace_back(line); }};
};

TEST_CASE_FIXTURE(Noted,
                  "each unknown command and script is logged once, except a probe that libraries expect to fail") {
  for (const char* name : {"PFADD", "pfadd", "JSON.SET", "CLIENT|MAINT_NOTIFICATIONS"})
    log.note_command(name);
  log.note_script("abc");
  log.note_script("abc");
  CHECK(log.commands() == 3);
  CHECK(log.scripts() == 2);
  REQUIRE(lines.size() == 3);
  CHECK(lines[0].find("'pfadd', which is logged only once: dhtd has no HyperLogLogs") != std::string::npos);
  CHECK(lines[1].find("'json.set'") != std::string::npos);
  CHECK(lines[2].find("script abc") != std::string::npos);
}

TEST_CASE_FIXTURE(Noted, "invented names fill neither the log nor the memory, and a password is not logged") {
  log.note_command("s3cret\n");
  CHECK(lines.at(0).find("s3cret") == std::string::npos);
  for (char first = 'a'; first <= 'z'; ++first) {
    for (char second = 'a'; second <= 'z'; ++second)
      log.note_command(std::string{first, second});
  }
  CHECK(lines.size() == 256);
  log.note_command("BITOP");
  CHECK(lines.size() == 257);
}

TEST_CASE_FIXTURE(Noted, "a refused script or command of Redis counts for one period after its last use") {
  using std::chrono::minutes;
  CHECK(log.collect_recent({}) == RefusedCalls());
  log.note_script("abc");
  log.note_command("PFADD");
  CHECK(log.collect_recent({}) == RefusedCalls{.has_scripts = true, .commands = {"pfadd"}});
  log.note_script("abc");
  CHECK(log.collect_recent({minutes(14)}) == RefusedCalls{.has_scripts = true, .commands = {"pfadd"}});
  CHECK(log.collect_recent({minutes(15)}) == RefusedCalls{.has_scripts = true});
  CHECK(log.collect_recent({minutes(29)}) == RefusedCalls());
}

TEST_CASE_FIXTURE(Noted, "probes and rare typing errors cause no warning") {
  for (int minute = 0; minute < 100; minute += 2) {
    for (const char* name : {"CLIENT|MAINT_NOTIFICATIONS", "CLIENT|NO-EVICT", "config|set", "LATENCY", "MODULE", "gte"})
      log.note_command(name);
    REQUIRE(log.collect_recent({std::chrono::minutes(minute)}) == RefusedCalls());
  }
}

TEST_CASE_FIXTURE(Noted, "a client's own words cause a warning if they are frequent, but are never named") {
  for (std::uint64_t i = 0; i < RecentRefusals::kLeastOthers; ++i) {
    CHECK(log.collect_recent({}) == RefusedCalls());
    log.note_command("password");
  }
  CHECK(log.collect_recent({}) == RefusedCalls{.has_other_commands = true});
  CHECK(log.collect_recent({RefusedCalls::kPeriod}) == RefusedCalls());
}

TEST_CASE_FIXTURE(Noted, "the list of refused commands is bounded") {
  for (const char* name : {"geoadd", "geodist", "geohash", "geopos", "pfadd", "pfcount", "pfmerge", "lcs", "dump"})
    log.note_command(name);
  const RefusedCalls calls = log.collect_recent({});
  CHECK(calls.commands.size() == RefusedCalls::kMostNames);
  CHECK(calls.has_other_commands);
}

TEST_CASE("no command of the table is described as missing") {
  for (const Command& command : all_commands())
    CHECK_MESSAGE(advice_without(command.name).empty(), std::string(command.name));
}

}  // namespace
}  // namespace dhtd::redis::unsupported_test
