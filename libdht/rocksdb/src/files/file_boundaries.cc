#include "files/file_boundaries.h"

#include <algorithm>
#include <utility>

namespace dht::rocks {
namespace {

class BoundaryPartitioner final : public rocksdb::SstPartitioner {
 public:
  explicit BoundaryPartitioner(std::vector<std::string> keys) : keys_(std::move(keys)) {}

  const char* Name() const override { return "dht.BoundaryPartitioner"; }
  rocksdb::PartitionerResult ShouldPartition(const rocksdb::PartitionerRequest& request) override {
    return CanDoTrivialMove(*request.prev_user_key, *request.current_user_key) ? rocksdb::kNotRequired
                                                                               : rocksdb::kRequired;
  }
  bool CanDoTrivialMove(const rocksdb::Slice& smallest, const rocksdb::Slice& largest) override {
    const auto next = std::upper_bound(keys_.begin(), keys_.end(), smallest.ToStringView());
    return next == keys_.end() || largest.ToStringView() < *next;
  }

 private:
  const std::vector<std::string> keys_;
};

}  // namespace

void FileBoundaries::set(std::vector<std::string> keys) {
  const std::lock_guard lock(mutex_);
  keys_ = std::move(keys);
}

std::unique_ptr<rocksdb::SstPartitioner> FileBoundaries::CreatePartitioner(
    const rocksdb::SstPartitioner::Context& /*context*/) const {
  const std::lock_guard lock(mutex_);
  return keys_.empty() ? nullptr : std::make_unique<BoundaryPartitioner>(keys_);
}

}  // namespace dht::rocks
