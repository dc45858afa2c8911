// examine: the rules of `dht doctor`. To the warnings of the status they add faults, and unsafe settings.
//
// Thread rule: a pure function.
#pragma once

#include <chrono>
#include <string>
#include <vector>

#include "base/member_answer.h"
#include "doctor/warnings.h"

namespace dhtd::doctor {

struct Report {
  Findings findings{};
  std::vector<std::string> checked{};      ///< names of members
  std::vector<std::string> not_checked{};  ///< messages

  bool is_safe() const noexcept { return findings.empty() && not_checked.empty(); }
};

/// `answers` has what each member has said to a Message::Kind::question.
Report examine(const dht::NodeStatus& status, const std::vector<dht::base::MemberAnswer>& answers,
               std::chrono::sys_seconds now);

}  // namespace dhtd::doctor
