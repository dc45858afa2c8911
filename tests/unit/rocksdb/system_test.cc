// What the storage asks of the system: syncs of new directories, and space on file systems that cannot allocate it.
#include <array>
#include <cerrno>
#include <cstddef>
#include <filesystem>
#include <set>
#include <string>
#include <thread>
#include <vector>

#include <linux/filter.h>
#include <linux/seccomp.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "files/deletion_guard.h"
#include "files/directory.h"
#include "files/disk_reserve.h"
#include "trial.h"

namespace {

thread_local std::set<std::filesystem::path>* synced_paths = nullptr;

}  // namespace

/// Replaces the C library's function in this program, to see what is synced.
extern "C" int fsync(int fd) {
  if (synced_paths != nullptr)
    synced_paths->insert(std::filesystem::read_symlink("/proc/self/fd/" + std::to_string(fd)));
  return static_cast<int>(::syscall(SYS_fsync, fd));
}

namespace dht::testing {
namespace {

/// From now on the system call fallocate fails on this thread, as on NFS 3. The C library then emulates it.
bool refuse_fallocate() {
  std::array<sock_filter, 4> program{{{BPF_LD | BPF_W | BPF_ABS, 0, 0, offsetof(seccomp_data, nr)},
                                      {BPF_JMP | BPF_JEQ | BPF_K, 0, 1, SYS_fallocate},
                                      {BPF_RET | BPF_K, 0, 0, SECCOMP_RET_ERRNO | EOPNOTSUPP},
                                      {BPF_RET | BPF_K, 0, 0, SECCOMP_RET_ALLOW}}};
  const sock_fprog filter{program.size(), program.data()};
  return ::prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0 && ::prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &filter) == 0;
}

TEST_CASE("each new directory on the path to the data is synced in its parent") {
  const TempDirectory temporary;
  const std::filesystem::path top = std::filesystem::canonical(temporary.path());
  std::set<std::filesystem::path> synced;
  synced_paths = &synced;
  rocks::prepare_directory((top / "a" / "b" / "").string());
  synced_paths = nullptr;
  for (const std::filesystem::path& directory : {top, top / "a", top / "a" / "b"})
    CHECK(synced.contains(directory));
}

TEST_CASE("a new data directory is only for its owner, an existing one is closed to others, and parents stay open") {
  using std::filesystem::perms;
  const TempDirectory temporary;
  const std::string top = temporary.path().string();
  const mode_t mask = ::umask(022);
  std::filesystem::create_directory(top + "/existing");
  for (const char* name : {"/plain", "/slash/", "/dot/.", "/parent/below", "/existing"})
    rocks::prepare_directory(top + name);
  ::umask(mask);
  const auto mode_of = [&](const char* name) { return std::filesystem::status(top + name).permissions() & perms::all; };
  for (const char* name : {"/plain", "/slash", "/dot", "/parent/below"})
    CHECK(mode_of(name) == perms::owner_all);
  CHECK(mode_of("/existing") == perms{0750});
  CHECK(mode_of("/parent") == perms{0755});
}

TEST_CASE("the reserve is filled up on a file system that cannot allocate space") {
  constexpr std::uint64_t kBytes = 1U << 20U;
  const TempDirectory directory;
  rocks::DiskReserve reserve(directory.path().string(), kBytes);
  std::thread([&] {
    CHECK(refuse_fallocate());
    reserve.check();
    CHECK(reserve.free_bytes(10'000, rocks::ReserveUse::log_or_flush));
    reserve.check();
  }).join();
  CHECK(std::filesystem::file_size(directory.path() / "reserve.00") == kBytes / 16);
}

TEST_CASE("a reserve that cannot be made causes one warning") {
  const TempDirectory directory;
  std::filesystem::create_directory(directory.path() / "reserve.00");
  std::vector<std::string> lines;
  rocks::DiskReserve reserve(directory.path().string(), 1U << 20U,
                             [&](LogLevel, std::string_view line) { lines.emplace_back(line); });
  reserve.check();
  reserve.check();
  REQUIRE(lines.size() == 1);
  CHECK(lines[0].find("reserve.00: Is a directory") != std::string::npos);
  CHECK_FALSE(reserve.is_short());
}

TEST_CASE("RocksDB cannot delete the current MANIFEST, nor any file of a database that it only reads") {
  const TempDirectory directory;
  const auto is_deleted = [&](const std::shared_ptr<rocksdb::FileSystem>& files, const char* name) {
    write_file(directory.path() / name, "x");
    CHECK(files->DeleteFile((directory.path() / name).string(), {}, nullptr).ok());
    return !std::filesystem::exists(directory.path() / name);
  };
  write_file(directory.path() / "CURRENT", "MANIFEST-000007\n");
  const auto guarded =
      rocks::with_deletion_guard(rocksdb::FileSystem::Default(), std::make_shared<rocks::ManifestErrors>());
  CHECK_FALSE(is_deleted(guarded, "MANIFEST-000007"));
  CHECK(is_deleted(guarded, "MANIFEST-000005"));
  CHECK(is_deleted(guarded, "000004.sst"));
  CHECK_FALSE(is_deleted(rocks::without_deletions(rocksdb::FileSystem::Default()), "000004.sst"));
}

}  // namespace
}  // namespace dht::testing
