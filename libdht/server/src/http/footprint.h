// Footprint: what a request reads or changes. Requests of one pipeline run side by side unless their footprints
// overlap.
//
// Thread rule: a plain value.
#pragma once

#include <cstddef>

namespace dhtd::http {

struct Footprint {
  std::size_t key_hash = 0;  ///< zero if the request may concern any key
  bool changes = false;
  bool is_endless = false;  ///< a wait or a watch, which a later request may be meant to end

  bool must_follow(const Footprint& earlier) const noexcept {
    const bool share_key = key_hash == earlier.key_hash || key_hash == 0 || earlier.key_hash == 0;
    return share_key && (changes || earlier.changes) && !earlier.is_endless;
  }
};

}  // namespace dhtd::http
