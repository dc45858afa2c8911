// WireSample: a message, a number or a hash on which nodes must agree. Each release records the bytes of all samples in
// its wire.txt. Never change a sample that a release has recorded: add a sample with a new name.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "wire/control.h"
#include "wire/handshake.h"

namespace dht::wire {

struct WireSample {
  std::string bytes{};  ///< as this version writes them
  /// Decodes the bytes, and compares each field with the sample. Empty for numbers and hashes.
  std::function<void(std::string_view)> check_decoding{};
};
using WireSamples = std::map<std::string, WireSample>;

WireSamples all_samples();

// These values have all fields of release 0.2.0.

Hello sample_hello();
ClusterMap sample_map();
/// Follows `sample_map()`. One node is added, one is changed, and one is removed.
ClusterMap sample_later_map();
Call sample_call();
Answer sample_answer();

// These have the later fields.

Call sample_call_with_health();
Call sample_call_with_room();
Answer sample_answer_with_health();
Answer sample_answer_with_room();
Call sample_call_with_integrity();
Answer sample_answer_with_integrity();
Call sample_call_with_use();
Answer sample_answer_with_use();
Call sample_call_with_bad_disk();
Call sample_call_with_eligible_copies();
Answer sample_answer_with_bad_disk();
Call sample_call_to_seed();
Answer sample_answer_with_known_map();
Answer sample_answer_with_move();
Answer sample_answer_with_sizes();
Answer sample_answer_with_intent();
Call sample_call_to_forget();
Call sample_call_to_restarted();
Answer sample_answer_with_referral();
ClusterMap sample_map_with_copies();

/// The queries that servers send each other, and their edits of sorted sets.
void add_server_samples(WireSamples& all);

}  // namespace dht::wire
