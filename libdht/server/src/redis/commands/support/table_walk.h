// TableWalk: a command that reads the table page by page. A cluster client asks every node and adds the replies up, so
// in its view the pages have only this node's partitions.
//
// Implementations: KeyCensus, and those in commands/keyspace.cc.
//
// Thread rule: used from the connection's thread.
#pragma once

#include <memory>
#include <utility>

#include "redis/command.h"

namespace dhtd::redis {

class TableWalk : public std::enable_shared_from_this<TableWalk> {
 public:
  virtual ~TableWalk() = default;

  /// Calls `handler` in a later task.
  void start(JobHandler handler) {
    handler_ = std::move(handler);
    begin();
  }

 protected:
  explicit TableWalk(const CommandCall& call, dht::TableCursor from = 0) : TableWalk(call, call.context(), from) {}
  TableWalk(const CommandCall& call, const JobContext& context, dht::TableCursor from = 0)
      : context_(context), view_(call.client.view), version_(call.client.version), cursor_(from) {}

  virtual void begin() { read_page(); }
  virtual void on_finish(std::error_code /*error*/) {}
  /// False: the pages of database 0 lack the keys of the other databases.
  virtual bool takes_reserved_keys() const noexcept { return false; }
  virtual bool takes_values() const noexcept { return false; }
  /// The options for the next page.
  virtual dht::ListOptions options() const { return {}; }
  /// Must call `read_page` or `finish`, now or later.
  virtual void take(dht::TablePage page) = 0;

  void read_page();
  void finish(std::error_code error = {});
  ReplyWriter reply() noexcept { return {result_.replies, version_}; }
  /// Counts memory for the reply until `finish`. Returns false if the walk must end with Errc::overloaded.
  bool count_memory(std::size_t bytes);
  bool has_skipped_keys() const noexcept { return has_skipped_keys_; }
  void note_written() noexcept { result_.has_written = true; }

  const JobContext context_;

 private:
  const View view_;
  const RespVersion version_;
  dht::TableCursor cursor_;
  std::size_t counted_bytes_ = 0;
  bool has_skipped_keys_ = false;
  JobResult result_;
  JobHandler handler_;
};

}  // namespace dhtd::redis
