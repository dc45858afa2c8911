// Excuses: the record of causes in one run, and the rule that says which causes each excuse needs.
//
// An *excuse* waives a check. A *cause* is an explicit option, a person's force or a broken assumption. The code that
// sets the option or injects the fault records the cause, and the code that waives a check names the excuse. Both use
// Findings, which fails the run if an excuse lacks its causes. `rule_of` in excuses.cc lists these causes.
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
  /// `--expect` lets a part of the nodes bootstrap.
  low_expect,
  /// The minimum of copies is fixed at 1.
  minimum_of_one,
  /// The automatic minimum is 1, because fewer than three members have all copies. At rest a chaos run checks that it
  /// has risen.
  few_copies,
  /// The cluster has `--replicas 1`.
  single_copy,
  /// A `Node` has `refuse_after_leave = false`. The node inside a server never has.
  leavers_serve,
  /// The nodes have `--sync none`.
  no_syncs,

  // Force
  /// An operator has run `dht forget --force`.
  forced_forget,
  /// An operator has run `dht recover --force`.
  forced_recovery,

  // Broken assumptions
  /// As many holders of a partition as the minimum have lost their data, or were removed.
  lost_copies,
  /// A member with a good copy fails beside a bad copy.
  absent_copies,
  /// A crash in memory may have cost the majority of the voters (`crash_limits.h`).
  lost_majority,
  /// No address that a node or client knows leads to a serving member.
  lost_addresses,
  /// A wall clock was stepped.
  wrong_wall_clock,
  /// A disk has lost synced writes.
  old_disk_state,
  /// All members that know a forgotten map boot late.
  absent_witnesses,
  /// A holder may have stayed away for `--return-patience`.
  long_absence,
  /// A stored entry is damaged.
  flipped_bit,
  /// A copy has a wrong value with a right checksum.
  faulty_memory,
  /// A copy of a data directory starts with the cluster's secret and seed addresses.
  cloned_directory,

  // What no node can decide
  /// The founders of a table have lost their member files, and no seed address has a member.
  lost_member_file,
  /// In memory, no address that the founders know has had a member since their start.
  moved_cluster,
  /// A node that has always been alone is stopped while its new seeds bootstrap in memory.
  lone_disk,
};

/// Each comment says what is waived. A loss can leave half a transaction, so it also ends the check of the transactions
/// that use its partition. After a loss, a joining node may bring an entry again.
enum class Excuse : std::uint8_t {
  /// Two clusters may serve.
  second_cluster,
  /// A partition whose loss the map declares may return to an old copy, or begin empty.
  loss_after_forget,
  /// As loss_after_forget, for a partition that was short while a node brought entries.
  loss_beside_join,
  /// As loss_after_forget, for a partition that a recovery gives other holders.
  loss_after_recovery,
  /// As loss_after_forget, after a power cut. The keys of a lone node are not checked across a power cut.
  loss_without_syncs,
  /// As loss_after_forget, if the copy on the bad disk serves alone.
  loss_after_old_disk,
  /// `possible_loss` may be set although nothing is lost.
  false_notice,
  /// Histories are not checked, but the fork must be told.
  forked_maps,
  /// A chaos run puts back only directories that the node must recognize as old.
  no_recent_old_directory,
  /// The damaged keys may be refused for ever.
  damaged_last_copy,
  /// A read may return the wrong value until a scrub has found it.
  undetected_wrong_value,
  /// A read may also return the wrong value while several members stop, and for a lease after the wrong copy took over.
  known_wrong_value,
  /// Later answers and progress are not checked.
  answers_beside_clones,
  /// An answer from a removed node's own table counts as unknown. If it was a success, that client's keys are not
  /// checked.
  answers_after_removal,
  /// A watch may see any value that a former member brings back.
  returned_entry,
  /// A message need not arrive while some members have not heard of a recovery.
  message_to_former_cluster,
  /// Entries may expire early or late after a restarted node has led.
  shifted_expiry,
  /// The keys of a sick member have no time limit.
  unserved_partition,
  /// A node gets an address from the operator, and a client's watches need not catch up.
  unreached_cluster,
  /// If no member is left, nobody must serve. All earlier answers are checked.
  no_progress,
  /// A restart run may lose the writes from before a crash in a cluster that lacked copies or members.
  loss_in_memory,
  /// An empty table may serve beside the first one. Neither may drop an entry.
  empty_without_file,
  /// As empty_without_file, after a move of the cluster.
  empty_after_move,
  /// As empty_without_file, beside the stopped node.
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
