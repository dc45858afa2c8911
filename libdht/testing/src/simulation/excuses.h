// Excuses: the record of causes in one run, and the rule that says which causes each excuse needs.
//
// An *excuse* waives a check. A *cause* is an explicit option, a person's force or a broken assumption. The code that
// sets the option or injects the fault records the cause, and the code that waives a check names the excuse. Both use
// Findings, which fails the run if an excuse lacks its causes. doc/internals/simulator.md explains each name.
//
// Thread rule: one object, one thread.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>

#include <dht/cluster_map.h>

namespace dht::testing::simulation {

enum class Cause : std::uint8_t {
  // Options
  low_expect,
  minimum_of_one,
  few_copies,
  single_copy,
  leavers_serve,
  no_syncs,
  // Force
  forced_forget,
  forced_recovery,
  // Broken assumptions
  lost_copies,
  absent_copies,
  lost_majority,
  lost_addresses,
  wrong_wall_clock,
  old_disk_state,
  absent_witnesses,
  long_absence,
  flipped_bit,
  faulty_memory,
  cloned_directory,
  // What no node can decide
  lost_member_file,
  moved_cluster,
  lone_disk,
};

enum class Excuse : std::uint8_t {
  second_cluster,
  loss_after_forget,
  loss_beside_join,
  loss_after_recovery,
  loss_without_syncs,
  loss_after_old_disk,
  false_notice,
  forked_maps,
  no_recent_old_directory,
  damaged_last_copy,
  undetected_wrong_value,
  known_wrong_value,
  answers_beside_clones,
  answers_after_removal,
  returned_entry,
  message_to_former_cluster,
  shifted_expiry,
  unserved_partition,
  unreached_cluster,
  no_progress,
  loss_in_memory,
  empty_without_file,
  empty_after_move,
  empty_beside_lone_disk,
};

/// Why the minimum of copies is 1.
inline Cause cause_of_low_minimum(const CopySettings& copies) {
  return copies.is_automatic ? Cause::few_copies : Cause::minimum_of_one;
}

class Excuses {
 public:
  void record(Cause cause) { causes_.insert(cause); }
  bool has(Cause cause) const { return causes_.contains(cause); }

  /// Notes the use of `excuse`. Returns an error message instead if a cause is missing.
  [[nodiscard]] std::optional<std::string> use(Excuse excuse);
  /// The names of the excuses that were used.
  std::set<std::string> used() const;

 private:
  std::set<Cause> causes_;
  std::set<Excuse> used_;
};

}  // namespace dht::testing::simulation
