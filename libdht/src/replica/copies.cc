#include "replica/copies.h"

#include <cstddef>
#include <memory>
#include <utility>
#include <vector>

#include <dht/error.h>

namespace dht::replica {

namespace {

constexpr std::size_t kChunkBytes = 64 * 1024;

/// One copy in progress. Its owner is the running call, or the handler that a storage holds. For a moment both own it,
/// because a storage takes the handler even if the call then completes inline.
class StorageCopier : public std::enable_shared_from_this<StorageCopier> {
 public:
  using Resume = Function<void(Function<void()>)>;
  using HasRoom = Function<bool(std::uint64_t)>;
  using Done = Function<void(std::error_code)>;

  StorageCopier(PartitionStorage& from, PartitionStorage& to, ClusterId mark, Resume resume, Done done,
                HasRoom has_room)
      : from_(from),
        to_(to),
        mark_(mark),
        resume_(std::move(resume)),
        done_(std::move(done)),
        has_room_(std::move(has_room)) {}

  /// Copies chunk by chunk. Returns when everything is copied, or when a storage call completes later.
  void run() {
    while (cursor_ != kScanEnd) {
      const auto scanned = from_.scan(cursor_, kChunkBytes, [self = shared_from_this()](StorageScanResult later) {
        self->resume_([self, later = std::move(later)] {
          if (self->write(later)) self->run();
        });
      });
      if (!scanned || !write(*scanned)) return;
    }
    done_(damage_);
  }

 private:
  /// Writes one chunk. Returns false if `run` must stop: the copy has failed, or the storage completes later.
  bool write(const StorageScanResult& scanned) {
    // The entries behind a hole may be the only copies.
    if (scanned.error && (scanned.error != Errc::corrupt || scanned.chunk.next <= cursor_)) return fail(scanned.error);
    if (scanned.error) damage_ = scanned.error;
    std::vector<StorageChange> changes;
    StorageStatistics size;
    changes.reserve(scanned.chunk.entries.size());
    for (const ScannedEntry& scanned_entry : scanned.chunk.entries) {
      changes.push_back(put_of(scanned_entry.key, scanned_entry.entry));
      changes.back().copy_of = mark_;
      size += {1, scanned_entry.key.size() + scanned_entry.entry.value.size()};
    }
    cursor_ = scanned.chunk.next;
    if (changes.empty()) return true;
    if (has_room_ && !has_room_(footprint_bytes(size))) return fail(Errc::out_of_memory);
    const auto written = to_.apply(changes, {}, [self = shared_from_this()](StorageWriteResult later) {
      self->resume_([self, error = later.error] {
        if (error) {
          self->fail(error);
        } else {
          self->run();
        }
      });
    });
    if (!written) return false;
    return written->error ? fail(written->error) : true;
  }

  bool fail(std::error_code error) {
    done_(error);
    return false;
  }

  PartitionStorage& from_;
  PartitionStorage& to_;
  ClusterId mark_;
  Resume resume_;
  Done done_;
  HasRoom has_room_;
  ScanCursor cursor_ = 0;
  std::error_code damage_;
};

}  // namespace

void copy_as_marked(PartitionStorage& from, PartitionStorage& to, ClusterId mark,
                    Function<void(Function<void()> step)> resume, Function<void(std::error_code)> done,
                    Function<bool(std::uint64_t)> has_room) {
  std::make_shared<StorageCopier>(from, to, mark, std::move(resume), std::move(done), std::move(has_room))->run();
}

}  // namespace dht::replica
