// TransactionViews looks at the keys of a TransactionClient during its bursts, and adds what it sees to their history.
// A listing, a count and a synced mirror read each key by itself. A consistent export reads all keys at one moment.
//
// The views leave out the key with a TTL, because they show and hide an expired entry without a write.
//
// Thread rule: that of the timeline. The object may end before its cluster.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include <dht/mirror.h>

#include "coordination/snapshot_reader.h"
#include "transaction_client.h"

namespace dht::testing::simulation {

class TransactionViews {
 public:
  /// Without `watches` there is no mirror and no export.
  TransactionViews(TransactionClient& client, Findings& findings, bool watches, std::chrono::milliseconds deadline,
                   std::uint64_t seed);

  void stop();

 private:
  /// A view in the making.
  struct View {
    Round* round = nullptr;
    Instant invoked{};
    Mirror::Entries entries{};
  };
  using ViewPtr = std::shared_ptr<View>;

  void look(Round& round);
  void list(const ViewPtr& view, TableCursor from);
  void count(const ViewPtr& view, std::size_t key, TableCursor from, std::uint64_t counted);
  void count_reserved_keys(TableCursor from);
  void send_page(TableCursor from, const ListOptions& options, Function<void(const TablePage&)> then);
  void sync_mirror(const ViewPtr& view);
  void begin_export(const ViewPtr& view);
  void read_export(const ViewPtr& view, std::size_t place, const std::shared_ptr<client::SnapshotReader>& reader);

  void check_is_hidden(std::string_view key);
  void record(const View& view, SerialSteps steps, std::string by);
  void record_each_key(const View& view, const std::string& by);
  static SerialSteps reads_of(const View& view);

  TransactionClient& client_;
  Senders& senders_;
  Findings& findings_;
  const bool watches_;
  const std::chrono::milliseconds deadline_;
  Dice dice_;
  PlannedTasks planned_;
  bool is_exporting_ = false;
  std::optional<Mirror> mirror_;
  std::shared_ptr<void> looking_ = std::make_shared<bool>();   ///< handlers record nothing once it is reset
  std::shared_ptr<void> lifetime_ = std::make_shared<bool>();  ///< handlers do nothing once it is destroyed
};

}  // namespace dht::testing::simulation
