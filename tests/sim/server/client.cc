#include "client.h"

#include <algorithm>
#include <stdexcept>
#include <utility>

#include "server.h"

namespace sim::server {
namespace {

/// A commit that begins just before the deadline gets 500 ms. The rest is for timers and the way of the bytes.
constexpr Duration kDeadlineMargin = 700ms;
/// A node waits longer for the answer to a forwarded script.
constexpr Duration kScriptMargin = 500ms;

}  // namespace

const char* name_of(Fate fate) noexcept {
  return fate == Fate::applied ? "acknowledged" : fate == Fate::refused ? "refused" : "unknown";
}

Client::Client(Fleet& fleet, Observations& seen, Protocol protocol, std::uint64_t seed, std::optional<std::size_t> home)
    : fleet_(fleet),
      seen_(seen),
      protocol_(protocol),
      home_(home),
      dice_(seed),
      timeline_(fleet.cluster().timeline()),
      planned_(timeline_) {}

Fate Client::fate_of(const Item& item) {
  if (!item.is_error) return Fate::applied;
  const std::string code = item.text.substr(0, item.text.find(' '));
  const bool is_refused = code == "TRYAGAIN" || code == "503";
  if (is_refused || code == "OUTCOMEUNKNOWN" || code == "504") {
    seen_.reach(is_refused ? "refused" : "unknown");
  } else if (code != kDisconnected) {
    seen_.wrong("lawful answers", "a request gets the error " + item.text);
  }
  if (seen_.is_healed && !is_hanging_up_) seen_.stall("progress", "after healing a request gets " + item.text);
  return is_refused ? Fate::refused : Fate::unknown;
}

void Client::join_others(std::size_t choice) {
  choice_ = choice;
  token_ = kTokens.front();
}

Client::Link Client::link() const {
  const std::shared_ptr<Connection> connection = connection_.lock();
  const bool has_output = pieces_on_the_way_ > 0 || !input_.empty() || (connection && connection->has_output());
  return {place_.value(), connection_, is_hanging_up_ && has_output, was_serving_};
}

bool Client::has_blocking_request() const { return std::ranges::any_of(sent_, &Request::blocks); }

void Client::send(Request request) {
  waiting_.push_back(std::move(request));
  planned_.after(0s, [this] { send_waiting(); });
}

void Client::send_waiting() {
  if (waiting_.empty()) return;
  if (fleet_.running().empty()) return planned_.after(100ms, [this] { send_waiting(); });
  if (!place_) connect();
  for (; !waiting_.empty() && (sent_.empty() || !sent_.back().holds_connection); waiting_.pop_front())
    continue_with(std::move(waiting_.front()));
}

void Client::connect() {
  const std::vector<std::size_t> running = fleet_.running();
  place_ = home_ ? *home_ : choice_ ? running[*choice_ % running.size()] : dice_.pick(running);
  Server& server = fleet_.server(*place_);
  connection_ = server.accept(protocol_, [this, &server, generation = generation_](std::string_view bytes) {
    if (generation != generation_) return;
    const bool may_close = on_message_ || !server.is_serving() || (has_blocking_request() && server.has_left());
    if (bytes.empty() && !may_close) seen_.wrong("answered once", "a serving node closes a connection");
    was_serving_ = server.is_serving();
    ++pieces_on_the_way_;
    planned_.after(0s, [this, copy = std::string(bytes)] { copy.empty() ? on_closed() : receive(copy); });
  });
  watch_deadline();
  if (protocol_ == Protocol::redis) continue_with({"AUTH", redis_command({"AUTH", token_})});
}

void Client::continue_with(Request request) {
  fleet_.trace().line("node{} gets {}", *place_, request.name);
  ++seen_.requests;
  if (output_.empty()) planned_.after(dice_.any_scale(10us, 1ms), [this] { write_piece(); });
  if (sent_.empty()) first_since_ = timeline_.now();
  output_ += request.bytes;
  sent_.push_back(std::move(request));
}

void Client::write_piece() {
  const std::size_t size = dice_.percent(50) ? output_.size() : 1 + dice_.below(output_.size());
  if (const auto connection = connection_.lock()) connection->write(std::string_view(output_).substr(0, size));
  output_.erase(0, size);
  if (!output_.empty()) planned_.after(dice_.any_scale(10us, 1ms), [this] { write_piece(); });
}

void Client::receive(const std::string& bytes) try {
  --pieces_on_the_way_;
  input_ += bytes;
  while (const std::optional<Reply> reply = take_reply(protocol_, input_))
    take(*reply);
  send_waiting();
} catch (const std::logic_error& error) {
  seen_.wrong("answered in order", fmt::format("a reply is malformed, or does not fit its request: {}", error.what()));
}

void Client::take(const Reply& reply) {
  if (on_message_ && reply.front().text == "pmessage") return on_message_(reply.at(2).text, reply.at(3).text);
  if (sent_.empty()) return seen_.wrong("answered once", "no request waits for the reply " + describe(reply));
  first_since_ = timeline_.now();
  std::deque<std::string>& preamble = sent_.front().preamble;
  if (preamble.empty()) return answer_first(reply);
  if (!preamble.front().empty() && preamble.front() != reply.front().text) {
    seen_.wrong("answered in order",
                fmt::format("{} gets {}, and not {}", sent_.front().name, describe(reply), preamble.front()));
  }
  preamble.pop_front();
}

void Client::answer_first(const Reply& reply) {
  const Request request = std::move(sent_.front());
  sent_.pop_front();
  const std::string text = describe(reply);
  fleet_.trace().line("node{} answers {}: {}", *place_, request.name, text);
  seen_.add_to_fingerprint(text + std::to_string(timeline_.now().since_start.count()));
  if (request.on_reply) return request.on_reply(reply);
  if (fate_of(reply.front()) == Fate::applied && text != "[OK]")
    seen_.wrong("answered in order", request.name + " gets " + text);
}

void Client::disconnect() {
  if (!sent_.empty()) seen_.reach("disconnect");
  if (const auto connection = connection_.lock()) connection->hang_up(dice_.percent(50));
  is_hanging_up_ = true;
  on_closed();
  is_hanging_up_ = false;
}

void Client::on_closed() {
  ++generation_;
  while (!sent_.empty())
    answer_first({{kDisconnected, true}});
  planned_.clear();
  connection_.reset();
  place_.reset();
  output_.clear();
  input_.clear();
  pieces_on_the_way_ = 0;
  send_waiting();
}

/// The node's clock may be 5 % slow.
void Client::watch_deadline() {
  planned_.after(100ms, [this] { watch_deadline(); });
  if (sent_.empty() || sent_.front().blocks || !fleet_.cluster().is_running(*place_)) return;
  const Request& first = sent_.front();
  const Duration deadline = fleet_.deadline(protocol_) * first.deadlines;
  Duration waited = std::min(timeline_.now() - first_since_, fleet_.time_since_pause(*place_));
  if (first.has_script) waited = std::min(waited, fleet_.server(*place_).scripts().time_since_busy()) - kScriptMargin;
  if (waited > deadline - 100ms) seen_.reach("deadline");
  if (waited <= deadline * 21 / 20 + kDeadlineMargin) return;
  seen_.stall("answered in time", fmt::format("node{} has not answered {} for {} ms", *place_, first.name,
                                              (timeline_.now() - first_since_) / 1ms));
}

}  // namespace sim::server
