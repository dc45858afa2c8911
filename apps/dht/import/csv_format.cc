// Reads CSV (RFC 4180) with commas, semicolons or tabs. A title row must name the columns: otherwise a title would be
// taken for an entry, or the first entry for a title.
#include <algorithm>
#include <map>
#include <optional>
#include <vector>

#include <fmt/ranges.h>

#include <dht/entry.h>
#include <dht/text.h>

#include "import/entry_format.h"
#include "import/foreign_fields.h"
#include "output.h"

namespace dht_tool {
namespace {

using CsvRow = std::vector<std::string>;

/// True if a spreadsheet would put this field in quotes. Text with both tabs and line ends may be several rows.
bool explains_quotes(std::string_view field) noexcept {
  const auto has_any = [field](std::string_view marks) { return field.find_first_of(marks) != std::string_view::npos; };
  return has_any("\t\r\n\",;") && !(has_any("\t") && has_any("\r\n"));
}

/// Cuts text that arrives in pieces into rows.
class CsvSplitter {
 public:
  CsvSplitter(char separator, bool knows_quotes) noexcept : separator_(separator), knows_quotes_(knows_quotes) {}

  /// From now on, blanks around a field are no part of it, unless they are in quotes.
  void trim_fields() noexcept { trims_ = true; }
  std::uint64_t line() const noexcept { return row_line_; }
  /// The first line with a field in quotes that `explains_quotes` does not accept, or zero.
  std::uint64_t oddly_quoted_line() const noexcept { return oddly_quoted_line_; }
  /// Of the present row.
  bool is_first_field_quoted() const noexcept { return is_first_field_quoted_; }

  template <typename Take>
  void feed(std::string_view text, Take take) {
    for (const char c : text) {
      const bool is_line_end = c == '\r' || (c == '\n' && last_ != '\r');
      line_ += is_line_end ? 1 : 0;
      last_ = c;
      if (++row_bytes_ > kMostRowBytes || row_.size() > kMostColumns)
        refuse_file("line {} is longer than the largest entry. Is a quote missing?", row_line_);
      if (state_ == State::quoted) {
        c == '"' ? void(state_ = State::after_quote) : field_.push_back(c);
      } else if (c == separator_) {
        end_field();
      } else if (is_line_end) {
        end_row(take);
      } else if (c != '\n') {
        add_outside_quotes(c);
      }
    }
  }
  template <typename Take>
  void finish(Take take) {
    if (state_ == State::quoted) refuse_file("a quote in line {} is never closed", row_line_);
    end_row(take);
  }

 private:
  enum class State : std::uint8_t { plain, quoted, after_quote, after_field };
  static constexpr std::size_t kMostRowBytes = 2 * (dht::kMaxKeyBytes + dht::kMaxValueBytes);
  static constexpr std::size_t kMostColumns = 16384;

  void add_outside_quotes(char c) {
    const bool is_blank = c == ' ' || c == '\t';
    if (c == '"' && knows_quotes_ && (state_ == State::after_quote || (state_ == State::plain && field_.empty()))) {
      if (std::exchange(state_, State::quoted) == State::after_quote) field_.push_back(c);
    } else if (state_ != State::plain) {
      if (!is_blank) refuse_file("line {} has text after a closing quote. Write a quote in a field twice", row_line_);
      state_ = State::after_field;
    } else if (!trims_ || !is_blank || !field_.empty()) {
      field_.push_back(c);
      if (row_.empty() && field_ == kByteOrderMark) field_.clear();  // of a second file
    }
  }
  void end_field() {
    if (trims_ && state_ == State::plain) field_.erase(field_.find_last_not_of(" \t") + 1);
    const bool is_quoted = state_ != State::plain;
    if (row_.empty()) is_first_field_quoted_ = is_quoted;
    if (is_quoted && oddly_quoted_line_ == 0 && !explains_quotes(field_)) oddly_quoted_line_ = row_line_;
    row_.push_back(std::exchange(field_, {}));
    state_ = State::plain;
  }
  template <typename Take>
  void end_row(Take& take) {
    end_field();
    take(std::exchange(row_, {}));
    row_bytes_ = 0;
    row_line_ = line_;
  }

