// KnownUse: what a member knows about the use of its cluster's table. An empty table may be in use, as a table of locks
// often is, so only a cluster that was never used may join another one by itself (bootstrap/cluster_watch.h).
//
// A member reports what it has seen and heard, and the leader answers with all reports, merged. So `used` and `unknown`
// reach every member, and outlast the members that first reported them.
//
// Pure. Thread rule: one strand.
#pragma once

#include <dht/membership.h>
#include <dht/types.h>

#include "wire/report.h"

namespace dht::cluster {

class KnownUse {
 public:
  /// `stored_table` is the table of an earlier process of this node, whose knowledge is lost. Zero if there was none.
  explicit KnownUse(ClusterId stored_table) noexcept : table_(stored_table) {}

  /// Takes what this node's replicas of `table` have seen. Returns what the node must report.
  TableUse on_report(ClusterId table, TableUse seen) noexcept {
    if (table != table_) {
      table_ = table;
      use_ = TableUse::unused;
      lacks_reports_ = true;
    }
    use_ = wire::merged(use_, seen);
    return use_;
  }

  /// Takes the answer of the leader of `table`.
  void on_answer(ClusterId table, TableUse told, bool lacks_reports) noexcept {
    if (table != table_) return;
    use_ = wire::merged(use_, told);
    lacks_reports_ = lacks_reports;
  }

  /// Returns `unused` only if every member has reported that.
  TableUse of(ClusterId table) const noexcept {
    const bool is_unknown = table != table_ || (use_ == TableUse::unused && lacks_reports_);
    return is_unknown ? TableUse::unknown : use_;
  }

 private:
  ClusterId table_;
  TableUse use_ = TableUse::unknown;
  bool lacks_reports_ = true;
};

}  // namespace dht::cluster
