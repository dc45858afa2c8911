#include "node/session/replication/backup_progress.h"

#include <doctest/doctest.h>

namespace {

TEST_CASE("a backup with an overdue stream is spared while it acknowledges other changes") {
  bool acknowledges = true;
  bool breaks = false;
  int expected_s = 4;
  SUBCASE("but not for ever") { expected_s = 43; }
  SUBCASE("a silent one is not") { acknowledges = false; }
  SUBCASE("nor is one whose connection breaks") { breaks = true; }

  const dht::NodeId backup{7};
  dht::node::BackupProgress progress;
  std::set<dht::NodeId> overdue;
  int now_s = 0;
  while (overdue.empty() && ++now_s < 100) {
    if (acknowledges) progress.note_ack(backup);
    if (breaks) progress.note_break(backup);
    if (now_s >= 4) overdue.insert(backup);
    progress.spare_busy(overdue, {backup}, dht::Instant{std::chrono::seconds(now_s)}, std::chrono::seconds(4));
  }
  CHECK(now_s == expected_s);
}

}  // namespace
