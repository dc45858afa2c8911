// Write: puts or erases one entry. See kind.h.
#pragma once

#include "request/kind.h"

namespace dht::request {

struct Write {
  static constexpr Traits kTraits{MessageType::write, MessageType::write_reply};
  using Result = WriteResult;

  WriteRequest request{};
  Precondition precondition{};  ///< not of the kind `value`: a transaction has such conditions
  Ttl ttl{};
  wire::WriteAttempt attempt{};

  Facts facts() const {
    return {Effect::writes, request.kind == WriteRequest::Kind::put ? Label::put : Label::erase, request.key};
  }
  void for_each_view(auto visit) {
    visit(request.key);
    visit(request.value);
  }
  /// The last field. If it is large, it is sent without a copy.
  std::string_view& last_field() noexcept { return request.value; }

  void put(auto& out) const {
    out.put(request.kind);
    out.put(precondition.kind);
    out.put(precondition.version);
    wire::put_ttl(out, ttl);
    out.put_bytes(request.key);
    out.put_bytes(request.value);
  }
  static Write read(FixedReader& in) {
    Write write;
    write.request.kind = in.get_enum(WriteRequest::Kind::erase);
    write.precondition.kind = in.get_enum(Precondition::Kind::version);
    write.precondition.version = in.get<Version>();
    write.ttl = wire::get_ttl(in);
    write.request.key = wire::get_key(in);
    write.request.value = in.get_bytes();
    return write;
  }
  static void put_result(auto& out, const Result& result) {
    out.put(static_cast<std::uint8_t>(result.existed));
    out.put(result.version);
  }
  static Result read_result(FixedReader& in) {
    const bool existed = in.get<std::uint8_t>() != 0;
    return {.version = in.get<Version>(), .existed = existed};
  }

  auto run(auto& primary, Duration /*wait*/, WriteHandler& handler) {
    return primary.write(request, {.precondition = precondition, .ttl = ttl, .attempt = attempt}, handler);
  }
  OperationId start(Table& table, std::chrono::milliseconds deadline, WriteHandler handler) const {
    return table.write(request, {deadline, precondition, ttl, attempt}, std::move(handler));
  }
};

}  // namespace dht::request
