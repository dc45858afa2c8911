// AddressPass: one question to each address at which a table may be, and whether the answers prove that there is none.
//
// Silence proves nothing, because a paused or cut-off node looks like a missing one. A refused connection proves that
// no process runs there, and so that a table in memory has ended. It says nothing about a disk.
//
// Pure. Thread rule: one strand.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <system_error>
#include <vector>

#include <dht/membership.h>
#include <dht/types.h>

#include "wire/control.h"

namespace dht::cluster {

/// What a `hello` has found at an address.
struct Sighting {
  enum class Kind { silence, refusal, other_program, no_cluster, has_left, member };

  Kind kind = Kind::silence;
  NodeId node{};
  ClusterId table{};    ///< of a member
  std::string fault{};  ///< for people

  /// Ignores `fault`, because each kind of silence proves as little.
  bool operator==(const Sighting& other) const noexcept {
    return kind == other.kind && node == other.node && table == other.table;
  }
};

/// `error` and `answer` are those of `ControlClient::Handler`.
Sighting to_sighting(std::error_code error, const wire::Answer& answer, std::string fault);

struct ProofRules {
  bool has_disk = false;         ///< of the asking node
  bool trusts_refusals = false;  ///< a refusal is proof even beside disks, except at a seed address
};

class AddressPass {
 public:
  /// `own` is the asking node's address, which needs no question.
  explicit AddressPass(Address own) : own_(std::move(own)) {}

  void add_seed(const Address& address) { add(address).is_seed = true; }
  /// Adds the addresses, and takes the referral's table as one that the node must wait for.
  void add(const wire::Referral& referral);
  /// Returns each address once, in the order in which they were added.
  std::optional<Address> take_next();
  void note(const Address& address, Sighting sighting) { add(address).sighting = std::move(sighting); }

  /// True if a node of a table that counts has answered: of any table at a seed address, or else of a referral's.
  bool has_member() const;
  /// The other addresses that prove nothing, with the reasons.
  std::vector<SearchedAddress> gaps(const ProofRules& rules) const;
  /// True if both passes have found the same at the same addresses.
  bool equals(const AddressPass& other) const { return places_ == other.places_; }

 private:
  struct Place {
    bool is_seed = false;
    bool has_disk = false;
    std::optional<Sighting> sighting{};

    bool operator==(const Place&) const = default;
  };

  Place& add(const Address& address);

  Address own_;
  std::map<Address, Place> places_;
  std::vector<Address> order_;
  std::size_t taken_ = 0;
  std::set<ClusterId> tables_;
};

}  // namespace dht::cluster
