// The layout on disk. It must not change by accident, because existing directories have it.
#include "layout.h"

#include <string>

#include <doctest/doctest.h>

namespace dht::rocks {
namespace {

using namespace std::string_literals;

TEST_CASE("the keys and values on disk are these bytes") {
  const StoredPartitionId partition{ClusterId{0x0102030405060708U}, 0x0a0b0c0d};
  const std::string prefix = "\x01\x02\x03\x04\x05\x06\x07\x08\x0a\x0b\x0c\x0d";
  CHECK(partition_key(partition) == "p" + prefix);
  CHECK(entries_from(partition, 0x1112131415161718U) == "e" + prefix + "\x11\x12\x13\x14\x15\x16\x17\x18");
  CHECK(entry_key(partition, 0x1112131415161718U, "key") == "e" + prefix + "\x11\x12\x13\x14\x15\x16\x17\x18key");
  CHECK(expiry_key(partition, 0x31, 0x32, "key") == "x" + prefix + "\0\0\0\0\0\0\0\x31\0\0\0\0\0\0\0\x32key"s);
  CHECK(entry_value({.value = "v", .version = 0x21}) == "\0\0\0\0\0\0\0\0\x21v"s);
  CHECK(entry_value({.value = "v", .version = 0x21, .copy_of = ClusterId{2}}) ==
        "\1\0\0\0\0\0\0\0\x21\0\0\0\0\0\0\0\2v"s);
  CHECK(entry_value({.value = "v", .version = 0x21, .copy_of = ClusterId{2}, .expires_at_ms = 3}) ==
        "\3\0\0\0\0\0\0\0\x21\0\0\0\0\0\0\0\2\0\0\0\0\0\0\0\3v"s);
  CHECK(partition_value({1, 2}, "s") == "\0\0\0\0\0\0\0\0\1\0\0\0\0\0\0\0\2s"s);
}

TEST_CASE("keys and values are read back as they were written") {
  const StoredPartitionId partition{ClusterId{~std::uint64_t{0}}, ~PartitionId{0}};
  CHECK(parse_partition_key(partition_key(partition)) == partition);
  for (const ClusterId copy_of : {ClusterId{}, ClusterId{7}}) {
    for (const std::uint64_t expires_at_ms : {0U, 12345U}) {
      const std::string bytes =
          entry_value({.value = "value", .version = 99, .copy_of = copy_of, .expires_at_ms = expires_at_ms});
      const auto entry = parse_entry_value(bytes);
      REQUIRE(entry);
      CHECK(entry->value == "value");
      CHECK(entry->version == 99);
      CHECK(entry->copy_of == copy_of);
      CHECK(entry->expires_at_ms == expires_at_ms);
    }
  }
  const std::string expiry = expiry_key(partition, 5, 6, "key");
  const auto parsed = parse_expiry_key(expiry);
  REQUIRE(parsed);
  CHECK(parsed->expires_at_ms == 5);
  CHECK(parsed->position == 6);
  CHECK(parsed->key == "key");
  const auto record = parse_partition_value(partition_value({3, 1000}, "state"));
  REQUIRE(record);
  CHECK(record->statistics == StorageStatistics{3, 1000});
  CHECK(record->state == "state");
}

TEST_CASE("malformed bytes are refused") {
  CHECK_FALSE(parse_entry_value(""));
  CHECK_FALSE(parse_entry_value("\0\0\0\0\0\0\0\0"s));
  CHECK_FALSE(parse_entry_value("\1\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0"s));
  CHECK_FALSE(parse_entry_value("\2\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0"s));
  CHECK_FALSE(parse_entry_value("\10\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0"s));
  CHECK_FALSE(parse_expiry_key("x"));
  CHECK_FALSE(parse_partition_value("\0\0\0"s));
  CHECK_FALSE(parse_partition_value(std::string(17, '\1')));
  CHECK_FALSE(parse_partition_key("p"));
  CHECK_FALSE(parse_number_value("123"));
}

}  // namespace
}  // namespace dht::rocks
