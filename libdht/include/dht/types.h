// Basic value types: ids, versions, addresses and names of nodes.
//
// Thread rule: plain values.
#pragma once

#if __cplusplus < 202002L
#error "libdht needs C++20: compile with -std=c++20"
#endif

#include <compare>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace dht {

/// A random 64-bit id; zero means "none". Because of the tag, NodeId and ClusterId are different types.
template <typename Tag>
struct Id {
  std::uint64_t value = 0;

  explicit operator bool() const noexcept { return value != 0; }
  auto operator<=>(const Id&) const = default;
};

/// Identifies one node. With a data directory a node keeps its id when it is restarted. Without one, each start makes a
/// new id.
using NodeId = Id<struct NodeTag>;
/// Identifies one cluster. Only a forced recovery changes the id. Nodes of different clusters refuse each other's
/// frames.
using ClusterId = Id<struct ClusterTag>;

/// Returns sixteen lower-case hexadecimal digits.
std::string to_string(NodeId id);
std::string to_string(ClusterId id);

/// The index of a partition: 0 <= id < number of partitions of the cluster.
using PartitionId = std::uint32_t;
/// The number of a cluster map. It grows by at least one with every change of the map.
using Revision = std::uint64_t;
/// The number of a partition's configuration. It grows whenever the partition's primary or backups change.
using Epoch = std::uint64_t;
/// The version of an entry. The primary of a partition gives each new write a higher version than the write before. A
/// version is the time of a hybrid logical clock: 48 bits of milliseconds since 1970, then 16 bits of counter. Zero
/// means "no version".
using Version = std::uint64_t;

/// The address at which clients and peers reach a node: a host name or IP address (IPv6 without brackets) and a port.
struct Address {
  std::string host{};
  std::uint16_t port = 0;

  auto operator<=>(const Address&) const = default;
  bool empty() const noexcept { return host.empty() && port == 0; }
};

/// Returns "host:port", with brackets around an IPv6 address.
std::string to_string(const Address& address);

/// The longest host name that DNS allows.
inline constexpr std::size_t kMaxHostBytes = 253;
/// The longest name of a node. It has room for the default name, "host:port".
inline constexpr std::size_t kMaxNameBytes = kMaxHostBytes + 6;

/// True if a node may have this name: 1 to `kMaxNameBytes` bytes, no control character, no comma (which separates names
/// in lists), no blank or colon at either end.
bool is_valid_name(std::string_view name) noexcept;

/// Parses "host:port" or "[ipv6]:port", with a port from 1 to 65535, also as a URL: "http://host:port/". The scheme has
/// no meaning here. Returns nullopt for any other text.
std::optional<Address> parse_address(std::string_view text);
/// True if the text itself shows that a connection to `host` stays on this machine. Resolves no name.
bool is_loopback_host(std::string_view host);

/// A peer in a list of peers. `name` is empty if the list has only the peer's address.
struct NamedAddress {
  std::string name{};
  Address address{};

  auto operator<=>(const NamedAddress&) const = default;
};

/// Parses "name:host:port" or "host:port". The name may contain colons, because the default name is "host:port".
std::optional<NamedAddress> parse_peer(std::string_view text);

/// Parses a list of peers separated by commas, "\n" or "\r\n". Blanks around an item and empty items are ignored. If an
/// item cannot be parsed, returns nullopt and sets `*bad_item` (if given) to that item, shortened and printable.
std::optional<std::vector<NamedAddress>> parse_peer_list(std::string_view text, std::string* bad_item = nullptr);

}  // namespace dht

template <typename Tag>
struct std::hash<dht::Id<Tag>> {
  std::size_t operator()(dht::Id<Tag> id) const noexcept { return std::hash<std::uint64_t>{}(id.value); }
};
