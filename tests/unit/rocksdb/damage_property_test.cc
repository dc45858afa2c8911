// Flips bits in, cuts and zeroes each file of a small directory. The storage returns every synced entry, or an error.
//
// Each case runs in a child process, because RocksDB may abort. The option --rand-seed=N chooses other cases.
#include <array>
#include <csignal>
#include <cstdlib>

#include <fcntl.h>
#include <fmt/format.h>
#include <spawn.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/read_file.h"
#include "copy_source.h"
#include "patches.h"
#include "rocksdb_version.h"

namespace dht::testing {
namespace {

/// Names the damaged file to a child process.
constexpr const char* kDamagedFile = "DHT_TEST_DAMAGED_FILE";
constexpr std::uint64_t kStages = 4;
constexpr std::uint64_t kKeysOfStage = 12;
constexpr std::uint64_t kIngestedKeys = 30;

/// Each stage overwrites half of the keys of the stage before it, and patches one large value.
std::map<std::string, std::string> entries_of_stage(std::uint64_t stage) {
  std::map<std::string, std::string> entries;
  for (std::uint64_t i = 0; i < kKeysOfStage; ++i)
    entries[std::to_string(stage * kKeysOfStage / 2 + i)] = noise(stage * kKeysOfStage + i, 200);
  entries["patched"] = noise(0, rocks::kLeastLoggedPatchBytes).insert(stage * 100, "stage");
  return entries;
}

/// Leaves a table file from a start, one from a flush, an ingested one, and two logs. All entries are synced.
void fill_small_directory(Trial& trial) {
  ingest_small_copies(trial);
  REQUIRE_FALSE(trial.open().raise_format_for(kNewestProtocol));
  for (std::uint64_t stage = 0; stage < kStages; ++stage) {
    if (stage == 1) {
      trial.close();
      trial.open();
    }
    if (stage == 2) REQUIRE(trial.rocks().Flush({}).ok());
    require_eventually([&] { return files_ending(trial.path(), ".log").size() == 1; });
    if (stage == 2) {
      REQUIRE_FALSE(CopySource(kIngestedKeys).send_rest(*trial.partition(1)));
      REQUIRE(table_files(trial.path()).size() == 3);
    }
    if (stage == 3) begin_new_log(trial, trial.rocks());
    const auto partition = trial.partition();
    for (const auto& [key, value] : entries_of_stage(stage)) {
      REQUIRE_FALSE(put(*partition, key, value));
      REQUIRE_FALSE(sync(*partition, SyncPurpose::answer));
    }
    // Without syncs for answers, the table files have only the sync number of the first stop.
    if (stage == kStages - 1) REQUIRE_FALSE(sync(*partition));
  }
  trial.files().freeze();
  trial.files().release();
  trial.crash();
}

void check_entries_or_error(const std::filesystem::path& damaged) {
  const rlimit no_core_file{};
  ::setrlimit(RLIMIT_CORE, &no_core_file);
  Trial trial;
  trial.options.directory = damaged.parent_path();
  const auto before = files_in(trial.path());
  if (const std::optional<Refusal> refusal = trial.try_open()) {
    INFO(refusal->sentence);
    // Only the opening for writing reads the partitions' records.
    if (damaged.extension() != ".sst" || refusal->says("Nothing was changed")) CHECK(files_in(trial.path()) == before);
    return;
  }
  std::map<std::string, std::string> expected;
  for (std::uint64_t stage = kStages; stage-- > 0;)
    expected.merge(entries_of_stage(stage));
  const auto partition = trial.partition();
  for (const auto& [key, value] : expected) {
    const StorageReadResult read = get(*partition, key);
    CHECK((read.error || (read.entry && read.entry->value.view() == value)));
  }
  const StorageScanResult scanned = scan(*partition);
  CHECK((scanned.error || scanned.chunk.entries.size() == expected.size()));
  CHECK(partition->statistics().entries == expected.size());
  const StorageScanResult copied = scan(*trial.partition(1));
  CHECK((copied.error || CopySource(kIngestedKeys).has_same_entries(copied.chunk)));
}

/// Starts this program again, because a forked child would lack RocksDB's threads. Returns the status of `waitpid`.
int check_in_child(const std::filesystem::path& damaged, const std::filesystem::path& output) {
  std::string program = std::filesystem::read_symlink("/proc/self/exe");
  std::string filter = "--test-case=damage property:*";
  const std::array<char*, 3> arguments{program.data(), filter.data(), nullptr};
  std::string chosen = fmt::format("{}={}", kDamagedFile, damaged.string());
  std::string temporary = "DHT_TEST_DATA=" + output.parent_path().string();
  std::vector<char*> variables{chosen.data(), temporary.data()};
  for (char** variable = environ; *variable != nullptr; ++variable)
    variables.push_back(*variable);
  variables.push_back(nullptr);

  posix_spawn_file_actions_t actions;
  ::posix_spawn_file_actions_init(&actions);
  ::posix_spawn_file_actions_addopen(&actions, STDOUT_FILENO, output.c_str(), O_WRONLY | O_CREAT | O_TRUNC, 0600);
  ::posix_spawn_file_actions_adddup2(&actions, STDOUT_FILENO, STDERR_FILENO);
  pid_t child = 0;
  const int error = ::posix_spawn(&child, program.c_str(), &actions, nullptr, arguments.data(), variables.data());
  ::posix_spawn_file_actions_destroy(&actions);
  REQUIRE(error == 0);
  int status = 0;
  REQUIRE(::waitpid(child, &status, 0) == child);
  return status;
}

enum class Harm : unsigned char { flip, cut, zero };

void check_harm(const std::filesystem::path& file, Harm harm, std::uint64_t at, std::uint64_t bit) {
  INFO(fmt::format("{}: harm {} at byte {}, bit {}", file.filename().string(), static_cast<int>(harm), at, bit));
  const TempDirectory scratch;
  const std::filesystem::path copy = scratch.path() / "data";
  std::filesystem::copy(file.parent_path(), copy);
  if (harm == Harm::flip) flip_byte(copy / file.filename(), at, 1 << bit);
  if (harm == Harm::cut) std::filesystem::resize_file(copy / file.filename(), at);
  if (harm == Harm::zero) zero_sector(copy / file.filename(), at);
  const int status = check_in_child(copy / file.filename(), scratch.path() / "output");
  // See the limits in libdht/doc/internals/rocksdb.md.
  const bool may_abort = DHT_ROCKSDB_BEFORE(8, 0) && file.extension() == ".sst";
  if (status == 0 || (may_abort && WIFSIGNALED(status) && WTERMSIG(status) == SIGABRT)) return;
  FAIL_CHECK(fmt::format("status {}: {}", status, base::read_file(scratch.path() / "output")));
}

int cases_for_each_harm(const std::filesystem::path& file) {
  if (file.filename().string().starts_with("MANIFEST")) return 6;
  return file.extension() == ".log" || file.extension() == ".sst" ? 2 : 1;
}

TEST_CASE("damage property: each synced entry is returned, or there is an error") {
  if (const char* const damaged = std::getenv(kDamagedFile)) return check_entries_or_error(damaged);
  std::mt19937_64 random(chosen_seed());
  for (const bool sync_answers : {false, true}) {
    CAPTURE(sync_answers);
    Trial trial;
    trial.options.sync_answers = sync_answers;
    fill_small_directory(trial);
    for (const std::filesystem::path& file : files_ending(trial.path(), "")) {
      const std::uint64_t size = std::filesystem::file_size(file);
      for (int i = 0; size != 0 && i < cases_for_each_harm(file); ++i) {
        for (const Harm harm : {Harm::flip, Harm::cut, Harm::zero}) {
          const std::uint64_t at = random() % size;
          check_harm(file, harm, at, random() % 8);
        }
      }
    }
  }
}

}  // namespace
}  // namespace dht::testing
