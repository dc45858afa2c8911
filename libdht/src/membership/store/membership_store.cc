#include "membership/store/membership_store.h"

#include <string>
#include <string_view>
#include <system_error>
#include <utility>

#include <dht/error.h>

#include "base/assert.h"
#include "map/node_roles.h"
#include "membership/store/static_record.h"
#include "wire/control_fields.h"

// These tags are stored on disk, so a tag must never change its meaning. Never use 13 again.

namespace dht::wire {

static void visit_fields(FieldVisitor visit, agreement::FoundingVoterState& state) {
  visit({{1, state.promised, kAlways}, {2, state.accepted, kAlways}, {3, state.map, WholeMap{}}});
}

}  // namespace dht::wire

namespace dht::cluster {
namespace {

struct CachedMap {
  ClusterMapPtr& map;
  EncodedMaps& encoded;
};

struct CachedMapForm : wire::PlainForm {
  static void write(wire::TaggedWriter& w, std::uint32_t tag, const CachedMap& cached) {
    if (cached.map) w.put_bytes(tag, cached.encoded.of(cached.map));
  }
  static void read(wire::TaggedReader& r, CachedMap& cached) { wire::WholeMap::read(r, cached.map); }
};

void visit_membership(wire::FieldVisitor visit, StoredMembership& all, EncodedMaps& encoded) {
  CachedMap map{all.map, encoded};
  CachedMap accepted_map{all.voter.map, encoded};
  bool accepted_is_map = all.map && all.voter.map == all.map;
  visit({
      {1, all.id, wire::kAlways},
      {2, map, wire::kAlways, CachedMapForm{}},
      {3, all.voter.since, wire::kAlways},
      {4, all.voter.promised, wire::kAlways},
      {5, all.voter.accepted, wire::kAlways},
      {6, accepted_map, !accepted_is_map, CachedMapForm{}},
      {7, accepted_is_map},
      {8, all.is_renewed},
      {9, all.founding},
      {10, all.time_ahead_of_wall, wire::kAlways},
      {11, all.has_left},
      {12, all.keeps_table},
      {14, all.refused_for},
      {15, all.tolerated},
  });
  if (visit.is_reading() && accepted_is_map) all.voter.map = all.map;
}

std::string encode(StoredMembership& all, EncodedMaps& encoded) {
  wire::TaggedWriter w;
  visit_membership(wire::FieldVisitor(w), all, encoded);
  return std::move(w).take();
}

bool is_same(const agreement::AcceptorState& a, const agreement::AcceptorState& b) {
  return a.cluster == b.cluster && a.since == b.since && a.promised == b.promised && a.accepted == b.accepted;
}

}  // namespace

std::optional<StoredMembership> decode_remembered(std::string_view bytes) {
  StoredMembership all;
  EncodedMaps unused;
  wire::TaggedReader r(bytes);
  visit_membership(wire::FieldVisitor(r), all, unused);
  if (!r.ok() || !all.id || !all.map) return std::nullopt;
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
  if (!is_durable()) return;
  const std::uint16_t protocol = least_protocol_of(all_);
  if (protocol > format_protocol_ && !storage_->raise_format_for(protocol)) format_protocol_ = protocol;
  record_.note_change();
}

void MembershipStore::keep(StoredMembership all) {
  DHT_ASSERT(all.id && all.map && all.voter.cluster == all.map->cluster);
  if (all_.map) all.time_ahead_of_wall = all_.time_ahead_of_wall;
  if (all_.map && (all.has_left || all.map->table() == all_.map->table())) {
    all.refused_for = all_.refused_for;
    all.tolerated = all_.tolerated;
  }
  all_ = std::move(all);
  note_change();
}

void MembershipStore::keep_map(const ClusterMapPtr& map) {
  if (!all_.map || map->cluster != all_.map->cluster || map->revision <= all_.map->revision) return;
  all_.map = map;
  if (all_.has_left && count_members(*map) > 1) all_.has_left = false;
  note_change();
}

void MembershipStore::forget_leave() {
  if (std::exchange(all_.has_left, false)) note_change();
}

void MembershipStore::end_seeking() {
  if (std::exchange(all_.founding, std::nullopt)) note_change();
}

void MembershipStore::keep_refusal(ClusterId table) {
  if (std::exchange(all_.refused_for, table) != table) note_change();
}

void MembershipStore::tolerate(ClusterId table) {
  all_.refused_for = {};
  all_.tolerated = table;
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
