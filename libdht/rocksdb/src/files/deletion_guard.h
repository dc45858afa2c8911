// with_deletion_guard: makes a file system that keeps RocksDB from deleting files that are still needed.
//
// Thread rule: the result may be used from any thread.
#pragma once

#include <atomic>
#include <memory>

#include <rocksdb/file_system.h>
#include <rocksdb/listener.h>

namespace dht::rocks {

/// Learns of a failed write or sync of the MANIFEST. The MANIFEST may then name a file that RocksDB takes for unused.
class ManifestErrors final : public rocksdb::EventListener {
 public:
  void OnBackgroundError(rocksdb::BackgroundErrorReason reason, rocksdb::Status* status) override;
  bool has_failed() const noexcept { return has_failed_; }

 private:
  std::atomic<bool> has_failed_ = false;
};

/// Keeps the MANIFEST that the file CURRENT names: before 9.5, RocksDB may delete it after a failed write of the next
/// one. After an error of the MANIFEST it also keeps all table files, because a failed ingestion unlinks its file.
/// `errors` must be a listener of the database.
std::shared_ptr<rocksdb::FileSystem> with_deletion_guard(const std::shared_ptr<rocksdb::FileSystem>& below,
                                                         std::shared_ptr<const ManifestErrors> errors);

/// For a database that is open for reading. Some versions delete the files that a damaged MANIFEST does not name.
std::shared_ptr<rocksdb::FileSystem> without_deletions(const std::shared_ptr<rocksdb::FileSystem>& below);

}  // namespace dht::rocks
