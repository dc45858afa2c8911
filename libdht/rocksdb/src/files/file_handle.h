// FileHandle: owns a file descriptor and closes it.
//
// Thread rule: none of its own.
#pragma once

#include <utility>

#include <unistd.h>

namespace dht::rocks {

class FileHandle {
 public:
  /// `number` is the result of `open`: negative after an error.
  explicit FileHandle(int number) noexcept : number_(number) {}
  FileHandle(FileHandle&& other) noexcept : number_(std::exchange(other.number_, -1)) {}
  FileHandle& operator=(FileHandle&&) = delete;
  ~FileHandle() {
    if (number_ >= 0) ::close(number_);
  }

  explicit operator bool() const noexcept { return number_ >= 0; }
  int number() const noexcept { return number_; }

 private:
  int number_;
};

}  // namespace dht::rocks
