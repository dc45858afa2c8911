// The parser must give the same results with and without its HeaderCache.
#include <cstddef>
#include <initializer_list>
#include <random>
#include <string>
#include <string_view>
#include <vector>

#include <doctest/doctest.h>

#include <dht/http_route.h>
#include <dht/testing/fake_table.h>

#include "http/parser.h"

namespace dhtd::testing::header_cache {
namespace {

using http::Parser;

/// All that a session can see after a call of `parse`.
std::string visible_state(Parser& parser, Parser::ParseResult result, bool with_lines) {
  std::string text;
  const auto add = [&text](auto... numbers) {
    ((text += std::to_string(static_cast<std::size_t>(numbers)) + ' '), ...);
  };
  add(result.outcome, result.consumed, parser.phase(), parser.has_head(), parser.body_progress(),
      parser.incomplete_bytes(), parser.awaits_continue());
  if (parser.failed()) return text + parser.failure().message;
  if (!parser.has_head()) return text;
  const http::Request& request = parser.request();
  add(request.method, request.http_1_0, request.keep_alive, request.is_last, request.present, parser.is_in_place(),
      request.body_copy != nullptr);
  text.append(request.path).append("|").append(request.query).append("|").append(request.body);
  for (std::size_t i = 0; i < http::kFields; ++i)
    text.append("|").append(request.field(static_cast<http::Field>(i)).value_or("-"));
  if (!with_lines) return text;
  dht::testing::FakeTable table;
  const dht::HttpRequest of_program{{}, {}, {}, table, {}, {}, request.header_lines};
  for (const char* const name : {"accept", "connection", "host", "if-match", "origin", "x-trace"})
    text.append("|").append(of_program.header(name).value_or("-"));
  return text;
}

/// Makes the bytes of one connection, whose requests mostly repeat a header block.
class RandomClient {
 public:
  explicit RandomClient(unsigned seed) : random_(seed) {}

  std::vector<std::string> inputs() {
    Shape shapes[] = {shape(), shape()};
    std::vector<std::string> inputs(1);
    for (int i = 0; i < 16; ++i) {
      Shape& used = shapes[below(2)];
      if (below(12) == 0) used = shape();
      if (below(12) == 0) used.method = method();
      if (below(24) == 0) used.version = version();
      if (below(24) == 0) inputs.back() += one_of({"\r\n", "\r\n", "\r", "\n", " "});
      if (below(3) == 0) inputs.emplace_back();
      std::string request = used.method + url() + used.version + used.rest;
      while (below(10) == 0)
        mutate(request);
      while (below(6) == 0) {
        const std::size_t cut = below(request.size());
        inputs.back() += request.substr(0, cut);
        inputs.emplace_back();
        request.erase(0, cut);
      }
      inputs.back() += request;
    }
    return inputs;
  }

 private:
  struct Shape {
    std::string method;
    std::string version;
    std::string rest;
  };

  std::size_t below(std::size_t bound) { return random_() % bound; }
  std::string one_of(std::initializer_list<const char*> texts) { return texts.begin()[below(texts.size())]; }

  std::string method() {
    if (below(4) != 0) return one_of({"GET ", "PUT "});
    return one_of({"HEAD ", "POST ", "DELETE ", "OPTIONS ", "PATCH ", "GET  ", "CONNECT ", "GET_PARAMETER ", "PRI "});
  }
  std::string version() {
    if (below(8) != 0) return " HTTP/1.1\r\n";
    return one_of({" HTTP/1.0\r\n", " HTTP/1.0\r\nConnection: keep-alive\r\n", "  HTTP/1.1\r\n", " RTSP/1.0\r\n"});
  }
  std::string url() {
    if (below(4) != 0) return "/kv/" + std::string(below(75), 'k');
    return one_of({"/db/a?ttl=1", "/kv/%41?", "/kv/a#b?c", "/kv?a", "/batch", "/dht/join", "/", "*", "http://b/kv/a"});
  }
  Shape shape() {
    std::string rest = "Host: a\r\n";
    while (below(2) == 0) {
      rest += one_of({"Authorization: Bearer one", "Authorization: Bearer two", "If-Match:  \"1\" \t",
                      "Accept:", "accept: */*", "X-Trace: 1", "Connection: keep-alive", "Connection: close",
                      "Upgrade: dht/1", "Connection: upgrade", "Expect: 100-continue", "User-Agent: b", "Origin: "}) +
              "\r\n";
    }
    if (below(2) == 0) return {method(), version(), rest + "\r\n"};
    if (below(8) == 0)
      return {method(), version(),
              rest + "Transfer-Encoding: chunked\r\n\r\n1\r\nv\r\n0\r\n" +
                  one_of({"", "Connection: close\r\n", "Connection: upgrade\r\nUpgrade: a\r\n"}) + "\r\n"};
    const std::string body = std::string("\r \nGET / HTTP/1.1\r\n\r\n").substr(0, below(20));
    return {method(), version(), rest + "Content-Length: " + std::to_string(body.size()) + "\r\n\r\n" + body};
  }
  void mutate(std::string& request) {
    const std::size_t at = below(request.size());
    const std::size_t removed = below(2);
    request.replace(at, removed,
                    below(3) == 0 ? std::string(1, static_cast<char>(below(256)))
                                  : one_of({"", "\r", "\n", "\r\n", " ", "\t", "?", ":", "0", " HTTP/1.1\r"}));
  }

