// KeyCensus: counts the keys of each database, for DBSIZE and INFO keyspace. It reads the keys only if the
// DatabaseMarker exists.
//
// Thread rule: used from the connection's thread.
#pragma once

#include <array>
#include <cstdint>

#include "redis/commands/support/table_walk.h"

namespace dhtd::redis {

class KeyCensus : public TableWalk {
 public:
  struct Count {
    std::uint64_t keys = 0;
    std::uint64_t expiring = 0;  ///< zero if the keys were not read
  };
  using Counts = std::array<Count, access::Database::kCount>;

 protected:
  /// Counts in the table of `context`. If that is the table of a prefix, all its keys count as those of database 0.
  KeyCensus(const CommandCall& call, const JobContext& context) : TableWalk(call, context) {}

  /// Called in place of the first `read_page` if no other database is known to be used. Must call that, or `finish`.
  virtual void begin_without_marker() { read_page(); }
  /// Must write the reply.
  virtual void report(const Counts& counts) = 0;

 private:
  void begin() override;
  dht::ListOptions options() const override { return {.only_counts = !reads_keys_}; }
  bool takes_reserved_keys() const noexcept override { return true; }
  void take(dht::TablePage page) override;

  bool reads_keys_ = false;
  Counts counts_{};
};

}  // namespace dhtd::redis
