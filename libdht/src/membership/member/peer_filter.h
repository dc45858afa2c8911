// PeerFilter: describes this process in each control message (wire::Sender), and rejects the messages of two kinds of
// peers. A *superseded* process uses a data directory, of which another copy has acted as the member since. A *forked*
// node follows another chain of maps under the same cluster id. Neither may vote, hold a lease or supply a map here.
//
// The filter passes the fence and the time in the other messages to the Confinement and to the clock.
//
// Thread rule: the membership's strand; `outage` from any thread.
#pragma once

#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <dht/function.h>

#include "wire/control.h"

namespace dht::cluster {

class Confinement;
class LocalMember;
class RestartRecord;
class RollbackDetector;

class PeerFilter {
 public:
  PeerFilter(LocalMember& member, RollbackDetector& rollbacks, Confinement& confinement, RestartRecord& record)
      : member_(member), rollbacks_(rollbacks), confinement_(confinement), record_(record) {}

  /// Call this at the start, and after each new map.
  void on_map();
  /// For a fork that the maps in the messages do not show.
  void note_fork(const wire::Sender& sender) { is_forked(sender, /*is_proven=*/true); }
  /// Adds a warning for each forked member that is down, unless `warnings` has it.
  void add_warnings(std::vector<Warning>& warnings) const;
  /// Empty unless this node has no majority without the forked voters.
  std::string outage() const;

  /// `handler` is called whenever an answer shows that this process is superseded.
  void set_superseded_handler(Function<void()> handler) { on_superseded_ = std::move(handler); }

  /// False if the address is fenced. A call that names no address of its own is the probe for a twin, and passes.
  bool may_send(const wire::Call& call, const Address& to) const;
  /// Call these while the message has its whole map.
  void describe(wire::Call& call) const;
  void describe(wire::Answer& answer, wire::CallKind kind) const;

  /// Returns the refusal, if the caller is superseded or forked.
  std::optional<wire::Answer> check_caller(const wire::Call& call);
  /// The same for `call.map`, which must be whole.
  std::optional<wire::Answer> check_map(const wire::Call& call);
  /// False if the answer must not be used. Sets `answer.is_forked` if that is the reason.
  bool accepts(wire::Answer& answer, wire::CallKind kind);

 private:
  std::optional<wire::Sender> self(wire::CallKind kind) const;
  bool is_superseded(const wire::Sender& sender) const;
  bool is_forked(const ClusterMapPtr& map) const;
  /// `is_proven`: the message has shown the fork in another way.
  bool is_forked(const std::optional<wire::Sender>& sender, bool is_proven);
  /// Without those of which only a copy of the directory is forked.
  std::vector<NodeId> forked_members() const;
  void note(const wire::Sender& sender, wire::CallKind kind);

  LocalMember& member_;
  RollbackDetector& rollbacks_;
  Confinement& confinement_;
  /// Only the node with the later map can see a fork, and only until it restarts. So both nodes store it.
  RestartRecord& record_;
  Function<void()> on_superseded_;

  mutable std::mutex mutex_;
  std::string outage_;  ///< guarded by `mutex_`
};

}  // namespace dht::cluster
