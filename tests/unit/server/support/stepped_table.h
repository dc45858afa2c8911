// SteppedTable: a FakeTable whose gets, writes and transactions take effect only when the test lets them, in any order.
// set_members: gives a FakeAdmin a map with several members.
//
// Thread rule: one thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>
#include <vector>

#include <dht/partitioner.h>
#include <dht/table_decorator.h>
#include <dht/testing/fake_table.h>

#include "fake_admin.h"

namespace dhtd::testing {

struct SteppedEntries {
  dht::testing::FakeTable stored;
};

class SteppedTable final : public SteppedEntries, public dht::TableDecorator {
 public:
  SteppedTable() : TableDecorator(stored) {}

  /// The operations in flight, each as its keys: "a | b c" is one operation on a, and one on b and c.
  std::string in_flight() const {
    std::string all;
    for (const Operation& operation : operations_)
      all += (all.empty() ? "" : " | ") + operation.keys;
    return all;
  }
  /// Carries out one operation in flight, or fails it with `error`.
  void finish(std::size_t index = 0, std::error_code error = {}) {
    dht::Function<void(std::error_code)> end = std::move(operations_.at(index).end);
    operations_.erase(operations_.begin() + static_cast<std::ptrdiff_t>(index));
    end(error);
  }

  /// Called at the beginning of each write.
  dht::Function<void()> on_write = [] {};

 private:
  struct Operation {
    std::string keys;
    dht::Function<void(std::error_code)> end;
  };

  dht::OperationId hold(std::string keys, dht::Function<void(std::error_code)> end) {
    operations_.push_back({std::move(keys), std::move(end)});
    return ++last_id_;
  }
  dht::OperationId do_get(std::string_view key, const dht::ReadOptions& /*options*/, dht::GetHandler handler) override {
    return hold(std::string(key),
                [this, kept = std::string(key), handler = std::move(handler)](std::error_code error) mutable {
                  if (error) return handler(error, {});
                  stored.get(kept, {}, std::move(handler));
                });
  }
  dht::OperationId do_write(const dht::WriteRequest& request, const dht::WriteOptions& options,
                            dht::WriteHandler handler) override {
    const auto step = request.kind == dht::WriteRequest::Kind::put
                          ? dht::TransactionStep::put(request.key, request.value, options.precondition, options.ttl)
                          : dht::TransactionStep::erase(request.key, options.precondition);
    return do_transact({&step, 1}, {},
                       [handler = std::move(handler)](std::error_code error, dht::TransactionResult result) mutable {
                         if (error) return handler(error, {});
                         handler({}, {.version = result.steps[0].version, .existed = result.steps[0].existed});
                       });
  }
  dht::OperationId do_transact(std::span<const dht::TransactionStep> steps, const dht::TransactionOptions& /*options*/,
                               dht::TransactionHandler handler) override {
    on_write();
    std::string keys;
    for (const dht::TransactionStep& step : steps)
      keys.append(keys.empty() ? "" : " ").append(step.key);
    return hold(keys,
                [this, kept = dht::OwnedSteps(steps), handler = std::move(handler)](std::error_code error) mutable {
                  if (error) return handler(error, {});
                  stored.transact(kept.get(), {}, std::move(handler));
                });
  }

  std::vector<Operation> operations_;
  dht::OperationId last_id_ = 0;
};

struct TestMembers {
  std::size_t count = 2;
  bool is_durable = false;
  std::vector<std::string> unserved_keys{};  ///< their primary is the last member, which is then down
};

inline void set_members(FakeAdmin& admin, const TestMembers& members) {
  dht::ClusterMap map = *admin.node_status.map;
  std::vector<dht::NodeRecord> nodes;
  for (std::uint64_t id = 1; id <= members.count; ++id)
    nodes.push_back({.id = dht::NodeId{id}, .state = dht::NodeState::active, .is_durable = members.is_durable});
  std::vector<dht::PartitionRecord> partitions(map.partitions.begin(), map.partitions.end());
  for (const std::string& key : members.unserved_keys) {
    nodes.back().state = dht::NodeState::down;
    partitions[dht::HashSlotPartitioner().partition_of(key, map.settings.partitions)].primary = nodes.back().id;
  }
  map.nodes = dht::SharedList<dht::NodeRecord>(std::move(nodes));
  map.partitions = dht::SharedList<dht::PartitionRecord>(std::move(partitions));
  admin.node_status.map = std::make_shared<const dht::ClusterMap>(std::move(map));
}

}  // namespace dhtd::testing
