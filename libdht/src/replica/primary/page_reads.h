// PageReads: reads the pages of trees for one operation. If the storage answers later, the operation goes on without
// the page, so that it asks for further ones. It then waits for all of them in its turn, and begins again. The pages
// that came late are kept, so each attempt gets further.
//
// Thread rule: guarded by the replica's lock.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <string>

#include "model/tree/paging.h"
#include "replica/primary/operation_queue.h"
#include "replica/storage_calls.h"

namespace dht::replica {

class PageReads final : public base::PageStore {
 public:
  explicit PageReads(StorageCalls& storage) noexcept : storage_(&storage) {}

  std::optional<std::string> read(const base::PageName& page, Version head_version) override;
  /// True if the attempt's results mean nothing, and `wait` must be called.
  bool must_wait() const noexcept { return late_ != nullptr && is_reading(); }
  /// True if the storage has reported an error, which is no fault of the tree.
  bool has_failed() const noexcept { return late_ != nullptr && has_error(); }
  std::size_t kept_bytes() const noexcept;

  /// Occupies `scope` until the pages have come, and then calls `then`. Call it on a copy if `then` owns this object.
  void wait(OperationQueue& turns, std::string scope, OperationQueue::Task then) const;

 private:
  struct Late;

  bool is_reading() const noexcept;
  bool has_error() const noexcept;
  Late& late();

  StorageCalls* storage_;
  std::shared_ptr<Late> late_;  ///< null while all reads have succeeded inline
};

}  // namespace dht::replica
