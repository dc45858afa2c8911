// WatchedFiles: changes are applied when they are complete and valid.
#include "access/watched_files.h"

#include <filesystem>
#include <fstream>
#include <string>

#include <doctest/doctest.h>

#include "../../temp_directory.h"
#include "access/credential_files.h"

namespace dhtd {
namespace {

TEST_CASE("a watched file is applied once it has stopped changing, unless it is refused") {
  const dht::testing::TempDirectory directory;
  const std::string path = directory.path() / "file";
  std::string applied;
  int errors = 0;
  const auto apply = [&](const std::vector<std::string>& texts) {
    if (texts.front() == "bad") throw std::invalid_argument("it is bad");
    applied += texts.front() + ';';
    return std::string();
  };
  const auto log = [&](dht::LogLevel level, std::string_view) { errors += level == dht::LogLevel::error; };
  CHECK_THROWS_AS(WatchedFiles("words", {path}, apply, log), std::runtime_error);
  std::ofstream(path) << "first";
  WatchedFiles files("words", {path}, apply, log);
  for (const char* text : {"sec", "second", "second", "second", "bad", "bad", "bad"}) {
    std::ofstream(path) << text;
    files.poll();
  }
  CHECK(applied == "first;second;");
  CHECK(errors == 1);
  CHECK(files.is_refused());
  std::ofstream(path) << "second";
  files.poll();
  files.poll();
  CHECK_FALSE(files.is_refused());
}

TEST_CASE("a file of zero bytes is applied only after the delay") {
  const dht::testing::TempDirectory directory;
  const std::string path = directory.path() / "file";
  std::string applied;
  int warnings = 0;
  std::ofstream(path) << "first";
  WatchedFiles files(
      "words", {path}, [&](const std::vector<std::string>& texts) { return applied += texts.front() + ';'; },
      [&](dht::LogLevel level, std::string_view) { warnings += level == dht::LogLevel::warning ? 1 : 0; });
  files.delay_empty_file(std::chrono::seconds(5), std::chrono::milliseconds(500));
  const auto poll = [&](const char* text, int times) {
    std::ofstream(path) << text;
    while (times-- > 0)
      files.poll();
  };
  poll("", 10);
  poll("second", 2);
  poll("", 10);
  CHECK(applied == "first;second;");
  poll("", 1);
  CHECK(applied == "first;second;;");
  poll("", 20);
  CHECK(warnings == 2);
}

TEST_CASE("while the tokens file is refused, a token whose hash has been gone for 5 s is revoked") {
  const dht::testing::TempDirectory directory;
  const std::string path = directory.path() / "tokens";
  const auto line = [](const std::string& name, const std::string& role) {
    return name + ' ' + role + " * " + access::sha256_of(name) + '\n';
  };
  const std::string all = line("kept", "read") + line("typo", "read") + line("lowered", "write") + line("gone", "read");
  std::ofstream(path) << all;
  CredentialFiles files({.tokens_file = path, .tls = dht::TlsMode::off}, [](dht::LogLevel, std::string_view) {});
  const auto tokens_after = [&files](int polls) {
    while (polls-- > 0)
      files.poll();
    std::string tokens;
    for (const access::Token& token : files.tokens())
      tokens += token.name + ':' + std::string(to_string(token.role)) + ' ';
    return tokens;
  };
  constexpr int kPollsIn5s = std::chrono::seconds(5) / CredentialFiles::kPollInterval;
  const std::string before = tokens_after(0);
  std::string remaining;
  SUBCASE("beside a malformed line") {
    std::ofstream(path) << line("kept", "read") << line("typo", "raed") << line("lowered", "read") << "# "
                        << line("gone", "read") << line("new", "operate");
    remaining = "kept:read typo:read lowered:read ";
  }
  SUBCASE("without the file") { std::filesystem::remove(path); }
  CHECK(tokens_after(kPollsIn5s - 1) == before);
  CHECK(tokens_after(2) == remaining);
  CHECK(files.has_refused_file());
  std::ofstream(path) << all;
  CHECK(tokens_after(2) == before);
  CHECK_FALSE(files.has_refused_file());
}

}  // namespace
}  // namespace dhtd
