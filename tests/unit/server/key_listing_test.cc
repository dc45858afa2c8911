// `GET /db`: streamed page by page, each key a line.
#include <string>

#include <doctest/doctest.h>

#include "support/server_double.h"

using namespace dhtd;
using namespace dhtd::testing;

namespace {

const std::string kHead =
    "HTTP/1.1 200 OK\r\nContent-Type: text/plain; charset=utf-8\r\nX-Content-Type-Options: nosniff\r\nCache-Control: "
    "no-cache\r\n";

const std::string kChunkedHead = kHead + "Transfer-Encoding: chunked\r\n\r\n";
const std::string kRootAnswer = "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n";

}  // namespace

TEST_CASE("an empty listing, and a short one of several pages, have a length") {
  CHECK(ServerDouble().exchange(http_request("GET /db")) == kHead + "Content-Length: 0\r\n\r\n");
  HeldDouble server;
  server.wire.send(http_request("GET /db"));
  server.table.answer_page("a");
  server.table.answer_page("b", true);
  CHECK(server.wire.receive() == kHead + "Content-Length: 6\r\n\r\na\r\nb\r\n");
}

TEST_CASE_FIXTURE(HeldDouble, "a longer listing comes in chunks, and later answers wait for the last page") {
  CHECK(exchange(http_request("GET /db") + http_request("GET /")).empty());
  table.answer_page(kLongKey);
  CHECK(wire.receive() == kChunkedHead + "8000\r\n" + kLongKey + "\r\n\r\n");
  table.answer_page("c", true);
  CHECK(wire.receive() == "3\r\nc\r\n\r\n0\r\n\r\n" + kRootAnswer);
  CHECK_FALSE(wire.session().finished());
}

TEST_CASE_FIXTURE(HeldDouble, "an HTTP/1.0 client gets the listing until the connection ends") {
  wire.send("GET /db HTTP/1.0\r\nConnection: keep-alive\r\n\r\n");
  table.answer_page(kLongKey);
  table.answer_page("bb", true);
  CHECK(wire.receive() == kHead + "Connection: close\r\n\r\n" + kLongKey + "\r\nbb\r\n");
  CHECK(wire.session().finished());
}

TEST_CASE_FIXTURE(HeldDouble, "HEAD of a listing has no body and asks for one piece only") {
  wire.send(http_request("HEAD /db") + http_request("GET /"));
  table.answer_page(kLongKey);
  CHECK(wire.receive() == kChunkedHead + kRootAnswer);
  CHECK(table.lists.size() == 1);
}

TEST_CASE_FIXTURE(ServerDouble, "CR, LF and % of a key are escaped in the listing, nothing else") {
  table.put("a\r\nb%c d\xff", "");
  CHECK(body_of(exchange(http_request("GET /db"))) == "a%0D%0Ab%25c d\xff\r\n");
}

TEST_CASE_FIXTURE(HeldDouble, "a listing waits for a slow client, so it is never completely in memory") {
  wire.send(http_request("GET /db"));
  table.answer_page(kLongKey);
  table.answer_page(kLongKey);
  CHECK(table.lists.size() == 2);
  wire.receive();
  CHECK(table.lists.size() == 3);
}

TEST_CASE_FIXTURE(HeldDouble,
                  "a listing that fails at once is an error, and one that fails later breaks the connection") {
  wire.send(http_request("GET /db"));
  table.fail_page();
  CHECK(status_of(wire.receive()) == "503");
  wire.send(http_request("GET /db"));
  table.answer_page(kLongKey);
  table.fail_page();
  const auto answer = wire.receive();
  CHECK(status_of(answer) == "200");
  CHECK_FALSE(contains(answer, "0\r\n\r\n"));  // no last chunk, so the client sees that something is missing
  CHECK(wire.session().broken());
}
