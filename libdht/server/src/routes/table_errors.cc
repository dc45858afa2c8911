#include "routes/table_errors.h"

#include <string>
#include <utility>

#include <fmt/format.h>

#include <dht/collections.h>

#include "access/shown_text.h"
#include "routes/readiness.h"

namespace dhtd {
namespace {

std::string describe_no_cluster(const ClusterAdmin& admin) {
  if (!admin.has_cluster())
    return "The request was not carried out: this node has no cluster yet. " + why_no_cluster(admin);
  if (std::string message = why_refused(admin); !message.empty()) return message;
  // The recent status may be older than the refusal.
  return "The request was not carried out: this node has left its cluster, or is joining another one. Send the request "
         "to a member.";
}

std::string collection_called(std::string_view key) {
  return key.empty() ? "the collection" : "the collection " + access::quoted_for_log(key);
}

http::HttpFailure incomplete_collection(std::string_view key) {
  return {409, "incomplete",
          fmt::format("Nothing was read or changed: an import has stored only a part of {}. Wait for the import. If it "
                      "has ended, repeat it, or delete the key.",
                      collection_called(key))};
}

http::HttpFailure corrupt_data(std::string_view key) {
  return {500, "internal",
          fmt::format("Nothing was read or changed: {} is damaged. Run 'dht verify'. 'dht export' saves what can be "
                      "read, and a put or an import replaces a damaged collection.",
                      key.empty() ? "stored data" : "the entry " + access::quoted_for_log(key))};
}

http::HttpFailure too_large_to_read(std::string_view key) {
  return {413, "too_large",
          fmt::format("Nothing was read or changed: the response would have too much of {}. The limit is {} MiB, or "
                      "--max-value-bytes if that is more. Read it by pages, with GET /kv/KEY?fields, ?members, "
                      "?scores or ?elements and limit=N, or with 'dht get --table'. 'dht export' saves all of it.",
                      collection_called(key), dht::kMaxCollectionReadBytes >> 20U)};
}

}  // namespace

http::HttpFailure describe_table_error(std::error_code error, const ClusterAdmin& admin) {
  if (error == dht::Errc::not_applied) {
    if (std::string message = why_refused(admin); !message.empty()) return {503, "not_applied", std::move(message)};
    if (std::string message = why_copy_fails(admin); !message.empty()) return {503, "not_applied", std::move(message)};
    return {503, "not_applied",
            "The request was not carried out and may be sent again: no primary took it in time." +
                hint_at_intents(admin.intents(), *admin.map())};
  }
  if (error == dht::Errc::no_cluster) return {503, "no_cluster", describe_no_cluster(admin)};
  if (error == dht::Errc::overloaded) {
    return {503, "overloaded",
            "The request was not carried out and may be sent again: too many requests are under way."};
  }
  if (error == dht::Errc::stopped) {
    return {503, "stopped",
            "The request was not carried out: this node is stopping. Send the request to another member."};
  }
  if (error == dht::Errc::access_denied) {
    return {403, "forbidden",
            "The request was not carried out: the key is outside the token's prefix, or the token may only read. Use "
            "another token."};
  }
  if (error == dht::Errc::cancelled) {
    return {503, "cancelled", "The request was cancelled before it was carried out, and may be sent again."};
  }
  if (error == dht::Errc::outcome_unknown) {
    return {504, "outcome_unknown",
            "It is not known whether the write was carried out: no answer came from the primary. It may still be "
            "applied, so retry only with a condition on the version."};
  }
  if (error == dht::Errc::precondition_failed) return precondition_failed();
  if (error == dht::Errc::out_of_memory) {
    return {
        507, "out_of_memory",
        "The value was not stored: a member that would keep it has a full disk, or is at its limit of memory "
        "(option --max-memory). Nothing was changed, and reads and deletes go on. Delete entries, add members, make "
        "space on the disk or raise the limit (--max-memory, --max-disk)."};
  }
  if (error == dht::Errc::too_large)
    return {413, "too_large",
            "The key or the value is over its limit (options --max-key-bytes and --max-value-bytes); nothing was "
            "changed. Below protocol version 7, or with a key of over 1,024 bytes, a whole collection is one value."};
  if (error == dht::Errc::incomplete) return incomplete_collection({});
  if (error == dht::Errc::corrupt) return corrupt_data({});
  if (error == dht::Errc::not_an_integer) {
    return {
        409, "not_an_integer",
        "Nothing was changed: the value is not a decimal integer of 64 bits, so nothing can be added to it. For a "
        "field of a hash, add ?field=NAME to the HTTP request. Otherwise put an integer first, or use another key."};
  }
  if (error == dht::Errc::wrong_type) {
    return {409, "wrong_type",
            "Nothing was changed: this entry is of another type, which ?size tells. A hash takes ?field, a set "
            "?member, a sorted set ?scores and ?rank, and a list, stream or queue ?elements. To add to a sorted set, "
            "use Redis or C++."};
  }
  if (error == dht::Errc::out_of_range) {
    return {409, "out_of_range", "Nothing was changed: the sum does not fit into an integer of 64 bits."};
  }
  if (error == dht::Errc::different_slots) {
    return {400, "different_slots",
            "Nothing was changed: the keys are in different partitions, and a member of release 0.8.0 takes that only "
            "with protocol version 6. Upgrade all members, or run 'dht raise-protocol' at that member."};
  }
  if (error == dht::Errc::invalid_argument) {
    return {400, "invalid_argument",
            "The request is not valid; nothing was changed. For example, a key must not be empty, and keys that begin "
            "with the byte 0xFF and 'dht-transaction-' are reserved."};
  }
  return {500, "internal", "The request failed: " + error.message() + "."};
}

http::HttpFailure describe_table_error(std::error_code error, const ClusterAdmin& admin, KeyGroup group) {
  if (error == dht::Errc::not_applied) return {503, "not_applied", why_not_applied(admin, group)};
  return describe_table_error(error, admin);
}

http::HttpFailure describe_collection_error(std::error_code error, std::string_view key, const ClusterAdmin& admin,
                                            KeyGroup group) {
  if (error == dht::Errc::too_large) return too_large_to_read(key);
  if (error == dht::Errc::incomplete) return incomplete_collection(key);
  if (error == dht::Errc::corrupt) return corrupt_data(key);
  return describe_table_error(error, admin, group);
}

http::HttpFailure describe_listing_error(std::error_code error, const dht::TablePage& page, const ClusterAdmin& admin) {
  const bool has_key = page.entries.size() == 1;
  const bool is_of_collection =
      error == dht::Errc::too_large || error == dht::Errc::incomplete || (error == dht::Errc::corrupt && has_key);
  if (!is_of_collection) return describe_table_error(error, admin);
  http::HttpFailure failure = describe_collection_error(error, has_key ? page.entries.front().key : "", admin, {});
  failure.message += " To list the other entries, use 'summaries' in place of 'values'.";
  return failure;
}

http::HttpFailure describe_watch_error(const dht::Status& status, const ClusterAdmin& admin) {
  if (status.message.empty()) return describe_table_error(status.code, admin);
  // A missing lease or a faulty copy is a better cause than a partition that does not answer.
  if (status.code == dht::Errc::not_applied && (!admin.is_ready() || !why_copy_fails(admin).empty()))
    return describe_table_error(status.code, admin);
  if (status.code == dht::Errc::too_large) return {413, "too_large", status.message};
  return describe_cluster_error(status);
}

http::HttpFailure token_revoked() {
  return {401, "unauthorized", "The answer ends here, because the token was revoked or has other rights now."};
}

http::HttpFailure precondition_failed() {
  return {412, "precondition_failed", "The entry does not meet the condition of the request; nothing was changed."};
}

http::HttpFailure no_such_key() { return {404, "no_such_key", "There is no entry with this key."}; }

http::HttpFailure describe_cluster_error(const dht::Status& status) {
  const auto failure = [&](unsigned http_status, std::string_view code) {
    return http::HttpFailure{http_status, code, status.message.empty() ? status.code.message() : status.message};
  };
  if (status.code == dht::Errc::invalid_argument) return failure(400, "invalid_argument");
  if (status.code == dht::Errc::conflict) return failure(409, "conflict");
  if (status.code == dht::Errc::incompatible) return failure(409, "incompatible");
  if (status.code == dht::Errc::unreachable || status.code == dht::Errc::access_denied)
    return failure(503, "unreachable");
  if (status.code == dht::Errc::not_applied) return failure(503, "not_applied");
  if (status.code == dht::Errc::no_cluster) return failure(503, "no_cluster");
  if (status.code == dht::Errc::out_of_memory) return failure(507, "out_of_memory");
  if (status.code == dht::Errc::overloaded) return failure(503, "overloaded");
  if (status.code == dht::Errc::cancelled) return failure(503, "cancelled");
  if (status.code == dht::Errc::stopped) return failure(503, "stopped");
  if (status.code == dht::Errc::outcome_unknown) return failure(504, "outcome_unknown");
  return failure(500, "internal");
}

void send_failure(http::Responder& responder, const http::HttpFailure& failure) {
  responder.fail(failure, failure.status == 503 ? http::kTryAgainSoon : "");
}

}  // namespace dhtd
