// TableSearch: asks the addresses that a node without a cluster knows, for a member of its former cluster, or for the
// proof that no table exists (address_pass.h).
//
// One pass is no snapshot, because the table can move between two questions. So only two equal passes give a result.
//
// Thread rule: the membership's strand.
#pragma once

#include <cstddef>
#include <optional>
#include <vector>

#include <dht/function.h>

#include "membership/bootstrap/address_pass.h"
#include "membership/bootstrap/found_peers.h"
#include "membership/member/survey.h"

namespace dht::cluster {

class TableSearch {
 public:
  struct Question {
    /// The seed addresses that must give a proof. One with a fault is not asked, and gives none.
    std::vector<SearchedAddress> seeds{};
    std::optional<wire::Referral> former{};  ///< this node's former cluster
    ProofRules rules{};
  };
  struct Member {
    Address address{};
    FoundPeer peer{};
  };

  /// `on_news` is called when a member of the former cluster has answered, and when two passes were equal.
  TableSearch(LocalMember& member, Function<void()> on_news) : member_(member), on_news_(std::move(on_news)) {}

  /// Begins a pass. If one is running, the question is for the next one.
  void ask(Question question);
  /// Drops all answers.
  void reset();

  /// A member of the former cluster that has answered in the latest pass; if possible, one with a lease.
  const std::optional<Member>& member() const noexcept { return found_; }
  /// True if the last two passes were equal.
  bool has_result() const noexcept { return has_result_; }
  /// The addresses that have given no proof in the last pass.
  std::vector<SearchedAddress> gaps() const;
  /// `seeds` are the present ones, which may have changed since the last pass.
  bool has_proof(const std::vector<SearchedAddress>& seeds) const;

 private:
  void begin_pass();
  void continue_pass();
  void on_greeted(const Greeting& greeting);
  void note_member(Member member);
  void end_pass();

  LocalMember& member_;
  Function<void()> on_news_;
  Survey survey_{member_};
  Question question_;  ///< of the running or last pass
  Question next_question_;
  std::optional<AddressPass> running_;
  std::optional<AddressPass> last_;
  std::vector<SearchedAddress> last_seeds_;
  std::size_t in_flight_ = 0;
  std::optional<Member> found_;
  std::optional<Member> found_in_pass_;
  bool has_result_ = false;
};

}  // namespace dht::cluster
