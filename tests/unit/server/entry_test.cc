// `/kv/KEY`: one entry, by the usual rules of REST, with time to live, addition and waiting.
#include <chrono>
#include <string>

#include <doctest/doctest.h>

#include "support/server_double.h"

using namespace dhtd;
using namespace dhtd::testing;
using namespace std::chrono_literals;

namespace {

/// Checks that the request is refused with a message that has `part`, and that the table stays empty.
void check_refused(const std::string& asked, const char* part) {
  ServerDouble server;
  const std::string answer = server.exchange(asked);
  CAPTURE(answer);
  CHECK(status_of(answer) == "400");
  CHECK(contains(body_of(answer), "\"error\":\"bad_request\""));
  CHECK(contains(body_of(answer), part));
  CHECK(server.table.size() == 0);
}

std::string wait_request(std::string_view known, std::string_view target = "/kv/k?wait=2") {
  return http_request("GET " + std::string(target), {}, "If-None-Match: " + std::string(known) + "\r\n");
}

}  // namespace

TEST_CASE("a PUT to /kv answers 201 for a new key and 200 for another value, with the new ETag") {
  ServerDouble server;
  const std::string created = server.exchange(http_request("PUT /kv/k", "v"));
  CHECK(status_of(created) == "201");
  CHECK(status_of(server.exchange(http_request("PUT /kv/k", "w"))) == "200");
  const std::string read = server.exchange(http_request("GET /kv/k"));
  CHECK(body_of(read) == "w");
  CHECK(field_of(read, "ETag") != field_of(created, "ETag"));
}

TEST_CASE("an absent key of /kv is 404, and a HEAD for it has no body") {
  ServerDouble server;
  const std::string answer = server.exchange(http_request("GET /kv/k"));
  CHECK(status_of(answer) == "404");
  CHECK(contains(body_of(answer), "\"error\":\"no_such_key\""));
  CHECK(field_of(answer, "ETag").empty());
  const std::string head = server.exchange(http_request("HEAD /kv/k"));
  CHECK(status_of(head) == "404");
  CHECK(body_of(head).empty());
}

TEST_CASE("a DELETE of /kv answers 204 without a length, also for an absent key, and 412 if its condition fails") {
  ServerDouble server;
  server.table.put("k", "v");
  CHECK(server.exchange(http_request("DELETE /kv/k")) == "HTTP/1.1 204 No Content\r\n\r\n");
  CHECK(server.exchange(http_request("DELETE /kv/k")) == "HTTP/1.1 204 No Content\r\n\r\n");
  CHECK(status_of(server.exchange(http_request("DELETE /kv/k", {}, "If-Match: *\r\n"))) == "412");
}

TEST_CASE("/kv and /db are the same table") {
  ServerDouble server;
  server.exchange(http_request("PUT /db/a%2Fb", "v"));
  CHECK(body_of(server.exchange(http_request("GET /kv/a/b"))) == "v");
}

TEST_CASE("an entry with a ttl says how much of it is left, and ends") {
  ServerDouble server;
  server.exchange(http_request("PUT /kv/k?ttl=1.5", "v"));
  server.table.advance_time(250ms);
  CHECK(field_of(server.exchange(http_request("GET /kv/k")), "DHT-TTL") == "1.25");
  CHECK(field_of(server.exchange(http_request("GET /db/k")), "DHT-TTL") == "1.25");
  server.table.advance_time(1250ms);
  CHECK(status_of(server.exchange(http_request("GET /kv/k"))) == "404");
}

TEST_CASE("keep-ttl keeps the end of the entry, and a PUT without it removes the end") {
  ServerDouble server;
  server.exchange(http_request("PUT /kv/k?ttl=30", "v"));
  server.exchange(http_request("PUT /kv/k?keep-ttl", "w"));
  CHECK(field_of(server.exchange(http_request("GET /kv/k")), "DHT-TTL") == "30");
  server.exchange(http_request("PUT /kv/k", "x"));
  CHECK(field_of(server.exchange(http_request("GET /kv/k")), "DHT-TTL").empty());
}

TEST_CASE("add answers the sum as a GET would, and only a new entry takes its ttl") {
  ServerDouble server;
  CHECK(body_of(server.exchange(http_request("POST /kv/n?add=5&ttl=60"))) == "5");
  server.table.advance_time(20s);
  const std::string sum = server.exchange(http_request("POST /kv/n?add=-7&ttl=60"));
  CHECK(body_of(sum) == "-2");
  CHECK(field_of(sum, "DHT-TTL") == "40");
  CHECK(sum == server.exchange(http_request("GET /kv/n")));
}

