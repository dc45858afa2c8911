// How the files of the page are served. tests/ui checks the page itself.
#include <doctest/doctest.h>

#include "routes/ui_files.h"
#include "support/server_double.h"

namespace dhtd::testing {
namespace {

std::string get_without_token(const std::string& path) {
  return ServerDouble({}, kWithTokens).exchange(http_request("GET " + path));
}

TEST_CASE("each file of the page is served without a token, and with the policy") {
  for (const UiFile& file : ui_files()) {
    const std::string answer = get_without_token("/ui/" + std::string(file.name));
    CHECK(answer.ends_with(file.content));
    for (const char* part : {"200 OK", "Policy: default-src 'none';", "frame-ancestors 'none'", "nosniff"})
      CHECK_MESSAGE(contains(answer, part), std::string(file.name), " lacks ", std::string(part));
  }
}

TEST_CASE("/ui leads to the page") {
  CHECK(status_of(get_without_token("/ui")) == "302");
  CHECK(contains(get_without_token("/ui"), "Location: ui/\r\n"));
  CHECK(contains(get_without_token("/ui/"), "Content-Type: text/html; charset=utf-8\r\n"));
}

TEST_CASE("no path below /ui/ reaches anything but the page") {
  for (const char* path : {"/ui/embed.py", "/ui/../dht/status", "/ui/%2e%2e/kv", "/ui//"})
    CHECK(status_of(get_without_token(path)) == "404");
  CHECK(status_of(get_without_token("/uix")) == "401");
}

}  // namespace
}  // namespace dhtd::testing
