#include "base/crc32c.h"

#include <random>
#include <string>

#include <doctest/doctest.h>

namespace dht::base {
namespace {

TEST_CASE("CRC32C gives the values of RFC 3720, B.4") {
  CHECK(crc32c("") == 0u);
  CHECK(crc32c("123456789") == 0xE3069283u);
  CHECK(crc32c(std::string(32, '\0')) == 0x8A9136AAu);
  CHECK(crc32c(std::string(32, '\xFF')) == 0x62A8AB43u);
  std::string ascending(32, '\0');
  for (std::size_t at = 0; at < ascending.size(); ++at)
    ascending[at] = static_cast<char>(at);
  CHECK(crc32c(ascending) == 0x46DD794Eu);
}

TEST_CASE("the version with a table and the one with a CPU instruction agree at every length and split") {
  std::mt19937_64 random(3);
  for (std::size_t size = 0; size < 200; ++size) {
    std::string bytes(size, '\0');
    for (char& byte : bytes)
      byte = static_cast<char>(random());
    const std::uint32_t whole = crc32c(bytes);
    CHECK(extend_crc32c_by_table(0, bytes) == whole);
    const std::size_t split = random() % (size + 1);
    CHECK(extend_crc32c(crc32c(bytes.substr(0, split)), bytes.substr(split)) == whole);
    CHECK(extend_crc32c_by_table(extend_crc32c_by_table(0, bytes.substr(0, split)), bytes.substr(split)) == whole);
  }
}

TEST_CASE("long inputs, which the CPU takes in several lanes, agree with the table") {
  std::mt19937_64 random(4);
  std::string bytes(100'000, '\0');
  for (char& byte : bytes)
    byte = static_cast<char>(random());
  for (int round = 0; round < 100; ++round) {
    const std::string_view part = std::string_view(bytes).substr(random() % 8, random() % bytes.size());
    const auto before = static_cast<std::uint32_t>(random());
    CHECK(extend_crc32c(before, part) == extend_crc32c_by_table(before, part));
  }
}

TEST_CASE("a prefix counts as its eight little-endian bytes") {
  for (std::string bytes; bytes.size() < 3200; bytes += static_cast<char>(bytes.size() * 7))
    CHECK(prefixed_crc32c(0x3837363534333231, bytes) == extend_crc32c_by_table(0, "12345678" + bytes));
}

}  // namespace
}  // namespace dht::base
