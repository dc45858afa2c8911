// SnapshotSpool: turns the answer of `POST /dht/snapshot` into an export. It keeps the answer in a temporary file, and
// in memory only the keys that have changed meanwhile, and where the pages of collections are. All errors are thrown as
// CommandError.
//
// Thread rule: use an object from one thread at a time.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <unordered_map>

#include "file.h"
#include "json_line.h"
#include "line_splitter.h"
#include "spooled_trees.h"

namespace dht_tool {

class SnapshotSpool {
 public:
  /// `directory` is as for `File::temporary`.
  explicit SnapshotSpool(const std::string& directory) : file_(File::temporary(directory)) {}

  void feed(std::string_view piece);
  std::uint64_t listed() const noexcept { return listed_; }
  /// Passes the export to `write`, in pieces: the last line of each key, unless that is an erase.
  void write_export(const std::function<void(std::string_view)>& write);

 private:
  void take(std::string_view line);
  void take_cut(std::string_view line);
  bool is_last_line(const std::string& key, std::uint64_t number) const;
  /// Returns the line of the export without its opening brace, or nothing if the export does not have this line.
  std::string_view exported_part(std::string_view line, std::uint64_t number);
  JsonLine parse(std::string_view line);

  File file_;
  LineSplitter lines_;
  JsonLineParser parser_;
  std::uint64_t spooled_ = 0;  ///< lines
  std::uint64_t spooled_bytes_ = 0;
  std::uint64_t listed_ = 0;
  std::unordered_map<std::string, std::uint64_t> last_change_;  ///< the number of the line, by key
  std::unordered_map<std::string, std::uint64_t> tree_bytes_;  ///< the flat size, by the keys whose last line is a head
  SpooledTrees trees_{file_};
  std::uint64_t most_unsliced_bytes_ = 0;  ///< set by the last line
  std::string header_;                     ///< set by the last line
};

}  // namespace dht_tool
