// The fields that several data messages have: headers, keys and times to live.
//
// Thread rule: pure functions.
#pragma once

#include <chrono>
#include <cstdint>

#include <dht/entry.h>
#include <dht/error.h>

#include "codec/fixed.h"
#include "wire/data.h"

namespace dht::wire {

/// In the partition of a request: an attempt follows the header.
inline constexpr std::uint32_t kHasAttempt = std::uint32_t{1} << 31U;

template <typename Out>
void put(Out& out, const WriteAttempt& attempt) {
  out.put(attempt.id);
  out.put(attempt.term);
}

inline WriteAttempt get_attempt(FixedReader& in) {
  const WriteAttempt attempt{.id = in.get<std::uint64_t>(), .term = in.get<Epoch>()};
  if (!attempt) in.fail();
  return attempt;
}

template <typename Out>
void put(Out& out, const RequestHeader& header) {
  out.put(header.request);
  out.put(header.deadline_ms);
  out.put(header.attempt ? header.partition | kHasAttempt : header.partition);
  out.put(header.revision);
  if (header.attempt) put(out, header.attempt);
}

inline RequestHeader get_request_header(FixedReader& in, bool with_attempt = true) {
  RequestHeader header;
  header.request = in.get<std::uint64_t>();
  header.deadline_ms = in.get<std::uint32_t>();
  header.partition = in.get<std::uint32_t>();
  header.revision = in.get<std::uint64_t>();
  if ((header.partition & kHasAttempt) == 0) return header;
  header.partition &= ~kHasAttempt;
  if (with_attempt) header.attempt = get_attempt(in);
  return header;
}

template <typename Out>
void put(Out& out, const ReplyHeader& header) {
  out.put(header.request);
  out.put(header.code);
  out.put(header.error);
  out.put(header.revision);
}

inline ReplyHeader get_reply_header(FixedReader& in) {
  ReplyHeader header;
  header.request = in.get<std::uint64_t>();
  header.code = in.get_enum(ReplyHeader::Code::sender_down);
  header.error = in.get<std::uint8_t>();
  header.revision = in.get<std::uint64_t>();
  const bool names_error = header.error > 0 && header.error <= static_cast<std::uint8_t>(kLastErrc);
  if (header.code == ReplyHeader::Code::failed && !names_error) in.fail();
  return header;
}

/// Writes the kind of the time to live, and the time if there is one.
template <typename Out>
void put_ttl(Out& out, const Ttl& ttl) {
  out.put(ttl.kind());
  if (ttl.kind() == Ttl::Kind::after) out.put(static_cast<std::uint64_t>(ttl.time().count()));
}

inline Ttl get_ttl(FixedReader& in) {
  const Ttl::Kind kind = in.get_enum(Ttl::Kind::after);
  if (kind == Ttl::Kind::none) return {};
  if (kind == Ttl::Kind::keep) return Ttl::keep();
  const auto ms = in.get<std::uint64_t>();
  const Ttl ttl(std::chrono::milliseconds(static_cast<std::int64_t>(ms)));
  if (!ttl.is_valid()) in.fail();
  return ttl;
}

inline constexpr std::uint64_t kNoTtl = ~std::uint64_t{0};

template <typename Out>
void put_ttl_left(Out& out, const std::optional<std::chrono::milliseconds>& ttl) {
  out.put(ttl ? static_cast<std::uint64_t>(ttl->count()) : kNoTtl);
}

inline std::optional<std::chrono::milliseconds> get_ttl_left(FixedReader& in) {
  const auto ms = in.get<std::uint64_t>();
  if (ms == kNoTtl) return std::nullopt;
  if (ms > static_cast<std::uint64_t>(Ttl::kLongest.count())) in.fail();
  return std::chrono::milliseconds(ms);
}

/// Reads a key. Fails if the key is empty.
inline std::string_view get_key(FixedReader& in) {
  const std::string_view key = in.get_bytes();
  if (key.empty()) in.fail();
  return key;
}

}  // namespace dht::wire
