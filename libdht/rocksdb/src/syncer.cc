#include "syncer.h"

#include <utility>

namespace dht::rocks {

Syncer::Syncer(Database& database) : database_(database), thread_([this] { run(); }) {}

Syncer::~Syncer() {
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  changed_.notify_all();
  thread_.join();
}

void Syncer::submit(Done done) {
  {
    const std::lock_guard lock(mutex_);
    waiting_.push_back(std::move(done));
  }
  changed_.notify_all();
}

void Syncer::run() {
  std::unique_lock lock(mutex_);
  for (;;) {
    changed_.wait(lock, [this] { return stopping_ || !waiting_.empty(); });
    if (stopping_) return;
    std::vector<Done> waiting = std::exchange(waiting_, {});
    lock.unlock();
    const bool synced = !database_.failure().failed() && database_.sync();
    const std::error_code error = synced ? std::error_code() : database_.failure().code();
    for (Done& done : waiting)
      done(error);
    waiting.clear();
    lock.lock();
  }
}

}  // namespace dht::rocks
