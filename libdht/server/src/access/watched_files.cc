#include "access/watched_files.h"

#include <filesystem>
#include <stdexcept>
#include <utility>

#include <fmt/format.h>

#include <dht/server_options.h>

#include "base/read_file.h"

namespace dhtd {
namespace {

std::string name_of_files(std::string what, const std::vector<std::string>& paths) {
  for (const std::string& path : paths)
    what += (&path == &paths.front() ? " in " : ", ") + path;
  return what;
}

}  // namespace

std::string read_small_file(const std::string& path) {
  constexpr std::uintmax_t kLargestFile = 4 * 1024 * 1024;
  std::error_code error;
  const std::uintmax_t size = std::filesystem::file_size(path, error);
  if (error == std::errc::not_supported) throw std::runtime_error(path + " is not a regular file");
  if (!error && size > kLargestFile) throw std::runtime_error(path + " is larger than 4 MiB");
  std::string text = error ? "" : dht::base::read_file(path, error);
  if (error) throw std::runtime_error(path + " cannot be read: " + error.message());
  return text;
}

WatchedFiles::WatchedFiles(std::string what, std::vector<std::string> paths, Apply apply, dht::LogSink log)
    : paths_(std::move(paths)),
      name_(name_of_files(std::move(what), paths_)),
      apply_(std::move(apply)),
      log_(std::move(log)),
      applied_(read_all()) {
  try {
    apply_(applied_);
  } catch (const std::exception& error) {
    throw std::runtime_error(fmt::format("the {} cannot be used: {}", name_, error.what()));
  }
}

std::vector<std::string> WatchedFiles::read_all() const {
  std::vector<std::string> texts;
  for (const std::string& path : paths_)
    texts.push_back(read_small_file(path));
  return texts;
}

bool WatchedFiles::waits_for_contents(const std::vector<std::string>& texts) {
  empty_polls_ = texts.front().empty() && texts != applied_ ? empty_polls_ + 1 : 0;
  if (empty_polls_ == 0 || (empty_polls_ - 1) * poll_interval_ >= empty_delay_) return false;
  if (empty_polls_ == 1) {
    log_(dht::LogLevel::warning,
         fmt::format(
             "{} is empty. The former contents stay in use for {} s; fill the file until then, or all are revoked",
             paths_.front(), empty_delay_.count()));
  }
  return true;
}

void WatchedFiles::poll() try {
  const std::vector<std::string> texts = read_all();
  const bool is_waiting = waits_for_contents(texts);
  if (std::exchange(last_read_, texts) != texts || is_waiting) return;
  if (texts != applied_) {
    const std::string changes = apply_(texts);
    applied_ = texts;
    log_(dht::LogLevel::info, fmt::format("{}now using the changed {}{}{}", dht::kAuditLinePrefix, name_,
                                          changes.empty() ? "" : ": ", changes));
  }
  refusal_.clear();
} catch (const std::exception& error) {
  if (std::exchange(refusal_, error.what()) == error.what()) return;
  log_(dht::LogLevel::error,
       fmt::format("{}the changed {} cannot be used: {}. The former contents stay in use, except access tokens that "
                   "are gone from their file. Correct this before the next restart",
                   dht::kAuditLinePrefix, name_, refusal_));
}

}  // namespace dhtd
