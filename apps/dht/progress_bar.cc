#include "progress_bar.h"

#include <algorithm>
#include <cstdio>
#include <utility>

#include <fmt/format.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "output.h"

namespace dht_tool {
namespace {

constexpr std::uint64_t kBarWidth = 24;
constexpr std::chrono::milliseconds kTerminalInterval{100};
constexpr std::chrono::milliseconds kLogInterval{2000};
constexpr const char* kEraseLine = "\r\033[K";

}  // namespace

ProgressBar::ProgressBar(std::string label, std::string unit, bool is_quiet)
    : label_(std::move(label)),
      unit_(std::move(unit)),
      is_quiet_(is_quiet),
      is_on_terminal_(::isatty(STDERR_FILENO) == 1) {
  if (!is_on_terminal_) next_ = std::chrono::steady_clock::now() + kLogInterval;
}

ProgressBar::~ProgressBar() {
  if (is_on_terminal_ && !shown_.empty()) std::fputs(kEraseLine, stderr);
}

void ProgressBar::show(std::uint64_t done, std::uint64_t total, std::string_view detail) {
  const auto now = std::chrono::steady_clock::now();
  if (is_quiet_ || now < next_) return;
  next_ = now + (is_on_terminal_ ? kTerminalInterval : kLogInterval);
  std::string line = fmt::format("{}: {} {}", label_, done, unit_);
  if (total != 0) {
    total = std::max(total, done);
    const std::uint64_t width = detail.empty() ? kBarWidth : kBarWidth / 2;
    const std::string percent = detail.empty() ? fmt::format("{:3}%  ", done * 100 / total) : "";
    line = fmt::format("{} [{:-<{}}] {}{} of {} {}", label_, std::string(done * width / total, '#'), width, percent,
                       done, total, unit_);
  }
  if (!detail.empty()) line += fmt::format(", {}", detail);
  if (std::exchange(shown_, line) == line) return;
  if (!is_on_terminal_) return print_notice(line);
  // A line that wraps could not be erased.
  if (winsize size{}; ::ioctl(STDERR_FILENO, TIOCGWINSZ, &size) == 0 && size.ws_col > 0)
    line = line.substr(0, size.ws_col - 1U);
  std::fputs((kEraseLine + line).c_str(), stderr);
}

}  // namespace dht_tool
