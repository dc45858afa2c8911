// SideStrand: runs functions of the program that may block, where they delay neither requests nor heartbeats.
//
// Thread rule: as base::ClosableScheduler.
#pragma once

#include <memory>

#include "base/closable_scheduler.h"

namespace dht::net {
class ThreadScheduler;
}  // namespace dht::net

namespace dht::node {

class SideStrand {
 public:
  /// Starts a thread, unless `scheduler`, which may be null, has virtual time.
  explicit SideStrand(Scheduler* scheduler);
  ~SideStrand();

  base::ClosableScheduler& get() noexcept { return strand_; }

 private:
  std::unique_ptr<net::ThreadScheduler> thread_;
  base::ClosableScheduler strand_;
};

}  // namespace dht::node
