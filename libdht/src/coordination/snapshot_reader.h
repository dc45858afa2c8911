// SnapshotReader: reads the entries of a prefix as they were at one instant, while clients write. It lists them,
// follows their changes, finds a cut (`NodeHooks::find_cut`), and delivers the changes up to that cut. The snapshot is
// the last event of each key, and of each page.
//
// Thread rule: one `next` at a time, from any thread. The reader must live until the handler is called.
#pragma once

#include <optional>
#include <vector>

#include <dht/table.h>

#include "coordination/watch_state.h"
#include "table/time_budget.h"

namespace dht::client {

struct SnapshotPage {
  std::vector<WatchEvent> events{};  ///< puts and erases
  bool is_last = false;
};

class SnapshotReader {
 public:
  using FindCut = Function<void(CutHandler)>;
  using PageHandler = Function<void(Status, SnapshotPage)>;

  /// With `with_pages` a tree comes as its head and its pages, so it may have any size (`ChangeQuery::with_pages`).
  SnapshotReader(Table& table, WatchOptions options, FindCut find_cut, bool with_pages = false);

  /// After an error or the last page the reader is of no further use. The handler may destroy it.
  void next(PageHandler handler);

 private:
  void try_cut(PageHandler handler);
  void read(PageHandler handler);
  void on_page(std::error_code error, ChangePage page, PageHandler handler);

  Table& table_;
  FindCut find_cut_;
  WatchState watch_;
  const bool with_pages_;
  std::optional<base::TimeBudget> pause_;  ///< until the next attempt to cut; set once all entries are listed
  unsigned attempts_ = 0;
  std::vector<ChangeStamp> cut_;
};

}  // namespace dht::client