  std::mt19937 random_;
};

/// Gives the inputs to two parsers, and returns the number of cache hits.
std::size_t compare_parsers(const std::vector<std::string>& inputs, const http::Limits& limits = {}) {
  http::Limits without_cache = limits;
  without_cache.max_cached_header_bytes = 0;
  Parser cached(limits);
  Parser plain(without_cache);
  std::size_t hits = 0;
  for (std::string input : inputs) {
    CAPTURE(input);
    for (std::string_view rest = input; !rest.empty();) {
      const Parser::ParseResult result = plain.parse(rest);
      const bool with_lines = limits.keeps_header_lines;
      REQUIRE(visible_state(cached, cached.parse(rest), with_lines) == visible_state(plain, result, with_lines));
      REQUIRE_FALSE(plain.is_cache_hit());
      if (cached.is_cache_hit()) ++hits;
      if (plain.failed() || (result.outcome == Parser::Outcome::request && !plain.request().keep_alive)) return hits;
      rest.remove_prefix(result.consumed);
    }
    input.assign(input.size(), '!');  // shows a view that is kept too long
  }
  return hits;
}

TEST_CASE("the header cache changes no result for split, pipelined and mutated requests") {
  http::Limits limits;
  limits.max_key_bytes = 4;
  limits.max_value_bytes = 16;
  limits.max_command_bytes = 8;
  limits.max_header_bytes = 100;
  limits.keeps_header_lines = true;
  std::size_t hits = 0;
  for (unsigned seed = 0; seed < 5000; ++seed) {
    CAPTURE(seed);
    hits += compare_parsers(RandomClient(seed).inputs(), seed % 2 == 0 ? limits : http::Limits());
  }
  CHECK(hits > 3000);
}

TEST_CASE("the header cache changes no result if any one byte of a repeated request differs") {
  const std::string request = "PUT /kv/a?b HTTP/1.1\r\nHost: a\r\nAuthorization: t\r\nContent-Length: 1\r\n\r\nv";
  for (std::size_t at = 0; at < request.size(); ++at) {
    for (const char byte : {'\0', '\t', '\n', '\f', '\r', ' ', '#', '0', '2', '?', 'R', '\x7f', '\xff'}) {
      compare_parsers({request, std::string(request).replace(at, 1, 1, byte) + request});
      compare_parsers({request, std::string(request).insert(at, 1, byte) + request});
    }
  }
}

TEST_CASE("only a short and plain header block of the same method and version is reused") {
  const auto request = [](const std::string& line, const std::string& fields = "") {
    return line + "\r\nHost: a\r\nConnection: keep-alive\r\n" + fields + "\r\n";
  };
  const std::string get = request("GET /kv/a HTTP/1.1");
  const std::string put = request("PUT /kv/a HTTP/1.1", "Content-Length: 1\r\n") + "v";
  CHECK(compare_parsers({get, put, request("GET /kv/other?a HTTP/1.1"), put + get}) == 3);
  CHECK(compare_parsers({get, request("GET /kv/a HTTP/1.0")}) == 0);
  CHECK(compare_parsers({request("PUT /kv/a HTTP/1.1"), request("POST /kv/a HTTP/1.1")}) == 0);
  for (const std::string& fields :
       std::vector<std::string>{"Expect: 100-continue\r\n", "Upgrade: a\r\n", "Transfer-Encoding: chunked\r\n\r\n0\r\n",
                                "Cookie: " + std::string(512, 'c') + "\r\n"}) {
    const std::string unusual = request("PUT /kv/a HTTP/1.1", fields);
    CHECK(compare_parsers({unusual, unusual}) == 0);
  }
}

TEST_CASE("a request from the header cache stays valid when its block is evicted") {
  const std::string first = "GET / HTTP/1.1\r\nHost: one\r\n\r\n";
  const http::Limits limits;
  Parser parser(limits);
  parser.parse(first);
  parser.parse(first);
  REQUIRE(parser.is_cache_hit());
  const http::Request batched = parser.request();
  parser.parse("GET / HTTP/1.1\r\nHost: two\r\n\r\n");
  CHECK((batched.field(http::Field::host) == "one"));
}

TEST_CASE("a faulty line end is found at each position of an input") {
  for (std::size_t size = 1; size < 50; ++size) {
    for (std::size_t at = 0; at <= size; ++at) {
      const auto accepts = [&](const char* text) {
        return http::LineEndCheck().scan(std::string(size, 'a').insert(at, text));
      };
      REQUIRE(accepts("\r\n"));
      for (const char* fault : {"\ra", "\n", "\r\n ", "\r\n\t"})
        REQUIRE_FALSE(accepts(fault));
    }
  }
}

}  // namespace
}  // namespace dhtd::testing::header_cache
