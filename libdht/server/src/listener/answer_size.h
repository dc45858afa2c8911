// AnswerSizeEstimate: guesses how large the next answers are, so that only as many requests are under way as their
// answers fit into memory.
//
// The estimate begins with the size of the largest allowed value. A larger answer raises the estimate to its own size.
// A smaller answer lowers the estimate by up to an eighth. So after some small answers many requests can be under way.
//
// Thread rule: use an object from one thread at a time.
#pragma once

#include <algorithm>
#include <cstddef>

namespace dhtd::listener {

class AnswerSizeEstimate {
 public:
  explicit AnswerSizeEstimate(std::size_t largest) noexcept : bytes_(largest) {}

  std::size_t bytes() const noexcept { return bytes_; }
  void add_answer(std::size_t bytes) noexcept { bytes_ = std::max(bytes, bytes_ - bytes_ / 8); }

 private:
  std::size_t bytes_;
};

}  // namespace dhtd::listener
