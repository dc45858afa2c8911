// TreeExport: reads the collections that the listing of `GET /dht/export` gave only as heads, and makes their lines.
// A collection up to the value limit is read at once. A larger one is scanned, and all its slices have one version.
//
// Thread rule: one call at a time, from any thread. The object must live until the handler is called.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>
#include <system_error>
#include <vector>

#include <dht/table.h>

#include "admin/cluster_admin.h"
#include "base/export_slices.h"
#include "http/failure.h"
#include "model/collection_query.h"
#include "model/tree/head.h"
#include "routes/entries/export.h"

namespace dhtd {

class TreeExport {
 public:
  struct Lines {
    std::string text{};
    std::uint64_t entries = 0;  ///< whose last line is in `text`
    std::optional<http::HttpFailure> failure{};
  };
  using Handler = dht::Function<void(Lines)>;

  /// The references must outlive this object.
  TreeExport(dht::Table& table, const ClusterAdmin& admin, const WallClock& clock, std::size_t max_value_bytes,
             bool is_salvage) noexcept
      : table_(table),
        admin_(admin),
        clock_(clock),
        most_unsliced_bytes_(dht::base::most_unsliced_bytes(max_value_bytes)),
        is_salvage_(is_salvage) {}

  void add(std::string key, dht::Version version, const dht::base::Head& head);
  bool is_done() const noexcept { return small_.empty() && large_.empty(); }
  /// The slices of a collection stand together, so write no other entry until `is_done`. The handler may destroy this
  /// object.
  void next(Handler handler);

 private:
  struct Tree {
    std::string key;
    dht::Version version;
    dht::ValueType type;
    std::uint64_t size;
    std::uint64_t flat_bytes;
  };
  struct WholeRead {
    std::error_code error{};
    dht::StepResult result{};
  };
  /// Of the first large tree.
  struct Scan {
    dht::base::CollectionQuery query;
    std::optional<dht::base::SliceWriter> writer{};  ///< from the first answer on
    dht::Version version = 0;
    std::uint64_t skip = 0;  ///< by how much the cursor has last passed over a corrupt page
    std::string_view damage{};
  };

  void read_small(Handler handler);
  Lines take_small();
  void read_slice(Handler handler);
  Lines take_slice(std::error_code error, const dht::StepResult& read);
  Lines take_scan_error(std::error_code error);
  bool pass_over_gap(std::string_view damage);
  void begin_slices(Lines& lines, const dht::StepResult& read);
  void finish_slices(Lines& lines, std::string_view damage);
  void append_whole(Lines& lines, const std::string& key, const dht::StepResult& read) const;
  void drop_large();

  dht::Table& table_;
  const ClusterAdmin& admin_;
  const WallClock& clock_;
  const std::size_t most_unsliced_bytes_;
  const bool is_salvage_;
  std::deque<Tree> small_;
  std::deque<Tree> large_;
  std::vector<WholeRead> reads_;  ///< of the first small trees
  std::atomic<std::size_t> missing_ = 0;
  std::optional<Scan> scan_;
  bool has_slices_ = false;
};

}  // namespace dhtd
