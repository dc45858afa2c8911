// WriteQueue: keeps the order of one connection's writes to entries. While a write is in flight, the later ones wait
// here, and then go as a group (pipeline::GroupSender). The session's limits bound their number and their bytes.
//
// Thread rule: used from the connection's thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <system_error>
#include <utility>

#include <dht/function.h>
#include <dht/table.h>

#include "admin/cluster_admin.h"
#include "admin/key_locator.h"
#include "base/accounting/flow.h"
#include "http/responder.h"
#include "pipeline/group_policy.h"
#include "pipeline/group_size.h"

namespace dhtd::http {

class WriteQueue {
 public:
  /// Answers the request, on any thread. After an error the StepResult is empty.
  using Answer = dht::Function<void(Responder&, std::error_code, dht::StepResult)>;

  struct Write {
    dht::Table& table;
    const ClusterAdmin& admin;
    KeyGroup keys;
    dht::OwnedSteps step;  ///< exactly one
    Responder responder;
    Answer answer;
  };

  explicit WriteQueue(dht::base::Flow& flow) noexcept : flow_(flow) {}

  /// Call this before each write to an entry. Returns false if the write must go to `add`, and not to the table.
  bool try_begin() noexcept {
    flow_.is_write_ordered = false;
    return waiting_.empty() && awaited_ == kNone;
  }
  void add(Write write);
  /// True if the latest write waits behind others that will be in its group, and has a small answer.
  bool joins_group() const noexcept {
    return waiting_.size() > 1 && waiting_.size() <= dht::kMaxTransactionSteps &&
           waiting_bytes_ <= pipeline::kMostGroupBytes &&
           pipeline::has_small_result(waiting_.back().step.get().front());
  }

  /// Call this when the handler of a write has returned without an answer. Returns true if no later request need wait
  /// for the write.
  bool note_unanswered(std::uint64_t request) noexcept {
    if (!waiting_.empty()) return false;
    if (!flow_.is_write_ordered) awaited_ = request;
    return flow_.is_write_ordered;
  }
  /// Call this for each answer.
  void note_answer(std::uint64_t request) {
    if (request == awaited_) end_wait();
  }
  /// Call this when a request has got 503 or 504, and later ones have waited behind it.
  void note_failure() noexcept { has_failed_ = true; }
  /// For reads, too: see GroupPolicy. Otherwise each change between reading and writing would wait for a deadline.
  bool fails_at_once(KeyGroup keys, bool writes, const ClusterAdmin& admin) {
    if (std::exchange(has_failed_, false)) policy_.note_timeout(*admin.map());
    return policy_.has_timeout() && policy_.fails_at_once(keys, writes, admin);
  }
  /// Answers the writes that have not begun with `error`.
  void refuse_waiting(std::error_code error);

 private:
  static constexpr std::uint64_t kNone = UINT64_MAX;

  Write take_first();
  void end_wait();
  void send_waiting();
  void send_first();
  /// The number of waiting writes, from the first on, that can share a transaction.
  std::size_t group_size(const dht::ClusterMap& map) const noexcept;
  void send_group(std::size_t size);

  dht::base::Flow& flow_;
  std::uint64_t awaited_ = kNone;  ///< the request whose answer the next write waits for
  std::list<Write> waiting_;
  std::size_t waiting_bytes_ = 0;  ///< of keys and values
  pipeline::GroupPolicy policy_;
  bool has_failed_ = false;
  bool is_sending_ = false;  ///< `send_waiting` runs, or is posted
};

}  // namespace dhtd::http
