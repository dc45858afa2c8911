// The commands that give a value another key: RENAME, RENAMENX and COPY.

#include <algorithm>
#include <chrono>
#include <functional>
#include <string>
#include <utility>

#include "model/key_events.h"
#include "model/transaction_run.h"
#include "model/tree/paging.h"
#include "redis/command_table.h"
#include "redis/commands/support/whole_collections.h"

namespace dhtd::redis {
namespace {

using dht::base::event_list;
using dht::base::KeyEvent;

constexpr const char* kNoSuchKey = "ERR no such key";

struct Source {
  const dht::StepResult& read;
  std::size_t max_value_bytes;
};

/// `decide` gets the results for the source and for the destination.
Translation read_both(const KeyCall& call, std::function<Translation(StepResults)> decide) {
  Translation translation =
      read_up_to(call.arguments.subspan(1, 1), dht::base::most_loaded_bytes(call.service.limits.max_value_bytes));
  translation.steps.push_back(read_without_value(call[2]));
  translation.decide = std::move(decide);
  translation.copies_expiry = true;
  return translation;
}

Translation put_value(std::string_view key, const Source& source, ReplyFunction reply) {
  const bool is_whole = source.read.is_done;
  if (is_whole && !is_collection(source.read))
    return replace_value(key, std::string(value_of(source.read)), std::move(reply));
  std::string flat = is_whole ? std::string(value_of(source.read)) : dht::base::excerpt_in(source.read, {}).elements;
  if (flat.empty()) throw RefusedEntry(kLoadTooLarge);
  return load_collection(key, std::move(flat), source.max_value_bytes, std::move(reply));
}

/// Stores the value and the expiry of `source`, and then does `on_source` with its key. The TTL that was read would be
/// too long by a round trip, so a CommandTransaction replaces it by the absolute expiry.
Translation put_copy(std::string_view key, const Source& source, const Step& on_source, ReplyFunction reply) {
  Translation translation = put_value(key, source, std::move(reply));
  translation.steps.front().ttl =
      source.read.ttl ? dht::Ttl(std::clamp(*source.read.ttl, std::chrono::milliseconds(1), dht::Ttl::kLongest))
                      : dht::Ttl();
  translation.steps.front().flags |= dht::base::kExpiryOfNextKey;
  translation.steps.front().events = event_list<KeyEvent::copy_to>();
  translation.steps.push_back(on_source);
  return translation;
}

Translation move_entry(std::string_view from, std::string_view to, const Source& source, ReplyFunction reply) {
  Translation translation = put_copy(to, source, borrowed::erase(from), std::move(reply));
  translation.steps.front().events = event_list<KeyEvent::rename_to>();
  translation.steps.back().events = event_list<KeyEvent::rename_from>();
  return translation;
}

Translation rename_key(const KeyCall& call) {
  return read_both(call, [from = call[1], to = call[2], limit = call.service.limits.max_value_bytes](StepResults read) {
    if (!read[0].existed) throw CommandError(kNoSuchKey);
    return from == to ? fixed_reply("+OK\r\n") : move_entry(from, to, {read[0], limit}, reply_ok);
  });
}

Translation rename_if_absent(const KeyCall& call) {
  return read_both(call, [from = call[1], to = call[2], limit = call.service.limits.max_value_bytes](StepResults read) {
    if (!read[0].existed) throw CommandError(kNoSuchKey);
    return read[1].existed ? integer_reply(0) : move_entry(from, to, {read[0], limit}, integer_reply(1).reply);
  });
}

/// Returns true for the option REPLACE.
bool parse_copy_options(const KeyCall& call) {
  bool replaces = false;
  access::Database target = call.database;
  for (std::size_t i = 3; i < call.size(); ++i) {
    if (is_word(call[i], "replace")) {
      replaces = true;
    } else if (is_word(call[i], "db") && i + 1 < call.size()) {
      target = to_database(call[++i]);
    } else {
      throw CommandError(kSyntaxError);
    }
  }
  if (target != call.database)
    throw CommandError("ERR dhtd copies only within one database, so nothing was changed. Use GET, SELECT and SET.");
  if (call[1] == call[2]) throw CommandError("ERR source and destination objects are the same");
  return replaces;
}

Translation copy_key(const KeyCall& call) {
  return read_both(call, [from = call[1], to = call[2], limit = call.service.limits.max_value_bytes,
                          replaces = parse_copy_options(call)](StepResults read) {
    if (!read[0].existed || (read[1].existed && !replaces)) return integer_reply(0);
    return put_copy(to, {read[0], limit}, read_without_value(from), integer_reply(1).reply);
  });
}

constexpr KeyPositions kSourceAndTarget{1, 2, 1};

constexpr Command kCopyingCommands[] = {
    {"copy", -3, Access::writes, kSourceAndTarget, copy_key},
    {"rename", 3, Access::writes, kSourceAndTarget, rename_key},
    {"renamenx", 3, Access::writes, kSourceAndTarget, rename_if_absent},
};

}  // namespace

std::span<const Command> copying_commands() { return kCopyingCommands; }

}  // namespace dhtd::redis
