// Field, FieldVisitor: one table of tags and members both writes and reads a tagged message (codec/tagged.h).
//
//   void visit_fields(FieldVisitor visit, Order& order) {
//     visit({
//         {1, order.id, kAlways},
//         {2, order.name},                            // written unless it is zero or empty
//         {3, order.weight, order.weight != 100},     // written unless it has its default, which is not zero
//         {4, order.kind, EnumUpTo<Kind::last>{}},    // with a form other than PlainForm
//     });
//   }
//
// Fields are written in the order of the rows. A new field takes the next tag. Never reuse a tag.
// Argument-dependent lookup must find `visit_fields`, so it cannot be in an anonymous namespace. It may change the
// message only if `visit.is_reading()`, because other threads may read a message that is being written.
//
// Thread rule: none of their own; use one object from one thread at a time.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <limits>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

#include "codec/tagged.h"

namespace dht::wire {

/// The largest number of elements in a list. There is a limit because an empty element takes few bytes in a message,
/// but much memory.
inline constexpr std::size_t kMaxListed = 65'536;

class Field;

/// Writes or reads all fields of one message.
class FieldVisitor {
 public:
  explicit FieldVisitor(TaggedWriter& writer) noexcept : writer_(&writer) {}
  explicit FieldVisitor(TaggedReader& reader) noexcept : reader_(&reader) {}

  /// Call this once for a message. The tags must differ, and be below 128.
  void operator()(std::initializer_list<Field> table) const;
  bool is_reading() const noexcept { return reader_ != nullptr; }
  /// Marks the message that is being read as malformed.
  void fail() const noexcept { reader_->fail(); }

 private:
  TaggedWriter* writer_ = nullptr;
  TaggedReader* reader_ = nullptr;
};

template <typename Message>
TaggedWriter write_fields(const Message& message) {
  TaggedWriter w;
  visit_fields(FieldVisitor(w), const_cast<Message&>(message));
  return w;
}

/// Returns false if the bytes are malformed. A member whose field is missing keeps its value.
template <typename Message>
bool read_fields(std::string_view bytes, Message& message) {
  TaggedReader r(bytes);
  visit_fields(FieldVisitor(r), message);
  return r.ok();
}

/// A form says how a member is written and read. This one follows from the member's type: a number, text, optional,
/// list or message. Other forms derive from it, and replace `write`, `read` or both.
struct PlainForm {
  template <typename T>
  static void write(TaggedWriter& w, std::uint32_t tag, const T& member) {
    if constexpr (std::is_integral_v<T> || std::is_enum_v<T>) {
      w.put_u64(tag, static_cast<std::uint64_t>(member));
    } else if constexpr (std::is_same_v<T, NodeId> || std::is_same_v<T, ClusterId>) {
      w.put_id(tag, member);
    } else if constexpr (std::is_same_v<T, std::chrono::milliseconds>) {
      write(w, tag, member.count());
    } else if constexpr (std::is_same_v<T, std::string>) {
      w.put_bytes(tag, member);
    } else if constexpr (requires { *member; }) {
      if (member) write(w, tag, *member);
    } else if constexpr (requires { member.begin(); }) {
      for (const auto& element : member)
        write(w, tag, element);
    } else {
      const std::size_t start = w.view().size();
      visit_fields(FieldVisitor(w), const_cast<T&>(member));
      w.wrap_message(tag, start);
    }
  }

  // These read the current field of `r`. A negative number travels as its complement to 2^64.
  static void read(TaggedReader& r, bool& member) { member = r.boolean(); }
  static void read(TaggedReader& r, std::uint16_t& member) { member = r.u16(); }
  static void read(TaggedReader& r, std::uint32_t& member) { member = r.u32(); }
  static void read(TaggedReader& r, std::uint64_t& member) { member = r.u64(); }
  static void read(TaggedReader& r, std::int64_t& member) { member = static_cast<std::int64_t>(r.u64()); }
  static void read(TaggedReader& r, NodeId& member) { member.value = r.u64(); }
  static void read(TaggedReader& r, ClusterId& member) { member.value = r.u64(); }
  static void read(TaggedReader& r, std::chrono::milliseconds& member) { member = std::chrono::milliseconds(r.u64()); }
  static void read(TaggedReader& r, std::string& member);
  template <typename T>
  static void read(TaggedReader& r, T& member) {
    static_assert(!std::is_enum_v<T>, "an enumeration needs a form that checks its value, such as EnumUpTo");
    if constexpr (requires { member.has_value(); }) {
      read(r, member.emplace());
    } else if constexpr (requires { member.begin(); }) {
      append(r, member, kMaxListed);
    } else if (!read_fields(r.bytes(), member)) {
      r.fail();
    }
  }

  /// Reads the next element of a vector or set. The reader fails if there are `most` elements already.
  template <typename List>
  static void append(TaggedReader& r, List& list, std::size_t most) {
    if (list.size() >= most) return r.fail();
    if constexpr (requires { list.back(); }) {
      read(r, list.emplace_back());
    } else {
      typename List::value_type element{};
      read(r, element);
      list.insert(std::move(element));
    }
  }
};

/// An enumerator, perhaps an optional one. A number above `Last` is malformed.
template <auto Last>
struct EnumUpTo : PlainForm {
  static void read(TaggedReader& r, auto& member) { member = r.enumeration(Last); }
};

/// A list with a limit other than kMaxListed.
template <std::size_t Most>
struct ListUpTo : PlainForm {
  static void read(TaggedReader& r, auto& list) { append(r, list, Most); }
};
using UnlimitedList = ListUpTo<std::numeric_limits<std::size_t>::max()>;

inline constexpr bool kAlways = true;

/// One row of a table. It erases the member's type, so that the loops over tables are compiled only once.
class Field {
 public:
  template <typename T, typename Form = PlainForm>
  Field(std::uint32_t tag, T& member, bool is_written, Form = {}) noexcept
      : tag_(tag), is_written_(is_written), member_(&member), write_(write_as<Form, T>), read_(read_as<Form, T>) {}

  template <typename T, typename Form = PlainForm, typename = std::enable_if_t<std::is_base_of_v<PlainForm, Form>>>
  Field(std::uint32_t tag, T& member, Form form = {}) : Field(tag, member, is_set(member), form) {}

 private:
  friend FieldVisitor;

  template <typename T>
  static bool is_set(const T& member) {
    if constexpr (requires { member.empty(); }) {
      return !member.empty();
    } else if constexpr (requires { *member; }) {
      return static_cast<bool>(member);
    } else {
      return member != T{};
    }
  }
  template <typename Form, typename T>
  static void write_as(TaggedWriter& w, std::uint32_t tag, const void* member) {
    Form::write(w, tag, *static_cast<const T*>(member));
  }
  template <typename Form, typename T>
  static void read_as(TaggedReader& r, void* member) {
    Form::read(r, *static_cast<T*>(member));
  }

  std::uint32_t tag_;
  bool is_written_;
  void* member_;
  void (*write_)(TaggedWriter&, std::uint32_t, const void*);
  void (*read_)(TaggedReader&, void*);
};

}  // namespace dht::wire
