// HeaderCache: what llhttp has made of a connection's last header blocks. Most clients send the same fields with each
// request, and comparing these bytes is much cheaper than parsing them.
//
// A result is reused only for the same bytes, method and version. llhttp still parses each request line. The cache
// never refuses a request: whatever is unusual is a miss, and the Parser then reads the request from its first byte.
//
// The cache holds the positions of fields, and no decision. So token, role and host are checked for each request.
//
// Pure logic. Thread rule: used only from the thread of its parser.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

#include "http/limits.h"
#include "http/request.h"

namespace dhtd::http {

class HeaderCache {
 public:
  /// `limits` must outlive the cache.
  explicit HeaderCache(const Limits& limits) noexcept : limits_(limits) {}

  /// Stores the header block of an accepted request, if the block may be reused. `bytes` is the whole request, and
  /// `url` and all parts of `request` are views of it. `method` is llhttp's number. The body must not be chunked.
  void store(std::string_view bytes, std::string_view url, std::uint8_t method, const Request& request);
  /// If `input` begins with a complete request that has a stored block, sets `request` to views of `input`, and returns
  /// the size of the request. Otherwise returns zero.
  std::size_t match(std::string_view input, Request& request) const noexcept;

 private:
  struct FieldPosition {
    std::uint16_t offset = 0;
    std::uint16_t size = 0;
  };
  struct Block {
    std::vector<char> bytes;  ///< from the end of the URL to the end of the head, so with the version
    std::size_t body_bytes = 0;
    std::uint8_t llhttp_method = 0;
    Method method = Method::other;
    bool http_1_0 = false;
    bool has_length = false;
    std::uint16_t present = 0;
    std::array<FieldPosition, kFields> fields{};
  };

  const Limits& limits_;
  /// GET has a block of its own, so that a client's reads and writes do not evict each other.
  std::array<Block, 2> blocks_;
};

}  // namespace dhtd::http
