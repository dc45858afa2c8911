// `GET /kv`: the entries of the whole table, as lines of JSON.
#include <chrono>
#include <set>
#include <sstream>
#include <string>
#include <system_error>

#include <doctest/doctest.h>
#include <nlohmann/json.hpp>

#include "support/server_double.h"

using namespace dhtd;
using namespace dhtd::testing;

namespace {

/// One answer to `GET /kv`.
struct EntryLines {
  std::set<std::string> keys;
  nlohmann::json next;  ///< the cursor in the last line
};

/// Asks for a listing, on a connection that ends after it, so that its body is not in chunks.
EntryLines list_entries(ServerDouble& server, const std::string& query) {
  Wire wire(server.router, server.shared);
  std::istringstream lines(body_of(wire.exchange("GET /kv?" + query + " HTTP/1.0\r\n\r\n")));
  EntryLines listing;
  for (std::string line; std::getline(lines, line);) {
    const auto parsed = nlohmann::json::parse(line);
    if (parsed.contains("next")) {
      listing.next = parsed["next"];
      CHECK(lines.peek() == std::istringstream::traits_type::eof());
    } else {
      CHECK(listing.keys.insert(parsed.at("key")).second);
    }
  }
  return listing;
}

}  // namespace

TEST_CASE("each line has key, version and ttl, and the value if asked for") {
  ServerDouble server;
  const std::string version =
      std::to_string(server.table.put("k", "a \"b\"\n", {.ttl = std::chrono::seconds(5)}).version);
  const std::string line = "{\"key\":\"k\",\"version\":\"" + version + "\",\"ttl\":5";
  CHECK(body_of(server.exchange(http_request("GET /kv"))) == line + "}\n{\"next\":null}\n");
  CHECK(body_of(server.exchange(http_request("GET /kv?values"))) ==
        line + ",\"value\":\"a \\\"b\\\"\\n\"}\n{\"next\":null}\n");
}

TEST_CASE("a sorted list has the smallest keys, and is refused if it is too large") {
  ServerDouble server;
  for (int i = 0; i < 5; ++i)
    server.table.put("k" + std::to_string(i), std::string(1'000'000, 'v'));
  const auto keys_of = [&server](const std::string& query) {
    std::istringstream lines(body_of(server.exchange(http_request("GET /kv?sorted" + query))));
    std::string keys;
    for (std::string line; std::getline(lines, line);)
      keys += nlohmann::json::parse(line).value("key", line) + " ";
    return keys;
  };
  CHECK(keys_of("") == "k0 k1 k2 k3 k4 {\"next\":null} ");
  CHECK(keys_of("&values&limit=2") == "k0 k1 {\"next\":null,\"truncated\":true} ");
  CHECK(contains(keys_of("&values"), "at most 50000 entries and 4 MiB"));
  CHECK(contains(keys_of("&cursor=5"), "no cursor"));
}

TEST_CASE("keys and values that are not UTF-8 are in base64, under other names") {
  ServerDouble server;
  server.table.put("\xff", std::string_view("\0\x80", 2));
  const std::string answer = server.exchange(http_request("GET /kv?values"));
  CHECK(contains(answer, "{\"key64\":\"/w==\","));
  CHECK(contains(answer, ",\"value64\":\"AIA=\"}\n"));
}

TEST_CASE("a prefix selects keys, percent-decoded") {
  ServerDouble server;
  for (const char* key : {"a/1", "a/2", "b/1"})
    server.table.put(key, "v");
  CHECK(list_entries(server, "prefix=a%2F").keys == std::set<std::string>{"a/1", "a/2"});
  CHECK(list_entries(server, "prefix=c").keys.empty());
}

TEST_CASE("a limit ends the listing, and its cursor goes on, with every key exactly once") {
  ServerDouble server;
  std::set<std::string> expected;
  for (int i = 0; i < 100; ++i) {
    expected.insert("key" + std::to_string(i));
    server.table.put("key" + std::to_string(i), std::string(static_cast<std::size_t>(i) * 30, 'x'));
  }
  std::set<std::string> keys;
  std::string cursor = "0";
  for (int pages = 0; pages < 15; ++pages) {
    const EntryLines part = list_entries(server, "values&limit=7&cursor=" + cursor);
    CHECK(part.keys.size() == (pages < 14 ? 7 : 2));
    for (const std::string& key : part.keys)
      CHECK(keys.insert(key).second);
    CHECK(part.next.is_null() == (pages == 14));
    if (!part.next.is_null()) cursor = part.next;
  }
  CHECK(keys == expected);
}

TEST_CASE("a long listing is read from the table only as fast as the client reads it") {
  http::Limits limits;
  limits.max_output_bytes = 1000;
  HeldDouble server(limits);
  CHECK(server.exchange(http_request("GET /kv")).empty());
  dht::TablePage page{.entries = {{.key = std::string(2000, 'k')}}, .next = 5};
  server.table.lists.at(0)({}, page);
  CHECK(server.table.lists.size() == 1);
  server.wire.receive(1500);
  CHECK(server.table.lists.size() == 2);
}

TEST_CASE("a listing that fails at once is an error, and one that fails later says where to go on") {
  HeldDouble server;
  server.exchange(http_request("GET /kv"));
  server.table.lists.at(0)(dht::Errc::not_applied, {});
  CHECK(status_of(server.wire.receive()) == "503");
  server.exchange(http_request("GET /kv"));
  server.table.lists.at(1)({}, {.entries = {{.key = "k"}}, .next = 5});
  server.table.lists.at(2)(dht::Errc::not_applied, {});
  const std::string answer = server.wire.receive();
  CHECK(contains(answer, "{\"next\":\"5\",\"error\":\"not_applied\",\"message\":\""));
  CHECK_FALSE(contains(answer, "0\r\n\r\n"));  // no last chunk, so the client sees that something is missing
  CHECK(server.wire.session().broken());
}

TEST_CASE("each wrong parameter of a listing is refused with a sentence about it") {
  struct Case {
    const char* query;
    const char* part;
  };
  for (const Case& each : {Case{"limit=0", "'limit' must be an integer from 1"}, Case{"limit=many", "not 'many'"},
                           Case{"cursor=null", "'cursor' must be an integer"},
                           Case{"cursor=9007199254740992", "'cursor' must be an integer"},
                           Case{"values=3", "'values' is a switch"}, Case{"perfix=a", "'perfix'"}}) {
    ServerDouble server;
    const std::string answer = server.exchange(http_request("GET /kv?" + std::string(each.query)));
    CAPTURE(answer);
    CHECK(status_of(answer) == "400");
    CHECK(contains(answer, each.part));
  }
}

TEST_CASE("a cursor that the table refuses is explained") {
  ServerDouble server;
  server.table.fail_next(dht::Errc::invalid_argument);
  const std::string answer = server.exchange(http_request("GET /kv?cursor=77"));
  CHECK(status_of(answer) == "400");
  CHECK(contains(answer, "'cursor' must be the 'next' of an earlier answer"));
}
