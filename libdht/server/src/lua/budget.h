// Budget: the memory and the time of a Lua state. A script that exceeds them is stopped by a C++ exception. Unlike an
// error of Lua, it calls no handler of the script, and our `pcall` passes it on.
//
// One instruction or function of Lua may touch all memory of the state, as a comparison of two strings does. So the
// more memory is in use, the more often the clock is read. A function of ours that may take longer calls `spend`.
//
// Thread rule: use an object from one thread at a time.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "lua/api.h"
#include "lua/interpreter.h"

namespace dhtd::lua {

using redis::ScriptEnd;

class Budget {
 public:
  explicit Budget(ScriptClocks clocks) : clocks_(std::move(clocks)) {}

  /// The state must be closed before this object ends. Null if there is no memory.
  lua_State* new_state();
  static Budget& of(lua_State* lua);

  void begin(const redis::ScriptLimits& limits);
  /// Returns why the script was stopped, if it was.
  std::optional<ScriptEnd> end() noexcept;
  /// Lua may leave its state inconsistent after a failed allocation, also if the cause was the time limit.
  bool has_refused_allocation() const noexcept { return has_refused_allocation_; }
  std::size_t used_bytes() const noexcept { return used_bytes_; }
  std::size_t free_bytes() const noexcept {
    return limits_ ? limits_->memory_bytes - std::min(used_bytes_, limits_->memory_bytes) : SIZE_MAX;
  }

  // These functions throw if the script must stop.
  [[noreturn]] void stop(ScriptEnd reason);
  /// Call this with the status of each protected call.
  void check_status(int status);
  void check_time();
  /// A step takes some nanoseconds.
  void spend(std::size_t steps) {
    steps_ += steps;
    if (steps_ >= kStepsBetweenChecks) check_time();
  }
  /// Counts memory outside of Lua.
  void hold(std::size_t bytes);
  void release(std::size_t bytes) noexcept { used_bytes_ -= bytes; }

 private:
  static constexpr std::size_t kStepsBetweenChecks = std::size_t{32} * 1024;

  static void* allocate(void* self, void* block, std::size_t old_bytes, std::size_t new_bytes) noexcept;
  static void on_hook(lua_State* lua, lua_Debug* event);
  bool may_grow(std::size_t bytes) noexcept;
  void read_clocks() noexcept;
  void set_hook();

  const ScriptClocks clocks_;
  lua_State* lua_ = nullptr;
  std::optional<redis::ScriptLimits> limits_;  ///< set while a script runs
  std::optional<ScriptEnd> stop_;
  bool has_refused_allocation_ = false;  ///< since `new_state`
  std::size_t used_bytes_ = 0;
  std::size_t hooked_bytes_ = 0;  ///< the hook's interval is right up to this use of memory
  std::size_t steps_ = 0;
  dht::Instant began_;
  dht::Instant next_cpu_reading_;
  std::optional<dht::Duration> first_cpu_time_;
};

/// A text outside of Lua, whose memory and copying count for the budget.
class CountedText {
 public:
  explicit CountedText(lua_State* lua) : budget_(Budget::of(lua)) {}
  ~CountedText() { budget_.release(held_bytes_); }
  CountedText(const CountedText&) = delete;
  CountedText& operator=(const CountedText&) = delete;

  void append(std::string_view bytes) {
    budget_.spend(1 + bytes.size() / 8);
    if (text_.size() + bytes.size() > held_bytes_) reserve(text_.size() * 3 / 2 + bytes.size() + 64);
    text_.append(bytes);
  }
  void append(char byte) { append({&byte, 1}); }
  void reserve(std::size_t bytes);
  std::string_view view() const noexcept { return text_; }

 private:
  Budget& budget_;
  std::string text_;
  std::size_t held_bytes_ = 0;
};

}  // namespace dhtd::lua
