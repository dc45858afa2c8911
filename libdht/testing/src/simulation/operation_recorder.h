// OperationRecorder makes all operations on tables, writes them into the histories, and checks each answer at once.
//
// Thread rule: that of the timeline.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <system_error>

#include <dht/function.h>

#include "findings.h"
#include "ledger.h"
#include "properties/answers.h"
#include "world.h"

namespace dht::testing::simulation {

/// The place of a dht::Client, which is no node.
inline constexpr std::size_t kRemote = SIZE_MAX;

struct Question {
  std::size_t place = 0;
  std::string key{};
  Operation operation{};  ///< what the client asks for, and `by`
  std::chrono::milliseconds deadline{0};
  std::size_t padding = 0;     ///< bytes that make the value longer; see `padded`
  bool on_record = true;       ///< written into the key's history
  Table* remote = nullptr;     ///< the client, if `place` is kRemote
  bool may_lack_room = false;  ///< Errc::out_of_memory is a lawful answer
};

class OperationRecorder {
 public:
  using Answered = Function<void(const Operation&)>;

  OperationRecorder(World& world, Findings& findings) : world_(world), findings_(findings) {}
  OperationRecorder(const OperationRecorder&) = delete;
  OperationRecorder& operator=(const OperationRecorder&) = delete;

  /// Returns the id for `cancel`. `answered` may be called before this returns.
  OperationId ask(const Question& question, Answered answered);
  /// Notes the beginning of an operation that is in no key's history. `what` describes it for people.
  HandlerCalls::Ticket begin_call(std::size_t place, std::string what);
  /// Notes the answer. Returns false if there was an answer before.
  bool end_call(std::size_t place, HandlerCalls::Ticket ticket);
  /// Operations through this node that are not answered yet.
  std::size_t under_way(std::size_t place) const;
  std::size_t under_way() const noexcept { return under_way_in_all_; }
  std::size_t asked() const noexcept { return asked_; }

  Ledger& ledger() noexcept { return ledger_; }
  HandlerCalls& answers() noexcept { return answers_; }
  World& world() noexcept { return world_; }
  Findings& findings() noexcept { return findings_; }

 private:
  /// An operation that is not answered yet.
  struct Open {
    std::size_t place = 0;
    HandlerCalls::Ticket ticket = 0;
    /// The node is paused or has no lease, so it takes the operation later, perhaps outside of the home cluster.
    bool is_taken_later = false;
    bool may_lack_room = false;
    std::optional<Ledger::Line> line{};
    Operation operation{};
    Answered answered{};
    /// A run that ends at a finding leaves operations of a dht::Client, which outlives the recorder.
    std::weak_ptr<void> recorder{};
  };

  Open open(const Question& question, Answered answered);
  bool is_from_elsewhere(const Open& open);
  void close(Open& open, std::error_code error);

  World& world_;
  Findings& findings_;
  Ledger ledger_;
  HandlerCalls answers_;
  std::map<std::size_t, std::size_t> under_way_;  ///< by place
  std::size_t under_way_in_all_ = 0;
  std::size_t asked_ = 0;
  std::shared_ptr<void> lifetime_ = std::make_shared<bool>();
};

/// Adds `padding` dots, and their number before them: `v7` becomes `v7+1000....`.
std::string padded(const std::string& value, std::size_t padding);
/// The value without its dots, as in histories: `v7+1000`. If the number of dots is wrong, the result equals no written
/// value.
std::string head_of(std::string_view value);

}  // namespace dht::testing::simulation
