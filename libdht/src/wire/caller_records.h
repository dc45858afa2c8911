// CallerRecord: what the sender of a transaction asks the primary to remember for a caller on another node, who may
// ask for it after a failover (libdht/doc/internals/outcomes.md). `TransactionExtras::records` has a list of them.
//
// Thread rule: plain values and pure functions.
#pragma once

#include <string>
#include <string_view>

#include "wire/data_codec.h"

namespace dht::wire {

struct CallerRecord {
  WriteAttempt attempt{};
  std::string_view result{};  ///< not empty
};

inline void append(std::string& list, const CallerRecord& record) {
  const EncodedMessage encoded([&record](auto& out) {
    put(out, record.attempt);
    out.put_bytes(record.result);
  });
  list += encoded.bytes();
}

/// Calls `visit` with each record. Returns false if the list is malformed.
bool for_each_caller_record(std::string_view list, auto visit) {
  FixedReader in(list);
  while (in.ok() && in.left() > 0) {
    const CallerRecord record{get_attempt(in), in.get_bytes()};
    if (record.attempt.id == 0) in.fail();
    if (in.ok()) visit(record);
  }
  return in.ok();
}

}  // namespace dht::wire
