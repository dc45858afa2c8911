// Checks of full queues and large frames.
#include <algorithm>

#include "tester.h"

namespace dht::testing::checks::transport {
namespace {

/// Queues frames for a stalled receiver until one is refused. Returns how many were accepted.
std::size_t fill_queue(TransportTester& tester, Host& receiver, const std::function<std::error_code(Frame)>& enqueue) {
  constexpr std::size_t kSocketBufferBytes = std::size_t{64} << 20U;
  const std::size_t queue_bytes = tester.subject().max_queue_bytes();
  require(queue_bytes >= std::size_t{64} << 10U, "the subject's `max_queue_bytes` is below 64 KiB");
  const std::string payload(queue_bytes / 64, 'x');
  receiver.set_stalled(true);
  for (std::size_t accepted = 0; accepted * payload.size() < 2 * queue_bytes + kSocketBufferBytes; ++accepted) {
    if (const std::error_code error = enqueue({1, payload})) {
      receiver.set_stalled(false);
      require(error == Errc::overloaded, "a full queue is not reported as Errc::overloaded");
      require(accepted >= 30, "a queue is full far below the subject's `max_queue_bytes`");
      return accepted;
    }
  }
  throw Broken{"a queue grows far above the subject's `max_queue_bytes`"};
}

void full_queue_refuses(TransportTester& tester, Host& opener, Host& acceptor) {
  const std::size_t accepted = fill_queue(
      tester, acceptor, [&](Frame frame) { return opener.try_send(acceptor.peer(), Lane::request, frame).error; });
  acceptor.await(Callback::on_request, accepted - 1);
  opener.send_with_retries(acceptor.peer(), Lane::request, {2, "next"});
  require(acceptor.await(Callback::on_request, accepted).type == 2, "a frame that `send` refused was delivered");
}

void requests_wait_for_replies(TransportTester& tester, Host& opener, Host& acceptor) {
  constexpr std::size_t kRequests = 50;
  acceptor.reply_to_all(std::string(std::min(tester.subject().max_queue_bytes() / 8, kMaxFramePayload), 'x'));
  for (std::size_t number = 0; number < kRequests; ++number)
    opener.send(acceptor.peer(), Lane::request);
  tester.subject().run_until(
      [&] { return opener.count(Callback::on_reply) >= kRequests || opener.count(Callback::on_broken) != 0; });
  require(opener.count(Callback::on_reply) == kRequests,
          "replies are lost; deliver no request while replies use more than a quarter of the connection's queue");
}

void reply_over_queue_closes(TransportTester& tester, Host& opener, Host& acceptor) {
  const ConnectionId connection = opener.send(acceptor.peer(), Lane::request);
  const LinkId link = acceptor.await(Callback::on_request).link.link;
  const std::size_t accepted = fill_queue(tester, opener, [&](Frame frame) { return acceptor.try_reply(link, frame); });
  require(await_break_after_delivery(opener, connection).order == accepted,
          "the accepted replies have not all arrived before `on_broken`");
  acceptor.await(Callback::on_link_closed);
}

void oversized_frames_are_refused(TransportTester&, Host& opener, Host& acceptor) {
  const auto bytes = std::make_shared<const std::string>(kMaxFramePayload + 1, 'x');
  const SharedBytes rest{bytes, std::string_view(*bytes).substr(1)};
  for (const Frame frame : {Frame{1, *bytes}, Frame{1, "x", &rest}}) {
    require(opener.try_send(acceptor.peer(), Lane::request, frame).error == Errc::too_large,
            "`send` does not refuse a `Frame::size` above kMaxFramePayload with Errc::too_large");
  }
  const ConnectionId connection = opener.send(acceptor.peer(), Lane::request);
  const LinkId link = acceptor.await(Callback::on_request).link.link;
  acceptor.reply(link, {1, "fits"});
  require(acceptor.try_reply(link, {1, *bytes}) == Errc::too_large,
          "`reply` does not refuse a frame above kMaxFramePayload with Errc::too_large");
  require(await_break_after_delivery(opener, connection).order == 1,
          "the accepted reply has not arrived before `on_broken`");
  acceptor.await(Callback::on_link_closed);
}

void large_frames_arrive(TransportTester&, Host& opener, Host& acceptor) {
  std::string payload(kMaxFramePayload / 4, 'x');
  for (std::size_t at = 0; at < payload.size(); at += 997)
    payload[at] = static_cast<char>(at);
  opener.send(acceptor.peer(), Lane::request, {1, payload});
  const Received& request = acceptor.await(Callback::on_request);
  require(request.payload == payload, "a large request has changed");
  acceptor.reply(request.link.link, {1, payload});
  require(opener.await(Callback::on_reply).payload == payload, "a large reply has changed");
}

void largest_frame_arrives(TransportTester&, Host& opener, Host& acceptor) {
  const auto bytes = std::make_shared<const std::string>(kMaxFramePayload - 5, 'v');
  const SharedBytes rest{bytes, *bytes};
  acceptor.reply_to_all("answer");
  opener.send(acceptor.peer(), Lane::replication, {1, "front", &rest});
  for (std::size_t index = 0;; ++index) {
    if (index < 1000) opener.send(acceptor.peer(), Lane::control, {2, "question"});
    opener.await(Callback::on_reply, index);
    const Received& request = acceptor.await(Callback::on_request, index);
    if (request.lane == Lane::control) continue;
    const std::string_view payload = request.payload;
    require(request.type == 1 && payload.starts_with("front") && payload.substr(5) == *bytes,
            "a frame of kMaxFramePayload bytes has changed");
    break;
  }
  opener.await(Callback::on_reply, 1);
  require(opener.count(Callback::on_broken) == 0, "a connection has broken without a cause");
}

}  // namespace

std::span<const TransportCheck> limit_checks() {
  static constexpr TransportCheck kChecks[] = {
      {"a full queue refuses frames and loses none", run_pair<full_queue_refuses>},
      {"requests wait while their replies pile up", run_pair<requests_wait_for_replies>},
      {"a reply that does not fit into the queue closes the link", run_pair<reply_over_queue_closes>},
      {"a frame above the limit is refused, and such a reply closes the link", run_pair<oversized_frames_are_refused>},
      {"frames of many megabytes arrive whole", run_pair<large_frames_arrive>},
      {"the largest frame arrives whole while other frames use another lane", run_pair<largest_frame_arrives>},
  };
  return kChecks;
}

}  // namespace dht::testing::checks::transport
