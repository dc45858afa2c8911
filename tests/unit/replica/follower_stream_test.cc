#include <chrono>
#include <string>

#include <doctest/doctest.h>

#include "replica/primary/stream_sender.h"

namespace dht::replica {
namespace {

using namespace std::chrono_literals;

/// The stream to a backup that was sent one change with a value of this size.
StreamSender sent_to_backup(std::size_t value_bytes) {
  StreamSender stream = StreamSender::to_backup(3, 1, NodeId{7});
  stream.take_up();
  stream.resume_after(0);
  const std::string value(value_bytes, 'v');
  stream.next_piece({.seq = 1, .changes = {{.key = "key", .value = value, .version = 1}}});
  return stream;
}

TEST_CASE("a follower has more time to answer for a larger value") {
  const Instant start{};
  const auto is_given_up_after = [&](std::size_t value_bytes, Duration time) {
    StreamSender stream = sent_to_backup(value_bytes);
    CHECK_FALSE(stream.is_out_of_patience(start, 500ms));
    CHECK_FALSE(stream.is_out_of_patience(start, 500ms));
    return stream.is_out_of_patience(start + time, 500ms);
  };
  CHECK_FALSE(is_given_up_after(100, 499ms));
  CHECK(is_given_up_after(100, 500ms));
  CHECK(is_given_up_after(1024 * 1024, 500ms));
  CHECK_FALSE(is_given_up_after(64 * 1024 * 1024, 2400ms));
  CHECK(is_given_up_after(64 * 1024 * 1024, 2500ms));
}

}  // namespace
}  // namespace dht::replica
