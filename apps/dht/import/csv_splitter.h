// CsvSplitter: cuts CSV (RFC 4180) that arrives in pieces into rows.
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

using CsvRow = std::vector<std::string>;

class CsvSplitter {
 public:
  using Take = std::function<void(const CsvRow&)>;

  CsvSplitter(char separator, bool knows_quotes) noexcept : separator_(separator), knows_quotes_(knows_quotes) {}

  /// From now on, blanks around a field are no part of it, unless they are in quotes.
  void trim_fields() noexcept { trims_ = true; }
  void feed(std::string_view text, const Take& take);
  void finish(const Take& take);

  /// The first line with a field in quotes that a spreadsheet would not write, or zero.
  std::uint64_t oddly_quoted_line() const noexcept { return oddly_quoted_line_; }
  // These four describe the present row.
  std::uint64_t line() const noexcept { return row_line_; }
  bool is_first_field_quoted() const noexcept { return is_first_field_quoted_; }
  bool has_trimmed_blanks() const noexcept { return has_trimmed_blanks_; }
  /// True if a byte order mark shows that a second file begins here.
  bool begins_file() const noexcept { return begins_file_; }

 private:
  enum class State : std::uint8_t { plain, quoted, after_quote, after_field };

  void add_outside_quotes(char c);
  void end_field();
  void end_row(const Take& take);
  std::string_view quote_advice() const noexcept;

  char separator_;
  bool knows_quotes_;
  bool trims_ = false;
  bool is_first_field_quoted_ = false;
  bool has_trimmed_blanks_ = false;
  bool begins_file_ = false;
  State state_ = State::plain;
  char last_ = 0;
  std::string field_;
  CsvRow row_;
  std::size_t row_bytes_ = 0;
  std::uint64_t line_ = 1;
  std::uint64_t row_line_ = 1;
  std::uint64_t oddly_quoted_line_ = 0;
};

}  // namespace dht_tool
