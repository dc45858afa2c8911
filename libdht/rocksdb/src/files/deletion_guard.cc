#include "files/deletion_guard.h"

#include <filesystem>
#include <sstream>
#include <string>

#include "base/read_file.h"

namespace dht::rocks {
namespace {

/// Also true for any MANIFEST if CURRENT exists but cannot be read.
bool is_current_manifest(const std::filesystem::path& file) {
  const std::string name = file.filename().string();
  if (!name.starts_with("MANIFEST-")) return false;
  const std::filesystem::path pointer = file.parent_path() / "CURRENT";
  std::istringstream lines(base::read_file(pointer));
  std::string current;
  if (std::getline(lines, current)) return current == name;
  std::error_code error;
  return std::filesystem::exists(pointer, error) || error;
}

class DeletionGuard final : public rocksdb::FileSystemWrapper {
 public:
  DeletionGuard(const std::shared_ptr<rocksdb::FileSystem>& below, KeptFiles kept)
      : FileSystemWrapper(below), kept_(kept) {}
  const char* Name() const override { return "dht.DeletionGuard"; }

  rocksdb::IOStatus DeleteFile(const std::string& path, const rocksdb::IOOptions& options,
                               rocksdb::IODebugContext* debug) override {
    if (kept_ == KeptFiles::all || is_current_manifest(path)) return rocksdb::IOStatus::OK();
    return target()->DeleteFile(path, options, debug);
  }

 private:
  const KeptFiles kept_;
};

}  // namespace

std::shared_ptr<rocksdb::FileSystem> with_deletion_guard(const std::shared_ptr<rocksdb::FileSystem>& below,
                                                         KeptFiles kept) {
  return std::make_shared<DeletionGuard>(below, kept);
}

}  // namespace dht::rocks
