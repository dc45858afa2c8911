// WatchedFiles: changes are applied when they are complete and valid.
#include "access/watched_files.h"

#include <fstream>

#include <doctest/doctest.h>

#include "../../temp_directory.h"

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

}  // namespace
}  // namespace dhtd
