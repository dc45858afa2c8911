// JsonSplitter: cuts text that arrives in pieces into JSON objects, whether they are on lines of their own, spread over
// several lines, or the items of one array. It only follows brackets and quotes: a parser must check each object.
//
// Thread rule: use an object from one thread at a time. Faults are thrown as in EntryFormat.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

namespace dht_tool {

class JsonSplitter {
 public:
  using Take = std::function<void(std::string_view object)>;

  void feed(std::string_view text, const Take& take);
  /// Throws if the text is cut off or empty. `entries` is for the message.
  void finish(std::uint64_t entries) const;
  /// False if the text has ended within an object or the array.
  bool is_complete() const noexcept { return depth_ == 0 && !is_array_open_; }
  bool has_array() const noexcept { return has_array_; }
  /// The line on which the last object begins.
  std::uint64_t line() const noexcept { return object_line_; }

 private:
  void take_between_objects(char c);
  /// Returns the position after the object's end, or npos.
  std::size_t scan_object(std::string_view text);

  std::string begun_;  ///< the part of an object that earlier pieces had
  std::size_t depth_ = 0;
  bool is_in_string_ = false;
  bool is_escaped_ = false;
  bool has_array_ = false;
  bool is_array_open_ = false;
  std::uint64_t line_ = 1;
  std::uint64_t object_line_ = 0;
};

/// Keeps two digits of each run of digits in a number. JSON has no limit for numbers, but a parser has.
std::string with_short_numbers(std::string_view json);

/// Returns the text of each value of a valid JSON object, exactly as it is written. A parser would turn 1.10 into 1.1.
std::vector<std::string_view> literal_values_of(std::string_view object);

}  // namespace dht_tool
