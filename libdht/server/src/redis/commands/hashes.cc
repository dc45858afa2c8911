// The commands on hashes.

#include <cmath>
#include <string>

#include "admin/key_locator.h"
#include "redis/command_table.h"
#include "redis/commands/support/collections.h"
#include "redis/protocol/error_texts.h"

namespace dhtd::redis {
namespace {

// Reading.

void write_field(ReplyWriter& out, std::optional<std::string_view> value) { value ? out.bulk(*value) : out.null(); }

Translation hget(const KeyCall& call) {
  return read_named(call, ValueType::hash, [name = std::string(call[2])](ReplyWriter& out, const Collection& hash) {
    write_field(out, hash.find(name));
  });
}

bool has_remote_primary(const KeyCall& call) {
  const ClusterAdmin& admin = call.service.admin;
  const dht::ClusterMapPtr map = admin.map();
  if (!map) return false;
  const dht::PartitionId partition = partition_of(KeyLocator(admin, call.database).group_of(call.key()), admin, *map);
  return partition < map->partitions.size() && map->partitions[partition].primary != admin.id();
}

/// `hash` has at least this field, if it exists. It is null for an absent key.
void send_field(std::error_code error, const dht::Value* hash, std::string_view name, Replier& replier) {
  const auto fields = Collection::in(hash != nullptr ? std::optional(hash->view()) : std::nullopt, ValueType::hash);
  if (error || !fields) return replier.send_error(error ? error : dht::Errc::wrong_type);
  replier.send([&](ReplyWriter& out) { write_field(out, fields->find(name)); });
}

void find_field(dht::Table& table, std::string_view key, std::string name, std::chrono::milliseconds deadline,
                Replier replier) {
  const Step find = dht::Edit(EditKind::find_fields, {name}).on(key);
  table.transact({&find, 1}, {deadline},
                 [name = std::move(name), replier = std::move(replier)](std::error_code error,
                                                                        const dht::TransactionResult& result) mutable {
                   const bool is_found = !error && result.steps.front().value;
                   send_field(error, is_found ? &*result.steps.front().value : nullptr, name, replier);
                 });
}

/// A get is cheaper than a transaction, unless the whole hash would come from another node, or is large.
bool run_hget(const CommandCall& call, Replier& replier) {
  constexpr std::size_t kLargeHashBytes = 4096;
  if (call.service.has_large_hashes || has_remote_primary(call)) return false;
  check_entry(call.service.limits, call.key());
  call.table().get(
      call.key(), {.deadline = call.service.deadline(), .summarizes = true},
      [&service = call.service, &table = call.table(), key = std::string(call.key()), name = std::string(call[2]),
       replier = std::move(replier)](std::error_code error, const std::optional<dht::Entry>& entry) mutable {
        const bool is_tree = entry && dht::base::head_in(*entry);
        if (is_tree || (entry && entry->value.size() >= kLargeHashBytes)) service.has_large_hashes = true;
        if (is_tree) return find_field(table, key, std::move(name), service.deadline(), std::move(replier));
        send_field(error, entry ? &entry->value : nullptr, name, replier);
      });
  return true;
}

Translation hmget(const KeyCall& call) {
  return read_named(call, ValueType::hash,
                    [names = OwnedArguments(call.arguments.subspan(2)), limit = call.service.limits.max_batch_bytes](
                        ReplyWriter& out, const Collection& hash) {
                      const auto values = find_each(hash, names.get());
                      std::size_t bytes = 0;
                      for (const auto& value : values)
                        bytes += value.value_or("").size();
                      if (bytes > std::max(limit, hash.items().size())) {
                        out.error(limit_text(kReplyLimit));
                        return;
                      }
                      out.array(values.size());
                      for (const auto& value : values)
                        write_field(out, value);
                    });
}

Translation hgetall(const KeyCall& call) {
  return read_collection(call.key(), ValueType::hash, [](ReplyWriter& out, const Collection& hash) {
    out.map(hash.size());
    for (const Element& field : hash)
      out.bulk(field.name).bulk(field.value);
  });
}

template <std::string_view Element::*kPart>
void write_parts(ReplyWriter& out, const Collection& fields) {
  out.array(fields.size());
  for (const Element& field : fields)
    out.bulk(field.*kPart);
}

Translation hkeys(const KeyCall& call) {
  return read_excerpt(
      call, ValueType::hash, {.kind = CollectionQuery::Kind::names},
      [](ReplyWriter& out, const Excerpt& names) { write_parts<&Element::name>(out, names.collection()); });
}

Translation hvals(const KeyCall& call) {
  return read_collection(call.key(), ValueType::hash, write_parts<&Element::value>);
}

Translation hstrlen(const KeyCall& call) {
  return read_named(call, ValueType::hash, [name = std::string(call[2])](ReplyWriter& out, const Collection& hash) {
    out.integer(hash.find(name).value_or("").size());
  });
}

Translation hexists(const KeyCall& call) { return has_element(call, ValueType::hash); }
Translation hlen(const KeyCall& call) { return count_elements(call, ValueType::hash); }
Translation hrandfield(const KeyCall& call) { return pick_elements(call, ValueType::hash); }
Translation hscan(const KeyCall& call) { return scan_elements(call, ValueType::hash); }

// Writing.

Translation hset(const KeyCall& call) {
  if (call.size() % 2 != 0) throw wrong_number_of_arguments(call.command.name);
  return edit_collection(call, EditKind::put_fields);
}

Translation hmset(const KeyCall& call) {
  Translation translation = hset(call);
  translation.reply = [](ReplyWriter& out, StepResults results) {
    if (!reply_if_failed(out, results[0])) out.ok();
  };
  return translation;
}

Translation hsetnx(const KeyCall& call) { return edit_collection(call, EditKind::put_absent_fields); }
Translation hdel(const KeyCall& call) { return edit_collection(call, EditKind::erase_fields); }

Translation hincrby(const KeyCall& call) {
  to_integer(call[3]);
  return edit_collection(call, EditKind::add_to_field);
}

Translation hincrbyfloat(const KeyCall& call) {
  if (std::isinf(to_float(call[3]))) throw CommandError("ERR value is NaN or Infinity");
  return edit_collection(call, EditKind::add_float_to_field, [](ReplyWriter& out, StepResults results) {
    if (results[0].error == dht::Errc::not_an_integer) {
      out.error("ERR hash value is not a float");
    } else if (results[0].error == dht::Errc::out_of_range) {
      out.error("ERR increment would produce NaN or Infinity");
    } else if (!reply_if_failed(out, results[0])) {
      out.bulk(value_of(results[0]));
    }
  });
}

constexpr Command kHashCommands[] = {
    {"hdel", -3, Access::writes, kOneKey, hdel},
    {"hexists", 3, Access::reads, kOneKey, hexists},
    {.name = "hget", .arity = 3, .access = Access::reads, .keys = kOneKey, .translate = hget, .run = run_hget},
    {"hgetall", 2, Access::reads, kOneKey, hgetall},
    {"hincrby", 4, Access::writes, kOneKey, hincrby},
    {"hincrbyfloat", 4, Access::writes, kOneKey, hincrbyfloat},
    {"hkeys", 2, Access::reads, kOneKey, hkeys},
    {"hlen", 2, Access::reads, kOneKey, hlen},
    {"hmget", -3, Access::reads, kOneKey, hmget},
    {"hmset", -4, Access::writes, kOneKey, hmset},
    {"hrandfield", -2, Access::reads, kOneKey, hrandfield},
    {"hscan", -3, Access::reads, kOneKey, hscan},
    {"hset", -4, Access::writes, kOneKey, hset},
    {"hsetnx", 4, Access::writes, kOneKey, hsetnx},
    {"hstrlen", 3, Access::reads, kOneKey, hstrlen},
    {"hvals", 2, Access::reads, kOneKey, hvals},
};

}  // namespace

std::span<const Command> hash_commands() { return kHashCommands; }

}  // namespace dhtd::redis