TEST_CASE("add is 409 if the value is no integer or the sum is too large, and obeys conditions") {
  ServerDouble server;
  server.table.put("text", "five");
  CHECK(contains(server.exchange(http_request("POST /kv/text?add=1")), "not_an_integer"));
  server.table.put("n", "9223372036854775807");
  const std::string answer = server.exchange(http_request("POST /kv/n?add=1"));
  CHECK(status_of(answer) == "409");
  CHECK(contains(answer, "out_of_range"));
  CHECK(status_of(server.exchange(http_request("POST /kv/n?add=-1", {}, "If-None-Match: *\r\n"))) == "412");
  CHECK(server.table.get("n")->value == "9223372036854775807");
}

TEST_CASE("add is 412 outside of its bounds, alone and in a batch") {
  ServerDouble server;
  CHECK(body_of(server.exchange(http_request("POST /kv/n?add=1&min=0&max=1"))) == "1");
  CHECK(status_of(server.exchange(http_request("POST /kv/n?add=1&max=1"))) == "412");
  CHECK(status_of(server.exchange(http_request("POST /kv/n?min=0", "5"))) == "400");
  CHECK(status_of(server.exchange(http_request("POST /kv/n?add=1&min=2&max=1"))) == "400");
  const std::string take = R"({"op":"add","key":"n","add":-1,"min":0})";
  CHECK(status_of(server.exchange(http_request("POST /batch?atomic", take + '\n' + take))) == "412");
  const std::string answers = server.exchange(http_request("POST /batch", take + '\n' + take));
  CHECK(contains(answers, R"("value":"0")"));
  CHECK(contains(answers, R"("status":412)"));
  CHECK(server.table.get("n").value().value == "0");
  CHECK(status_of(server.exchange(http_request("PUT /kv/absent", "1", "If-Match: \"0\"\r\n"))) == "412");
}

TEST_CASE("a wait answers at the first change") {
  ServerDouble server;
  CHECK(server.exchange(wait_request("\"0\"")).empty());
  const dht::Version first = server.table.put("k", "v").version;
  CHECK(body_of(server.wire.receive()) == "v");
  const std::string known = '"' + std::to_string(first) + '"';
  CHECK(server.exchange(wait_request("W/" + known)).empty());
  server.table.erase("k");
  CHECK(status_of(server.wire.receive()) == "404");
  CHECK(status_of(server.exchange(wait_request(known))) == "404");  // has changed already
}

TEST_CASE("a wait without a change is 304 when the time is over") {
  ServerDouble server;
  const std::string tag = field_of(server.exchange(http_request("PUT /kv/k", "v")), "ETag");
  CHECK(server.exchange(wait_request(tag)).empty());
  server.table.advance_time(1999ms);
  CHECK(server.wire.receive().empty());
  server.table.advance_time(1ms);
  CHECK(server.wire.receive() == "HTTP/1.1 304 Not Modified\r\nETag: " + tag + "\r\nCache-Control: no-cache\r\n\r\n");
}

TEST_CASE("a wait ends with 304 if the client closes its side or the server stops") {
  ServerDouble server;
  CHECK(server.exchange(wait_request("\"0\"")).empty());
  SUBCASE("the client closes its side") { server.wire.end_of_input(); }
  SUBCASE("the server stops") { server.wire.session().end_waiting_requests(); }
  CHECK(status_of(server.wire.receive()) == "304");
}

TEST_CASE("a wait needs the version that the client knows") {
  for (const char* known : {"*", "\"1\", \"2\"", "1", "\"\""}) {
    CAPTURE(known);
    check_refused(wait_request(known), "If-None-Match: \\\"VERSION\\\"");
  }
  check_refused(http_request("GET /kv/k?wait=1"), "If-None-Match");
}

