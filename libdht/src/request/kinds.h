// The kinds of requests. A new kind has a file like get.h, two numbers in wire/message_type.h, and a place in PeerKinds
// or ClientKinds, or in both. See kind.h.
#pragma once

#include <type_traits>
#include <variant>

#include "request/count.h"
#include "request/find_outcome.h"
#include "request/get.h"
#include "request/group_poll.h"
#include "request/hold.h"
#include "request/join.h"
#include "request/list.h"
#include "request/poll.h"
#include "request/read_changes.h"
#include "request/transact.h"
#include "request/two_phase.h"
#include "request/write.h"

namespace dht::request {

template <typename... Kinds>
struct KindList {
  template <template <typename> typename Of, typename... Others>
  using Variant = std::variant<Others..., Of<Kinds>...>;

  /// Calls `visit` with the `std::type_identity` of the kind. Returns false if the list has no kind of this type.
  static bool find(MessageType type, auto visit) {
    return ((Kinds::kTraits.type == type && (visit(std::type_identity<Kinds>()), true)) || ...);
  }
  static bool has_reply(MessageType type) noexcept { return ((Kinds::kTraits.reply_type == type) || ...); }
};

/// Between nodes.
using PeerKinds = KindList<Get, Write, Transact, ListPartition, Merge, DropCopies, Poll, Hold, GroupPoll, FindOutcome,
                           Prepare, Finish, Push, Count>;
/// From a dht::Client to a server.
using ClientKinds = KindList<Get, Write, Transact, ListTable, ReadChanges, FindOutcome>;

/// A client's request to the broker. It has one of four types, and the bodies of pubsub/frames.h.
struct BrokerCall {
  static constexpr Traits kTraits{.reply_type = MessageType::body_reply};
  using Result = std::string;

  std::string_view body{};

  static Facts facts() { return {}; }
  void put(auto& out) const { out.put_raw(body); }
  static void put_result(auto& out, const Result& result) { out.put_raw(result); }
  static Result read_result(FixedReader& in) {
    Result result(in.rest());
    in.skip(result.size());
    return result;
  }
};

}  // namespace dht::request
