// GroupPoll: asks a primary for the changes of many prefixes. See kind.h.
#pragma once

#include <cstdint>
#include <string>

#include "request/poll.h"

namespace dht::request {

struct GroupPoll {
  static constexpr Traits kTraits{MessageType::group_poll, MessageType::body_reply, Traits::Origin::watch,
                                  Traits::Target::fixed_partition};
  using Result = Poll::Result;

  wire::GroupPoll query{};

  static Facts facts() { return Poll::facts(); }

  void put(auto& out) const {
    out.put(query.group);
    out.put(query.digest);
    out.put(static_cast<std::uint8_t>(query.resets));
    wire::put(out, query.after);
    out.put(query.page_bytes);
    out.put(query.wait_ms);
    out.put(static_cast<std::uint32_t>(query.added.size()));
    for (const wire::GroupPoll::Member& member : query.added) {
      out.put_bytes(member.prefix);
      out.put(member.feed);
    }
    out.put(static_cast<std::uint32_t>(query.removed.size()));
    for (const std::uint64_t feed : query.removed)
      out.put(feed);
  }
  static GroupPoll read(FixedReader& in) {
    const auto read_id = [](FixedReader& from) { return from.get<std::uint64_t>(); };
    const auto read_member = [](FixedReader& from) {
      return wire::GroupPoll::Member{std::string(from.get_bytes()), from.get<std::uint64_t>()};
    };
    return {{read_id(in), read_id(in), in.get<std::uint8_t>() != 0, wire::get_stamp(in), in.get<std::uint32_t>(),
             in.get<std::uint32_t>(), wire::read_list(in, read_member), wire::read_list(in, read_id)}};
  }

  static void put_result(auto& out, const Result& answer) {
    if (!answer) return;
    Poll::put_result(out, answer);
    out.put(static_cast<std::uint32_t>(answer->added.size()));
    for (const wire::PollAnswer::Admission& added : answer->added) {
      out.put(added.status);
      out.put(added.feed);
    }
  }
  static Result read_result(FixedReader& in) {
    const auto read_admission = [](FixedReader& from) {
      return wire::PollAnswer::Admission{from.get_enum(wire::PollAnswer::Status::too_many_feeds),
                                         from.get<std::uint64_t>()};
    };
    Result answer = Poll::read_result(in);
    if (answer) answer->added = wire::read_list(in, read_admission);
    return answer;
  }

  void run(auto& primary, Duration /*wait*/, auto& handler) { primary.poll(query, std::move(handler)); }
};

}  // namespace dht::request
