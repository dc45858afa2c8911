// EntryHandler: reads, writes and deletes one entry of the table: `/kv/KEY` and `/db/KEY`.
//
// `/kv` follows the usual rules of REST. `/db` always answers 200, also for an absent key, because its clients rely on
// that. `/db` also ignores parameters that it does not know, and takes no PATCH.
//
// Thread rule: called from many threads at once; keeps no state of its own.
#pragma once

#include <chrono>
#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <system_error>

#include <dht/table.h>

#include "admin/cluster_admin.h"
#include "admin/key_locator.h"
#include "http/limits.h"
#include "http/responder.h"
#include "routes/entries/etag.h"

namespace dhtd {

class EntryHandler {
 public:
  /// All arguments must outlive the handler.
  EntryHandler(const ClusterAdmin& admin, const http::Limits& limits, access::AuditLog& audit) noexcept
      : admin_(admin), limits_(limits), audit_(audit) {}

  /// Returns the key in the path of an entry, still percent-encoded.
  static std::string_view key_in(std::string_view path) noexcept { return path.substr(kPrefixBytes); }
  /// True for a write whose conditions need a read first. It cannot wait in the WriteQueue, so it must run alone.
  static bool reads_before_write(const http::Request& request);
  /// Answers a request for one entry.
  void handle(const http::Request& request, http::Responder&& responder);

 private:
  static constexpr std::size_t kPrefixBytes = 4;  ///< the length of "/kv/" and "/db/"

  /// What an answer depends on besides the result. It has the group and not the key, because a copy of the key would
  /// need an allocation.
  struct AnswerContext {
    KeyGroup group;
    bool is_strict;  ///< the route is `/kv`, and not `/db`
  };

  /// A read that the summary of a large collection may answer.
  struct Read {
    dht::Table& table;
    std::string key;
    EntityConditions conditions;
    AnswerContext context;
    bool is_head;        ///< the method is HEAD
    bool wants_summary;  ///< the request has `summary`
  };

  void get(dht::Table& table, std::string_view key, AnswerContext context, http::Responder&& responder);
  void get(Read read, bool summarizes, http::Responder&& responder);
  void wait(Read read, std::chrono::milliseconds time, http::Responder&& responder);
  void finish_read(Read read, std::error_code error, const std::optional<dht::Entry>& entry,
                   http::Responder&& responder);
  /// `step` is a put, an erase, an addition or a new TTL.
  void write(dht::Table& table, const dht::TransactionStep& step, AnswerContext context, http::Responder&& responder);
  void read_then_write(dht::Table& table, const dht::TransactionStep& step, EntityConditions conditions,
                       AnswerContext context, http::Responder&& responder);
  /// For an addition or a new TTL, which only a transaction can express.
  void update(dht::Table& table, const dht::TransactionStep& step, AnswerContext context, http::Responder&& responder);
  /// Like `write`, but behind the connection's earlier writes.
  void queue(http::WriteQueue& writes, dht::Table& table, const dht::TransactionStep& step, AnswerContext context,
             http::Responder&& responder);

  static void send_updated(http::Responder& responder, dht::StepResult updated, AnswerContext context);
  void send_error(http::Responder& responder, std::error_code error, AnswerContext context) const;
  static void send_entry(http::Responder& responder, const std::optional<dht::Entry>& entry, AnswerContext context);

  const ClusterAdmin& admin_;
  const http::Limits& limits_;
  access::AuditLog& audit_;
};

}  // namespace dhtd
