#include "lifecycle/stop_sequence.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "admin/diagnosis.h"
#include "lifecycle/stop_limit.h"

namespace dhtd {
namespace {

/// Pause between attempts to leave: an attempt fails, for example, while this node joins a cluster.
constexpr std::chrono::milliseconds kRetryPause{200};
/// After this time without a member that can take over, a node with a data directory ends without a hand-over. Shorter
/// gaps are normal while the leader changes or other members restart.
constexpr std::chrono::milliseconds kAlone{5000};
/// The same for a node in memory. It waits longer, because its entries end with it unless a crashed member is
/// restarted.
constexpr std::chrono::milliseconds kLastInMemory{15000};
constexpr std::chrono::milliseconds kWatchInterval{250};
/// Time to answer requests that other members sent before they knew that this node stops. Without an answer, these
/// members would not know the outcome of the requests.
constexpr std::chrono::milliseconds kAnsweringMembers{50};
/// The last member refuses requests for this long before it closes the connections of its clients.
constexpr std::chrono::milliseconds kRefusing{200};
constexpr std::chrono::milliseconds kLongestDrain{1000};
constexpr std::chrono::milliseconds kDrainPoll{10};
constexpr std::chrono::seconds kProgressInterval{1};

/// True if this node knows another member that can take over.
bool has_successor(const ClusterAdmin& admin) {
  const dht::NodeStatus status = admin.status();
  // A node that is excluded or leaving is not ready, but keeps its lease while it hands over its last copies.
  const bool is_leaving = status.holds_lease && std::ranges::any_of(status.members, [&](const auto& member) {
                            return member.id == status.id && member.state == dht::NodeState::leaving;
                          });
  if (!status.ready && !is_leaving && find_exclusion(status, status.id) == nullptr) return false;
  return std::ranges::any_of(status.members, [&](const dht::MemberStatus& member) {
    return member.id != status.id && member.state == dht::NodeState::active && member.lease;
  });
}

/// True if all other members are down, and had their entries in memory. A node without a lease cannot know that.
bool is_last_in_memory(const dht::NodeStatus& status) {
  if (!status.holds_lease || !status.map) return false;
  return std::ranges::all_of(status.map->nodes, [&](const dht::NodeRecord& node) {
    if (node.id == status.id) return true;
    return node.state == dht::NodeState::down && !node.is_durable && !is_known_to_run(status, node.id);
  });
}

bool knows_other_members(const ClusterAdmin& admin) {
  const dht::ClusterMapPtr map = admin.map();
  return map && std::ranges::any_of(map->nodes, [&](const dht::NodeRecord& node) { return node.id != admin.id(); });
}

}  // namespace

StopSequence::StopSequence(Parts parts, std::optional<std::chrono::milliseconds> timeout)
    : parts_(std::move(parts)), timeout_(timeout) {}

void StopSequence::begin() {
  if (std::exchange(begun_, true)) return;
  parts_.state.store(ServiceState::leaving, std::memory_order_release);
  parts_.log(dht::LogLevel::info,
             parts_.comes_back
                 ? "stopping: handing partitions over to members that have copies; the data of this node stays on disk"
                 : "stopping: handing the data over to the other members");
  if (timeout_) {
    limit_ = parts_.scheduler.call_later(*timeout_, [this] {
      give_up(fmt::format("not everything was handed over within {} ms (option --stop-timeout)", timeout_->count()));
    });
  } else {
    watch_progress(parts_.scheduler.now());
  }
  // A node in memory takes its entries along, so it waits for a successor as long as its operator allows.
  if (parts_.comes_back || !timeout_) watch(std::chrono::milliseconds(0));
  leave();
}

dht::Status StopSequence::cut_short(std::string_view reason) const {
  if (has_left_) {
    parts_.log(dht::LogLevel::info, fmt::format("{}: ending at once; this node has left its cluster already", reason));
    return {};
  }
  const std::string message =
      fmt::format("{}: ending at once. {}", reason,
                  parts_.comes_back ? "The data of this node is on disk, and served again after a restart"
                                    : "Entries that only this node has are lost");
  parts_.log(dht::LogLevel::error, message);
  return {dht::Errc::cancelled, message};
}

void StopSequence::leave() {
  const auto done = [this](dht::Status status) {
    parts_.scheduler.post([this, status = std::move(status)] { on_left(status); });
  };
  parts_.comes_back ? parts_.admin.step_aside(done) : parts_.admin.leave_for_good(done);
}

void StopSequence::on_left(const dht::Status& status) {
  if (ended_ || has_given_up_) return;
  if (status) {
    if (status.message != last_.message) {
      parts_.log(dht::LogLevel::warning, fmt::format("could not {} yet: {}; trying again",
                                                     parts_.comes_back ? "hand over" : "leave", status.message));
    }
    last_ = status;
    next_ = parts_.scheduler.call_later(kRetryPause, [this] { leave(); });
    return;
  }
  limit_.reset();
  watch_.reset();
  if (!parts_.comes_back) {
    has_left_ = true;
    forwards_ = knows_other_members(parts_.admin);
    if (!forwards_) parts_.state.store(ServiceState::left, std::memory_order_release);
    parts_.log(dht::LogLevel::info, "left the cluster");
  }
  if (parts_.after_hand_over) parts_.after_hand_over();
  next_ = parts_.scheduler.call_later(kAnsweringMembers, [this] { forwards_ ? end_connections() : refuse_clients(); });
}

/// Ends the attempt to hand over after some time without a member that can take over. `alone` is the time so far.
/// Without this limit, the last member to stop would wait until the time-out.
void StopSequence::watch(std::chrono::milliseconds alone) {
  const bool is_alone = parts_.comes_back ? !has_successor(parts_.admin) : is_last_in_memory(parts_.admin.status());
  if (!is_alone) alone = {};
  if (alone >= parts_.admin.deadline(parts_.comes_back ? kAlone : kLastInMemory)) return end_without_hand_over();
  watch_ = parts_.scheduler.call_later(kWatchInterval, [this, alone] { watch(alone + kWatchInterval); });
}

void StopSequence::end_without_hand_over() {
  has_given_up_ = true;
  limit_.reset();
  next_.reset();
  if (!parts_.comes_back) {
    parts_.log(dht::LogLevel::warning,
               "nothing is handed over, because all other members are down. No member has a data directory, so the "
               "entries end with this node");
    parts_.state.store(ServiceState::left, std::memory_order_release);
    return refuse_clients();
  }
  const std::string cause = refusal_cause(parts_.admin);
  parts_.log(
      dht::LogLevel::warning,
      cause.empty()
          ? "nothing is handed over, because no other member answers. The data of this node is on disk, and served "
            "again when a majority of the voters runs"
          : "nothing is handed over, and the data of this node stays on disk. " + cause);
  end_connections();
}

void StopSequence::refuse_clients() {
  if (parts_.open_connections() == 0) return end({});
  next_ = parts_.scheduler.call_later(kRefusing, [this] { end_connections(); });
}

void StopSequence::end_connections() {
  parts_.finish_connections();
  give_up_draining_ = parts_.scheduler.now() + (forwards_ ? parts_.admin.deadline() : kLongestDrain);
  drain();
}

void StopSequence::drain() {
  if (parts_.connections_have_finished() || parts_.scheduler.now() >= give_up_draining_) return end({});
  next_ = parts_.scheduler.call_later(kDrainPoll, [this] { drain(); });
}

void StopSequence::watch_progress(dht::Instant last_progress) {
  const dht::Instant now = parts_.scheduler.now();
  const dht::NodeStatus status = parts_.admin.status();
  const bool may_wait_for_members = parts_.waits_for_members && parts_.comes_back && status.holds_lease &&
                                    std::ranges::any_of(status.members, [](const dht::MemberStatus& member) {
                                      return member.state == dht::NodeState::down && !member.is_dispensable;
                                    });
  if (may_wait_for_members) progress_ = {};
  if (progress_.has_advanced(status, parts_.copied_bytes(), now)) last_progress = now;
  const std::chrono::seconds longest = kLongestStopStall + parts_.longest_copy_pause;
  if (now - last_progress >= longest) {
    return give_up(fmt::format("not everything was handed over, and there was no progress for {} s", longest.count()));
  }
  limit_ = parts_.scheduler.call_later(kProgressInterval, [this, last_progress] { watch_progress(last_progress); });
}

void StopSequence::give_up(std::string_view reason) {
  const std::string message =
      fmt::format("{}{}{}. {}", reason, last_.message.empty() ? "" : "; the last attempt ended with: ", last_.message,
                  describe_remains(parts_.admin.status(), parts_.comes_back));
  parts_.log(dht::LogLevel::error, message);
  end({std::make_error_code(std::errc::timed_out), message});
}

void StopSequence::end(dht::Status result) {
  if (std::exchange(ended_, true)) return;
  limit_.reset();
  watch_.reset();
  next_.reset();
  parts_.end(std::move(result));
}

}  // namespace dhtd
