// Head: the value of a key whose collection is stored as a tree. It is a mark of 16 bytes, the numbers below as
// varints, the root, and the CRC32C of all that. The pages are entries with reserved keys. Stored data has these forms,
// so they never change (libdht/doc/internals/collections.md).
//
// Thread rule: plain values and pure functions. Views borrow the bytes that were decoded.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include <dht/collections.h>
#include <dht/storage.h>

#include "model/hybrid_clock.h"
#include "model/reserved_keys.h"
#include "model/tree/node.h"

namespace dht::base {

/// The version with which a tree was first stored.
using TreeId = Version;

struct Head {
  ValueType type = ValueType::hash;
  bool is_incomplete = false;  ///< an import has not stored its last slice
  TreeId id = 0;
  PageNumber next_page = 1;
  std::uint64_t size = 0;        ///< the number of elements
  std::uint64_t flat_bytes = 0;  ///< the size of the flat form
  std::string_view root{};
  std::uint64_t bookkeeping = 0;  ///< a part of `size`. Only a sequence stores it, before the root

  CollectionSummary summary() const noexcept { return {type, size - bookkeeping, flat_bytes, false}; }
};

std::string encode(const Head& head);
/// Nullopt if the bytes are no head.
std::optional<Head> decode_head(std::string_view value) noexcept;

/// An entry is a head only if its version says so, too. So no client can forge one, and no string must be refused.
inline std::optional<Head> head_in(Version version, std::string_view value) noexcept {
  return may_be_head(version) ? decode_head(value) : std::nullopt;
}
inline std::optional<Head> head_in(const StoredEntry& entry) noexcept {
  return head_in(entry.version, entry.value.view());
}
inline std::optional<Head> head_in(const Entry& entry) noexcept { return head_in(entry.version, entry.value.view()); }
inline std::optional<Head> head_in(const StepResult& read) noexcept {
  return read.value ? head_in(read.version, read.value->view()) : std::nullopt;
}

/// The type of a value, also if it is a head.
ValueType type_in(Version version, std::string_view value) noexcept;
inline bool is_collection(Version version, std::string_view value) noexcept {
  return Collection::in(value) || head_in(version, value);
}

/// Why a listing has left a head where the caller wants a value of up to `most_bytes`.
inline Errc error_of_head(const Head& head, std::size_t most_bytes) noexcept {
  return head.is_incomplete ? Errc::incomplete : head.flat_bytes > most_bytes ? Errc::too_large : Errc::corrupt;
}

/// Names a page. Its key is kPageKeyPrefix, the id in eight bytes, the number as a varint, and the owner.
struct PageName {
  std::string_view owner{};  ///< the key of the head
  TreeId tree = 0;
  PageNumber number = 0;
};

std::string page_key(const PageName& page);
/// Nullopt for any other key.
std::optional<PageName> page_of_key(std::string_view key) noexcept;

}  // namespace dht::base
