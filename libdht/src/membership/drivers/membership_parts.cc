#include "membership/drivers/membership_parts.h"

#include <memory>
#include <utility>

#include "base/random_id.h"
#include "lease/rules.h"

namespace dht::cluster {

void go_on_in(MembershipParts parts, const StoredMembership& as, Function<void()> then,
              Function<void()> before_contact) {
  parts.leader.stop_leading();
  parts.member.store().keep(as);
  parts.member.store().when_durable(
      [parts, as, then = std::move(then), before_contact = std::move(before_contact)]() mutable {
        LocalMember& member = parts.member;
        member.become(as.map);
        parts.voter.enter(as.map, as.voter);
        parts.heartbeats.begin();
        if (before_contact) before_contact();
        member.transport().set_identity({as.id, as.map->cluster, member.options().address});
        member.client().on_map(as.map);
        then();
      });
}

void stand_alone(MembershipParts parts, StatusHandler done) {
  LocalMember& member = parts.member;
  const ClusterMapPtr left = member.map();
  const auto cluster = base::random_id<ClusterId>(member.scheduler());
  ClusterMap own = found_cluster(cluster, left->settings, member.id(), member.options().name, member.options().address,
                                 member.store().is_durable());
  own.least_protocol = left->least_protocol;  // as the format of its data directory
  const auto alone = std::make_shared<const ClusterMap>(std::move(own));
  parts.leader.stop_leading();
  member.become(alone);
  parts.voter.enter(alone, agreement::founder_of(alone));
  parts.heartbeats.begin();
  member.transport().set_identity({member.id(), cluster, member.options().address});
  member.client().stand_alone(alone, [parts, alone, done = std::move(done)](Status status) mutable {
    // `on_standing_alone` drops the copies of the former cluster, so the new membership must be on disk first.
    MembershipStore& store = parts.member.store();
    store.keep({parts.member.id(), alone, agreement::founder_of(alone)});
    store.when_durable([parts, alone, status = std::move(status), done = std::move(done)]() mutable {
      parts.member.client().on_standing_alone();
      parts.leader.begin_leading(alone, lease::length_of(alone->settings));
      parts.heartbeats.send_soon();
      done(std::move(status));
    });
  });
}

}  // namespace dht::cluster
