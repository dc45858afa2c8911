// LineEndCheck: finds line ends that a proxy may understand differently, and that some versions of llhttp accept: CR
// without LF, LF without CR, and a line that continues the line before it (obs-fold; RFC 9112, 2.2 and 5.2).
//
// Thread rule: used from the thread of its parser.
#pragma once

#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string_view>

namespace dhtd::http {

class LineEndCheck {
 public:
  /// Takes the next bytes of a connection, except the content of bodies. Returns false if they have such a line end.
  bool scan(std::string_view bytes) noexcept {
    if (bytes.empty()) return true;
    bool has_fault = faults(last_, bytes.front()) != 0;
    last_ = bytes.back();
    if (bytes.size() > sizeof(Vector)) return !has_fault && !has_fault_in_vectors(bytes);
    for (std::size_t i = 1; i < bytes.size(); ++i)
      has_fault |= faults(bytes[i - 1], bytes[i]) != 0;
    return !has_fault;
  }
  bool is_after_line_end() const noexcept { return last_ == '\n'; }

 private:
  using Vector [[gnu::vector_size(16)]] = signed char;

  /// Not zero where `second` must not follow `first`. `Bytes` is one byte or a Vector.
  template <typename Bytes>
  static Bytes faults(Bytes first, Bytes second) noexcept {
    return static_cast<Bytes>(((first == '\r') ^ (second == '\n')) |
                              ((first == '\n') & ((second == ' ') | (second == '\t'))));
  }

  static Vector faults_at(const char* at) noexcept {
    Vector first;
    Vector second;
    std::memcpy(&first, at, sizeof first);
    std::memcpy(&second, at + 1, sizeof second);
    return faults(first, second);
  }

  /// The last vector overlaps the others, so that no bytes remain to be checked one by one.
  static bool has_fault_in_vectors(std::string_view bytes) noexcept {
    const std::size_t last = bytes.size() - sizeof(Vector) - 1;
    Vector found = faults_at(&bytes[last]);
    for (std::size_t i = 0; i < last; i += sizeof(Vector))
      found |= faults_at(&bytes[i]);
    std::uint64_t halves[2];
    std::memcpy(halves, &found, sizeof halves);
    return (halves[0] | halves[1]) != 0;
  }

  char last_ = 0;
};

}  // namespace dhtd::http
