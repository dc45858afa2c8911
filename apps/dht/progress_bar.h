// ProgressBar: shows on the standard error how far a command is. On a terminal it redraws one line, and erases the line
// at the end. Otherwise it prints a line every two seconds, if there is progress.
//
// Thread rule: use an object from one thread at a time.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>

namespace dht_tool {

class ProgressBar {
 public:
  /// Example: the label "Joining" and the unit "partitions". A quiet bar shows nothing.
  ProgressBar(std::string label, std::string unit, bool is_quiet);
  ~ProgressBar();
  ProgressBar(const ProgressBar&) = delete;
  ProgressBar& operator=(const ProgressBar&) = delete;

  /// `total` is zero if it is not known. A `detail` takes the place of the percentage, and of half of the bar.
  void show(std::uint64_t done, std::uint64_t total, std::string_view detail = {});

 private:
  const std::string label_;
  const std::string unit_;
  const bool is_quiet_;
  const bool is_on_terminal_;
  std::chrono::steady_clock::time_point next_;
  std::string shown_;
};

}  // namespace dht_tool
