#include "codec/fields.h"

#include <array>

#include "base/assert.h"

namespace dht::wire {

void FieldVisitor::operator()(std::initializer_list<Field> table) const {
  if (!is_reading()) {
    for (const Field& field : table) {
      if (field.is_written_) field.write_(*writer_, field.tag_, field.member_);
    }
    return;
  }
  std::array<std::uint8_t, 128> row_of_tag{};  // rows count from 1
  std::uint8_t rows = 0;
  for (const Field& field : table) {
    DHT_ASSERT(field.tag_ < row_of_tag.size() && row_of_tag[field.tag_] == 0);
    row_of_tag[field.tag_] = ++rows;
  }
  while (reader_->next()) {
    const std::uint32_t tag = reader_->tag();
    if (tag >= row_of_tag.size() || row_of_tag[tag] == 0) continue;
    const Field& field = table.begin()[row_of_tag[tag] - 1];
    field.read_(*reader_, field.member_);
  }
}

void PlainForm::read(TaggedReader& r, std::string& member) { member = r.bytes(); }

}  // namespace dht::wire
