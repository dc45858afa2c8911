// SickCluster: a cluster with entries, for tests of broken links and sick disks.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <numeric>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include <dht/symptom.h>
#include <dht/testing/cluster.h>

#include "cluster_checks.h"

namespace dht::testing {

/// A cluster with a lease of one second. Node 0 leads.
class SickCluster {
 public:
  static constexpr int kKeyCount = 64;

  explicit SickCluster(ClusterOptions options) : cluster(with_log(std::move(options))) {
    REQUIRE(cluster.run_until([this] { return is_whole(cluster); }, std::chrono::minutes(1)));
    put_all(cluster, 0, kKeyCount, "old");
    log_.clear();
  }

  /// Puts all keys through `node` at once, and repeats each put that fails. Returns the time until all have succeeded.
  Duration time_to_put_all(std::size_t node) {
    std::vector<int> numbers(kKeyCount);
    std::iota(numbers.begin(), numbers.end(), 0);
    return time_to_put(node, numbers);
  }
  Duration time_to_put(std::size_t node, const std::vector<int>& numbers) {
    const Instant start = cluster.timeline().now();
    left_ = numbers.size();
    for (const int i : numbers)
      put_until_done(node, i);
    REQUIRE(cluster.run_until([this] { return left_ == 0; }, std::chrono::minutes(1)));
    return cluster.timeline().now() - start;
  }

  /// The symptoms that `node` shows, one in each line.
  std::string symptoms(std::size_t node) {
    const NodeStatus status = cluster.node(node).status();
    std::string lines;
    for (const Symptom& symptom : status.symptoms)
      lines += describe(symptom, *status.map) + "\n";
    return lines;
  }
  bool shows(std::size_t node, std::string_view text) { return symptoms(node).find(text) != std::string::npos; }
  /// Counts the lines in the log of node 0 that begin with `text`.
  std::ptrdiff_t logged(std::string_view text) const {
    return std::ranges::count_if(log_, [text](const std::string& line) { return line.starts_with(text); });
  }
  bool is_ready(std::size_t node) { return cluster.node(node).is_ready(); }
  void cut(std::size_t one, std::size_t other) { cluster.network().cut(cluster.address(one), cluster.address(other)); }
  /// Ends all faults of the network, and returns the time until all members are ready.
  Duration time_to_heal() {
    const Instant start = cluster.timeline().now();
    cluster.network().heal();
    REQUIRE(cluster.run_until([this] { return is_whole(cluster) && symptoms(0).empty(); }, std::chrono::minutes(5)));
    return cluster.timeline().now() - start;
  }

 private:
  ClusterOptions with_log(ClusterOptions options) {
    options.on_new_process = [this](const NewProcess& process) {
      if (process.node == 0) process.options.log = [this](LogLevel, std::string_view line) { log_.emplace_back(line); };
      return nullptr;
    };
    return options;
  }
  void put_until_done(std::size_t node, int i) {
    const std::string number = std::to_string(i);
    cluster.table(node).put("key" + number, "new" + number, [this, node, i](std::error_code error, WriteResult) {
      if (!error) --left_;
      if (error && error != Errc::stopped) put_until_done(node, i);
    });
  }

  std::vector<std::string> log_;
  std::size_t left_ = 0;

 public:
  Cluster cluster;  ///< last: its nodes use the other fields
};

}  // namespace dht::testing