TEST_CASE("each wrong parameter of an entry is refused with a sentence about it") {
  check_refused(http_request("PUT /kv/k?ttl=soon", "v"), "'ttl' must be a number of seconds above 0");
  check_refused(http_request("PUT /kv/k?ttl=0", "v"), "not '0'");
  check_refused(http_request("PUT /kv/k?ttl=-1", "v"), "not '-1'");
  check_refused(http_request("PUT /kv/k?ttl=nan", "v"), "not 'nan'");
  check_refused(http_request("PUT /kv/k?ttl=1&ttl=2", "v"), "'ttl' appears twice");
  check_refused(http_request("PUT /kv/k?ttl=%3", "v"), "two hexadecimal digits");
  check_refused(http_request("PUT /kv/k?ttl=1&keep-ttl", "v"), "exclude each other");
  check_refused(http_request("PUT /kv/k?keep-ttl=maybe", "v"), "'keep-ttl' is a switch");
  check_refused(http_request("POST /kv/k?add=1.5"), "'add' must be an integer");
  check_refused(http_request("POST /kv/k?add=9223372036854775808"), "'add' must be an integer");
  check_refused(http_request("GET /kv/k?wait=3601"), "up to 3600");
}

TEST_CASE("a write with a TTL and no body at all keeps the value") {
  ServerDouble server;
  const auto ask = [&server](const std::string& line, const std::string& rest = "\r\n") {
    return server.exchange(line + " HTTP/1.1\r\nHost: a\r\nAccept: */*\r\n" + rest);
  };
  server.table.put("k", "kept");
  for (const char* line : {"PUT /kv/k?ttl=60", "PUT /kv/k?keep-ttl", "POST /kv/k?ttl=60", "PUT /db/k?ttl=60",
                           "PUT /kv/k?field=f&ttl=60"}) {
    const std::string answer = ask(line);
    CHECK_MESSAGE((status_of(answer) == "400" && contains(answer, "PATCH")), answer);
  }
  CHECK(body_of(ask("GET /kv/k")) == "kept");
  CHECK(status_of(ask("POST /kv/n?add=1&ttl=60")) == "200");
  CHECK(status_of(ask("PUT /kv/set?member=m&ttl=60")) == "201");
  CHECK(status_of(ask("PUT /kv/lock?ttl=60", "If-None-Match: *\r\n\r\n")) == "201");
  CHECK(status_of(ask("PUT /db/k")) == "200");
  CHECK(status_of(ask("PUT /kv/k?ttl=60", "Transfer-Encoding: chunked\r\n\r\n0\r\n\r\n")) == "200");
  // The second request has cached header fields.
  for (int i = 0; i < 2; ++i)
    CHECK(status_of(ask("PUT /kv/k?ttl=60", "Content-Length: 0\r\n\r\n")) == "200");
}

TEST_CASE("a switch takes True and False, as Python writes them") {
  check_refused(http_request("PUT /kv/k?ttl=1&keep-ttl=True", "v"), "exclude each other");
  CHECK(status_of(ServerDouble().exchange(http_request("PUT /kv/k?ttl=1&keep-ttl=False", "v"))) == "201");
}

TEST_CASE("/kv refuses parameters that it does not know") {
  check_refused(http_request("PUT /kv/k?tll=5", "v"), "'tll', and takes only: ttl, keep-ttl");
  check_refused(http_request("PUT /kv/k?add=5", "v"), "'add', and takes only: ttl, keep-ttl");
  check_refused(http_request("DELETE /kv/k?ttl=5"), "takes only: field, member");
}

TEST_CASE("/db ignores an unknown parameter only in a read, and only if it selects no other data") {
  ServerDouble server;
  server.table.put("k", "kept");
  for (const char* line : {"PUT /db/k?tll=5", "POST /db/k?x", "DELETE /db/k?x", "DELETE /db/k?field=x", "GET /db?db=1",
                           "GET /db/k?db=1", "GET /db/k?field=x", "GET /db/k?fields", "GET /db/k?_=1&member=x",
                           "GET /db/k?members", "GET /db?prefix=zz", "GET /db/?key=k"})
    CHECK_MESSAGE(status_of(server.exchange(http_request(line))) == "400", std::string(line));
  CHECK(body_of(server.exchange(http_request("GET /db/k?_=1798156800"))) == "kept");
}

TEST_CASE("a plus is a blank in a query, and a plus sign in a path") {
  ServerDouble server;
  server.table.put("a b", "blank");
  server.table.put("a+b", "plus");
  CHECK(body_of(server.exchange(http_request("GET /kv/?key=a+b"))) == "blank");
  CHECK(body_of(server.exchange(http_request("GET /kv/?key=a%2Bb"))) == "plus");
  CHECK(body_of(server.exchange(http_request("GET /kv/a+b"))) == "plus");
}
