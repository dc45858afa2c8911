// Directories that cannot be opened. Each is refused with a message and left unchanged.
#include <cerrno>
#include <csignal>

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/wait.h>
#include <unistd.h>

#include <dht/cluster_map.h>
#include <dht/error.h>

#include "trial.h"

namespace dht::testing {
namespace {

/// Makes a directory with one entry in it.
void fill(Trial& trial) {
  trial.open();
  {
    const auto partition = trial.partition();
    REQUIRE_FALSE(put(*partition, "k", "v"));
    REQUIRE_FALSE(sync(*partition));
  }
  trial.close();
}

/// A child process that locks a file, like another process that uses the directory.
class Locker {
 public:
  explicit Locker(const std::filesystem::path& path) {
    int ready[2];
    REQUIRE(pipe(ready) == 0);
    child_ = fork();
    REQUIRE(child_ >= 0);
    if (child_ == 0) {
      const int file = ::open(path.c_str(), O_RDWR);
      struct flock lock {};
      lock.l_type = F_WRLCK;
      const bool locked = fcntl(file, F_SETLK, &lock) == 0;
      [[maybe_unused]] const ssize_t told = ::write(ready[1], locked ? "1" : "0", 1);
      for (;;)
        pause();
    }
    char locked = 0;
    REQUIRE(::read(ready[0], &locked, 1) == 1);
    REQUIRE(locked == '1');
    ::close(ready[0]);
    ::close(ready[1]);
  }
  ~Locker() {
    kill(child_, SIGKILL);
    waitpid(child_, nullptr, 0);
  }
  Locker(const Locker&) = delete;
  Locker& operator=(const Locker&) = delete;

 private:
  pid_t child_ = -1;
};

TEST_CASE("a directory of another format is refused") {
  Trial trial;
  fill(trial);
  for (const std::string_view other : {"3", "9"}) {
    write_file(trial.path() / "format", fmt::format("dht-rocksdb {}\n", other));
    const Refusal refusal = trial.require_refused();
    CHECK(refusal.code == Errc::incompatible);
    CHECK(
        refusal.says(fmt::format("has format {}, and this version reads formats 4 to 8. Nothing was changed.", other)));
  }
}

TEST_CASE("a directory has format 7 until the protocol version is raised to 7, and opens whole in each format") {
  Trial trial;
  fill(trial);
  CHECK(files_in(trial.path()).at("format") == "dht-rocksdb 7\n");
  for (const int older : {4, 5, 6}) {
    write_file(trial.path() / "format", fmt::format("dht-rocksdb {}\n", older));
    REQUIRE(trial.open().is_durable());
    CHECK(scan(*trial.partition()).chunk.entries.size() == 1);
    trial.close();
    CHECK(files_in(trial.path()).at("format") == "dht-rocksdb 7\n");
  }
  REQUIRE_FALSE(trial.open().raise_format_for(kTransactionsProtocol));
  trial.close();
  CHECK(files_in(trial.path()).at("format") == "dht-rocksdb 7\n");
  REQUIRE_FALSE(trial.open().raise_format_for(kNewestProtocol));
  trial.close();
  REQUIRE_FALSE(trial.open().raise_format());
  CHECK(scan(*trial.partition()).chunk.entries.size() == 1);
  trial.close();
  CHECK(files_in(trial.path()).at("format") == "dht-rocksdb 8\n");
}

TEST_CASE("a malformed format file counts as damage") {
  Trial trial;
  fill(trial);
  for (const std::string_view text : {"", "dht-rocksdb", "dht-rocksdb x\n", "dht-rocksdb 1x\n", "something else\n"}) {
    write_file(trial.path() / "format", text);
    CHECK(trial.require_refused().code == Errc::corrupt);
  }
}

TEST_CASE("a directory that holds other files is refused") {
  Trial trial;
  std::filesystem::create_directories(trial.path());
  write_file(trial.path() / "letter.txt", "dear");
  const Refusal refusal = trial.require_refused();
  CHECK(refusal.code == Errc::incompatible);
  CHECK(refusal.says("is not empty, and what is in it is not the data of a node. Nothing was changed."));
}

TEST_CASE("a directory in use by another process is refused") {
  Trial trial;
  fill(trial);
  const Locker locker(trial.path() / "LOCK");
  const Refusal refusal = trial.require_refused();
  CHECK(refusal.code == Errc::conflict);
  CHECK(refusal.says("is in use by another process. Nothing was changed. Stop that process"));
}

TEST_CASE("a directory that this process uses already is refused, however its path is spelled") {
  Trial trial;
  fill(trial);
  trial.open();
  const std::string path = trial.options.directory;
  std::filesystem::create_directory_symlink(path, path + "-link");
  for (const std::string& spelling : {path + "/", path + "/.", path + "-link", path}) {
    trial.options.directory = spelling;
    const std::optional<Refusal> refusal = trial.try_open();
    REQUIRE_MESSAGE(refusal, spelling);
    CHECK(refusal->code == Errc::conflict);
  }
  // Check the entries and not the files: an open database deletes its obsolete files in the background.
  CHECK_FALSE(put(*trial.partition(), "later", "v"));
  trial.close();
  trial.open();
  CHECK(scan(*trial.partition()).chunk.entries.size() == 2);
}

TEST_CASE("a directory that cannot be created is refused with the system's code") {
  Trial trial;
  write_file(trial.path(), "a file");
  trial.options.directory += "/below";
  const std::optional<Refusal> refusal = trial.try_open();
  REQUIRE(refusal);
  CHECK(refusal->code == std::errc::not_a_directory);
  CHECK(refusal->says("cannot be used for data: Not a directory. Nothing was changed."));
  trial.options.directory.clear();
  CHECK(trial.try_open()->says("No directory was named"));
}

TEST_CASE("a directory that cannot be written is refused with the system's code") {
  Trial trial;
  // Not even root may write there.
  trial.options.directory = "/proc/self/fdinfo";
  const std::optional<Refusal> refusal = trial.try_open();
  REQUIRE(refusal);
  CHECK(refusal->says("/proc/self/fdinfo"));
  trial.options.directory = "/proc/none";
  CHECK(trial.try_open()->code == std::errc::no_such_file_or_directory);
}

TEST_CASE("a database without its file CURRENT counts as damaged, not as empty") {
  Trial trial;
  fill(trial);
  std::filesystem::remove(trial.path() / "CURRENT");
  const Refusal refusal = trial.require_refused();
  CHECK(refusal.code == Errc::corrupt);
  CHECK(refusal.says("CURRENT is missing"));
}

TEST_CASE("a directory whose creation was interrupted is created again") {
  Trial trial;
  std::filesystem::create_directories(trial.path() / "lost+found");
  write_file(trial.path() / "format.new", "dht-ro");
  fill(trial);
  Trial second;
  std::filesystem::create_directories(second.path());
  write_file(second.path() / "format", "dht-rocksdb 4\n");
  fill(second);
}

}  // namespace
}  // namespace dht::testing
