#include "membership/membership_store.h"

#include <string>
#include <string_view>
#include <system_error>

#include <dht/error.h>

#include "base/assert.h"
#include "codec/tagged.h"
#include "map/node_roles.h"
#include "membership/static_record.h"
#include "wire/agreement.h"

namespace dht::cluster {
namespace {

/// These tags are stored on disk, so a tag must never change its meaning.
enum Tag : std::uint32_t {
  id = 1,
  map,
  since,
  promised,
  accepted,
  accepted_map,
  accepted_is_map,
  is_renewed,
  founding,
  time_ahead_of_wall_ms,
  has_left,
};
/// The tags of the fields inside `founding`.
enum FoundingTag : std::uint32_t { founding_promised = 1, founding_accepted, founding_map };

wire::TaggedWriter write(const agreement::FoundingVoterState& state) {
  wire::TaggedWriter w;
  w.put_message(founding_promised, write(state.promised));
  w.put_message(founding_accepted, write(state.accepted));
  if (state.map) w.put_bytes(founding_map, dht::encode(*state.map));
  return w;
}

bool read(wire::TaggedReader r, agreement::FoundingVoterState& state) {
  while (r.next()) {
    switch (r.tag()) {
      case founding_promised:
        if (!wire::read(r.message(), state.promised)) r.fail();
        break;
      case founding_accepted:
        if (!wire::read(r.message(), state.accepted)) r.fail();
        break;
      case founding_map:
        state.map = wire::read_map(r);
        break;
    }
  }
  return r.ok();
}

std::string encode(const StoredMembership& all, EncodedMaps& encoded) {
  wire::TaggedWriter w;
  w.put_id(Tag::id, all.id);
  w.put_bytes(Tag::map, encoded.of(all.map));
  w.put_u64(Tag::since, all.voter.since);
  w.put_message(Tag::promised, write(all.voter.promised));
  w.put_message(Tag::accepted, write(all.voter.accepted));
  if (all.voter.map == all.map) {
    w.put_bool(Tag::accepted_is_map, true);
  } else if (all.voter.map) {
    w.put_bytes(Tag::accepted_map, encoded.of(all.voter.map));
  }
  if (all.is_renewed) w.put_bool(Tag::is_renewed, true);
  if (all.founding) w.put_message(Tag::founding, write(*all.founding));
  // A negative number is stored as its complement to 2^64.
  w.put_u64(Tag::time_ahead_of_wall_ms, static_cast<std::uint64_t>(all.time_ahead_of_wall.count()));
  if (all.has_left) w.put_bool(Tag::has_left, true);
  return std::move(w).take();
}

bool is_same(const agreement::AcceptorState& a, const agreement::AcceptorState& b) {
  return a.cluster == b.cluster && a.since == b.since && a.promised == b.promised && a.accepted == b.accepted;
}

}  // namespace

std::optional<StoredMembership> decode_remembered(std::string_view bytes) {
  StoredMembership all;
  bool accepted_is_map = false;
  wire::TaggedReader r(bytes);
  while (r.next()) {
    switch (r.tag()) {
      case Tag::id:
        all.id = r.id<NodeId>();
        break;
      case Tag::map:
        all.map = wire::read_map(r);
        break;
      case Tag::since:
        all.voter.since = r.u64();
        break;
      case Tag::promised:
        if (!wire::read(r.message(), all.voter.promised)) r.fail();
        break;
      case Tag::accepted:
        if (!wire::read(r.message(), all.voter.accepted)) r.fail();
        break;
      case Tag::accepted_map:
        all.voter.map = wire::read_map(r);
        break;
      case Tag::accepted_is_map:
        accepted_is_map = r.boolean();
        break;
      case Tag::is_renewed:
        all.is_renewed = r.boolean();
        break;
      case Tag::time_ahead_of_wall_ms:
        all.time_ahead_of_wall = std::chrono::milliseconds(static_cast<std::int64_t>(r.u64()));
        break;
      case Tag::has_left:
        all.has_left = r.boolean();
        break;
      case Tag::founding:
        if (!read(r.message(), all.founding.emplace())) r.fail();
        break;
    }
  }
  if (!r.ok() || !all.id || !all.map) return std::nullopt;
  if (accepted_is_map) all.voter.map = all.map;
  all.voter.cluster = all.map->cluster;
  const bool is_other = all.voter.map && all.voter.map->cluster != all.map->cluster;
  const bool has_map = all.voter.map != nullptr;
  if (is_other || has_map != static_cast<bool>(all.voter.accepted) || all.voter.promised < all.voter.accepted) {
    return std::nullopt;
  }
  return all;
}

std::optional<StoredMembership> recall(Storage& storage) {
  if (!storage.is_durable()) return std::nullopt;
  refuse_static_entries(storage);
  const std::string record = storage.open(kNodeRecord.cluster, kNodeRecord.partition)->state();
  if (record.empty()) return std::nullopt;
  auto all = decode_remembered(record);
  if (!all) {
    throw std::system_error(make_error_code(Errc::corrupt),
                            "The data directory cannot be used. Nothing was changed. Move the directory aside, and "
                            "start the node with an empty one. The reason is the record of its votes");
  }
  return all;
}

std::string_view EncodedMaps::of(const ClusterMapPtr& map) {
  if (last_.map != map) std::swap(last_, previous_);
  if (last_.map != map) last_ = {map, dht::encode(*map)};
  return last_.bytes;
}

MembershipStore::MembershipStore(Storage* storage, Scheduler& strand)
    : storage_(storage), record_(storage, kNodeRecord, strand, [this] { return encode(all_, encoded_); }) {}

/// If the format cannot be raised, the map is stored anyway: the other members still refuse an older release.
void MembershipStore::note_change() {
  const std::uint16_t protocol = least_protocol_of(all_);
  if (protocol > format_protocol_ && !storage_->raise_format_for(protocol)) format_protocol_ = protocol;
  record_.note_change();
}

void MembershipStore::keep(StoredMembership all) {
  DHT_ASSERT(all.id && all.map && all.voter.cluster == all.map->cluster);
  if (!is_durable()) return;
  if (all_.map) all.time_ahead_of_wall = all_.time_ahead_of_wall;
  all_ = std::move(all);
  note_change();
}

void MembershipStore::keep_map(const ClusterMapPtr& map) {
  if (!all_.map || map->cluster != all_.map->cluster || map->revision <= all_.map->revision) return;
  all_.map = map;
  if (all_.has_left && count_members(*map) > 1) all_.has_left = false;
  note_change();
}

void MembershipStore::keep_time(std::chrono::milliseconds ahead_of_wall) {
  constexpr std::chrono::milliseconds kNotWorthAWrite{1000};
  const auto difference = ahead_of_wall - all_.time_ahead_of_wall;
  if (!all_.map || std::chrono::abs(difference) <= kNotWorthAWrite) return;
  all_.time_ahead_of_wall = ahead_of_wall;
  note_change();
}

void MembershipStore::keep_founding(const agreement::FoundingVoterState& founding) {
  if (!all_.founding || all_.founding == founding) return;  // a node that has a cluster stores no late votes
  all_.founding = founding;
  note_change();
}

void MembershipStore::keep_voter(const agreement::AcceptorState& voter) {
  if (!all_.map || voter.cluster != all_.map->cluster || is_same(voter, all_.voter)) return;
  all_.voter = voter;
  note_change();
}

}  // namespace dht::cluster
