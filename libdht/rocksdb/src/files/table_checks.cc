#include "files/table_checks.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include <rocksdb/table.h>

#include "failure.h"
#include "files/directory.h"

namespace dht::rocks {
namespace {

/// Checksum type (1), two block handles with padding (40), format version (4), magic number (8).
constexpr std::size_t kFooterBytes = 53;

std::uint64_t take_footer_varint(std::string_view& bytes) noexcept {
  std::uint64_t number = 0;
  for (unsigned shift = 0; shift < 64 && !bytes.empty(); shift += 7) {
    const auto byte = static_cast<unsigned char>(bytes.front());
    bytes.remove_prefix(1);
    number |= std::uint64_t{byte & 0x7fU} << shift;
    if (byte < 0x80) break;
  }
  return number;
}

/// One flipped bit could switch checksums off, change how blocks are decompressed, or make RocksDB allocate gigabytes.
bool is_plausible_footer(std::string_view footer, std::uint64_t file_bytes) noexcept {
  using std::string_view_literals::operator""sv;
  constexpr std::size_t kVersionAt = 41;
  constexpr char kVersion = 5;
  if (!footer.ends_with("\0\0\0\xf7\xcf\xf4\x85\xb7\x41\xe2\x88"sv)) return false;
  if (footer[kVersionAt] != kVersion) return footer[kVersionAt] > kVersion;  // later versions have a checksum
  if (footer[0] <= rocksdb::kNoChecksum || footer[0] > rocksdb::kXXH3) return false;
  footer.remove_prefix(1);
  for (int handle = 0; handle < 2; ++handle) {
    const std::uint64_t offset = take_footer_varint(footer);
    if (offset > file_bytes || take_footer_varint(footer) > file_bytes - offset) return false;
  }
  return true;
}

rocksdb::IOStatus as_damage_if_lasting(const rocksdb::IOStatus& status, const std::string& path) {
  return is_lasting_read_error(status) ? rocksdb::IOStatus::Corruption(path, status.ToString()) : status;
}

bool is_table_file(std::string_view path) noexcept {
  return path.ends_with(".sst") || path.substr(path.rfind('/') + 1).starts_with(kStagedFilePrefix);
}

class CheckedTableFile final : public rocksdb::FSRandomAccessFileOwnerWrapper {
 public:
  CheckedTableFile(std::unique_ptr<rocksdb::FSRandomAccessFile> file, std::string path, std::uint64_t size)
      : FSRandomAccessFileOwnerWrapper(std::move(file)), path_(std::move(path)), size_(size) {}

  rocksdb::IOStatus Read(std::uint64_t offset, std::size_t bytes, const rocksdb::IOOptions& options,
                         rocksdb::Slice* result, char* scratch, rocksdb::IODebugContext* debug) const override {
    rocksdb::IOStatus status = target()->Read(offset, bytes, options, result, scratch, debug);
    if (!status.ok()) status = target()->Read(offset, bytes, options, result, scratch, debug);
    if (!status.ok()) return as_damage_if_lasting(status, path_);
    if (offset + result->size() < std::min(offset + bytes, size_)) return truncated();
    return status;
  }

  rocksdb::IOStatus check_footer() const {
    if (size_ < kFooterBytes) return truncated();
    std::array<char, kFooterBytes> scratch{};
    rocksdb::Slice footer;
    rocksdb::IOStatus status = Read(size_ - kFooterBytes, kFooterBytes, {}, &footer, scratch.data(), nullptr);
    if (!status.ok() || is_plausible_footer(footer.ToStringView(), size_)) return status;
    return rocksdb::IOStatus::Corruption(path_, "the footer is damaged or cut off");
  }

 private:
  rocksdb::IOStatus truncated() const { return rocksdb::IOStatus::Corruption(path_, "the file is truncated"); }

  const std::string path_;
  const std::uint64_t size_;
};

class TableChecks final : public rocksdb::FileSystemWrapper {
 public:
  using FileSystemWrapper::FileSystemWrapper;
  const char* Name() const override { return "dht.TableChecks"; }

  rocksdb::IOStatus NewRandomAccessFile(const std::string& path, const rocksdb::FileOptions& options,
                                        std::unique_ptr<rocksdb::FSRandomAccessFile>* made,
                                        rocksdb::IODebugContext* debug) override {
    if (!is_table_file(path)) return target()->NewRandomAccessFile(path, options, made, debug);
    std::unique_ptr<rocksdb::FSRandomAccessFile> file;
    std::uint64_t size = 0;
    rocksdb::IOStatus status = target()->NewRandomAccessFile(path, options, &file, debug);
    if (status.ok()) status = target()->GetFileSize(path, options.io_options, &size, debug);
    if (status.IsPathNotFound()) return rocksdb::IOStatus::Corruption(path, "the file is missing");
    if (!status.ok()) return as_damage_if_lasting(status, path);
    auto checked = std::make_unique<CheckedTableFile>(std::move(file), path, size);
    status = checked->check_footer();
    if (status.ok()) *made = std::move(checked);
    return status;
  }
};

}  // namespace

std::shared_ptr<rocksdb::FileSystem> with_table_checks(const std::shared_ptr<rocksdb::FileSystem>& below) {
  return std::make_shared<TableChecks>(below);
}

}  // namespace dht::rocks
