// ScriptRouter: runs each script on the node of its first key's primary. Scripts that read and write from afar would
// lose every race for a hot key. If that node cannot take a script, it runs here, which is as correct. If its answer is
// lost, the write records of the key's partition tell whether it has run.
//
// A script stays on its client's node while the primary has no --lua, and while too many bytes of scripts are in flight
// to other nodes. The token's prefix and name travel with a script. The name only chooses the share of the script
// threads, and gives no rights. The client's node writes the audit lines.
//
// Thread rule: all methods may be called from any thread. The handlers are called on any thread.
#pragma once

#include <atomic>
#include <cstddef>
#include <list>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>

#include "base/member_answer.h"
#include "redis/scripts/script_queues.h"

namespace dht::request {
struct Outcome;
}  // namespace dht::request

namespace dhtd::redis {

class ScriptRouter {
 public:
  /// This object must outlive the executor's tasks, and the handlers of the table and of `members`.
  ScriptRouter(RedisService& service, ScriptExecutor& executor, dht::base::MemberCalls& members);

  ScriptExecutor& executor() const noexcept { return executor_; }
  void run(ScriptRequest&& request, ScriptHandler handler);
  /// Sends a question of script_messages.h to all members. Those that do not answer will reply NOSCRIPT.
  void tell_members(std::string question, dht::Function<void()> done);
  /// Takes another member's question.
  void answer(std::string_view bytes, dht::Function<void(std::string)> reply);
  /// Gives back the scripts of other members for slots that this node has handed over. Call this regularly, and after a
  /// hand-over.
  void give_back_calls(bool begins_stop = false);
  /// Gives back the scripts of all other members, and then takes only quick ones. The members close their connections
  /// as soon as this node has left.
  void begin_stop() { give_back_calls(true); }
  /// Call this before the node ends. No further script begins, and no member is asked.
  void stop() noexcept { is_stopped_ = true; }

 private:
  /// A job that was sent to another member.
  struct Sent;

  void route(ScriptJobPtr job);
  void take_answer(Sent sent, std::error_code error, std::string_view answer);
  void find_outcome(Sent sent);
  void take_outcome(Sent sent, const dht::request::Outcome& found);
  void finish(ScriptJobPtr job, ScriptOutcome outcome);

  RedisService& service_;
  ScriptExecutor& executor_;
  dht::base::MemberCalls& members_;
  ScriptQueues queues_;
  std::atomic<bool> is_stopping_ = false;
  std::atomic<bool> is_stopped_ = false;
  std::atomic<std::size_t> forwarded_bytes_ = 0;  ///< in flight
  std::mutex mutex_;                              // guards the member below
  std::list<std::shared_ptr<ForeignCall>> foreign_calls_;
};

}  // namespace dhtd::redis
