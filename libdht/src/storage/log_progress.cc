#include "storage/log_progress.h"

namespace dht::storage {

/// A batch that is written during the sync may not be part of it.
void LogProgress::begin_sync() noexcept { syncing_ = written(); }

void LogProgress::end_sync() noexcept { synced_.store(syncing_, std::memory_order_release); }

}  // namespace dht::storage
