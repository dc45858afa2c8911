#include "files/deletion_guard.h"

#include <filesystem>
#include <sstream>
#include <string>
#include <utility>

#include <dht/function.h>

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
  DeletionGuard(const std::shared_ptr<rocksdb::FileSystem>& below, Function<bool(const std::string&)> keeps)
      : FileSystemWrapper(below), keeps_(std::move(keeps)) {}
  const char* Name() const override { return "dht.DeletionGuard"; }

  rocksdb::IOStatus DeleteFile(const std::string& path, const rocksdb::IOOptions& options,
                               rocksdb::IODebugContext* debug) override {
    if (keeps_(path)) return rocksdb::IOStatus::OK();
    return target()->DeleteFile(path, options, debug);
  }

 private:
  Function<bool(const std::string&)> keeps_;
};

}  // namespace

void ManifestErrors::OnBackgroundError(rocksdb::BackgroundErrorReason reason, rocksdb::Status* /*status*/) {
  if (reason == rocksdb::BackgroundErrorReason::kManifestWrite) has_failed_ = true;
}

std::shared_ptr<rocksdb::FileSystem> with_deletion_guard(const std::shared_ptr<rocksdb::FileSystem>& below,
                                                         std::shared_ptr<const ManifestErrors> errors) {
  return std::make_shared<DeletionGuard>(below, [errors = std::move(errors)](const std::string& path) {
    return is_current_manifest(path) || (errors->has_failed() && path.ends_with(".sst"));
  });
}

std::shared_ptr<rocksdb::FileSystem> without_deletions(const std::shared_ptr<rocksdb::FileSystem>& below) {
  return std::make_shared<DeletionGuard>(below, [](const std::string& /*path*/) { return true; });
}

}  // namespace dht::rocks
