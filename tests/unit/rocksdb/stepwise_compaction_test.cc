// A compaction in steps frees all space, keeps all entries, and needs little room.
#include "upkeep/stepwise_compaction.h"

#include <cstdint>
#include <map>
#include <string>

#include "database.h"
#include "many_files.h"

namespace dht::testing {
namespace {

/// A database without automatic compactions, and the entries that it must have.
class Uncompacted {
 public:
  static constexpr std::uint64_t kEntries = 4000;
  static constexpr PartitionId kPartitions = 100;

  Uncompacted() { REQUIRE(database_.rocks().SetOptions({{"disable_auto_compactions", "true"}}).ok()); }

  /// Writes every `stride`-th entry into one new file, which spans all partitions.
  void write_file(std::uint64_t first, std::uint64_t stride) {
    for (std::uint64_t i = first; i < kEntries; i += stride) {
      const std::string& value = expected_[key(i)] = noise(++writes_, 1000);
      REQUIRE(database_.rocks().Put({}, key(i), value).ok());
    }
    REQUIRE(database_.rocks().Flush({}).ok());
  }
  void erase(std::uint64_t i) {
    expected_.erase(key(i));
    REQUIRE(database_.rocks().Delete({}, key(i)).ok());
  }
  void drop(PartitionId id) {
    const std::string begin = rocks::entries_from({ClusterId{1}, id}, 0);
    const std::string end = rocks::entries_end({ClusterId{1}, id});
    expected_.erase(expected_.lower_bound(begin), expected_.lower_bound(end));
    REQUIRE(database_.rocks().DeleteRange({}, database_.rocks().DefaultColumnFamily(), begin, end).ok());
  }

  void compact_within(std::uint64_t room_bytes) {
    using Progress = rocks::StepwiseCompaction::Progress;
    rocks::StepwiseCompaction compaction(database_.rocks(), database_.file_boundaries());
    for (Progress progress = Progress::advanced; progress != Progress::done;) {
      const std::uint64_t before = trial_.files().written_bytes();
      progress = compaction.step(room_bytes / 2);
      REQUIRE(progress != Progress::failed);
      REQUIRE(trial_.files().written_bytes() - before < room_bytes);
    }
    check_entries();
  }

 private:
  static std::string key(std::uint64_t i) {
    return rocks::entry_key({ClusterId{1}, static_cast<PartitionId>(i * kPartitions / kEntries)}, i << 32, "key");
  }
  void check_entries() {
    std::map<std::string, std::string> found;
    REQUIRE_FALSE(database_.scan("e", "f", [&](auto name, auto value) { return found.emplace(name, value).second; }));
    CHECK(found == expected_);
    std::uint64_t bytes = 0;
    REQUIRE(database_.rocks().GetIntProperty(rocksdb::DB::Properties::kLiveSstFilesSize, &bytes));
    CHECK(bytes < expected_.size() * 1070);
  }

  Trial trial_;
  rocks::Database database_{trial_.options, trial_.tuning};
  std::map<std::string, std::string> expected_;
  std::uint64_t writes_ = 0;
};

TEST_CASE("each step of a compaction fits into a fraction of the data's size") {
  constexpr std::uint64_t kRoomBytes = 1'200'000;
  Uncompacted database;
  for (std::uint64_t file = 0; file < 24; ++file)
    database.write_file(file % 16, 16);
  database.compact_within(kRoomBytes);
  SUBCASE("with a small file of deletes that spans all others") {
    for (std::uint64_t i = 0; i < Uncompacted::kEntries; i += 10)
      database.erase(i);
  }
  SUBCASE("with a file that has only deleted ranges") {
    for (PartitionId id = 0; id < Uncompacted::kPartitions; id += 9)
      database.drop(id);
  }
  database.compact_within(kRoomBytes);
}

}  // namespace
}  // namespace dht::testing
