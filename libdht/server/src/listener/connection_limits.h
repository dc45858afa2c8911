// ConnectionLimits: the largest sizes and numbers for one connection, in any protocol.
//
// Thread rule: a plain value, set once at start and shared by all connections.
#pragma once

#include <cstddef>

#include <dht/defaults.h>
#include <dht/entry.h>

namespace dhtd::listener {

struct ConnectionLimits {
  std::size_t max_key_bytes = dht::kMaxKeyBytes;
  std::size_t max_value_bytes = dht::kDefaultMaxValueBytes;
  /// The largest request with many keys, which is in memory as a whole: the body of `POST /batch`, or a command, a
  /// transaction or a pipeline of a Redis client.
  std::size_t max_batch_bytes = dht::kDefaultMaxBatchBytes;
  /// How many requests may be unanswered. A group of a pipeline counts as one.
  std::size_t max_in_flight = dht::kDefaultMaxInFlight;
  /// How many bytes of answers may wait for a slow client or for an earlier answer.
  std::size_t max_output_bytes = 256u * 1024;
  /// The largest expected size of the answers to all unanswered requests together: see AnswerSizeEstimate.
  std::size_t max_expected_bytes = 8u * 1024 * 1024;

  /// True if the last three limits allow one more request. A single request may have an answer of any size.
  /// `grouped` of the requests in flight belong to the group of an earlier one.
  bool allow_request(std::size_t in_flight, std::size_t waiting_bytes, std::size_t expected_answer_bytes,
                     std::size_t grouped = 0) const noexcept {
    if (waiting_bytes >= max_output_bytes) return false;
    return in_flight == 0 ||
           (in_flight - grouped < max_in_flight && (in_flight + 1) * expected_answer_bytes <= max_expected_bytes);
  }
};

}  // namespace dhtd::listener
