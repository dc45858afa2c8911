// QueryFrame: the bytes of a `query` and of a `query_reply`.
//
// Thread rule: plain values. A decoded frame borrows the bytes.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "codec/fixed.h"

namespace dht::wire {

struct QueryFrame {
  std::uint64_t id = 0;  ///< the asker's number; the reply repeats it
  std::string_view body{};

  bool operator==(const QueryFrame&) const = default;
};

inline std::string encode(const QueryFrame& frame) {
  return encode_fixed([&](auto& out) {
    out.put(frame.id);
    out.put_bytes(frame.body);
  });
}

inline std::optional<QueryFrame> decode_query(std::string_view bytes) {
  FixedReader in(bytes);
  const QueryFrame frame{in.get<std::uint64_t>(), in.get_bytes()};
  return checked(frame, in);
}

}  // namespace dht::wire
