#include "routes/entries/watch.h"

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <dht/export_format.h>

#include "coordination/cancellable_query.h"
#include "coordination/watch_state.h"
#include "http/text.h"
#include "routes/entries/entry_json.h"
#include "routes/entries/entry_listing.h"
#include "routes/long_answer.h"
#include "routes/table_errors.h"

namespace dhtd {
namespace {

using Kind = dht::WatchEvent::Kind;

/// The id of server-sent events during a listing. A browser that comes back with it has only some entries, and needs a
/// reset.
constexpr std::string_view kListingId = "listing";

void append_event_json(std::string& out, dht::WatchEvent event, bool with_value) {
  dht::append_text_field(out.append("{"), "event", to_string(event.kind));
  if (event.kind == Kind::put) {
    append_listed_fields(out.append(","), {std::move(event.key), std::move(event.entry)}, with_value);
  } else if (event.kind == Kind::erase) {
    dht::append_bytes_field(out.append(","), "key", event.key);
  } else if (!event.token.empty()) {
    dht::append_text_field(out.append(","), "token", event.token);
  }
  if (event.kind <= Kind::erase) dht::append_text_field(out.append(","), "cause", to_string(event.cause));
  out.append("}\n");
}

bool accepts_event_stream(const http::Request& request) {
  return http::to_lower(request.field(http::Field::accept).value_or("")).contains("text/event-stream");
}

class WatchSource final : public http::BodySource {
 public:
  WatchSource(const http::Request& request, const ClusterAdmin& admin, dht::WatchOptions options,
              bool begins_with_reset)
      : account_(*request.account),
        admin_(admin),
        is_event_stream_(accepts_event_stream(request)),
        hides_reserved_keys_(request.hides_reserved_keys()),
        is_resumed_(!options.from.empty() || begins_with_reset),
        watch_(std::move(options), account_.table().time_source()),
        request_(account_.table()) {
    if (begins_with_reset) events_.push_back({.kind = Kind::reset});
  }

  void next(http::BodyPieceHandler handler) override {
    request_.send(watch_.query(),
                  [this, handler = std::move(handler)](std::error_code error, dht::ChangePage page) mutable {
                    handler(take(error, std::move(page)));  // may destroy this object
                  });
  }
  bool is_endless() const noexcept override { return true; }
  void cancel() override { request_.cancel(); }
  /// A copy cancels the same queries.
  dht::client::CancellableQuery request() const { return request_; }

 private:
  http::BodyPiece take(std::error_code error, dht::ChangePage page) {
    if (account_.is_revoked()) return end_with(token_revoked());
    // The node's copy of the entries would look like a table from which most entries were erased.
    if (admin_.has_left() && (is_resumed_ || !had_left_))
      return end_with({503, "cluster_changed", "This node has left its cluster. Resume the watch at a member."});
    if (error == dht::Errc::cancelled) error = dht::Errc::stopped;
    if (const dht::Status status = watch_.take(error, std::move(page), events_))
      return end_with(describe_watch_error(status, admin_));
    http::BodyPiece piece{.bytes = begin_piece()};
    for (dht::WatchEvent& event : std::exchange(events_, {})) {
      if (hides_reserved_keys_ && access::Database::is_reserved(event.key)) continue;
      if (is_event_stream_) append_id(piece.bytes, event.kind == Kind::reset ? kListingId : event.token);
      append_event_json(piece.bytes.append(is_event_stream_ ? "data: " : ""), std::move(event),
                        watch_.options().with_values);
      if (is_event_stream_) piece.bytes += '\n';
    }
    return piece;
  }

  std::string begin_piece() {
    if (std::exchange(has_begun_, true) || !is_event_stream_) return {};
    std::string bytes = "retry: 1000\n";
    append_id(bytes, watch_.options().from.empty() ? kListingId : watch_.options().from);
    return bytes + '\n';
  }

  static void append_id(std::string& out, std::string_view id) {
    if (!id.empty()) out.append("id: ").append(id) += '\n';
  }

  http::BodyPiece end_with(const http::HttpFailure& failure) {
    std::string json = http::to_json(failure).insert(1, R"("event":"error",)");
    if (!is_event_stream_) return {.bytes = std::move(json), .failure = failure};
    // A browser does not come back after any other status than 200.
    if (!has_begun_ && failure.status == 503) return {.bytes = "retry: 1000\ndata: " + json + '\n', .last = true};
    return {.bytes = "data: " + json + '\n', .failure = failure};
  }

  access::Account& account_;
  const ClusterAdmin& admin_;
  const bool is_event_stream_;
  const bool hides_reserved_keys_;
  const bool is_resumed_;
  const bool had_left_ = admin_.has_left();
  dht::client::WatchState watch_;
  dht::client::CancellableQuery request_;
  std::vector<dht::WatchEvent> events_;
  bool has_begun_ = false;
};

}  // namespace

void send_watch(const ClusterAdmin& admin, const http::Limits& limits, const http::Request& request,
                http::Responder responder) {
  ParameterReader reader(request.query);
  dht::WatchOptions options{.prefix = read_prefix(reader, limits)};
  options.deadline = admin.deadline();
  options.with_values = reader.flag("values");
  options.summarizes = reader.flag("summaries");
  options.with_values |= options.summarizes;
  options.from = reader.text("from").value_or("");
  reader.refuse_others();
  if (reader.failure()) return responder.fail(*reader.failure());
  // A browser repeats the URL, with the token from which it began.
  if (const auto id = request.field(http::Field::last_event_id); id && !id->empty()) options.from = *id;
  const bool begins_with_reset = options.from == kListingId;
  if (begins_with_reset) options.from.clear();
  auto source = std::make_unique<WatchSource>(request, admin, std::move(options), begins_with_reset);
  responder.when_unwanted([change_request = source->request()]() mutable { change_request.cancel(); });
  send_long_answer(std::move(responder),
                   accepts_event_stream(request) ? http::ContentType::event_stream : http::ContentType::json_lines,
                   std::move(source));
}

}  // namespace dhtd
