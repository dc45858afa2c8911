// The jobs of a Queue (dht/queue.h), and the options of its calls.
//
// Thread rule: plain values.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <exception>
#include <functional>
#include <stop_token>
#include <string>

namespace dht {

/// Unique in its queue. Only a rename or an import of the queue can make an id come again.
using JobId = std::uint64_t;

/// Proves that a worker has a job. It stays valid after the end of the lease, until the job is retried or taken again.
struct JobReceipt {
  JobId id = 0;
  std::uint64_t attempt = 0;

  bool operator==(const JobReceipt&) const = default;
};

template <typename T = std::string>
struct Job {
  JobId id = 0;
  std::uint64_t attempt = 0;  ///< 1 at the first delivery
  T body{};

  operator JobReceipt() const noexcept { return {id, attempt}; }
  bool operator==(const Job&) const = default;
};

inline constexpr std::chrono::milliseconds kDefaultLease{30000};
inline constexpr std::uint64_t kDefaultMaxAttempts = 10;

struct PushOptions {
  std::chrono::milliseconds delay{0};  ///< no worker gets the job before
};

struct TakeOptions {
  std::chrono::milliseconds lease = kDefaultLease;   ///< after this time another worker may get the job
  std::chrono::milliseconds wait{0};                 ///< how long to wait if no job is due
  std::uint64_t max_attempts = kDefaultMaxAttempts;  ///< a due job that has had so many becomes a dead letter
  std::stop_token stop{};                            ///< ends the wait
};

struct WorkOptions {
  std::chrono::milliseconds lease = kDefaultLease;  ///< how long the job of a crashed worker waits
  std::uint64_t max_attempts = kDefaultMaxAttempts;
  /// Before the second attempt of a job whose function has thrown. It doubles with each attempt, up to an hour.
  std::chrono::milliseconds retry_delay{1000};
  std::stop_token stop{};  ///< `work` returns after the present job
  /// Gets the std::exception of a failed attempt. Without this function, the exception leaves `work`.
  std::function<void(JobReceipt, std::exception_ptr)> on_error{};
};

struct QueueCounts {
  std::uint64_t ready = 0;    ///< the jobs that are due, also those whose lease has ended
  std::uint64_t delayed = 0;  ///< by a push or a retry
  std::uint64_t leased = 0;
  std::uint64_t dead = 0;
  std::chrono::milliseconds oldest{0};  ///< how long the next job has been due
  /// The Queue objects and the nodes that wait for a job. One that has stopped may count for ten more seconds.
  std::uint64_t waiting = 0;

  bool operator==(const QueueCounts&) const = default;
};

}  // namespace dht
