// Poll: asks a primary for the changes of a prefix. See kind.h.
#pragma once

#include "request/kind.h"
#include "wire/journal.h"

namespace dht::request {

struct Poll {
  static constexpr Traits kTraits{MessageType::poll, MessageType::body_reply, Traits::Origin::watch,
                                  Traits::Target::fixed_partition};
  using Result = std::optional<wire::PollAnswer>;

  wire::PollRequest query{};

  static Facts facts() { return {.waits_for_change = true}; }
  void for_each_view(auto visit) { visit(query.prefix); }

  void put(auto& out) const {
    out.put(query.feed);
    wire::put(out, query.after);
    out.put(query.position);
    out.put(query.page_bytes);
    out.put(query.wait_ms);
    out.put(static_cast<std::uint8_t>(query.with_values));
    out.put_bytes(query.prefix);
  }
  static Poll read(FixedReader& in) {
    wire::PollRequest query{{},
                            in.get<std::uint64_t>(),
                            wire::get_stamp(in),
                            in.get<ScanCursor>(),
                            in.get<std::uint32_t>(),
                            in.get<std::uint32_t>(),
                            in.get<std::uint8_t>() != 0};
    query.prefix = in.get_bytes();
    return {query};
  }
  static void put_result(auto& out, const Result& answer) {
    if (!answer) return;
    out.put(answer->status);
    out.put(answer->feed);
    wire::put(out, answer->cursor);
    out.put(answer->position);
    wire::put_records(out, answer->records);
  }
  static Result read_result(FixedReader& in) {
    if (in.left() == 0) return std::nullopt;
    return wire::PollAnswer{in.get_enum(wire::PollAnswer::Status::too_many_feeds), in.get<std::uint64_t>(),
                            wire::get_stamp(in), in.get<ScanCursor>(), wire::read_list(in, wire::get_record)};
  }

  void run(auto& primary, Duration /*wait*/, auto& handler) { primary.poll(query, std::move(handler)); }
};

}  // namespace dht::request
