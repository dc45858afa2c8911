// ForeignEntry: aborts if a client with the token "shop" has changed a key outside its prefix.
#pragma once

#include <cstdlib>

#include <dht/table.h>

#include "support/shared_parts.h"

namespace dhtd::testing {

class ForeignEntry {
 public:
  /// The prefix is "s", which a fuzzer finds easily. The only other token is "read".
  ForeignEntry(dht::Table& table, SharedParts& shared) : table_(table), version_(table.put("k", "1").version) {
    shared.control.set_tokens({test_token("shop", access::Role::write, "s"), test_token("read", access::Role::read)});
  }
  ~ForeignEntry() {
    if (!table_.get("k")) std::abort();
    for (const auto& [key, entry] : table_.entries()) {
      if (!key.starts_with('s') && (key != "k" || entry.version != version_)) std::abort();
    }
  }

 private:
  dht::Table& table_;
  const dht::Version version_;
};

}  // namespace dhtd::testing
