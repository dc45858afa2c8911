#include "excuses.h"

#include <algorithm>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

namespace dht::testing::simulation {
namespace {

struct ExcuseRule {
  std::string_view name{};
  std::vector<Cause> all_of{};
  std::vector<Cause> one_of{};  ///< ignored if empty
};

ExcuseRule rule_of(Excuse excuse) {
  using enum Cause;
  switch (excuse) {
    case Excuse::second_cluster:
      return {.name = "second_cluster", .one_of = {low_expect, forced_recovery}};
    case Excuse::loss_after_forget:
      return {
          .name = "loss_after_forget", .all_of = {forced_forget}, .one_of = {minimum_of_one, few_copies, lost_copies}};
    case Excuse::loss_beside_join:
      return {.name = "loss_beside_join", .all_of = {forced_forget}};
    case Excuse::loss_after_recovery:
      return {.name = "loss_after_recovery", .one_of = {forced_recovery, lost_majority}};
    case Excuse::loss_without_syncs:
      return {.name = "loss_without_syncs", .all_of = {no_syncs}};
    case Excuse::loss_after_old_disk:
      return {.name = "loss_after_old_disk", .all_of = {old_disk_state}, .one_of = {long_absence, lost_copies}};
    case Excuse::false_notice:
      return {.name = "false_notice", .one_of = {long_absence, forced_forget}};
    case Excuse::forked_maps:
      return {.name = "forked_maps", .all_of = {old_disk_state, absent_witnesses}};
    case Excuse::no_recent_old_directory:
      return {.name = "no_recent_old_directory", .one_of = {minimum_of_one, few_copies}};
    case Excuse::damaged_last_copy:
      return {.name = "damaged_last_copy", .all_of = {flipped_bit}, .one_of = {single_copy, absent_copies}};
    case Excuse::undetected_wrong_value:
      return {.name = "undetected_wrong_value", .all_of = {faulty_memory}};
    case Excuse::known_wrong_value:
      return {.name = "known_wrong_value", .all_of = {faulty_memory, absent_copies}};
    case Excuse::answers_beside_clones:
      return {.name = "answers_beside_clones", .all_of = {cloned_directory}};
    case Excuse::answers_after_removal:
      return {.name = "answers_after_removal", .all_of = {leavers_serve}};
    case Excuse::returned_entry:
      return {.name = "returned_entry", .one_of = {leavers_serve, forced_forget, forced_recovery, lost_majority}};
    case Excuse::message_to_former_cluster:
      return {.name = "message_to_former_cluster", .one_of = {forced_recovery, lost_majority}};
    case Excuse::shifted_expiry:
      return {.name = "shifted_expiry", .all_of = {wrong_wall_clock}};
    case Excuse::unserved_partition:
      return {.name = "unserved_partition", .all_of = {single_copy}};
    case Excuse::unreached_cluster:
      return {.name = "unreached_cluster", .all_of = {lost_addresses}};
    case Excuse::no_progress:
      return {.name = "no_progress", .all_of = {lost_majority}};
    case Excuse::loss_in_memory:
      return {.name = "loss_in_memory", .all_of = {lost_copies}};
    case Excuse::empty_without_file:
      return {.name = "empty_without_file", .all_of = {lost_member_file}};
    case Excuse::empty_after_move:
      return {.name = "empty_after_move", .all_of = {moved_cluster}};
    case Excuse::empty_beside_lone_disk:
      return {.name = "empty_beside_lone_disk", .all_of = {lone_disk}};
  }
  std::unreachable();
}

std::string_view name_of_cause(Cause cause) {
  switch (cause) {
    case Cause::low_expect:
      return "low_expect";
    case Cause::minimum_of_one:
      return "minimum_of_one";
    case Cause::few_copies:
      return "few_copies";
    case Cause::single_copy:
      return "single_copy";
    case Cause::leavers_serve:
      return "leavers_serve";
    case Cause::no_syncs:
      return "no_syncs";
    case Cause::forced_forget:
      return "forced_forget";
    case Cause::forced_recovery:
      return "forced_recovery";
    case Cause::lost_copies:
      return "lost_copies";
    case Cause::absent_copies:
      return "absent_copies";
    case Cause::lost_majority:
      return "lost_majority";
    case Cause::lost_addresses:
      return "lost_addresses";
    case Cause::wrong_wall_clock:
      return "wrong_wall_clock";
    case Cause::old_disk_state:
      return "old_disk_state";
    case Cause::absent_witnesses:
      return "absent_witnesses";
    case Cause::long_absence:
      return "long_absence";
    case Cause::flipped_bit:
      return "flipped_bit";
    case Cause::faulty_memory:
      return "faulty_memory";
    case Cause::cloned_directory:
      return "cloned_directory";
    case Cause::lost_member_file:
      return "lost_member_file";
    case Cause::moved_cluster:
      return "moved_cluster";
    case Cause::lone_disk:
      return "lone_disk";
  }
  std::unreachable();
}

std::string lack_of_cause(std::string_view excuse, const std::vector<Cause>& causes) {
  std::vector<std::string_view> names(causes.size());
  std::ranges::transform(causes, names.begin(), name_of_cause);
  return fmt::format("the excuse {} needs the cause {}, which the run has not recorded", excuse,
                     fmt::join(names, " or "));
}

}  // namespace

std::optional<std::string> Excuses::use(Excuse excuse) {
  if (used_.contains(excuse)) return std::nullopt;
  const ExcuseRule rule = rule_of(excuse);
  for (const Cause cause : rule.all_of) {
    if (!has(cause)) return lack_of_cause(rule.name, {cause});
  }
  const auto is_recorded = [this](Cause cause) { return has(cause); };
  if (!rule.one_of.empty() && std::ranges::none_of(rule.one_of, is_recorded))
    return lack_of_cause(rule.name, rule.one_of);
  used_.insert(excuse);
  return std::nullopt;
}

std::set<std::string> Excuses::used() const {
  std::set<std::string> names;
  for (const Excuse excuse : used_)
    names.emplace(rule_of(excuse).name);
  return names;
}

}  // namespace dht::testing::simulation
