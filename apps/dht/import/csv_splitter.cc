#include "import/csv_splitter.h"

#include <utility>

#include <dht/entry.h>

#include "import/entry_format.h"

namespace dht_tool {
namespace {

constexpr std::size_t kMostRowBytes = 2 * (dht::kMaxKeyBytes + dht::kMaxValueBytes);
constexpr std::size_t kMostColumns = 16384;

/// True if a spreadsheet would put this field in quotes. Text with both tabs and line ends may be several rows.
bool explains_quotes(std::string_view field) noexcept {
  const auto has_any = [field](std::string_view marks) { return field.find_first_of(marks) != std::string_view::npos; };
  return has_any("\t\r\n\",;") && !(has_any("\t") && has_any("\r\n"));
}

}  // namespace

void CsvSplitter::feed(std::string_view text, const Take& take) {
  for (const char c : text) {
    const bool is_line_end = c == '\r' || (c == '\n' && last_ != '\r');
    line_ += is_line_end ? 1 : 0;
    last_ = c;
    ++row_bytes_;
    if (row_bytes_ > kMostRowBytes || row_.size() > kMostColumns)
      refuse_file("line {} is longer than the largest entry. Is a quote missing?", row_line_);
    if (state_ == State::quoted && c == '"') {
      state_ = State::after_quote;
    } else if (state_ == State::quoted) {
      field_.push_back(c);
    } else if (c == separator_) {
      end_field();
    } else if (is_line_end) {
      end_row(take);
    } else if (c != '\n') {
      add_outside_quotes(c);
    }
  }
}

void CsvSplitter::finish(const Take& take) {
  if (state_ == State::quoted) refuse_file("a quote in line {} is never closed{}", row_line_, quote_advice());
  end_row(take);
}

void CsvSplitter::add_outside_quotes(char c) {
  const bool is_blank = c == ' ' || c == '\t';
  if (c == '"' && knows_quotes_ && (state_ == State::after_quote || (state_ == State::plain && field_.empty()))) {
    if (state_ == State::after_quote) field_.push_back(c);
    state_ = State::quoted;
  } else if (state_ != State::plain) {
    if (!is_blank) {
      refuse_file("line {} has text after a closing quote. Write a quote in a field twice{}", row_line_,
                  quote_advice());
    }
    state_ = State::after_field;
  } else if (trims_ && is_blank && field_.empty()) {
    has_trimmed_blanks_ = true;
  } else {
    field_.push_back(c);
    if (row_.empty() && field_ == kByteOrderMark) {
      field_.clear();
      begins_file_ = true;
    }
  }
}

void CsvSplitter::end_field() {
  const bool is_quoted = state_ != State::plain;
  if (trims_ && !is_quoted && (field_.ends_with(' ') || field_.ends_with('\t'))) {
    field_.erase(field_.find_last_not_of(" \t") + 1);
    has_trimmed_blanks_ = true;
  }
  if (row_.empty()) is_first_field_quoted_ = is_quoted;
  if (is_quoted && oddly_quoted_line_ == 0 && !explains_quotes(field_)) oddly_quoted_line_ = row_line_;
  row_.push_back(std::exchange(field_, {}));
  state_ = State::plain;
}

void CsvSplitter::end_row(const Take& take) {
  end_field();
  take(row_);
  row_.clear();
  row_bytes_ = 0;
  row_line_ = line_;
  has_trimmed_blanks_ = false;
  begins_file_ = false;
}

std::string_view CsvSplitter::quote_advice() const noexcept {
  return separator_ == '\t' ? ". If quotes are text, add --format tsv, or --format copy for a database's export" : "";
}

}  // namespace dht_tool
