#include "node/runtime/side_strand.h"

#include "net/thread_scheduler.h"

namespace dht::node {

SideStrand::SideStrand(Scheduler* scheduler)
    : thread_(scheduler != nullptr && scheduler->is_virtual() ? nullptr : std::make_unique<net::ThreadScheduler>()),
      strand_(thread_ ? thread_->get() : *scheduler) {}

SideStrand::~SideStrand() = default;

}  // namespace dht::node
