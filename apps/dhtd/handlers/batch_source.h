// BatchSource: carries out the lines of `POST /batch`, and produces a line of JSON for each.
//
// It takes the lines in groups. The requests of a group run at the same time, so a group has no key twice: requests for
// one key are carried out in the order of their lines. The next group begins when the client has read most of the
// answers. So the answers are never in memory as a whole. A group with many or large reads needs several
// calls of `next`: see ReadWindow.
//
// Thread rule: as in BodySource. The table may answer on any thread.
#pragma once

#include <atomic>
#include <cstddef>
#include <deque>
#include <string>
#include <string_view>
#include <unordered_set>

#include <dht/table.h>

#include "cluster_admin.h"
#include "handlers/batch_line.h"
#include "http/body_source.h"
#include "http/limits.h"
#include "listener/read_window.h"

namespace dhtd {

class BatchSource final : public http::BodySource {
 public:
  /// The references must outlive this object.
  BatchSource(dht::Table& table, const ClusterAdmin& admin, const http::Limits& limits, std::string body);
  void next(http::BodyPieceHandler handler) override;

 private:
  struct BatchItem {
    BatchLine line;
    std::string answer;  ///< empty until the line is carried out
  };

  void read_group();
  bool read_line(BatchItem& item);
  void begin(BatchItem& item, bool is_first);
  void end_one();

  dht::Table& table_;
  const ClusterAdmin& admin_;
  const std::string body_;
  std::string_view rest_;  ///< the lines that are not carried out yet

  std::deque<BatchItem> items_;  ///< the first `count_` are the present group; the others keep their memory
  std::size_t count_ = 0;
  std::size_t sent_ = 0;                       ///< how many items of the group have given their answer to the handler
  std::unordered_set<std::string_view> keys_;  ///< the keys of the present group
  std::atomic<std::size_t> missing_{0};        ///< how many requests have no answer yet
  http::BodyPieceHandler handler_;
  listener::ReadWindow window_;
};

}  // namespace dhtd
