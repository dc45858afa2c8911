#include "upkeep/table_verification.h"

#include <algorithm>
#include <array>
#include <optional>
#include <utility>

#include <fmt/format.h>
#include <rocksdb/cache.h>
#include <rocksdb/filter_policy.h>
#include <rocksdb/sst_file_reader.h>
#include <rocksdb/table.h>

#include "failure.h"
#include "files/table_checks.h"

namespace dht::rocks {
namespace {

/// Small enough that a client's read or sync waits behind little.
constexpr std::size_t kWindowBytes = std::size_t{64} << 10U;

/// Serves reads of any size from aligned reads of one size, as direct I/O and a smooth rate need them.
class WindowedFile final : public rocksdb::FSRandomAccessFile {
 public:
  WindowedFile(std::unique_ptr<rocksdb::FSRandomAccessFile> file, ReadPacer& pace)
      : file_(std::move(file)), pace_(pace) {}

  rocksdb::IOStatus Read(std::uint64_t offset, std::size_t bytes, const rocksdb::IOOptions& /*options*/,
                         rocksdb::Slice* result, char* scratch, rocksdb::IODebugContext* /*debug*/) const override {
    std::size_t done = 0;
    while (done < bytes) {
      const std::size_t within = (offset + done) % kWindowBytes;
      if (rocksdb::IOStatus status = load(offset + done - within); !status.ok()) return status;
      if (within >= window_.size()) break;
      done += window_.ToStringView().copy(scratch + done, bytes - done, within);
    }
    *result = {scratch, done};
    return rocksdb::IOStatus::OK();
  }
  /// Keeps RocksDB from reading the end of the file twice.
  rocksdb::IOStatus Prefetch(std::uint64_t /*offset*/, std::size_t /*bytes*/, const rocksdb::IOOptions& /*options*/,
                             rocksdb::IODebugContext* /*debug*/) override {
    return rocksdb::IOStatus::OK();
  }

  rocksdb::IOStatus load(std::uint64_t offset) const {
    if (window_at_ == offset) return rocksdb::IOStatus::OK();
    window_at_.reset();
    if (!file_->use_direct_io()) file_->InvalidateCache(offset, kWindowBytes);
    rocksdb::IOStatus status = file_->Read(offset, kWindowBytes, {}, &window_, buffer_->bytes.data(), nullptr);
    if (!status.ok()) return status;
    if (!pace_(window_.size())) return rocksdb::IOStatus::IOError("the scrub was cancelled");
    window_at_ = offset;
    return status;
  }

 private:
  struct alignas(kWindowBytes) Buffer {
    std::array<char, kWindowBytes> bytes;
  };

  const std::unique_ptr<rocksdb::FSRandomAccessFile> file_;
  ReadPacer& pace_;
  const std::unique_ptr<Buffer> buffer_ = std::make_unique<Buffer>();
  mutable rocksdb::Slice window_;
  mutable std::optional<std::uint64_t> window_at_;
};

class UncachedFileSystem final : public rocksdb::FileSystemWrapper {
 public:
  UncachedFileSystem(const std::shared_ptr<rocksdb::FileSystem>& below, ReadPacer pace)
      : FileSystemWrapper(below), pace_(std::move(pace)) {}
  const char* Name() const override { return "dht.UncachedFileSystem"; }

  /// A file system without direct I/O refuses either the opening or the first read.
  rocksdb::IOStatus NewRandomAccessFile(const std::string& path, const rocksdb::FileOptions& /*options*/,
                                        std::unique_ptr<rocksdb::FSRandomAccessFile>* made,
                                        rocksdb::IODebugContext* /*debug*/) override {
    const rocksdb::IOStatus status = open(path, true, *made);
    return status.ok() || lacks_descriptors(status) ? status : open(path, false, *made);
  }

 private:
  rocksdb::IOStatus open(const std::string& path, bool is_direct, std::unique_ptr<rocksdb::FSRandomAccessFile>& made) {
    rocksdb::FileOptions options;
    options.use_direct_reads = is_direct;
    std::unique_ptr<rocksdb::FSRandomAccessFile> file;
    rocksdb::IOStatus status = target()->NewRandomAccessFile(path, options, &file, nullptr);
    if (!status.ok()) return status;
    auto windowed = std::make_unique<WindowedFile>(std::move(file), pace_);
    status = windowed->load(0);
    if (status.ok()) made = std::move(windowed);
    return status;
  }

  ReadPacer pace_;
};

/// `VerifyChecksum` leaves out the partitions of a filter. With a filter policy and a cache, the opening checks them.
rocksdb::Options verifying_options(rocksdb::Env& env) {
  constexpr std::size_t kMostMetadataBytes = std::size_t{16} << 20U;
  rocksdb::BlockBasedTableOptions table;
  table.block_cache = rocksdb::NewLRUCache(kMostMetadataBytes, 0);
  table.filter_policy.reset(rocksdb::NewBloomFilterPolicy(10));
  rocksdb::Options options;
  options.env = &env;
  options.table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
  return options;
}

}  // namespace

rocksdb::Status verify_table(const std::shared_ptr<rocksdb::FileSystem>& files, const std::string& path,
                             std::uint64_t size, ReadPacer pace) {
  std::uint64_t found = 0;
  const rocksdb::IOStatus measured = files->GetFileSize(path, {}, &found, nullptr);
  if (measured.IsPathNotFound()) return rocksdb::Status::Corruption("the file is missing");
  if (measured.ok() && found != size)
    return rocksdb::Status::Corruption(fmt::format("the file has {} bytes instead of {}", found, size));
  const auto env =
      rocksdb::NewCompositeEnv(with_table_checks(std::make_shared<UncachedFileSystem>(files, std::move(pace))));
  rocksdb::SstFileReader reader(verifying_options(*env));
  const rocksdb::Status status = reader.Open(path);
  rocksdb::ReadOptions options;
  options.readahead_size = kWindowBytes;
  return status.ok() ? reader.VerifyChecksum(options) : status;
}

}  // namespace dht::rocks
