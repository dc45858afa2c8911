#include "support/storm_sessions.h"

#include <algorithm>

#include <fmt/format.h>

namespace dht::integration {
namespace {

using testing::in_seconds;
using testing::Operation;

constexpr std::uint64_t kLongestSessionMs = 3000;
constexpr std::uint64_t kCreateOneIn = 12;
/// Most reads go to this many of the newest sessions, because these sessions end during the present fault.
constexpr std::size_t kRecentSessions = 100;

constexpr const char* kSessionAlive = "sessions read while certainly alive";
constexpr const char* kSessionEnded = "sessions seen to end";
constexpr const char* kSessionReread = "sessions read again after their end";

}  // namespace

StormSessions::StormSessions() : StormWorkload({kSessionAlive, kSessionEnded, kSessionReread}) {}

WorkloadRequest StormSessions::step(const WorkloadTurn& turn) {
  SessionRecord* const session = draw(turn.random);
  if (session == nullptr) return create(turn);
  Operation get;
  const Exchange result = exchange(turn.http, session->key, turn.clock, get);
  if (get.outcome == Operation::Outcome::done) check_read(*session, get);
  return {"session get", session->key, result};
}

StormSessions::SessionRecord* StormSessions::draw(std::mt19937_64& random) {
  const std::lock_guard lock(mutex_);
  if (sessions_.empty() || random() % kCreateOneIn == 0) return nullptr;
  const std::size_t newest = random() % 8 == 0 ? sessions_.size() : std::min(sessions_.size(), kRecentSessions);
  return &sessions_[sessions_.size() - 1 - random() % newest];
}

WorkloadRequest StormSessions::create(const WorkloadTurn& turn) {
  const std::string key = fmt::format("{}session{}", kWorkloadPrefix, next_number_++);
  const std::chrono::milliseconds ttl(1 + turn.random() % kLongestSessionMs);
  Operation put{.kind = Operation::Kind::put, .value = "alive", .ttl = ttl};
  const Exchange result = exchange(turn.http, key, turn.clock, put);
  if (put.outcome == Operation::Outcome::done) {
    const std::lock_guard lock(mutex_);
    sessions_.push_back({.key = key, .earliest_end = put.invoked + (ttl - kClusterTimeSkew)});
  }
  return {"session put", key, result};
}

void StormSessions::check_read(SessionRecord& session, const Operation& get) {
  const std::lock_guard lock(mutex_);
  if (get.returned < session.earliest_end) {
    count(kSessionAlive);
    if (!get.entry)
      report(fmt::format("{} is absent at {} s, but lasts until {} s", session.key, in_seconds(get.returned),
                         in_seconds(session.earliest_end)));
  }
  if (session.seen_absent < get.invoked) {
    count(kSessionReread);
    if (get.entry)
      report(fmt::format("{} was absent at {} s, and is present again at {} s", session.key,
                         in_seconds(session.seen_absent), in_seconds(get.invoked)));
  }
  if (get.entry) return;
  if (session.seen_absent == Operation::kNever) count(kSessionEnded);
  session.seen_absent = std::min(session.seen_absent, get.returned);
}

void StormSessions::finish(WholeCluster& cluster, const StormClock& clock) {
  for (SessionRecord& session : sessions_) {
    for (TestNode& node : cluster.nodes()) {
      const bool is_gone = eventually([&] {
        const Operation get = read_at_end(node, session.key, clock);
        check_read(session, get);
        return !get.entry;
      });
      if (!is_gone) return report(fmt::format("{} does not end on {}", session.key, node.name()));
    }
  }
}

}  // namespace dht::integration
