// The fields of a hash and the members of a set over HTTP.
#include <limits>
#include <string>

#include <doctest/doctest.h>

#include <dht/collections.h>
#include <dht/table_decorator.h>

#include "support/server_double.h"

namespace dhtd::testing {
namespace {

struct ServerWithFields : ServerDouble {
  std::string status(const std::string& request_line, std::string_view body = {}, const std::string& headers = {}) {
    return std::string(status_of(exchange(http_request(request_line, body, headers))));
  }
  std::string body(const std::string& request_line) {
    return std::string(body_of(exchange(http_request(request_line))));
  }
};

TEST_CASE_FIXTURE(ServerWithFields, "a field is written, read, counted, listed and deleted") {
  CHECK(status("PUT /kv/user?field=name&ttl=60", "Ann") == "201");
  CHECK(status("PUT /kv/user?field=name", "Anna") == "200");
  CHECK(status("PUT /kv/user?field=%FF", "\xff") == "201");
  CHECK(body("POST /kv/user?field=visits&add=-2") == "-2");
  CHECK(body("GET /kv/user?field=name") == "Anna");
  CHECK(field_of(exchange(http_request("GET /kv/user?field=name")), "DHT-TTL") == "60");
  CHECK(body("GET /kv/user?fields") == R"({"field":"name","value":"Anna"}
{"field64":"/w==","value64":"/w=="}
{"field":"visits","value":"-2"}
)");
  CHECK(status("DELETE /kv/user?field=name") == "204");
  CHECK(contains(body("GET /kv/user?field=name"), "no_such_element"));
  CHECK(contains(body("GET /kv/other?fields"), "no_such_key"));
}

class ResultMeasuringTable final : public dht::TableDecorator {
 public:
  using TableDecorator::TableDecorator;

  std::size_t value_bytes = 0;  ///< in the first step of the last transaction

