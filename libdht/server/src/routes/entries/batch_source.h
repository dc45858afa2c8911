// BatchSource: carries out the lines of `POST /batch`, and produces a line of JSON for each.
//
// It takes the lines in groups. The requests of a group run at the same time, so a group has no key twice: requests for
// one key are carried out in the order of their lines. The next group begins when the client has read most of the
// answers. So the answers are never in memory as a whole. A group with many or large reads needs several
// calls of `next`: see ReadWindow.
//
// If a group has many small puts in one KeyGroup, they run as one transaction. So they share one message and one write
// to the storage. A put whose condition does not hold is skipped, and the other puts still run. An import has such
// groups, because an export is in the order of the partitions.
//
// Thread rule: as in BodySource. The table may answer on any thread.
#pragma once

#include <atomic>
#include <cstddef>
#include <deque>
#include <span>
#include <string>
#include <string_view>
#include <unordered_set>
#include <vector>

#include <dht/table.h>

#include "admin/cluster_admin.h"
#include "admin/key_locator.h"
#include "http/body_source.h"
#include "http/limits.h"
#include "listener/read_window.h"
#include "routes/entries/batch_line.h"

namespace dhtd {

class BatchSource final : public http::BodySource {
 public:
  /// The references must outlive this object.
  BatchSource(dht::Table& table, const ClusterAdmin& admin, const http::Limits& limits, dht::RedisDatabase database,
              std::string body);
  void next(http::BodyPieceHandler handler) override;

 private:
  struct BatchItem {
    BatchLine line;
    std::string answer;  ///< empty until the line is carried out
    KeyGroup key_group{};
    bool is_combined = false;  ///< true if the present call of `next` has put the line into a transaction
  };

  void read_group();
  bool read_line(BatchItem& item);
  void begin(BatchItem& item, bool is_first);
  void combine_puts();
  void begin_combined(std::span<BatchItem* const> puts);
  void end_one();

  dht::Table& table_;
  const ClusterAdmin& admin_;
  const http::Limits& limits_;
  const KeyLocator locator_;
  const std::string body_;
  std::string_view rest_;  ///< the lines that are not carried out yet

  std::deque<BatchItem> items_;  ///< the first `count_` are the present group; the others keep their memory
  std::size_t count_ = 0;
  std::vector<BatchItem*> small_puts_;         ///< of the present group, sorted by KeyGroup
  std::size_t sent_ = 0;                       ///< how many items of the group have given their answer to the handler
  std::unordered_set<std::string_view> keys_;  ///< the keys of the present group
  std::atomic<std::size_t> missing_{0};        ///< how many requests have no answer yet
  http::BodyPieceHandler handler_;
  listener::ReadWindow window_;
};

}  // namespace dhtd
