#include "codec/fields.h"

#include <optional>
#include <string>
#include <vector>

#include <doctest/doctest.h>

namespace dht::wire::fields_test {

using namespace std::string_literals;

enum class Size : std::uint8_t { small, large };

struct Label {
  std::string text{};

  bool operator==(const Label&) const = default;
};

struct Parcel {
  std::uint16_t id = 0;
  std::uint32_t weight = 100;
  std::optional<Size> size{};
  std::vector<Label> labels{};

  bool operator==(const Parcel&) const = default;
};

static void visit_fields(FieldVisitor visit, Label& label) {
  visit({{1, label.text}});
  if (visit.is_reading() && label.text == "?") visit.fail();
}

static void visit_fields(FieldVisitor visit, Parcel& parcel) {
  visit({
      {1, parcel.id, kAlways},
      {4, parcel.weight, parcel.weight != 100},
      {2, parcel.size, EnumUpTo<Size::large>{}},
      {3, parcel.labels, ListUpTo<2>{}},
  });
}

static std::optional<Parcel> parcel_in(const std::string& bytes) {
  Parcel parcel;
  return read_fields(bytes, parcel) ? std::optional(parcel) : std::nullopt;
}

TEST_CASE("a table writes its rows in their order, and omits defaults") {
  CHECK(write_fields(Parcel{}).take() == "\1\0"s);
  const Parcel parcel{.id = 7, .weight = 0, .size = Size::small, .labels = {{"x"}, {}}};
  const std::string bytes = "\1\1\7\4\0\2\0\3\3\1\1x\3\0"s;
  CHECK(write_fields(parcel).take() == bytes);
  CHECK((parcel_in(bytes) == parcel));
}

TEST_CASE("a table skips unknown tags, and the last of two fields counts") {
  TaggedWriter w;
  w.put_u64(1, 8);
  w.put_u64(1, 9);
  for (const std::uint32_t tag : {5U, 127U, 128U, 129U, 257U, 0xffff'ffffU})
    w.put_u64(tag, 1);
  CHECK((parcel_in(std::move(w).take()) == Parcel{.id = 9}));
}

TEST_CASE("a table refuses a field that does not fit its member") {
  CHECK_FALSE(parcel_in("\1\3\0\0\1"s).has_value());    // a number of 17 bits
  CHECK_FALSE(parcel_in("\2\1\2"s).has_value());        // an unknown enumerator
  CHECK_FALSE(parcel_in("\3\0\3\0\3\0"s).has_value());  // too many elements
  CHECK_FALSE(parcel_in("\3\1\1"s).has_value());        // a truncated nested message
  CHECK_FALSE(parcel_in("\3\3\1\1?"s).has_value());     // a nested message that fails its own check
}

}  // namespace dht::wire::fields_test
