// MemberAnswer: what one member has said to a question. MemberCalls: carries questions to the servers of members.
//
// Implementations: node::MemberQueries.
//
// Thread rule: the methods may be called from any thread.
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <system_error>
#include <vector>

#include <dht/cluster_map.h>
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

class MemberCalls {
 public:
  using CallHandler = Function<void(std::error_code, std::string answer)>;
  static constexpr std::chrono::milliseconds kCheckInterval{250};

  /// Asks all nodes of `map`, this one too, or only those with the name `only`. The answers are sorted by name.
  virtual void ask(ClusterMapPtr map, std::string question, std::optional<std::string> only,
                   MemberAnswersHandler handler) = 0;
  /// Asks another member that is known to answer queries, and waits as long as `keeps_waiting` returns true after each
  /// kCheckInterval. Errors: unreachable (no server has taken the question), outcome_unknown.
  virtual void call(ClusterMapPtr map, NodeId member, std::string question, Function<bool()> keeps_waiting,
                    CallHandler handler) = 0;

 protected:
  ~MemberCalls() = default;
};

}  // namespace dht::base
