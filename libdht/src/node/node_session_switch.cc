// Node::Impl: the steps by which a join or a leave replaces the node's cluster session.

#include <algorithm>
#include <cstdint>
#include <memory>
#include <mutex>
#include <utility>

#include <dht/error.h>

#include "base/assert.h"
#include "node/node_impl.h"
#include "node/session/operations/admission.h"

namespace dht {

void Node::Impl::copy_into(ClusterMapPtr target, const JoinCopyOptions& options, StatusHandler done) {
  auto joining = make_session(std::move(target));
  {
    std::lock_guard lock(sessions_mutex_);
    joining_ = joining;
  }
  wake_housekeeping();
  copy_ = std::make_unique<node::JoinUpload>(strand_, operations_, *current(), *joining, options,
                                             options_.join_step_timeout);
  copy_->start(std::move(done));
}

void Node::Impl::on_target_map(ClusterMapPtr map) {
  if (joining_) joining_->follower().adopt(map);
}

void Node::Impl::finish_copy(StatusHandler done) {
  auto on_drained = [this, done = std::move(done)](std::error_code error) mutable {
    if (error) return done({error, "this node could not complete the transactions in its own table; try again"});
    current()->table().pause();
    current()->join_drain().end();
    // Without clocks to pass on, a former member can return while some partitions of the cluster have no primary.
    const bool has_served = !has_left() || !options_.refuse_after_leave || inspection_.keeps_table;
    copy_->finish(has_served, std::move(done));
  };
  current()->join_drain().begin(options_.join_step_timeout, std::move(on_drained));
}

void Node::Impl::switch_to(ClusterMapPtr map) {
  DHT_ASSERT(joining_ && joining_->cluster() == map->cluster);
  follow_protocol(*map);
  joining_->follower().adopt(map);
  copy_.reset();
  SessionPtr own;
  SessionPtr earlier;  // the old session, if the node was in the same cluster before
  {
    std::lock_guard lock(sessions_mutex_);
    own = replace_session(std::exchange(joining_, nullptr));
    if (former_ && former_->cluster() == current()->cluster()) earlier = std::exchange(former_, nullptr);
  }
  on_entered();
  own->retire();
  if (earlier) earlier->retire();
  membership_->report_within(Duration::zero());  // the leader gives this node partitions only after this report
}

void Node::Impl::abandon_join(Function<void()> done) {
  current()->join_drain().end();
  if (!standing_.is_listening()) current()->resume();
  copy_->undo([this, done = std::move(done)]() mutable {
    copy_.reset();
    end_listening_if_due();
    SessionPtr given_up;
    {
      std::lock_guard lock(sessions_mutex_);
      given_up = std::exchange(joining_, nullptr);
    }
    // End the join's batches with an error: `retire` would route them to this node's own table.
    const auto is_of_join = [&](const node::Operation& one) { return one.in_cluster == given_up->cluster(); };
    for (const node::OperationPtr& operation : operations_.take_if(is_of_join))
      operation->fail(Errc::not_applied);
    given_up->retire();
    done();
  });
}

void Node::Impl::on_requested_leave() {
  if (!options_.refuse_after_leave || inspection_.keeps_table) return;
  if (!current()->retained().try_forgo_private_copy() && options_.log) {
    options_.log(LogLevel::warning,
                 "this node keeps a copy of its entries, because its former cluster may lack some: a member has failed "
                 "or was force-removed during the leave");
  }
}

void Node::Impl::stand_alone(ClusterMapPtr alone, StatusHandler done) {
  standing_.on_left();
  placement_.wake();
  founding_ = make_session(std::move(alone));
  current()->drain([this, done = std::move(done)]() mutable { found_kept(std::move(done)); });
}

void Node::Impl::found_kept(StatusHandler done) {
  const auto bytes_per_s = [this] {
    const std::uint64_t pace = node::write_bytes_per_s(parts_.storage->write_pressure());
    const std::uint64_t fixed = options_.move_bytes_per_s;
    return pace != 0 && fixed != 0 ? std::min(pace, fixed) : std::max(pace, fixed);
  };
  founding_copy_ = std::make_unique<node::FoundingCopy>(*current(), *founding_, strand_, options_.log, bytes_per_s);
  if (current()->retained().is_about_to_stop()) founding_copy_->hurry();
  founding_copy_->start([this, done = std::move(done)]() mutable {
    founding_copy_.reset();
    follow_protocol(*founding_->map());
    SessionPtr left;
    SessionPtr earlier;  // destroyed after the lock is released
    {
      std::lock_guard lock(sessions_mutex_);
      left = replace_session(std::exchange(founding_, nullptr));
      earlier = std::exchange(former_, left);
    }
    needs_former_ = parts_.storage->is_durable();
    announce_map();
    left->detach();
    wake_housekeeping();
    done({});
  });
}

void Node::Impl::enter(ClusterMapPtr map) {
  follow_protocol(*map);
  const auto session = make_session(std::move(map));
  SessionPtr unused;
  {
    std::lock_guard lock(sessions_mutex_);
    unused = replace_session(session);
  }
  session->follower().begin_empty_table();
  on_entered();
  unused->retire();
  wake_housekeeping();
}

void Node::Impl::on_standing_alone() {
  if (std::exchange(needs_former_, false)) former_->retained().drop_all_kept();
}

void Node::Impl::forget_former() {
  SessionPtr former;
  std::lock_guard lock(sessions_mutex_);
  former.swap(former_);
}

}  // namespace dht
