// The elements of a queue. A name is a JobState and numbers of eight bytes, big-endian. Stored data has these forms, so
// they never change (libdht/doc/internals/queues.md).
//
// Thread rule: plain values and pure functions. A StoredJob borrows the element.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/big_endian.h"
#include "model/collection.h"

namespace dht::base {

/// Each comment names the rest of the name.
enum class JobState : char {
  lease_end = 'L',  ///< time, id. It is no job, but orders the leased ones
  delayed = 'd',    ///< time, id. The job stays here when it is due
  leased = 'h',     ///< id
  dead = 'k',       ///< id
  ready = 'r',      ///< id. The ids ascend strictly, while the cluster time may step back by a round trip
};

constexpr const char* name_of_job_state(JobState state) noexcept {
  if (state == JobState::delayed) return "delayed";
  if (state == JobState::leased) return "leased";
  return state == JobState::dead ? "dead" : "ready";
}

/// A stored job may be this much larger than its body.
inline constexpr std::size_t kJobOverheadBytes = 3 * wire::kMaxVarintBytes;

struct StoredJob {
  JobState state = JobState::ready;
  std::uint64_t id = 0;
  std::uint64_t time_ms = 0;  ///< when it is due, when its lease ends, or when it has died
  std::uint64_t attempts = 0;
  std::string_view body{};
  std::uint64_t forgiven = 0;  ///< the attempts before its last revival. They stay counted, so no receipt repeats

  static StoredJob decode(std::string_view name, std::string_view value) noexcept {
    StoredJob job{.state = static_cast<JobState>(name.empty() ? '\0' : name.front())};
    name.remove_prefix(name.empty() ? 0 : 1);
    if (job.is_ordered_by_time()) job.time_ms = take_big_endian(name);
    job.id = take_big_endian(name);
    const bool is_whole = wire::take_varint(value, job.time_ms) && wire::take_varint(value, job.attempts) &&
                          wire::take_varint(value, job.forgiven);
    if (is_whole) job.body = value;
    return job;
  }

  StoredJob moved_to(JobState new_state, std::uint64_t new_time_ms) const noexcept {
    return {new_state, id, new_time_ms, attempts, body, forgiven};
  }
  bool is_ordered_by_time() const noexcept { return state == JobState::lease_end || state == JobState::delayed; }
  std::string name() const {
    std::string bytes(1, static_cast<char>(state));
    if (is_ordered_by_time()) append_big_endian(bytes, time_ms);
    append_big_endian(bytes, id);
    return bytes;
  }
  std::string value() const {
    std::string bytes;
    bytes.reserve(kJobOverheadBytes + body.size());
    wire::append_varint(bytes, time_ms);
    wire::append_varint(bytes, attempts);
    wire::append_varint(bytes, forgiven);
    return bytes.append(body);
  }
};

}  // namespace dht::base
