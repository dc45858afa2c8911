// KeyEvent: what a step has done to a key, in the terms of Redis' keyspace notifications. A list of them is a string
// with one byte for each. The numbers travel between nodes, and intents store them, so add new ones only at the end.
//
// Thread rule: pure functions.
#pragma once

#include <array>
#include <cstddef>
#include <string>
#include <string_view>
#include <utility>

#include <dht/transaction.h>

namespace dht::base {

enum class KeyEvent : char {
  set,
  del,
  expire,
  persist,
  incrby,
  incrbyfloat,
  append,
  setrange,
  setbit,
  rename_from,
  rename_to,
  copy_to,
  hset,
  hdel,
  hincrby,
  hincrbyfloat,
  sadd,
  srem,
  spop,
  sinterstore,
  sunionstore,
  sdiffstore,
  zadd,
  zincr,
  zrem,
  zremrangebyscore,
  zremrangebyrank,
  zpopmin,
  zpopmax,
  zremrangebylex,
  zrangestore,
  zinterstore,
  zunionstore,
  zdiffstore,
  none,  ///< a change that Redis does not report, such as XACK
  lpush,
  rpush,
  lpop,
  rpop,
  linsert,
  lset,
  lrem,
  ltrim,
  xadd,
  xtrim,
  xdel,
  xsetid,
  xgroup_create,
  xgroup_setid,
  xgroup_destroy,
  xgroup_createconsumer,
  xgroup_delconsumer,
  qpush,
  qtake,
  qack,
  qretry,
};

/// In the order of KeyEvent.
inline constexpr auto kKeyEventNames = std::to_array<std::string_view>({"set",
                                                                        "del",
                                                                        "expire",
                                                                        "persist",
                                                                        "incrby",
                                                                        "incrbyfloat",
                                                                        "append",
                                                                        "setrange",
                                                                        "setbit",
                                                                        "rename_from",
                                                                        "rename_to",
                                                                        "copy_to",
                                                                        "hset",
                                                                        "hdel",
                                                                        "hincrby",
                                                                        "hincrbyfloat",
                                                                        "sadd",
                                                                        "srem",
                                                                        "spop",
                                                                        "sinterstore",
                                                                        "sunionstore",
                                                                        "sdiffstore",
                                                                        "zadd",
                                                                        "zincr",
                                                                        "zrem",
                                                                        "zremrangebyscore",
                                                                        "zremrangebyrank",
                                                                        "zpopmin",
                                                                        "zpopmax",
                                                                        "zremrangebylex",
                                                                        "zrangestore",
                                                                        "zinterstore",
                                                                        "zunionstore",
                                                                        "zdiffstore",
                                                                        "",
                                                                        "lpush",
                                                                        "rpush",
                                                                        "lpop",
                                                                        "rpop",
                                                                        "linsert",
                                                                        "lset",
                                                                        "lrem",
                                                                        "ltrim",
                                                                        "xadd",
                                                                        "xtrim",
                                                                        "xdel",
                                                                        "xsetid",
                                                                        "xgroup-create",
                                                                        "xgroup-setid",
                                                                        "xgroup-destroy",
                                                                        "xgroup-createconsumer",
                                                                        "xgroup-delconsumer",
                                                                        "qpush",
                                                                        "qtake",
                                                                        "qack",
                                                                        "qretry"});
static_assert(kKeyEventNames.size() == static_cast<std::size_t>(KeyEvent::qretry) + 1);

/// The list of these events.
template <KeyEvent... kEvents>
std::string_view event_list() noexcept {
  static constexpr std::array kList{std::to_underlying(kEvents)...};
  return {kList.data(), kList.size()};
}

/// Appends at least one event for a step that has changed its key. The key `existed` before, and `exists` now.
/// `of_edit` is `EditResult::events`.
void append_events(const TransactionStep& step, std::string_view of_edit, bool existed, bool exists,
                   std::string& events);

}  // namespace dht::base
