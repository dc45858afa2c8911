// Question: what an operator asks of each member. It travels between nodes, so its tags and numbers never change.
//
// Thread rule: a plain value and pure functions.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "codec/tagged.h"

namespace dhtd::activity {

struct Question {
  enum class Kind : std::uint8_t { top, slow, clients, set_slow_threshold, close };
  /// By what tokens and clients are sorted.
  enum class Order : std::uint8_t { requests, bytes, cpu };

  Kind kind = Kind::top;
  std::string prefix{};  ///< of the operator's token
  std::uint32_t limit = 0;
  Order order = Order::requests;
  std::chrono::microseconds threshold{};  ///< for `slow`: leave faster requests out
  std::string match{};                    ///< for `clients`: a part of the address, the token or the name
  std::uint64_t connection = 0;           ///< for `close`
};

inline std::string encode(const Question& question) {
  dht::wire::TaggedWriter out;
  out.put_enum(1, question.kind);
  out.put_bytes(2, question.prefix);
  out.put_u64(3, question.limit);
  out.put_enum(4, question.order);
  out.put_u64(5, static_cast<std::uint64_t>(question.threshold.count()));
  out.put_bytes(6, question.match);
  out.put_u64(7, question.connection);
  return std::move(out).take();
}

inline std::optional<Question> decode_question(std::string_view bytes) {
  Question question;
  dht::wire::TaggedReader in(bytes);
  while (in.next()) {
    if (in.tag() == 1) question.kind = in.enumeration(Question::Kind::close);
    if (in.tag() == 2) question.prefix = in.string();
    if (in.tag() == 3) question.limit = in.u32();
    if (in.tag() == 4) question.order = in.enumeration(Question::Order::cpu);
    if (in.tag() == 5) question.threshold = std::chrono::microseconds(in.u32());
    if (in.tag() == 6) question.match = in.string();
    if (in.tag() == 7) question.connection = in.u64();
  }
  return in.ok() ? std::optional(std::move(question)) : std::nullopt;
}

}  // namespace dhtd::activity
