#include "access/small_files.h"

#include <cerrno>
#include <filesystem>
#include <stdexcept>

#include <fcntl.h>
#include <unistd.h>

#include <dht/text.h>

#include "access/watched_files.h"

namespace dhtd {

void append_to_file(const std::string& path, std::string_view text, mode_t mode) {
  const int file = ::open(path.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, mode);
  if (file < 0) throw std::system_error(errno, std::generic_category(), path + " cannot be written");
  const off_t size = ::lseek(file, 0, SEEK_END);
  errno = ENOSPC;  // a short write sets no error
  const bool is_written = ::write(file, text.data(), text.size()) == std::ssize(text) && ::fsync(file) == 0;
  const int error = errno;
  if (!is_written) std::ignore = ::ftruncate(file, size);
  ::close(file);
  if (!is_written) throw std::system_error(error, std::generic_category(), path + " cannot be written");
}

std::string text_if_exists(const std::string& path) {
  const std::string text = std::filesystem::exists(path) ? read_small_file(path) : "";
  dht::TextDecoder decoder;
  decoder.decode(text);
  if (decoder.is_utf16()) throw std::invalid_argument(path + " is UTF-16, so no line can be added. Save it as UTF-8");
  return text;
}

}  // namespace dhtd