  char separator_;
  bool knows_quotes_;
  bool trims_ = false;
  bool is_first_field_quoted_ = false;
  State state_ = State::plain;
  char last_ = 0;
  std::string field_;
  CsvRow row_;
  std::size_t row_bytes_ = 0;
  std::uint64_t line_ = 1;
  std::uint64_t row_line_ = 1;
  std::uint64_t oddly_quoted_line_ = 0;
};

std::string plain_title(std::string_view field) {
  constexpr std::size_t kLongestTitle = 256;
  std::string title(field.substr(0, kLongestTitle));
  std::erase(title, '"');  // the splitter keeps quotes that follow a blank
  return plain_name(title);
}

std::optional<std::size_t> find_column(const CsvRow& titles, std::string_view name) {
  const auto is_named = [name](const std::string& title) { return plain_title(title) == name; };
  const auto found = std::ranges::find_if(titles, is_named);
  if (found == titles.end()) return std::nullopt;
  if (std::any_of(found + 1, titles.end(), is_named)) refuse_file("it has two columns '{}'", name);
  return static_cast<std::size_t>(found - titles.begin());
}

bool is_title_row(const CsvRow& row) { return find_column(row, "key") && find_column(row, "value"); }

/// False for a comment, and for a caption, which a spreadsheet fills up with empty fields.
bool may_be_entry(const CsvRow& row) {
  return !row.front().starts_with("# ") && std::ssize(row) - std::ranges::count(row, "") > 1;
}

/// True for 86.400, but not for 0.500 or 1.5ms.
bool may_group_thousands(std::string_view number) {
  return number.size() > 4 && number.front() != '0' && number[number.size() - 4] == '.' &&
         number.find_first_not_of("0123456789.") == std::string_view::npos;
}

class CsvFormat final : public EntryFormat {
 public:
  CsvFormat(EntrySink& sink, char separator, FileReading reading)
      : sink_(sink),
        separator_(separator),
        is_chosen_(reading == FileReading::csv || reading == FileReading::tsv),
        rows_(separator, reading != FileReading::tsv) {
    sink.report.format = "CSV";
  }

  void feed(std::string_view text) override { rows_.feed(text, std::bind_front(&CsvFormat::take, this)); }
  void finish() override {
    rows_.finish(std::bind_front(&CsvFormat::take, this));
    if (titles_.empty()) refuse_file("its title row is inside quotes");
    if (!is_chosen_) refuse_other_readings();
  }

 private:
  /// Names all doubts at once, because one --format decides them all.
  void refuse_other_readings() const {
    std::vector<std::string> doubts;
    if (const auto above = lines_by_width_.find(titles_.size()); above != lines_by_width_.end()) {
      doubts.push_back(fmt::format(
          "line {} is above the title row, but may be an entry. Move the title row to the top, or add --format csv to "
          "leave out the lines above it",
          above->second));
    }
    if (comment_line_ != 0) {
      doubts.push_back(fmt::format(
          "line {} begins with #, and may be a comment or an entry. Remove the comments, or add --format csv to store "
          "such lines",
          comment_line_));
    }
    if (separator_ == '\t' && !are_titles_quoted_ && rows_.oddly_quoted_line() != 0) {
      doubts.push_back(
          fmt::format("line {} has quotes that may belong to the text. --format tsv keeps them, and --format csv "
                      "removes them",
                      rows_.oddly_quoted_line()));
    }
    if (!doubts.empty()) refuse_file("{}", fmt::join(doubts, ". Also, "));
  }

