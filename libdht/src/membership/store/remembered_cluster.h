// RememberedCluster: the contents of a member file. A later process at the same address learns from it that a table
// may exist, and where to ask for that table. The file lists the members, and the last ones that have left by SIGTERM,
// because these may return. The node's name and data directory decide what the file means for it:
//
// - It ignores the file of a node with another name.
// - If it wrote the file with another directory, or has gained or lost its directory since, it joins its cluster. It
//   takes a refused connection as proof that the table is gone, except at a seed address.
// - But if it now has neither a directory nor seed addresses, and wrote the file with a directory, it never joins by
//   itself, and refuses clients while a member answers.
//
// Pure. Thread rule: plain values.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <dht/cluster_map.h>
#include <dht/types.h>

#include "wire/hello_call.h"

namespace dht::cluster {

/// Which node has written a member file, or reads one.
struct FileOwner {
  std::string name{};                      ///< empty if it is unknown
  std::optional<std::string> directory{};  ///< nullopt in memory; empty if the disk's directory is unknown

  bool operator==(const FileOwner&) const = default;
};

/// What a member file means for a node without a cluster.
enum class FileClaim {
  none,             ///< the file is another node's
  in_memory,        ///< this node was a member in memory
  same_directory,   ///< the directory has lost its contents, so the node never bootstraps
  other_directory,  ///< refused connections prove that the table is gone, so that tests can use the ports again
  stranger,         ///< the same, and the node never joins by itself: it has no disk, and is not meant to replace one
  unreadable,       ///< the file says nothing that makes sense, so no proof is possible
};

FileClaim claim_of(const FileOwner& writer, const FileOwner& reader, bool has_seeds);

struct RememberedCluster {
  static constexpr std::size_t kMostFormer = 64;

  struct Member {
    Address address{};
    bool has_disk = false;
    bool may_return = false;  ///< a new process is expected at the address if the member vanishes from the map

    bool operator==(const Member&) const = default;
  };

  ClusterId table{};
  FileOwner owner{};
  std::vector<Member> members{};  ///< without the owner
  std::vector<Address> former{};  ///< of members in memory that have left in order to stop, the newest last

  bool operator==(const RememberedCluster&) const = default;

  /// Takes the members of `map`. `own` is the owner's address.
  void follow(const ClusterMap& map, const Address& own);
  /// The member at `address` has left on request, so it does not return.
  void note_leave(const Address& address);
  wire::Referral referral() const;
};

std::string to_text(const RememberedCluster& remembered);
/// Skips lines that make no sense. Returns nullopt if the text names no table, unless it is that of release 0.8.0,
/// which means that some node with a disk has been a member.
std::optional<RememberedCluster> parse_member_file(std::string_view text);

}  // namespace dht::cluster
