// SteadyWriter: writes new keys through one node while it lets time pass, and remembers the answers.
//
// Thread rule: the one thread of the timeline.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <memory>
#include <string>
#include <system_error>
#include <vector>

#include <dht/testing/cluster.h>

namespace dht::testing {

class SteadyWriter {
 public:
  struct Answers {
    std::vector<std::string> acknowledged{};
    int refused = 0;
    int unknown = 0;
  };

  SteadyWriter(Cluster& cluster, std::size_t node) : cluster_(cluster), node_(node) {}

  void use(std::size_t node) { node_ = node; }

  /// Returns false if `is_done` is still false after `limit`.
  bool write_until(const auto& is_done, Duration limit = std::chrono::minutes(1)) {
    const Instant end = cluster_.timeline().now() + limit;
    for (; !is_done() && cluster_.timeline().now() < end; cluster_.run_for(std::chrono::milliseconds(5))) {
      const std::string key = "steady" + std::to_string(++last_);
      cluster_.table(node_).put(key, key, [answers = answers_, key](std::error_code error, WriteResult) {
        if (!error) return answers->acknowledged.push_back(key);
        ++(error == Errc::outcome_unknown ? answers->unknown : answers->refused);
      });
    }
    return is_done();
  }
  void write_for(Duration time) {
    write_until([] { return false; }, time);
  }

  const Answers& answers() const { return *answers_; }
  /// The number of acknowledged keys that `node` does not find.
  std::ptrdiff_t count_lost(std::size_t node) const {
    return std::ranges::count_if(std::vector(answers_->acknowledged),
                                 [&](const std::string& key) { return !cluster_.table(node).get(key); });
  }

 private:
  Cluster& cluster_;
  std::size_t node_;
  int last_ = 0;
  std::shared_ptr<Answers> answers_ = std::make_shared<Answers>();
};

/// Lets time pass until the request is answered.
inline Status outcome_of(Cluster& cluster, const PendingStatus& request) {
  const bool is_done = cluster.run_until([&] { return request.is_done(); }, std::chrono::minutes(2));
  return is_done ? request.status() : Status{std::make_error_code(std::errc::timed_out), "no answer"};
}

}  // namespace dht::testing
