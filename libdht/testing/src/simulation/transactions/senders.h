// Senders: the nodes and dht::Clients through which a TransactionClient sends, and its calls in flight.
//
// Thread rule: that of the timeline.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <dht/testing/cluster.h>

#include "../dice.h"
#include "../operation_recorder.h"

namespace dht::testing::simulation {

struct Sender {
  std::size_t place = 0;  ///< or kRemote
  Table* table = nullptr;
};

struct SenderRules {
  /// Whether the node has the table that is checked. It is asked only about running nodes.
  Function<bool(std::size_t place)> is_member{};
  std::vector<Table*> remotes{};
  /// If it is not null, it counts the calls, too, so that a node leaves only after their answers.
  OperationRecorder* recorder = nullptr;
  /// False: a node gets calls even without a lease.
  bool needs_ready = true;
};

class Senders {
 public:
  using Call = std::uint64_t;

  Senders(Cluster& cluster, Findings& findings, SenderRules rules)
      : cluster_(cluster), findings_(findings), rules_(std::move(rules)) {}

  Cluster& cluster() noexcept { return cluster_; }
  Instant now() { return cluster_.timeline().now(); }

  bool is_usable(std::size_t place);
  /// True if a fault may explain this error of a call.
  bool may_fail(const Sender& sender, std::error_code error, bool is_write, bool may_lack_room);
  std::vector<std::size_t> usable_places();
  const std::vector<Table*>& remotes() const noexcept { return rules_.remotes; }
  /// Nullopt if no node is usable.
  std::optional<Sender> draw_node(Dice& dice);
  /// A node or a dht::Client.
  std::optional<Sender> draw(Dice& dice);
  static std::string name_of(const Sender& sender);

  Call begin(const Sender& sender);
  /// Returns false, and adds a finding, if the call was answered before.
  bool end(Call call);
  /// Runs until no call is in flight. Adds a finding if that takes much longer than `deadline`.
  void await_answers(Duration deadline);
  bool is_open(Call call) const { return open_.contains(call); }
  std::size_t in_flight() const noexcept { return open_.size(); }
  bool has_call_at(std::size_t place) const;
  bool has_recorder() const noexcept { return rules_.recorder != nullptr; }

 private:
  struct OpenCall {
    std::size_t place = 0;
    HandlerCalls::Ticket ticket = 0;
  };

  /// True if the node may answer with Errc::no_cluster.
  bool may_refuse(std::size_t place);

  Cluster& cluster_;
  Findings& findings_;
  SenderRules rules_;
  std::map<Call, OpenCall> open_;
  Call calls_ = 0;
};

/// The rules for the members of the home cluster.
SenderRules members_of(OperationRecorder& recorder, std::vector<Table*> remotes = {});

}  // namespace dht::testing::simulation
