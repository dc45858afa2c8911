// Reporter: asks all members for an operator, and answers the questions of all members. It works on a scheduler of its
// own, so that no report delays a client.
//
// The node collects the answers, because a browser, or a tool behind a load balancer, reaches only one node.
//
// Thread rule: all methods may be called from any thread.
#pragma once

#include <atomic>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <dht/scheduler.h>

#include "activity/cluster_report.h"
#include "activity/node_report.h"

namespace dhtd::activity {

class Reporter {
 public:
  /// See node::MemberQueries::ask.
  using AskMembers =
      std::function<void(std::string question, std::optional<std::string> only, dht::base::MemberAnswersHandler)>;
  static constexpr std::size_t kMostInFlight = 32;

  /// The arguments must outlive this object, which must outlive the tasks of `scheduler`.
  Reporter(Activity& activity, const dht::base::LargeValues& large_values, dht::Scheduler& scheduler,
           AskMembers ask_members)
      : activity_(activity), large_values_(large_values), scheduler_(scheduler), ask_members_(std::move(ask_members)) {}

  /// True if the caller should refuse a further question.
  bool is_busy() const noexcept { return in_flight_ >= kMostInFlight; }

  void ask(Question question, std::optional<std::string> only, dht::Function<void(ClusterReport)> handler) {
    ++in_flight_;
    std::string bytes = encode(question);
    auto merge = [this, question = std::move(question), handler = std::move(handler)](const auto& answers) mutable {
      --in_flight_;
      handler(merge_reports(question, answers));
    };
    ask_members_(
        std::move(bytes), std::move(only),
        [this, merge = std::move(merge)](std::vector<dht::base::MemberAnswer> answers) mutable {
          scheduler_.post([merge = std::move(merge), answers = std::move(answers)]() mutable { merge(answers); });
        });
  }

  void answer(const std::string& question, dht::Function<void(std::string)> reply) {
    const dht::Instant unwanted_at = scheduler_.now() + dht::base::kMemberPatience;
    scheduler_.post([this, question = decode_question(question), unwanted_at, reply = std::move(reply)]() mutable {
      // Otherwise a node that has fallen behind would stay behind, and its other tasks on this scheduler would wait.
      if (scheduler_.now() >= unwanted_at) return;
      reply(question ? report_of_node(*question, activity_, large_values_) : "{}");
    });
  }

 private:
  Activity& activity_;
  const dht::base::LargeValues& large_values_;
  dht::Scheduler& scheduler_;
  const AskMembers ask_members_;
  std::atomic<std::size_t> in_flight_ = 0;
};

}  // namespace dhtd::activity
