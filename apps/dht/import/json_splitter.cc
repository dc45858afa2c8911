#include "import/json_splitter.h"

#include "import/entry_format.h"
#include "line_splitter.h"
#include "output.h"

namespace dht_tool {

void JsonSplitter::feed(std::string_view text, const Take& take) {
  while (!text.empty()) {
    if (depth_ == 0 && text.front() != '{') {
      take_between_objects(text.front());
      text.remove_prefix(1);
      continue;
    }
    if (depth_ == 0) object_line_ = line_;
    const std::size_t end = scan_object(text);
    if (begun_.size() + text.substr(0, end).size() > LineSplitter::kLongestLine)
      refuse_file("the object in line {} is larger than the largest entry. Write each entry as an object",
                  object_line_);
    if (end == std::string_view::npos) return void(begun_.append(text));
    take(begun_.empty() ? text.substr(0, end) : std::string_view(begun_.append(text.substr(0, end))));
    begun_.clear();
    text.remove_prefix(end);
  }
}

void JsonSplitter::finish(std::uint64_t entries) const {
  if (!is_complete()) refuse_file("it is cut off after {}", counted(entries, "entry", "entries"));
  if (object_line_ == 0 && !has_array_) refuse_file("it is empty");
}

void JsonSplitter::take_between_objects(char c) {
  if (c == '\n') {
    ++line_;
  } else if (c == '[' && !has_array_ && object_line_ == 0) {
    has_array_ = is_array_open_ = true;
  } else if (c == ']' && is_array_open_) {
    is_array_open_ = false;
  } else if (!kByteOrderMark.contains(c) && c != ' ' && c != '\t' && c != '\r' && (c != ',' || !is_array_open_)) {
    refuse_file(
        "line {} is damaged, or is no entry: a JSON object or the end of the file must follow. A file has at most one "
        "array",
        line_);
  }
}

std::size_t JsonSplitter::scan_object(std::string_view text) {
  for (std::size_t at = 0; at < text.size(); ++at) {
    // Most bytes are plain text in a string, so this loop must be short.
    if (is_in_string_ && !is_escaped_) {
      while (at + 1 < text.size() && text[at] != '"' && text[at] != '\\' && text[at] != '\n')
        ++at;
    }
    const char c = text[at];
    if (c == '\n' && is_in_string_) refuse_file("line {} is damaged: it ends within a string", line_);
    if (is_in_string_) {
      is_in_string_ = is_escaped_ || c != '"';
      is_escaped_ = !is_escaped_ && c == '\\';
    } else if (c == '"') {
      is_in_string_ = true;
    } else if (c == '\n') {
      ++line_;
    } else if (c == '{') {
      ++depth_;
    } else if (c == '}' && --depth_ == 0) {
      return at + 1;
    }
  }
  return std::string_view::npos;
}

std::string with_short_numbers(std::string_view json) {
  std::string text;
  bool is_in_string = false;
  std::size_t digits = 0;
  for (std::size_t at = 0; at < json.size(); ++at) {
    const char c = json[at];
    digits = !is_in_string && c >= '0' && c <= '9' ? digits + 1 : 0;
    if (digits <= 2) text += c;
    if (c == '"') is_in_string = !is_in_string;
    if (c == '\\' && is_in_string && at + 1 < json.size()) text += json[++at];
  }
  return text;
}

std::vector<std::string_view> literal_values_of(std::string_view object) {
  constexpr std::string_view kSpace = " \t\r\n";
  std::vector<std::string_view> values;
  std::size_t depth = 0;
  std::size_t begin = 0;
  for (std::size_t at = 0; at < object.size(); ++at) {
    const char c = object[at];
    if (c == '"') {
      for (++at; object[at] != '"'; ++at)
        at += object[at] == '\\' ? 1U : 0U;
    } else if (depth == 1 && c == ':') {
      begin = object.find_first_not_of(kSpace, at + 1);
    } else if (depth == 1 && begin != 0 && (c == ',' || c == '}')) {
      values.push_back(object.substr(begin, object.find_last_not_of(kSpace, at - 1) + 1 - begin));
    } else if (c == '{' || c == '[') {
      ++depth;
    } else if (c == '}' || c == ']') {
      --depth;
    }
  }
  return values;
}

}  // namespace dht_tool
