// The pure functions on HTTP's text: targets, percent coding, lists, entity tags, times, JSON, base64, time-outs.
#include "http/text.h"

#include <chrono>
#include <random>
#include <string>

#include <doctest/doctest.h>

#include <dht/export_format.h>

#include "base/accounting/log_budget.h"
#include "http/decimal.h"
#include "http/split_text.h"
#include "http/target.h"
#include "listener/progress_timeout.h"
#include "routes/entries/etag.h"
#include "routes/seconds.h"

using namespace dhtd;
using namespace dhtd::http;
using namespace dhtd::listener;

namespace {

std::string decode(std::string_view encoded) {
  std::string space;
  const auto decoded = percent_decode(encoded, space);
  return decoded ? std::string(*decoded) : "bad";
}

}  // namespace

TEST_CASE("write_decimal agrees with std::to_string") {
  const auto check = [](std::uint64_t number) {
    char digits[http::kMostDecimalDigits];
    REQUIRE(std::string(digits, http::write_decimal(digits, number)) == std::to_string(number));
  };
  for (std::uint64_t lane = 0; lane < 10'000; ++lane) {
    check(lane * 10'001);
    check(~lane);
  }
  for (std::uint64_t power = 1, digits = 1; digits <= http::kMostDecimalDigits; power *= 10, ++digits) {
    check(power - 1);
    check(power);
    check(power + power / 7);
  }
}

TEST_CASE("targets split into path and query") {
  struct Case {
    const char* target;
    const char* path;
    const char* query;
  };
  for (const Case& each :
       {Case{"/", "/", ""}, Case{"/db/k?ttl=5", "/db/k", "ttl=5"}, Case{"/db/k??", "/db/k", "?"},
        Case{"/db/?", "/db/", ""}, Case{"http://h:1/db/k?q", "/db/k", "q"}, Case{"HTTP://h", "/", ""},
        Case{"https://h?q", "/", "q"}, Case{"ftp://h/x", "ftp://h/x", ""}, Case{"*", "*", ""},
        Case{"host:80", "host:80", ""}, Case{"/db/http://x/y", "/db/http://x/y", ""}}) {
    CAPTURE(each.target);
    const RequestTarget target = split_target(each.target);
    CHECK(target.path == each.path);
    CHECK(target.query == each.query);
  }
}

TEST_CASE("percent decoding accepts both letter cases, keeps a plus, and copies only if it must") {
  CHECK(decode("") == "");
  CHECK(decode("a+b") == "a+b");
  CHECK(decode("%41%6a%6A%00") == std::string("Ajj\0", 4));
  CHECK(decode("%2541") == "%41");
  for (const char* bad : {"%", "%4", "%4g", "%g4", "a%", "%%41", "%+1", "%-1"}) {
    CAPTURE(bad);
    CHECK(decode(bad) == "bad");
  }
  std::string space;
  const std::string plain = "plain";
  CHECK(percent_decode(plain, space)->data() == plain.data());
}

TEST_CASE("query_value() returns the decoded value of a name that comes exactly once") {
  CHECK(query_value("name=a", "name") == "a");
  CHECK(query_value("x=1&name=a%20b%26c&y", "name") == "a b&c");
  CHECK(query_value("name=", "name") == "");
  CHECK(query_value("name", "name") == "");
  CHECK(query_value("name=a=b", "name") == "a=b");
  CHECK(query_value("&&name=localhost:9876&", "name") == "localhost:9876");
  CHECK(query_value("name=a+b", "name") == "a+b");
  for (const char* query : {"", "&", "nam=a", "names=a", "name=a&name=a", "name=a&name", "name=%4", "Name=a"}) {
    CAPTURE(query);
    CHECK_FALSE(query_value(query, "name").has_value());
  }
}

TEST_CASE("decoding gives back what was encoded, for any bytes") {
  for (std::uint64_t seed = 1; seed <= 200; ++seed) {
    std::mt19937_64 random(seed);
    std::string bytes;
    std::string encoded;
    for (std::size_t i = random() % 50; i > 0; --i) {
      bytes.push_back(static_cast<char>(random() % 256));
      const auto byte = static_cast<unsigned char>(bytes.back());
      const bool must = byte == '%';
      if (must || random() % 2 == 0) {
        constexpr char kDigits[] = "0123456789abcdef";
        encoded += {'%', kDigits[byte / 16], kDigits[byte % 16]};
      } else {
        encoded.push_back(bytes.back());
      }
    }
    REQUIRE(decode(encoded) == bytes);
  }
}

TEST_CASE("a listed key is one line, and decodes to the key") {
  std::string line;
  append_listed_key(line, "\r\n%a b\n");
  CHECK(line == "%0D%0A%25a b%0A");
  CHECK(decode(line) == "\r\n%a b\n");
}

TEST_CASE("lists are split at commas, trimmed, and searched in any letter case") {
  CHECK(list_contains("h2c, DHT/1", "dht/1"));
  CHECK(list_contains("\tdht/1 ", "dht/1"));
  CHECK_FALSE(list_contains("dht/12", "dht/1"));
  CHECK_FALSE(list_contains("", "dht/1"));
  CHECK(trim(" \t a b\t") == "a b");
  CHECK(trim(" \t").empty());
}

TEST_CASE("an entity tag is a version in quotes, in its one spelling") {
  CHECK(parse_etag("\"1\"") == 1u);
  CHECK(parse_etag("\"18446744073709551615\"") == 18446744073709551615u);
  for (const char* other :
       {"", "\"", "\"\"", "1", "\"0\"", "\"01\"", "\"+1\"", "\"1", "\"1x\"", "W/\"1\"", "\"18446744073709551616\""}) {
    CAPTURE(other);
    CHECK_FALSE(parse_etag(other).has_value());
  }
}

TEST_CASE("times in seconds are read exactly, and written with the decimals that they need") {
  using std::chrono::milliseconds;
  const auto text_of = [](int ms) {
    std::string text;
    append_seconds(text, milliseconds(ms));
    return text;
  };
  for (int ms = 1; ms < 3000; ++ms) {
    for (const std::string& text : {text_of(ms), text_of(ms) + "s", std::to_string(ms) + "ms"})
      CHECK(parse_seconds(text, milliseconds(3000)) == milliseconds(ms));
  }
  CHECK(parse_seconds("1h30m", std::chrono::hours(2)) == milliseconds(5'400'000));
  CHECK(parse_seconds("1us", milliseconds(3000)) == milliseconds(1));
  CHECK(text_of(0) == "0");
  CHECK(text_of(10'050) == "10.05");
  CHECK(text_of(600'000) == "600");
  CHECK(parse_seconds("0.0001", milliseconds(3000)) == milliseconds(1));
  for (const char* bad : {"", "0", "-1", "3.001", "0s", "-1s", "3001ms", "1x", "s", "1s1", " 1", "1e3", "inf", "nan"})
    CHECK_FALSE(parse_seconds(bad, milliseconds(3000)));
}

TEST_CASE("bytes in JSON are a string if they are UTF-8, and otherwise base64") {
  const auto field = [](std::string_view bytes) {
    std::string out;
    dht::append_bytes_field(out, "k", bytes);
    return out;
  };
  CHECK(field("a\"\\\n\x01/\x7f") == "\"k\":\"a\\\"\\\\\\n\\u0001/\x7f\"");
  for (const char* text : {"\xc3\xa4", "\xe2\x82\xac", "\xed\x9f\xbf", "\xf0\x9f\x98\x80", "\xf4\x8f\xbf\xbf"})
    CHECK(field(text) == "\"k\":\"" + std::string(text) + "\"");
  for (const char* bytes :
       {"\x80", "\xc0\x80", "\xc3", "\xc3(", "\xe0\x9f\xbf", "\xed\xa0\x80", "\xf4\x90\x80\x80", "a\xff"})
    CHECK(field(bytes).starts_with("\"k64\":\""));
  CHECK(field("\xff\xfe") == "\"k64\":\"//4=\"");
}

TEST_CASE("base64 decodes to what was encoded, and has one form only") {
  std::string bytes = "\xff";
  for (int i = 0; i < 10; ++i) {
    std::string out;
    dht::append_bytes_field(out, "", bytes);
    CHECK(dht::decode_base64(std::string_view(out).substr(6, out.size() - 7)) == bytes);
    bytes.push_back(static_cast<char>(i * 29));
  }
  CHECK(dht::decode_base64("") == "");
  for (const char* bad : {"A", "AA", "AAA", "====", "A===", "AB==", "AA=A", "A*==", "AAAA="})
    CHECK_FALSE(dht::decode_base64(bad));
}

TEST_CASE("text in JSON keeps everything that is UTF-8") {
  std::string out;
  dht::append_text_field(out, "k", "a\xff\xc3\xa4\xc3");
  CHECK(out == "\"k\":\"a\xef\xbf\xbd\xc3\xa4\xef\xbf\xbd\"");
}

TEST_CASE("a SplitText is a view while its pieces are adjacent, and keep() lets it outlive the input") {
  std::string input = "one two";
  AssembledText text;
  text.append(input.data(), 3);
  text.append(input.data() + 3, 4);
  CHECK(text.view().data() == input.data());
  text.keep();
  input.assign("xxxxxxx");
  text.append("!", 1);
  CHECK(text.view() == "one two!");
  text.clear();
  CHECK(text.view().empty());
  text.append(input.data(), 1);
  text.append(input.data() + 2, 1);  // not adjacent
  CHECK(text.view() == "xx");
}

TEST_CASE("patience ends when a phase has lasted its time-out without progress") {
  Timeouts timeouts;
  timeouts.idle = std::chrono::seconds(4);
  timeouts.header = std::chrono::seconds(2);
  timeouts.linger = std::chrono::seconds(4);
  const auto sweeps_until = [&](Phase phase) {
    ProgressTimeout patience;
    patience.exhausted(phase, 1, timeouts);
    for (int sweep = 1; sweep <= 100; ++sweep) {
      if (patience.exhausted(phase, 1, timeouts)) return sweep;
    }
    return 0;
  };
  REQUIRE(timeouts.sweep_period() == std::chrono::milliseconds(500));
  CHECK(sweeps_until(Phase::head) == 4);
  CHECK(sweeps_until(Phase::body) == 8);
  CHECK(sweeps_until(Phase::writing) == 8);
  CHECK(sweeps_until(Phase::answering) == 0);

  ProgressTimeout patience;
  for (std::uint64_t progress = 0; progress < 100; ++progress) {
    CHECK_FALSE(patience.exhausted(Phase::body, progress, timeouts));
    CHECK_FALSE(patience.exhausted(Phase::body, progress, timeouts));
  }
}

TEST_CASE("a budget of one line logs a flood once in each period, with the number of lines left out") {
  dht::base::LogBudget budget{1};
  std::vector<std::string> lines;
  for (const int second : {0, 0, 9, 10, 19}) {
    budget.write([&](dht::LogLevel, std::string_view line) { lines.emplace_back(line); }, std::chrono::seconds(second),
                 dht::LogLevel::warning, "full");
  }
  CHECK(lines == std::vector<std::string>{"full", "full (2 similar lines before this one were left out)"});
}
