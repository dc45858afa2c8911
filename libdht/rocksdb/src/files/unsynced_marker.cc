#include "files/unsynced_marker.h"

#include <cerrno>

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include "files/directory.h"
#include "files/file_handle.h"
#include "open_error.h"

namespace dht::rocks {
namespace {

std::string marker_path(const std::string& directory) { return directory + "/unsynced"; }

}  // namespace

bool has_unsynced_marker(const std::string& directory) { return ::access(marker_path(directory).c_str(), F_OK) == 0; }

UnsyncedMarker::UnsyncedMarker(const std::string& directory, bool sync_answers, DiskReserve& reserve)
    : path_(marker_path(directory)),
      exists_(::access(path_.c_str(), F_OK) == 0 || errno != ENOENT),
      is_suspect_(exists_) {
  if (sync_answers) return;
  while (!FileHandle(::open(path_.c_str(), O_RDONLY | O_CREAT | O_CLOEXEC, 0644))) {
    const int error = errno;
    if ((error == ENOSPC || error == EDQUOT) && reserve.free_file()) continue;
    throw OpenError(system_code(error),
                    fmt::format("The file {} cannot be created: {}. All data is kept. Make sure that this user can "
                                "write in the directory and that the disk has space.",
                                path_, system_code(error).message()));
  }
  exists_ = true;
  sync_directory(directory);
}

/// The removal is not synced: if a power cut undoes it, the node only compares its copies once more.
void UnsyncedMarker::remove_unless_suspect() noexcept {
  if (exists_ && !is_suspect_) exists_ = ::unlink(path_.c_str()) != 0 && errno != ENOENT;
}

}  // namespace dht::rocks
