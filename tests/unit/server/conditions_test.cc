// Conditions, caching and encodings, by RFC 9110 and 9111.
#include <string>

#include <doctest/doctest.h>

#include "http/date_line.h"
#include "support/server_double.h"

namespace dhtd::testing::conditions {
namespace {

struct OneEntry {
  std::string ask(const std::string& line, const std::string& fields, std::string_view body = {}) {
    return server.exchange(http_request(line, body, fields + "\r\n"));
  }
  std::string status(const std::string& line, const std::string& fields, std::string_view body = {}) {
    return std::string(status_of(ask(line, fields, body)));
  }

  ServerDouble server;
  const std::string tag{field_of(server.exchange(http_request("PUT /kv/k", "1")), "ETag")};
};

TEST_CASE_FIXTURE(OneEntry, "If-Match on a read compares strong tags, before If-None-Match") {
  CHECK(status("GET /kv/k", "If-Match: \"x\", " + tag) == "200");
  CHECK(status("GET /kv/k", "If-Match: W/" + tag) == "412");
  CHECK(status("GET /kv/k", "If-Match: \"x\"\r\nIf-None-Match: " + tag) == "412");
  CHECK(status("GET /kv/k", "If-Match: *\r\nIf-None-Match: " + tag) == "304");
  CHECK(status("GET /kv/absent", "If-Match: *") == "404");
}

TEST_CASE_FIXTURE(OneEntry, "a write takes lists of tags") {
  CHECK(status("PUT /kv/k", "If-None-Match: \"x\", W/" + tag, "2") == "412");
  CHECK(status("PUT /kv/k", "If-None-Match: \"*\"", "2") == "400");
  CHECK(status("PUT /kv/k", "If-Match: \"x\", \"7\"", "2") == "412");
  CHECK(status("PUT /kv/k", "If-Match: \"x\",, " + tag, "5") == "200");
  CHECK(status("DELETE /kv/k", "If-Match: \"x\", " + tag) == "412");
  CHECK(body_of(ask("POST /kv/k?add=1", "If-Match: *\r\nIf-None-Match: " + tag)) == "6");
}

TEST_CASE_FIXTURE(OneEntry, "a part of a value and a compressed batch change nothing") {
  CHECK(status("PUT /kv/k", "Content-Range: bytes 0-0/5", "x") == "400");
  CHECK(status("POST /batch", "Content-Encoding: gzip", R"({"op":"delete","key":"k"})") == "415");
  CHECK(status("POST /batch", "Accept: */*", "\x1f\x8b") == "415");
  CHECK(body_of(ask("GET /kv/k", "Accept: */*")) == "1");
}

TEST_CASE_FIXTURE(OneEntry, "no cache may use an entry, its absence or a listing without asking") {
  for (const char* line : {"GET /kv/k", "GET /kv/absent", "GET /db/absent", "GET /kv", "GET /db", "GET /dht/export"})
    CHECK_MESSAGE(field_of(ask(line, "Accept: */*"), "Cache-Control") == "no-cache", line);
  CHECK(field_of(ask("GET /kv/k", "If-None-Match: " + tag), "Cache-Control") == "no-cache");
}

TEST_CASE_FIXTURE(OneEntry, "the host of an absolute target replaces the Host field") {
  CHECK(status("GET http://other.example/kv/k", "Origin: http://other.example") == "403");
  CHECK(status_of(server.exchange("GET http://localhost/kv/k HTTP/1.1\r\nHost: other.example\r\n\r\n")) == "200");
}

TEST_CASE("the date has the form of RFC 9110") {
  http::Limits limits;
  http::DateLine date(limits);
  limits.wall_clock_s = []() -> std::int64_t { return 784111777; };
  CHECK(date.current() == "Date: Sun, 06 Nov 1994 08:49:37 GMT\r\n");
  limits.wall_clock_s = []() -> std::int64_t { return 951868799; };
  CHECK(date.current() == "Date: Tue, 29 Feb 2000 23:59:59 GMT\r\n");
  limits.wall_clock_s = []() -> std::int64_t { return 951868800; };
  CHECK(date.current() == "Date: Wed, 01 Mar 2000 00:00:00 GMT\r\n");
}

TEST_CASE("an answer that another thread has written gets the worker's date") {
  http::Limits limits;
  SUBCASE("without a clock") {}
  SUBCASE("with a clock") {
    limits.wall_clock_s = []() -> std::int64_t { return 784111777; };
  }
  http::DateLine date(limits);
  std::string expected;
  http::append_response(expected, {}, {}, date.current());
  std::string answer;
  http::append_response(answer, {}, {}, date.placeholder());
  date.fill_in(answer);
  CHECK(answer == expected);
}

}  // namespace
}  // namespace dhtd::testing::conditions
