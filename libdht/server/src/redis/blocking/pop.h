// Pop: a command that pops from the first of its keys that exists, such as BRPOP, ZMPOP or LMOVE.
//
// Thread rule: plain values and pure functions.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "redis/blocking/blocking_command.h"
#include "redis/command.h"

namespace dhtd::redis {

struct Pop {
  /// Where a list move puts its element, unless that is its source.
  struct Target {
    std::string key{};
    bool is_at_tail = false;
  };

  dht::ValueType type = dht::ValueType::list;
  Arguments keys{};    ///< a part of the command's arguments. A move has its source and its target
  std::string edit{};  ///< it pops at least one element of a collection that exists
  /// Gets the key and the result of an edit that has popped.
  std::function<void(ReplyWriter&, std::string_view, const dht::StepResult&)> reply{};
  /// The edit that gives the result back. Null for a move, whose element is still stored.
  std::function<std::string(const dht::StepResult&)> restoration{};
  std::optional<Target> target{};
  std::optional<std::chrono::milliseconds> timeout{};

  bool is_move() const noexcept { return !restoration; }
};

/// The pop without a wait. With several keys, and with a target, it reads first.
Translation translate_pop(Pop pop);
/// For a move to a target, without a read before. Returns false if `translate_pop` must do the work.
bool run_move(const CommandCall& call, const Pop& move, Replier& replier);
std::unique_ptr<BlockingCommand> make_blocking_pop(const KeyCall& call, Pop pop);

}  // namespace dhtd::redis