  void take(CsvRow row) {
    if (std::ranges::all_of(row, [](const std::string& field) { return plain_name(field).empty(); })) return;
    if (titles_.empty()) return take_before_entries(std::move(row));
    const std::uint64_t line = rows_.line();
    if (std::ranges::equal(row, titles_, {}, plain_title, plain_title))
      return void(sink_.report.notices.insert("A repeated title row is not imported."));
    const auto has = [&row](std::string_view title) { return std::ranges::count(row, title, plain_title) > 0; };
    if (has("key") && has("value"))
      refuse_file("line {} is the title row of a file with other columns. Import one file at a time", line);
    if (row.size() != titles_.size()) {
      refuse_file("line {} has {}, but the title row has {}{}", line, counted(row.size(), "field", "fields"),
                  titles_.size(), row.size() > titles_.size() ? ". Put a field with the separator in quotes" : "");
    }
    if (!dht::is_utf8(row[key_]) || !dht::is_utf8(row[value_]))
      refuse_file("line {} is not UTF-8. Save the file so", line);
    ForeignFields others;
    for (std::size_t column = 0; column < row.size(); ++column) {
      if (column == key_ || column == value_ || column == ttl_ || row[column].empty()) continue;
      // pandas writes its index without a title. Any later such field may be the rest of a value.
      if (column > 0 && plain_name(titles_[column]).empty())
        refuse_file("line {} has a field in a column without a title. Give the column one, or remove it", line);
      sink_.ignore(titles_[column].empty() ? "the first column" : titles_[column]);
      others.add(plain_title(titles_[column]), row[column]);
    }
    if (comment_line_ == 0 && row.front().starts_with('#') && !rows_.is_first_field_quoted()) comment_line_ = line;
    JsonLine entry{.key = std::move(row[key_]), .value = std::move(row[value_])};
    if (ttl_ && !plain_name(row[*ttl_]).empty()) {
      if (may_group_thousands(plain_name(row[*ttl_]))) doubt_point(line);
      entry.ttl_s = parse_ttl(row[*ttl_], line);
      others.add("ttl", row[*ttl_]);
    }
    others.check(entry, /*is_decoded=*/false, line, sink_);
    sink_.add(std::move(entry), line);
  }

  /// Spreadsheets use semicolons where a point separates thousands, commas where it does not, and tabs everywhere.
  void doubt_point(std::uint64_t line) const {
    if (separator_ != ',')
      refuse_file("the point in the ttl of line {} may separate thousands. Write whole seconds, or 1500ms", line);
  }

  void take_before_entries(CsvRow row) {
    if (!is_title_row(row)) {
      // Excel's "sep=;" has no content.
      if (row.front().starts_with("sep=")) return;
      sink_.report.notices.insert("The lines above the title row are not imported.");
      if (may_be_entry(row)) lines_by_width_.emplace(row.size(), rows_.line());
      return;
    }
    are_titles_quoted_ = rows_.oddly_quoted_line() == rows_.line() || rows_.is_first_field_quoted();
    key_ = *find_column(row, "key");
    value_ = *find_column(row, "value");
    ttl_ = find_column(row, "ttl");
    // Who writes "key, value" means the blanks in the other rows as layout, too.
    if (row[key_].size() > 3 || row[value_].size() > 5) rows_.trim_fields();
    titles_ = std::move(row);
  }

  EntrySink& sink_;
  const char separator_;
  const bool is_chosen_;  ///< by --format
  CsvSplitter rows_;
  CsvRow titles_;
  std::size_t key_ = 0;
  std::size_t value_ = 0;
  std::optional<std::size_t> ttl_;
  bool are_titles_quoted_ = false;
  std::uint64_t comment_line_ = 0;  ///< the first entry that may be a comment, or zero
  /// For each number of fields, the first line above the title row that may be an entry.
  std::map<std::size_t, std::uint64_t> lines_by_width_;
};

/// Splits without regard to quotes, which is enough to recognize titles.
bool has_title_row(std::string_view text, char separator) {
  constexpr int kMostLinesAbove = 10;
  CsvRow row(1);
  int lines = 0;
  for (const char c : std::string(text) + '\n') {
    if (c == separator) {
      row.emplace_back();
    } else if (c != '\r' && c != '\n') {
      row.back().push_back(c);
    } else if (row != CsvRow(1)) {
      if (is_title_row(std::exchange(row, CsvRow(1)))) return true;
      if (++lines > kMostLinesAbove) break;
    }
  }
  return false;
}

}  // namespace

std::unique_ptr<EntryFormat> make_csv_format(EntrySink& sink, std::string_view beginning, FileReading reading) {
  for (const char separator : {',', ';', '\t'}) {
    if (reading == FileReading::tsv && separator != '\t') continue;
    if (has_title_row(beginning, separator)) return std::make_unique<CsvFormat>(sink, separator, reading);
  }
  return nullptr;
}

}  // namespace dht_tool
