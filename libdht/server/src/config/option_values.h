// OptionValues: turns the value of an option, as people type it, into the plain form that the option's checks expect.
// The name of the value in --help says how: BYTES, SECONDS, MS, MICROS, N, PORT, FILE, DIR and so on.
//
// Thread rule: use an object from one thread at a time.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <dht/server_options.h>

namespace dhtd {

class OptionValues {
 public:
  /// The user's home directory, which `~` stands for.
  void set_home(std::optional<std::string> home) { home_ = std::move(home); }
  /// Changes `text` to its plain form. Returns an error message, or an empty text.
  std::string normalize(std::string_view option, std::string_view value_name, std::string& text);

  void warn(std::string warning) { warnings_.push_back(std::move(warning)); }
  /// Warns if `text` begins with a variable or a quote. `normalize` does this for directories and names.
  void warn_of_other_syntax(std::string_view option, std::string_view text);
  std::vector<std::string> take_warnings() { return std::exchange(warnings_, {}); }
  /// The options from whose values `normalize` has removed "https://".
  const std::vector<std::string>& https_options() const noexcept { return https_options_; }

 private:
  std::string normalize_size(std::string_view option, std::string& text);
  std::string normalize_lease(std::string& text);
  std::string normalize_path(std::string& text) const;

  std::optional<std::string> home_;
  std::vector<std::string> warnings_;
  std::vector<std::string> https_options_;
};

/// True for the names of values that are paths.
inline bool is_path(std::string_view value_name) noexcept { return value_name == "FILE" || value_name == "DIR"; }

}  // namespace dhtd
