// LineSplitter: cuts a stream that arrives in pieces into lines.
//
// Thread rule: use an object from one thread at a time.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include <dht/entry.h>

#include "command_error.h"

namespace dht_tool {

class LineSplitter {
 public:
  /// Calls `take` with each line that `piece` completes. The line includes its line end.
  template <typename Take>
  void feed(std::string_view piece, Take take) {
    for (std::size_t end = piece.find('\n'); end != std::string_view::npos; end = piece.find('\n')) {
      const std::string_view part = piece.substr(0, end + 1);
      take(rest_.empty() ? part : std::string_view(rest_.append(part)));
      rest_.clear();
      piece.remove_prefix(part.size());
    }
    if (rest_.append(piece).size() > kLongestLine)
      throw CommandError(ExitCode::bad_file, "A line is longer than the largest entry.");
  }
  /// The beginning of a line that is not complete.
  std::string_view rest() const noexcept { return rest_; }

  /// In JSON a byte takes up to six characters.
  static constexpr std::size_t kLongestLine = 6 * (dht::kMaxKeyBytes + dht::kMaxValueBytes) + 1024;

 private:
  std::string rest_;
};

}  // namespace dht_tool
