// parse_config_file: reads the text of the file of --config.
//
// Each line is `name = value`. Letter case does not matter in a name, and `_` stands for `-`. Quotes around the value
// are removed. A `#` or `;` begins a comment at the beginning of a line, or after a blank behind the value.
//
// Thread rule: a pure function.
#pragma once

#include <filesystem>
#include <string>
#include <string_view>
#include <vector>

namespace dhtd {

struct ConfigLine {
  int number = 0;
  std::string name{};
  std::string value{};
  /// The value with its comment.
  std::string rest_of_line{};
  /// True if no blank follows the comment's sign, as in `name = node #1`. The comment may then be a part of the value.
  bool has_doubtful_comment = false;
  /// The value with the no-break spaces and other invisible characters around it.
  std::string with_odd_blanks{};

  /// The value of an option such as `name` or `zone`, which may have a `#`. Throws std::invalid_argument if the comment
  /// may be a part of it.
  const std::string& as_name() const;
  /// The value of an option that is a path. Throws std::invalid_argument if a path exists that has the comment or the
  /// invisible characters in its name, because the node's data may be there. A relative path may begin at the working
  /// directory or at `folder`.
  const std::string& as_path(const std::filesystem::path& folder) const;
};

/// Takes the bytes of the file, in any encoding that dht::decode_text knows. Throws std::invalid_argument.
std::vector<ConfigLine> parse_config_file(std::string_view file);

}  // namespace dhtd
