// Accounts: a cluster with one key on each node, for the tests of transactions over several partitions.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include <dht/testing/cluster.h>

#include "cluster_checks.h"
#include "model/reserved_keys.h"
#include "wire/message_type.h"

namespace scenario::transactions {

using namespace std::chrono_literals;
using dht::Errc;
using dht::Precondition;
using dht::testing::Cluster;
using dht::testing::ClusterOptions;
using dht::wire::MessageType;
using Step = dht::TransactionStep;
using Steps = std::vector<Step>;

inline constexpr std::uint32_t kPartitions = 16;

inline dht::PartitionId partition_of(std::string_view key) {
  return dht::HashSlotPartitioner().partition_of(key, kPartitions);
}

struct Answer {
  std::error_code error;
  dht::TransactionResult result;
};
using PendingAnswer = std::shared_ptr<std::optional<Answer>>;

/// `a` is a key of node 0, `b` one of node 1, and `c` one of node 2. Each begins with 100.
struct Accounts {
  explicit Accounts(std::uint32_t copies, dht::Duration disk_time = {})
      : Accounts(ClusterOptions{
            .node = {.partitions = kPartitions, .replicas = copies}, .storage_delay = disk_time, .durable = true}) {}
  explicit Accounts(ClusterOptions options) : cluster(std::move(options)) {
    cluster.run_for(25s);
    for (auto [key, node] : {std::pair(&a, 0U), {&b, 1U}, {&c, 2U}}) {
      *key = key_of(node, "account");
      cluster.table(0).put(*key, "100");
    }
  }

  std::string key_where(const std::string& prefix, const std::function<bool(const std::string&)>& fits) const {
    for (int i = 0;; ++i) {
      if (std::string key = prefix + std::to_string(i); fits(key)) return key;
    }
  }
  std::string key_of(std::size_t node, const std::string& prefix) {
    return key_where(prefix, [&](const std::string& key) { return is_primary(cluster, node, key); });
  }
  std::string key_beside(const std::string& other, const std::string& prefix) const {
    return key_where(prefix, [&](const std::string& key) { return partition_of(key) == partition_of(other); });
  }

  PendingAnswer begin(std::size_t node, const Steps& steps, std::chrono::milliseconds deadline = 5s) {
    return begin_with(node, steps, {}, deadline);
  }
  PendingAnswer begin_with(std::size_t node, const Steps& steps, const dht::detail::TransactionExtras& extras,
                           std::chrono::milliseconds deadline = 5s) {
    auto answer = std::make_shared<std::optional<Answer>>();
    cluster.table(node).transact(steps, {.deadline = deadline, .extras = extras},
                                 [answer](std::error_code error, dht::TransactionResult result) {
                                   *answer = Answer{error, std::move(result)};
                                 });
    return answer;
  }
  Answer wait_for(const PendingAnswer& answer) {
    REQUIRE(cluster.run_until([&] { return answer->has_value(); }, 30s));
    return answer->value_or(Answer{});
  }
  Answer run(std::size_t node, const Steps& steps) { return wait_for(begin(node, steps)); }
  static Steps transfer(const std::string& from, const std::string& to) {
    return {Step::add(from, -1), Step::add(to, 1)};
  }

  /// Until `heal`, these frames break their connection instead of arriving.
  void break_frames(std::function<bool(const dht::Address& from, MessageType)> is_lost) {
    cluster.network().set_filter(
        [is_lost = std::move(is_lost)](const dht::Address& from, const dht::Address&, dht::Lane, dht::Frame frame) {
          return !is_lost(from, MessageType{frame.type});
        });
  }
  /// Lets node 0 answer a transfer from `a` to `b`, but not deliver its apply until `heal`.
  void commit_without_apply() {
    break_frames(
        [](const dht::Address&, MessageType type) { return type == MessageType::finish || type == MessageType::push; });
    REQUIRE_FALSE(run(0, transfer(a, b)).error);
  }
  void heal() { cluster.network().set_filter({}); }

  std::size_t reserved_entries(std::size_t node) {
    std::size_t count = 0;
    for (const auto& [partition, entries] : cluster.disk(node).entries()) {
      for (const auto& [key, entry] : entries)
        count += dht::base::is_reserved_key(key) ? 1U : 0U;
    }
    return count;
  }
  void check_nothing_is_left() {
    cluster.run_for(15s);
    for (std::size_t node = 0; node < cluster.size(); ++node) {
      if (!cluster.is_running(node)) continue;
      CHECK(reserved_entries(node) == 0);
      CHECK_FALSE(cluster.node(node).status().oldest_intent);
    }
  }
  const dht::NodeMetrics::Transactions& metrics(std::size_t node) { return cluster.node(node).metrics().transactions; }

  Cluster cluster;
  std::string a;
  std::string b;
  std::string c;
};

struct OneCopy : Accounts {
  OneCopy() : Accounts(1) {}
};
struct ThreeCopies : Accounts {
  ThreeCopies() : Accounts(3) {}
};

/// Repeats a transaction until it is destroyed or stopped.
class Repeater {
 public:
  Repeater(dht::Table& table, std::vector<Steps> rounds) : table_(table), rounds_(std::move(rounds)) { send(); }
  ~Repeater() { stop(); }
  Repeater(const Repeater&) = delete;
  Repeater& operator=(const Repeater&) = delete;

  void stop() { *is_running_ = false; }
  std::size_t commits() const noexcept { return commits_; }

 private:
  void send() {
    table_.transact(rounds_[commits_ % rounds_.size()], {},
                    [this, is_running = is_running_](std::error_code error, const dht::TransactionResult&) {
                      if (!*is_running) return;
                      REQUIRE_MESSAGE(!error, error.message());
                      ++commits_;
                      send();
                    });
  }

  dht::Table& table_;
  const std::vector<Steps> rounds_;
  std::size_t commits_ = 0;
  const std::shared_ptr<bool> is_running_ = std::make_shared<bool>(true);
};

}  // namespace scenario::transactions
