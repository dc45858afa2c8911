// LineEndCheck: finds line ends that a proxy may understand differently, and that some versions of llhttp accept: CR
// without LF, LF without CR, and a line that continues the line before it (obs-fold; RFC 9112, 2.2 and 5.2).
//
// Thread rule: used from the thread of its parser.
#pragma once

#include <cstddef>
#include <string_view>

namespace dhtd::http {

class LineEndCheck {
 public:
  /// Takes the next bytes of a connection, except the content of bodies. Returns false if they have such a line end.
  bool scan(std::string_view bytes) noexcept {
    if (bytes.empty()) return true;
    // The loop has no branch, so that the compiler checks many bytes at once.
    unsigned char faults = is_fault(last_, bytes.front());
    for (std::size_t i = 1; i < bytes.size(); ++i)
      faults |= is_fault(bytes[i - 1], bytes[i]);
    last_ = bytes.back();
    return faults == 0;
  }

 private:
  static unsigned char is_fault(char first, char second) noexcept {
    return static_cast<unsigned char>(((first == '\r') ^ (second == '\n')) |
                                      ((first == '\n') & ((second == ' ') | (second == '\t'))));
  }

  char last_ = 0;
};

}  // namespace dhtd::http
