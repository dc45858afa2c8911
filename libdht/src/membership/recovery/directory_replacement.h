// DirectoryReplacement: replaces a damaged data directory, if the storage allows that (`ReplacementStatus`).
//
// The node asks the leader until the answer is yes (leader/replacements.h). Then it tells its storage to set the files
// aside, and ends. The next Node joins as a new member, and removes the old files when all copies are back.
//
// Thread rule: the membership's strand.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "membership/local_member.h"
#include "membership/survey.h"

namespace dht::cluster {

/// The time since the last replacement. Nullopt after a week, when the warning ends and another replacement is allowed.
std::optional<std::uint64_t> recent_replacement_age_ms(const ReplacementStatus& status, std::uint64_t wall_ms);

class DirectoryReplacement {
 public:
  using Handler = Function<void(const std::string& message)>;

  /// `on_wait` learns what a node with an unreadable directory waits for. `restart` must end this node.
  DirectoryReplacement(LocalMember& member, Handler on_wait, Handler restart)
      : member_(member), on_wait_(std::move(on_wait)), restart_(std::move(restart)) {}

  /// `is_serving` is true for a member with a lease that is neither moving nor stopping.
  void on_tick(bool is_serving);

 private:
  Storage& storage() const { return *member_.options().storage; }
  bool are_all_copies_back() const;
  std::string obstacle() const;
  void ask_through_seeds();
  void ask(const Address& address);
  void on_answer(const Greeting& greeting);

  LocalMember& member_;
  Handler on_wait_;
  Handler restart_;
  Survey survey_{member_};
  Instant next_look_{Duration::min()};
  Instant waiting_since_ = member_.scheduler().now();  ///< the time of a verification does not count
  Instant leader_heard_ = waiting_since_;
  std::optional<Address> leader_;
  std::error_code failure_;  ///< of `Storage::request_set_aside`
};

}  // namespace dht::cluster
