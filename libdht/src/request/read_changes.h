// ReadChanges: a client's call of `Table::read_changes`. See kind.h.
#pragma once

#include <algorithm>

#include "request/kind.h"
#include "wire/journal.h"

namespace dht::request {

struct ReadChanges {
  static constexpr Traits kTraits{MessageType::changes, MessageType::changes_reply};
  using Result = ChangePage;

  ChangeQuery query{};  ///< its deadline is in the header

  /// The prefix selects the server, so that the watchers of a prefix share that server's polls.
  Facts facts() const { return {Effect::reads, Label::watch, query.prefix, true}; }

  void put(auto& out) const {
    constexpr bool kMayRaiseProtocol = true;  // a server of release 0.8.0 expects this byte
    out.put(values_byte(query.with_values, query.summarizes));
    for (const bool flag : {query.catches_up, kMayRaiseProtocol})
      out.put(static_cast<std::uint8_t>(flag));
    out.put(to_wire_ms(query.wait));
    for (const SharedString* const text : {&query.prefix, &query.cursor, &query.token})
      out.put_bytes(*text);
  }
  static ReadChanges read(FixedReader& in) {
    ChangeQuery query;
    read_values_byte(in, query.with_values, query.summarizes);
    query.catches_up = in.get<std::uint8_t>() != 0;
    in.get<std::uint8_t>();  // kMayRaiseProtocol
    query.wait = std::chrono::milliseconds(in.get<std::uint32_t>());
    for (SharedString* const text : {&query.prefix, &query.cursor, &query.token})
      *text = in.get_bytes();
    return {query};
  }
  static void put_result(auto& out, const ChangePage& page) {
    out.put(static_cast<std::uint8_t>(page.is_synced));
    out.put(static_cast<std::uint8_t>(page.is_gone));
    out.put(to_wire_ms(page.age));
    out.put_bytes(page.cursor);
    out.put_bytes(page.token);
    out.put_bytes(page.refusal);
    wire::put(out, page.reached);
    out.put(static_cast<std::uint32_t>(page.events.size()));
    for (const WatchEvent& event : page.events) {
      out.put(event.kind);
      out.put(event.cause);
      wire::put(out, event.position);
      out.put(event.entry.version);
      wire::put_ttl_left(out, event.entry.ttl);
      out.put_bytes(event.key);
      out.put_bytes(event.entry.value.view());
    }
  }
  static ChangePage read_result(FixedReader& in) {
    ChangePage page{.is_synced = in.get<std::uint8_t>() != 0, .is_gone = in.get<std::uint8_t>() != 0};
    page.age = std::chrono::milliseconds(in.get<std::uint32_t>());
    page.cursor = in.get_bytes();
    page.token = in.get_bytes();
    page.refusal = in.get_bytes();
    page.reached = wire::read_list(in, wire::get_partition_stamp);
    page.events = wire::read_list(in, read_event);
    return page;
  }

  OperationId start(Table& table, std::chrono::milliseconds deadline, ChangePageHandler handler) {
    query.deadline = deadline;
    query.wait = std::min(query.wait, deadline);
    return table.read_changes(query, std::move(handler));
  }

  static std::uint32_t to_wire_ms(std::chrono::milliseconds time) {
    return static_cast<std::uint32_t>(std::clamp<std::int64_t>(time.count(), 0, UINT32_MAX));
  }
  static WatchEvent read_event(FixedReader& in) {
    WatchEvent event{.kind = in.get_enum(WatchEvent::Kind::erase)};
    event.cause = in.get_enum(ChangeCause::listing);
    event.position = wire::get_partition_stamp(in);
    event.entry.version = in.get<Version>();
    if (const auto ttl_ms = in.get<std::uint64_t>(); ttl_ms != wire::kNoTtl)
      event.entry.ttl = std::chrono::milliseconds(static_cast<std::int64_t>(ttl_ms));
    event.key = in.get_bytes();
    event.entry.value = Value(in.get_bytes());
    return event;
  }
};

}  // namespace dht::request
