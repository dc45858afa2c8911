// SpooledTrees: finds the pages of collections in the spool of a snapshot, and writes each collection as the lines of
// an export. It keeps 24 bytes in memory for each line with a page. All errors are thrown as CommandError.
//
// Thread rule: use an object from one thread at a time.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "file.h"
#include "json_line.h"
#include "model/tree/head.h"

namespace dht_tool {

inline constexpr std::string_view kPageLineBegin = R"({"event":"page","page":")";

struct SpooledPage {
  dht::base::PageNumber number = 0;
  std::uint64_t offset = 0;  ///< of its line
  std::uint64_t bytes = 0;
};

class SpooledTrees {
 public:
  using Write = std::function<void(std::string_view)>;

  /// `spool` must outlive this object.
  explicit SpooledTrees(const File& spool) noexcept : spool_(spool) {}

  /// `line` begins with kPageLineBegin, and has this offset in the spool.
  void add_page(std::string owner, std::string_view line, std::uint64_t offset);
  /// Call this if the header of the export has format 2.
  void note_second_format() noexcept { has_second_format_ = true; }
  /// Writes one line for a sound collection up to `most_unsliced_bytes`, and slices for any other.
  void write(const JsonLine& entry, const dht::base::Head& head, std::uint64_t most_unsliced_bytes, const Write& write);

 private:
  const File& spool_;
  /// By owner and id, in the order of the spool.
  std::map<std::pair<std::string, dht::base::TreeId>, std::vector<SpooledPage>> pages_;
  JsonLineParser parser_;
  bool has_second_format_ = false;
};

}  // namespace dht_tool
