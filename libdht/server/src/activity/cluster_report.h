// Merges the answers of all members (node_report.h) into the JSON that the operator gets.
//
// Thread rule: a pure function.
#pragma once

#include <string>
#include <vector>

#include "activity/question.h"
#include "base/member_answer.h"

namespace dhtd::activity {

struct ClusterReport {
  std::string json{};
  std::vector<std::string> failures{};  ///< such as `"b" is down`
  std::string closed{};                 ///< for Kind::close: the client, if there was one
};

ClusterReport merge_reports(const Question& question, const std::vector<dht::base::MemberAnswer>& answers);

}  // namespace dhtd::activity
