// OrderHistory: the reads and writes of some connections on a few keys. It checks that they have one order, which
// agrees with the replies, with real time, and with the order of each connection.
//
// Only one connection writes a key, and each of its writes has another value. So a reply tells between which writes
// the read took effect, and no search is needed: the order exists unless these constraints form a cycle.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "client.h"

namespace sim::server {

class OrderHistory {
 public:
  using Index = std::size_t;

  /// Call this when the request is sent. Two reads of a connection have no order, and neither have two EVALs.
  Index add(const Client& client, std::string name, bool writes, bool is_eval);
  void note_reply(Index operation, Fate fate);
  /// The read has seen the value of `write`.
  void note_seen(Index read, Index write);
  /// The read has not seen `write`, which follows the value that it has seen.
  void note_missed(Index read, Index write) { operations_[read].successors.push_back(write); }

  Fate fate_of(Index operation) const { return operations_[operation].fate; }
  /// Describes a refused write that a read has seen.
  std::optional<std::string> find_seen_refusal() const;
  /// Describes a short cycle. All operations must have their replies.
  std::optional<std::string> find_cycle() const;

 private:
  struct Operation {
    const Client* client = nullptr;
    std::string name;
    bool writes = false;
    bool is_eval = false;
    Fate fate = Fate::unknown;
    Index first_later = 0;            ///< the operations from here on were sent after the reply
    std::vector<Index> successors{};  ///< by what the reads have seen
  };

  /// Why `first` must take effect before `second`; null if it need not.
  const char* constraint(Index first, Index second) const;
  std::optional<Index> find_member_of_cycle() const;

  std::vector<Operation> operations_;
};

}  // namespace sim::server
