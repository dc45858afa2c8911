// What the commands on hashes, sets and sorted sets have in common. A change, and a read of named elements, is an edit.
// A read of another part is a CollectionQuery. Only a command that needs all elements fetches the whole entry.
//
// Thread rule: the functions keep no state.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "model/collection.h"
#include "model/collection_query.h"
#include "model/sorted_set.h"
#include "redis/command.h"

namespace dhtd::redis {

using dht::ValueType;
using dht::base::Collection;
using dht::base::CollectionQuery;
using dht::base::Element;
using dht::base::Excerpt;
using EditKind = dht::Edit::Kind;

/// As TYPE tells it.
std::string_view type_name_of(ValueType type) noexcept;
// True if Redis, with its default settings, has the compact encoding. A sorted set has the limits of a hash.
bool is_integer_set(const Collection& set) noexcept;
bool is_small_hash(const Collection& hash) noexcept;

/// Nullopt for another type. An absent key is an empty collection.
inline std::optional<Collection> collection_in(const dht::StepResult& read, ValueType type) noexcept {
  return Collection::in(read.value ? std::optional(read.value->view()) : std::nullopt, type);
}

/// Returns true after it has answered an edit that has failed.
bool reply_if_failed(ReplyWriter& out, const dht::StepResult& edited);

/// Calls `reply` with the ReplyWriter and the Collection that the step has given, unless the value has another type.
template <typename Reply>
ReplyFunction reply_with_collection(ValueType type, Reply reply) {
  return [type, reply = std::move(reply)](ReplyWriter& out, StepResults results) {
    if (reply_if_failed(out, results[0])) return;
    if (const std::optional<Collection> collection = collection_in(results[0], type)) {
      reply(out, *collection);
    } else {
      out.error(kWrongType);
    }
  };
}

template <typename Reply>
Translation read_collection(std::string_view key, ValueType type, Reply reply) {
  return {{borrowed::read(key)}, reply_with_collection(type, std::move(reply))};
}

/// A read of `key` with the query. `reply` gets the result from `dht::base::excerpt_in`.
Translation read_with_query(std::string_view key, const CollectionQuery& query, ReplyFunction reply);

/// Calls `reply` with the ReplyWriter and the Excerpt, unless the value has another type.
template <typename Reply>
Translation read_excerpt(const KeyCall& call, ValueType type, const CollectionQuery& query, Reply reply) {
  return read_with_query(call.key(), query,
                         [type, query, reply = std::move(reply)](ReplyWriter& out, StepResults results) {
                           const Excerpt excerpt = dht::base::excerpt_in(results[0], query);
                           if (results[0].value && excerpt.type != type) {
                             out.error(kWrongType);
                           } else {
                             reply(out, excerpt);
                           }
                         });
}

/// Like `read_excerpt`, for the bytes of a string from `first` to `last`.
template <typename Reply>
Translation read_bytes(const KeyCall& call, std::int64_t first, std::int64_t last, Reply reply) {
  return read_excerpt(call, ValueType::string, {.kind = CollectionQuery::Kind::bytes, .first = first, .last = last},
                      std::move(reply));
}

/// Like `read_collection`, but the Collection may have only the elements that the words after the key name.
template <typename Reply>
Translation read_named(const KeyCall& call, ValueType type, Reply reply) {
  const EditKind kind = type == ValueType::hash  ? EditKind::find_fields
                        : type == ValueType::set ? EditKind::find_members
                                                 : static_cast<EditKind>(dht::base::SortedSetEdit::find);
  return edit_value(call.key(), kind, call.arguments.subspan(2), reply_with_collection(type, std::move(reply)));
}

/// The elements in the order of Redis, which sorts a small set of integers.
std::vector<Element> elements_of(const Collection& collection);
/// The value for each name. Takes far less time than one search for each.
std::vector<std::optional<std::string_view>> find_each(const Collection& collection, Arguments names);
std::string new_random_seed(const KeyCall& call);
/// The keys of SINTERCARD or ZMPOP. Throws CommandError, with the text `too_few` if their number exceeds the arguments.
Arguments counted_keys(const KeyCall& call, const char* too_few);

/// Answers the integer that an edit has computed.
void reply_edit_number(ReplyWriter& out, StepResults results);
/// An edit with the words after the key.
inline Translation edit_collection(const KeyCall& call, EditKind kind, ReplyFunction reply = reply_edit_number) {
  return edit_value(call.key(), kind, call.arguments.subspan(2), std::move(reply));
}

/// HLEN, SCARD and ZCARD.
Translation count_elements(const KeyCall& call, ValueType type);
/// HEXISTS and SISMEMBER.
Translation has_element(const KeyCall& call, ValueType type);
/// HSCAN, SSCAN and ZSCAN. A collection that is stored flat comes in one reply.
Translation scan_elements(const KeyCall& call, ValueType type);
/// HRANDFIELD, SRANDMEMBER and ZRANDMEMBER.
Translation pick_elements(const KeyCall& call, ValueType type);

}  // namespace dhtd::redis
