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

}  // namespace
}  // namespace dhtd
