#include "node/watch/cut_finder.h"

#include <algorithm>
#include <memory>
#include <set>
#include <utility>
#include <vector>

namespace dht::node {
namespace {

/// By then the nodes have ended their holds anyway.
constexpr Duration kHoldDeadline = kLongestHold;

class CutFinder final : public std::enable_shared_from_this<CutFinder> {
 public:
  CutFinder(const WatchParts& parts, OperationId call, std::shared_ptr<CutHandler> handler)
      : parts_(parts), call_(call), handler_(std::move(handler)) {}

  void start() {
    map_ = parts_.current_session()->map();
    for (const PartitionRecord& record : map_->partitions) {
      // Holding the other nodes would delay their clients in vain.
      if (map_->find(record.primary)->state == NodeState::down) return finish(Errc::not_applied);
      nodes_.insert(record.primary);
    }
    ask_all({.id = id_, .drains = true}, &CutFinder::on_drained);
  }

 private:
  using Stamps = request::Hold::Result;

  void ask_all(const request::Hold& request, void (CutFinder::*on_answer)(std::error_code, const Stamps&)) {
    const auto session = parts_.current_session();
    for (const NodeId node : nodes_) {
      PartitionHold::Handler handler =
          parts_.on_strand([self = shared_from_this(), on_answer](std::error_code error, const Stamps& stamps) {
            (self.get()->*on_answer)(error, stamps);
          });
      if (session->cluster() != map_->cluster) {
        handler(Errc::not_applied, {});
      } else if (node == parts_.self) {
        session->hold().handle(request, std::move(handler));
      } else {
        const Instant deadline = parts_.strand.now() + kHoldDeadline;
        session->requests().begin(make_operation(request, std::move(handler), parts_.operations.next_id(), deadline),
                                  node);
      }
    }
  }

  void on_drained(std::error_code error, const Stamps& none) {
    if (error) return on_held(error, none);
    if (has_failed_ || ++drained_ < nodes_.size()) return;
    began_ = parts_.strand.now();
    ask_all({id_}, &CutFinder::on_held);
  }

  /// After an early failure the other nodes are released at once. A late release would make their next holds longer,
  /// which is of no use beside a member that does not answer.
  void on_held(std::error_code error, const Stamps& /*none*/) {
    if (has_failed_) return;
    has_failed_ = static_cast<bool>(error);
    if (has_failed_ && parts_.strand.now() - began_ >= kUsualHold) return finish(Errc::not_applied);
    if (has_failed_ || ++held_ == nodes_.size()) ask_all({.id = id_, .releases = true}, &CutFinder::on_released);
  }

  void on_released(std::error_code error, const Stamps& stamps) {
    if (stamps && !error) confirmed_.insert(confirmed_.end(), stamps->begin(), stamps->end());
    if (++released_ < nodes_.size()) return;
    std::ranges::sort(confirmed_, {}, &PartitionStamp::partition);
    std::vector<ChangeStamp> cut;
    for (const PartitionStamp& confirmed : confirmed_) {
      if (confirmed.partition != cut.size()) return finish(Errc::not_applied);
      cut.push_back(confirmed.stamp);
    }
    has_failed_ || cut.size() != map_->partitions.size() ? finish(Errc::not_applied) : finish({}, std::move(cut));
  }

  void finish(std::error_code error, std::vector<ChangeStamp> cut = {}) {
    if (parts_.operations.take(call_)) (*handler_)(error, std::move(cut));
  }

  const WatchParts& parts_;
  const OperationId call_;
  const std::shared_ptr<CutHandler> handler_;
  const std::uint64_t id_ = parts_.strand.random();
  Instant began_ = parts_.strand.now();
  ClusterMapPtr map_;
  std::set<NodeId> nodes_;
  std::size_t drained_ = 0;
  std::size_t held_ = 0;
  std::size_t released_ = 0;
  bool has_failed_ = false;
  std::vector<PartitionStamp> confirmed_;
};

}  // namespace

void find_cut(const WatchParts& parts, CutHandler handler) {
  auto shared = std::make_shared<CutHandler>(std::move(handler));
  const OperationId call = parts.operations.next_id();
  const auto on_error = [shared](std::error_code error) { (*shared)(error, {}); };
  if (!parts.operations.add_call(call, parts.strand.now() + 5 * kHoldDeadline, on_error)) return;
  parts.strand.post([&parts, call, shared] { std::make_shared<CutFinder>(parts, call, shared)->start(); });
}

}  // namespace dht::node
