// choose_execution: decides whether a command on keys, or an EXEC, is one transaction, runs slot by slot, or is
// refused. It looks only at what the steps do, so a new command needs no case here.
//
// Thread rule: may be called from any thread.
#pragma once

#include <cstdint>
#include <string_view>

#include "redis/service.h"
#include "redis/transactions/translation.h"

namespace dhtd::redis {

enum class Execution : std::uint8_t { one_transaction, by_slot, refused };

/// How a connection departs from the default, in which any keys share a transaction. The cluster port sets both.
struct SlotRules {
  bool needs_one_slot = false;  ///< indivisible work is refused if it is scattered (--redis-exec one-slot)
  bool runs_by_slot = false;    ///< other work is divided if it is scattered (--redis-exec by-slot)
};

struct KeyWork {
  enum class Kind : std::uint8_t {
    reads,
    erases,
    stores,
    indivisible,  ///< what it does to one key depends on another key, as in RENAME, a script, or an EXEC after WATCH
  };

  Kind kind = Kind::reads;
  SlotRules rules{};
  bool is_scattered = false;  ///< its keys are in several slots, or in several partitions of a custom partitioner
  bool is_too_large = false;  ///< it is known to exceed the limits of one transaction
};

/// For the server's own work, on which no client relies as one transaction.
inline constexpr KeyWork kWorkBySlot{.rules = {.runs_by_slot = true}, .is_scattered = true};

KeyWork::Kind kind_of(const Translation& translation) noexcept;
Execution choose_execution(const KeyWork& work, const RedisService& service);
/// The limits that work has hit if it is refused for its size, for `limit_text`.
std::string_view limits_of(const KeyWork& work) noexcept;

}  // namespace dhtd::redis
