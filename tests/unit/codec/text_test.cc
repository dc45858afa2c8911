#include <random>
#include <stdexcept>
#include <string>

#include <doctest/doctest.h>

#include <dht/text.h>

#include "../../saved_text.h"

namespace dht {
namespace {

using namespace std::string_literals;

TEST_CASE("a file is decoded to the same text wherever it is cut") {
  const std::string text = "ab\r\nü€😀";
  const std::u16string wide = u"ab\r\nü€😀";
  std::mt19937_64 random(1);
  for (const std::string& file : {text, "\xef\xbb\xbf" + text, testing::to_utf16(u"\ufeff" + wide, true),
                                  testing::to_utf16(u"\ufeff" + wide, false)}) {
    CHECK(decode_text(file) == "ab\nü€😀");
    for (int i = 0; i < 100; ++i) {
      TextDecoder decoder;
      std::string decoded;
      for (std::size_t at = 0, size = 0; at < file.size(); at += size)
        decoded += decoder.decode(std::string_view(file).substr(at, size = random() % 5));
      REQUIRE(decoded.append(decoder.finish()) == text);
    }
  }
  CHECK(decode_text("a\rb") == "a\nb");
  CHECK(decode_text("").empty());
}

TEST_CASE("UTF-32 and malformed UTF-16 are refused") {
  for (const std::string& file : {"\xff\xfe\0\0x\0\0\0"s, "\xff\xfex"s, "\xff\xfe\x01\xd8"s, "\xff\xfe\x01\xdcx\0"s})
    CHECK_THROWS_AS(decode_text(file), std::invalid_argument);
}

TEST_CASE("UTF-16 without a byte order mark is refused, and other zero bytes pass") {
  for (const bool is_little_endian : {true, false})
    CHECK_THROWS_WITH(decode_text(testing::to_utf16(u"ab", is_little_endian)), doctest::Contains("Save it as UTF-8"));
  for (const std::string& file : {"\0\0\0\0"s, "a\0bc"s, "\x1f\x8b\x08\0"s})
    CHECK(decode_text(file) == file);
}

TEST_CASE("characters that control a terminal are escaped, and other text is not") {
  CHECK(escape_controls("größe €\\") == "größe €\\");
  CHECK(escape_controls("\x1b\xc2\x9b\x9b\u202e\u202c\\", "\\") == R"(\x1b\xc2\x9b\x9b\xe2\x80\xae\xe2\x80\xac\x5c)");
  CHECK(escape_controls_as_json("\"\u009b\u2066\u2069ü\"\n") == "\"\\u009b\\u2066\\u2069ü\"\n");
  std::mt19937_64 random(1);
  for (int i = 0; i < 5000; ++i) {
    std::string bytes;
    while (bytes.size() < 8)
      bytes.push_back("a\n\xc2\x9b\xe2\x80\xae\xf0"[random() % 8]);
    const std::string escaped = escape_controls(bytes);
    REQUIRE(escape_controls(escaped) == escaped);
    REQUIRE(escaped.find("\xc2\x9b") == std::string::npos);
  }
}

}  // namespace
}  // namespace dht
