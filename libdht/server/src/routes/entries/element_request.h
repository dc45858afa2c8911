// ElementRequest: what the parameters of `/kv/KEY` ask of a collection.
//
// Thread rule: plain values and pure functions.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include <dht/collections.h>

#include "http/request.h"
#include "model/collection_query.h"
#include "routes/parameter_reader.h"

namespace dhtd {

/// A request for elements has exactly one of these parameters. The first three take a name, and the others are flags.
inline constexpr std::string_view kElementSelectors[] = {"field",   "member", "rank",     "fields",
                                                         "members", "scores", "elements", "size"};

struct ElementRequest {
  enum class Kind : std::uint8_t {
    element,  ///< reads, writes or deletes the field or member `name`
    rank,     ///< of the member `name`
    size,
    range,  ///< lists the elements that `query` selects
    page,   ///< the same, and then tells the next cursor
    pop,    ///< erases and lists `query.limit` members
  };

  Kind kind = Kind::element;
  dht::ValueType type = dht::ValueType::hash;  ///< not for `size`, which takes any collection
  std::string name{};
  dht::base::CollectionQuery query{};
  bool has_limit = false;
  bool is_whole = false;  ///< the range has all elements
  std::optional<std::int64_t> add{};
  dht::Ttl ttl{};

  /// A list stands for all sequences.
  bool takes(dht::ValueType found) const noexcept {
    return found == type || (dht::base::is_sequence(found) && dht::base::is_sequence(type));
  }
};

/// True if the query has one of kElementSelectors.
bool asks_for_elements(std::string_view query) noexcept;
/// The result is valid only if `reader` has no failure afterwards.
ElementRequest read_element_request(http::Method method, ParameterReader& reader);

}  // namespace dhtd
