#include "lua/budget.h"

#include <chrono>
#include <cstdlib>
#include <utility>

namespace dhtd::lua {
namespace {

struct ScriptStopped {};

/// The clock is read before the instructions since the last reading can have touched this many bytes.
constexpr std::size_t kBytesBetweenChecks = std::size_t{32} << 20U;
/// Reading the CPU time costs a system call, so a short script never does it.
constexpr std::chrono::milliseconds kBetweenCpuReadings{1};

}  // namespace

lua_State* Budget::new_state() {
  has_refused_allocation_ = false;
  return lua_ = lua_newstate(allocate, this);
}

Budget& Budget::of(lua_State* lua) {
  void* self = nullptr;
  lua_getallocf(lua, &self);
  return *static_cast<Budget*>(self);
}

void Budget::begin(const redis::ScriptLimits& limits) {
  limits_ = limits;
  stop_.reset();
  steps_ = 0;
  began_ = clocks_.now();
  next_cpu_reading_ = began_ + kBetweenCpuReadings;
  first_cpu_time_.reset();
  set_hook();
}

std::optional<ScriptEnd> Budget::end() noexcept {
  limits_.reset();
  return std::exchange(stop_, std::nullopt);
}

void Budget::stop(ScriptEnd reason) {
  if (!stop_) stop_ = reason;
  throw ScriptStopped();
}

/// Lua reports any exception that is not its own as a negative status.
void Budget::check_status(int status) {
  if (stop_ || status < 0 || status == LUA_ERRMEM) stop(ScriptEnd::out_of_memory);
}

void Budget::check_time() {
  read_clocks();
  if (stop_) stop(*stop_);
}

void Budget::read_clocks() noexcept {
  steps_ = 0;
  const dht::Instant now = clocks_.now();
  if (!limits_ || stop_ || now < next_cpu_reading_) return;
  next_cpu_reading_ = now + kBetweenCpuReadings;
  const dht::Duration cpu_time = clocks_.cpu_time();
  if (!first_cpu_time_) first_cpu_time_ = cpu_time;
  if (cpu_time - *first_cpu_time_ >= limits_->cpu_time) {
    stop_ = ScriptEnd::out_of_time;
  } else if (now - began_ >= limits_->time_left) {
    stop_ = ScriptEnd::past_deadline;
  }
}

void Budget::hold(std::size_t bytes) {
  if (!may_grow(bytes)) stop(ScriptEnd::out_of_memory);
  used_bytes_ += bytes;
}

bool Budget::may_grow(std::size_t bytes) noexcept {
  if (!limits_) return true;
  if (!stop_ && bytes > free_bytes()) stop_ = ScriptEnd::out_of_memory;
  steps_ += bytes / 8;
  if (steps_ >= kStepsBetweenChecks) read_clocks();
  return !stop_;
}

void* Budget::allocate(void* self, void* block, std::size_t old_bytes, std::size_t new_bytes) noexcept {
  Budget& budget = *static_cast<Budget*>(self);
  void* moved = nullptr;
  if (new_bytes == 0) {
    std::free(block);
  } else if (new_bytes <= old_bytes || budget.may_grow(new_bytes - old_bytes)) {
    moved = std::realloc(block, new_bytes);
  }
  if (new_bytes != 0 && moved == nullptr) {
    budget.has_refused_allocation_ = true;
    return nullptr;
  }
  budget.used_bytes_ += new_bytes - old_bytes;
  if (budget.limits_ && budget.used_bytes_ > budget.hooked_bytes_) budget.set_hook();
  return moved;
}

void Budget::set_hook() {
  hooked_bytes_ = 2 * used_bytes_;
  const auto instructions = static_cast<int>(std::max<std::size_t>(kBytesBetweenChecks / hooked_bytes_, 1));
  // One instruction can call many functions: the metamethods of a concatenation.
  lua_sethook(lua_, on_hook, LUA_MASKCOUNT | LUA_MASKCALL, instructions);
}

void Budget::on_hook(lua_State* lua, lua_Debug* event) {
  Budget& budget = of(lua);
  if (event->event == LUA_HOOKCOUNT) return budget.check_time();
  budget.spend(budget.used_bytes_ / (kBytesBetweenChecks / kStepsBetweenChecks));
}

void CountedText::reserve(std::size_t bytes) {
  if (bytes <= held_bytes_) return;
  budget_.hold(bytes - held_bytes_);
  held_bytes_ = bytes;
  text_.reserve(bytes);
}

}  // namespace dhtd::lua
