// MemberAnswer: what one member has said to a question of node::MemberQueries.
//
// Thread rule: plain values.
#pragma once

#include <chrono>
#include <string>
#include <vector>

#include <dht/function.h>

namespace dht::base {

/// A member that has not answered within this time is left out.
inline constexpr std::chrono::seconds kMemberPatience{2};

struct MemberAnswer {
  std::string member{};   ///< its name
  std::string body{};     ///< empty if there is no answer
  std::string failure{};  ///< why there is none, such as "is down"
};

using MemberAnswersHandler = Function<void(std::vector<MemberAnswer>)>;

}  // namespace dht::base