 private:
  dht::OperationId do_transact(std::span<const dht::TransactionStep> steps, const dht::TransactionOptions& options,
                               dht::TransactionHandler handler) override {
    auto measure = [this, handler = std::move(handler)](std::error_code error, dht::TransactionResult result) mutable {
      value_bytes = result.steps.at(0).value.value().size();
      handler(error, std::move(result));
    };
    return TableDecorator::do_transact(steps, options, std::move(measure));
  }
};

TEST_CASE_FIXTURE(ServerWithFields, "a read of one field fetches only that field") {
  dht::Hash(table, "user").put("photo", std::string(10'000, 'x'));
  dht::Hash(table, "user").put("name", "Anna");
  ResultMeasuringTable measured(table);
  SharedParts parts(measured, {});
  Wire client(router, parts, limits);
  CHECK(body_of(client.exchange(http_request("GET /kv/user?field=name"))) == "Anna");
  CHECK((measured.value_bytes > 0 && measured.value_bytes < 100));
}

TEST_CASE_FIXTURE(ServerWithFields, "a member is added, found, listed and deleted") {
  CHECK(status("PUT /kv/tags?member=red") == "201");
  CHECK(status("PUT /kv/tags?member=red") == "200");
  CHECK(status("GET /kv/tags?member=red") == "200");
  CHECK(status("GET /kv/tags?member=blue") == "404");
  CHECK(body("GET /kv/tags?members") == "{\"member\":\"red\"}\n");
  CHECK(status("DELETE /kv/tags?member=red") == "204");
  CHECK(table.size() == 0);
}

TEST_CASE_FIXTURE(ServerWithFields,
                  "conditions compare the version of the whole hash, whose bytes a plain put copies") {
  dht::Hash(table, "a").put("x", "1");
  const std::string tag = "\"" + std::to_string(table.get("a")->version) + "\"\r\n";
  CHECK(status("GET /kv/a?field=x", {}, "If-None-Match: " + tag) == "304");
  CHECK(status("PUT /kv/a?field=y", "2", "If-Match: " + tag) == "201");
  CHECK(status("PUT /kv/a?field=y", "3", "If-Match: " + tag) == "412");
  CHECK(status("PUT /kv/b", body("GET /kv/a")) == "201");
  CHECK(body("GET /kv/b?field=y") == "2");
}

TEST_CASE_FIXTURE(ServerWithFields, "a wrong request for an element changes nothing") {
  table.put("text", "v");
  dht::Hash(table, "hash").put("name", "Anna");
  for (const char* line :
       {"GET /kv/text?fields", "PUT /kv/text?field=a", "DELETE /kv/hash?member=name", "POST /kv/hash?field=name&add=1"})
    CHECK(status(line) == "409");
  for (const char* line : {"DELETE /kv/hash?fields", "PUT /kv/hash?members", "DELETE /kv/hash?field=name&member=a",
                           "DELETE /kv/hash?field=name&field=a", "GET /kv/hash?field=name&wait=1",
                           "GET /kv/hash?fields=no", "POST /kv/new?member=a&add=1", "PUT /kv/hash?field=%x"})
    CHECK(status(line) == "400");
  CHECK(status("PUT /kv/new?member=a", "body") == "400");
  CHECK(table.size() == 2);
  CHECK(dht::Hash(table, "hash").get("name") == "Anna");
}

TEST_CASE_FIXTURE(ServerWithFields, "a sorted set gives its size, ranks, ranges and pops") {
  const dht::SortedSet set(table, "z");
  set.add("a", -std::numeric_limits<double>::infinity());
  set.add("b", 1.5);
  set.add("c", 2);
  const std::string a = "{\"member\":\"a\",\"score\":\"-inf\"}\n";
  const std::string b = "{\"member\":\"b\",\"score\":1.5}\n";
  const std::string c = "{\"member\":\"c\",\"score\":2}\n";
  CHECK(body("GET /kv/z?size") == "{\"type\":\"sorted_set\",\"elements\":3,\"bytes\":53}\n");
  CHECK(body("GET /kv/z?scores") == a + b + c);
  CHECK(body("GET /kv/z?scores&reverse&offset=1") == b + a);
  CHECK(body("GET /kv/z?scores&offset=3").empty());
  CHECK(body("GET /kv/z?scores&by=score&above=-inf&max=2") == b + c);
  CHECK(body("GET /kv/z?scores&by=score&below=2&reverse&limit=1") == b);
  CHECK(body("GET /kv/z?scores&by=score&below=-inf").empty());
  CHECK(body("GET /kv/z?scores&cursor=0") == a + b + c + "{\"next\":null}\n");
  CHECK(body("GET /kv/z?rank=c") == "2");
  CHECK(body("GET /kv/z?rank=c&reverse") == "0");
  CHECK(contains(body("GET /kv/z?rank=d"), "no_such_element"));
  CHECK(body("POST /kv/z?scores&pop=1") == a);
  CHECK(body("POST /kv/z?scores&pop=5&reverse") == c + b);
  CHECK(status("POST /kv/z?scores&pop=1") == "200");
  CHECK(table.size() == 0);
}

TEST_CASE_FIXTURE(ServerWithFields, "a wrong range or pop changes nothing") {
  table.put("text", "v");
  dht::SortedSet(table, "z").add("a", 1);
  for (const char* line : {"GET /kv/text?size", "GET /kv/text?scores", "GET /kv/text?rank=a", "GET /kv/z?members",
                           "POST /kv/z?members&pop=1"})
    CHECK(status(line) == "409");
  for (const char* line :
       {"GET /kv/z?scores&size", "GET /kv/z?scores&pop=1", "POST /kv/z?scores", "POST /kv/z?scores&pop=0",
        "DELETE /kv/z?scores", "DELETE /kv/z?rank=a", "PUT /kv/z?size", "GET /kv/z?scores&min=1",
        "GET /kv/z?scores&by=x", "GET /kv/z?scores&by=score&min=nan", "GET /kv/z?scores&by=score&min=1&above=1",
        "GET /kv/z?scores&by=score&max=", "GET /kv/z?scores&cursor=0&reverse", "GET /kv/z?scores&limit=0",
        "GET /kv/z?members&offset=1"})
    CHECK(status(line) == "400");
  CHECK(dht::SortedSet(table, "z").score("a") == 1);
}

}  // namespace
}  // namespace dhtd::testing
