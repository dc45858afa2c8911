// The parts of the transport that need no socket.
#include <algorithm>
#include <chrono>
#include <cstring>
#include <random>
#include <string>
#include <string_view>
#include <vector>

#include <doctest/doctest.h>

#include "base/backoff.h"
#include "net/printable.h"
#include "net/read_buffer.h"
#include "net/received_frames.h"
#include "net/send_queue.h"
#include "wire/fragment.h"

namespace dht::net {
namespace {

using namespace std::chrono_literals;

TEST_CASE("the back-off doubles up to its maximum, and a random part of up to half is taken off") {
  CHECK(base::backoff_delay(1, 50ms, 2000ms, 0) == 50ms);
  CHECK(base::backoff_delay(2, 50ms, 2000ms, 0) == 100ms);
  CHECK(base::backoff_delay(6, 50ms, 2000ms, 0) == 1600ms);
  CHECK(base::backoff_delay(7, 50ms, 2000ms, 0) == 2000ms);
  CHECK(base::backoff_delay(4'000'000'000u, 50ms, 2000ms, 0) == 2000ms);
  std::mt19937_64 random(4);
  for (int round = 0; round < 1000; ++round) {
    const auto delay = base::backoff_delay(3, 50ms, 2000ms, random());
    CHECK(delay >= 100ms);
    CHECK(delay <= 200ms);
  }
}

std::string joined(const std::vector<std::string>& chunks) {
  std::string all;
  for (const std::string& chunk : chunks)
    all += chunk;
  return all;
}

TEST_CASE("a send queue gathers small frames into few chunks, in order") {
  SendQueue queue(1'000'000);
  std::string expected;
  for (std::uint16_t number = 0; number < 1000; ++number) {
    const std::string payload = "frame " + std::to_string(number);
    CHECK(queue.add(wire::encode_frame_header({number, payload}, Lane::request), payload));
    wire::append_frame(expected, {number, payload}, Lane::request);
  }
  std::vector<std::string> chunks;
  queue.take(chunks);
  CHECK(joined(chunks) == expected);
  CHECK(chunks.size() == 1);
}

TEST_CASE("a batch decodes a few frames at a time, in order, and tells whether more of them follow") {
  std::string bytes;
  std::vector<std::string> payloads;
  for (std::uint16_t number = 0; number < 40; ++number) {
    payloads.push_back("frame " + std::to_string(number));
    wire::append_frame(bytes, {number, payloads.back()}, Lane::request);
  }
  const std::size_t whole = bytes.size();
  bytes += bytes.substr(0, 5);
  std::string_view rest(bytes);
  std::uint16_t expected = 0;
  ReceivedFrames batch;
  do {
    batch.decode(rest, Lane::request);
    for (const Frame& frame : batch.frames()) {
      CHECK(frame.type == expected);
      CHECK(frame.payload == payloads[expected++]);
      rest.remove_prefix(wire::kFrameHeaderBytes + frame.payload.size());
    }
  } while (batch.state() == ReceivedFrames::State::complete);
  CHECK(batch.state() == ReceivedFrames::State::incomplete);
  CHECK(expected == 40);
  CHECK(rest.size() == bytes.size() - whole);
}

TEST_CASE("frames before an invalid frame are decoded, and the invalid one is not") {
  std::string bytes;
  wire::append_frame(bytes, {1, "good"}, Lane::request);
  const std::size_t good = bytes.size();
  ReceivedFrames batch;
  const auto state_with = [&](std::uint16_t type, Lane lane) {
    bytes.resize(good);
    wire::append_frame(bytes, {type, "bad"}, lane);
    batch.decode(bytes, Lane::request);
    CHECK(batch.frames().size() == 1);
    return batch.state();
  };
  CHECK(state_with(2, Lane::control) == ReceivedFrames::State::corrupt);
  CHECK(state_with(wire::kFirstTransportType, Lane::request) == ReceivedFrames::State::corrupt);
  const auto state_with_fragment = [&](std::uint16_t type, Lane lane) {
    bytes.resize(good);
    wire::append_fragment(bytes, {type, "part"}, lane, 0);
    batch.decode(bytes, Lane::request);
    CHECK(batch.frames().size() == 1);
    return batch.state();
  };
  CHECK(state_with_fragment(2, Lane::request) == ReceivedFrames::State::fragment);
  CHECK(state_with_fragment(2, Lane::control) == ReceivedFrames::State::corrupt);
  CHECK(state_with_fragment(wire::kFirstTransportType, Lane::request) == ReceivedFrames::State::corrupt);
  bytes.resize(good);
  wire::append_frame(bytes, {2, "flipped"}, Lane::request);
  bytes.back() ^= 1;
  batch.decode(bytes, Lane::request);
  CHECK(batch.frames().size() == 1);
  CHECK(batch.state() == ReceivedFrames::State::corrupt);
}

TEST_CASE("bytes taken from a send queue count against its limit until they are written") {
  SendQueue queue(100);
  const std::string payload(38, 'x');  // 50 bytes with its header
  const auto header = wire::encode_frame_header({1, payload}, Lane::request);
  CHECK(queue.add(header, payload));
  CHECK(queue.add(header, payload));
  CHECK_FALSE(queue.add(header, payload));
  std::vector<std::string> chunks;
  queue.take(chunks);
  CHECK_FALSE(queue.add(header, payload));
  queue.written(chunks);
  CHECK(chunks.empty());
  CHECK(queue.add(header, payload));
}

TEST_CASE("a send queue splits long messages into fragments, and keeps the order of all messages") {
  SendQueue queue(10'000'000);
  const std::string message(1'000'000, 'm');
  const SharedBytes rest{nullptr, std::string_view(message).substr(10)};
  const auto add_small = [&](std::uint16_t type) {
    CHECK(queue.add(wire::encode_frame_header({type, "small"}, Lane::request), "small"));
  };
  add_small(1);
  CHECK(queue.add_long({2, std::string_view(message).substr(0, 10), &rest}, Lane::request));
  add_small(3);
  CHECK(queue.add_long({4, message}, Lane::request));
  CHECK(queue.add_long({5, message}, Lane::request));
  add_small(6);
  std::string bytes;
  std::size_t most = 0;
  while (queue.size() != 0) {
    std::vector<std::string> chunks;
    queue.take(chunks);
    REQUIRE_FALSE(chunks.empty());
    const std::string taken = joined(chunks);
    most = std::max(most, taken.size());
    bytes += taken;
    queue.written(chunks);
  }
  CHECK(most <= wire::kMaxFrameBytes + 100);

  std::vector<std::uint16_t> types;
  wire::Reassembly reassembly;
  for (std::string_view left(bytes); !left.empty();) {
    const wire::DecodedFrame decoded = wire::decode_frame(left);
    left.remove_prefix(decoded.size);
    if (decoded.state == wire::DecodedFrame::State::complete) {
      CHECK_FALSE(reassembly.is_under_way());
      types.push_back(decoded.frame.type);
      continue;
    }
    REQUIRE(decoded.state == wire::DecodedFrame::State::fragment);
    if (reassembly.add(decoded) != wire::Reassembly::State::complete) continue;
    types.push_back(reassembly.message().type);
    CHECK((reassembly.message().payload == message));
    reassembly.clear();
  }
  CHECK(types == std::vector<std::uint16_t>{1, 2, 3, 4, 5, 6});
}

TEST_CASE("the part of a long message that is not written yet counts against the limit") {
  SendQueue queue(1000);
  const std::string message(300'000, 'm');
  CHECK(queue.add_long({1, message}, Lane::request));
  CHECK(queue.size() == message.size());
  CHECK_FALSE(queue.add_long({1, message}, Lane::request));
  std::vector<std::string> chunks;
  queue.take(chunks);
  CHECK(queue.size() == message.size());
  queue.written(chunks);
  CHECK(queue.size() == message.size() - wire::kFragmentBytes);
}

TEST_CASE("a long message that fills an empty queue leaves the limit to later frames") {
  SendQueue queue(1'000'000);
  const std::string large(1'000'000, 'l');
  const std::string half(500'000, 'h');
  REQUIRE(queue.add_long({1, large}, Lane::request));
  CHECK(queue.add(wire::encode_frame_header({2, "small"}, Lane::request), "small"));
  CHECK(queue.add_long({3, half}, Lane::request));
  CHECK_FALSE(queue.add_long({4, half}, Lane::request));
}

TEST_CASE("an empty queue takes one frame of any size") {
  SendQueue queue(100);
  const std::string payload(100'000, 'x');
  const auto header = wire::encode_frame_header({1, payload}, Lane::request);
  CHECK(queue.add(header, payload));
  CHECK_FALSE(queue.add(wire::encode_frame_header({1, ""}, Lane::request), ""));
}

TEST_CASE("a read buffer returns the bytes that were put in, whatever the sizes of the pieces") {
  for (std::uint64_t seed = 0; seed < 20; ++seed) {
    std::mt19937_64 random(seed);
    ReadBuffer buffer;
    std::string model;
    for (int step = 0; step < 300; ++step) {
      if (random() % 3 != 0) {
        const auto space = buffer.space();
        REQUIRE_FALSE(space.empty());
        const std::size_t count = random() % std::min<std::size_t>(space.size() + 1, 1u << (random() % 17));
        for (std::size_t at = 0; at < count; ++at)
          space[at] = static_cast<char>(random());
        model.append(space.data(), count);
        buffer.received(count);
      } else {
        const std::size_t count = random() % 2 == 0 ? model.size() : random() % (model.size() + 1);
        buffer.consume(count);
        model.erase(0, count);
      }
      REQUIRE((buffer.bytes() == model));
    }
    buffer.append("the end");
    CHECK((buffer.bytes() == model + "the end"));
  }
}

TEST_CASE("text from unknown peers is shortened and made printable for the log") {
  CHECK(printable_start("HTTP/1.1 404 Not Found\r\nServer: x\r\n") == "HTTP/1.1 404 Not Found");
  CHECK(printable_start("\x01\x02 \xFF tab\t") == ".. . tab.");
  CHECK(printable_start(std::string(1000, 'x')).size() == 60);
  CHECK(printable_start("").empty());
}

}  // namespace
}  // namespace dht::net
