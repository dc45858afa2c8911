#include "membership/data_plane/data_plane.h"

namespace dht::cluster {

void DataPlane::apply(Call call) {
  if (!is_separate()) return call(*node_);
  ++sent_;
  notify([call = std::move(call), done = on_control([this] { on_applied(); })](MembershipCallbacks& node) mutable {
    call(node);
    done();
  });
}

void DataPlane::notify(Call call) {
  if (!is_separate()) return call(*node_);
  data_->post([this, call = std::move(call)]() mutable { call(*node_); });
}

void DataPlane::when_applied(Function<void()> then) {
  if (has_applied_all() && waiters_.empty()) return then();
  waiters_.push_back({sent_, std::move(then)});
}

base::Task<> DataPlane::applied() {
  base::Task<> task;
  when_applied(task.handler());
  return task;
}

void DataPlane::on_applied() {
  ++applied_;
  while (!waiters_.empty() && waiters_.front().calls <= applied_) {
    Function<void()> then = std::move(waiters_.front().then);
    waiters_.pop_front();
    then();
  }
}

void DataPlane::fall_silent() {
  is_silent_ = true;
  waiters_.clear();
}

void DataPlane::stop() {
  {
    const base::Lock lock(mutex_);
    is_stopped_ = true;
  }
  while (deliver_next()) {
  }
}

void DataPlane::deliver(Function<void()> result) {
  {
    const base::Lock lock(mutex_);
    if (!is_stopped_) {
      results_.push_back(std::move(result));
      return data_->post([this] { deliver_next(); });
    }
  }
  result();
}

bool DataPlane::deliver_next() {
  Function<void()> result;
  {
    const base::Lock lock(mutex_);
    if (results_.empty()) return false;
    result = std::move(results_.front());
    results_.pop_front();
  }
  result();
  return true;
}

}  // namespace dht::cluster
