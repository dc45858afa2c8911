// Get: reads one entry, perhaps after a wait for its change. See kind.h.
#pragma once

#include "request/kind.h"

namespace dht::request {

struct Get {
  static constexpr Traits kTraits{MessageType::get, MessageType::get_reply};
  using Result = std::optional<Entry>;
  /// In the first byte of a reply.
  enum Bit : std::uint8_t { is_found = 1, has_ttl = 2 };

  std::string_view key{};
  std::optional<Version> changed_from{};  ///< see ReadOptions
  bool summarizes = false;                ///< needs kSharedKeysProtocol

  Facts facts() const {
    return {Effect::reads, changed_from ? Label::wait : Label::get, key, changed_from.has_value()};
  }
  void for_each_view(auto visit) { visit(key); }

  void put(auto& out) const {
    out.put_bytes(key);
    if (changed_from) out.put(*changed_from);
    if (summarizes) out.put(std::uint8_t{1});
  }
  static Get read(FixedReader& in) {
    const Get get{wire::get_key(in), in.left() > 1 ? std::optional(in.get<Version>()) : std::nullopt, in.left() > 0};
    if (get.summarizes && in.get<std::uint8_t>() != 1) in.fail();
    return get;
  }
  static void put_result(auto& out, const Result& entry) {
    out.put(static_cast<std::uint8_t>(!entry ? 0 : entry->ttl ? is_found | has_ttl : is_found));
    out.put(version_of(entry));
    if (entry && entry->ttl) out.put(static_cast<std::uint64_t>(entry->ttl->count()));
    out.put_bytes(entry ? entry->value.view() : std::string_view());
  }
  static Result read_result(FixedReader& in) {
    const auto bits = in.get<std::uint8_t>();
    Entry entry{.version = in.get<Version>()};
    if ((bits & has_ttl) != 0) entry.ttl = std::chrono::milliseconds(in.get<std::int64_t>());
    entry.value = Value(in.get_bytes());
    return (bits & is_found) != 0 ? Result(std::move(entry)) : std::nullopt;
  }
  static std::size_t touched_bytes(const Result& entry) noexcept { return entry ? entry->value.size() : 0; }

  auto run(auto& primary, Duration wait, GetHandler& handler) { return primary.get(*this, wait, handler); }
  /// Only a primary can wait for a change.
  bool run_at_backup(const auto& backup, Result& entry) const { return !changed_from && backup.read(key, entry); }
  OperationId start(Table& table, std::chrono::milliseconds deadline, GetHandler handler) const {
    return table.get(key, {deadline, changed_from, summarizes}, std::move(handler));
  }
};

}  // namespace dht::request
