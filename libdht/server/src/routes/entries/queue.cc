#include "routes/entries/queue.h"

#include <chrono>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <utility>

#include <fmt/format.h>

#include <dht/detail/queue_calls.h>
#include <dht/export_format.h>

#include "admin/key_locator.h"
#include "base/accounting/flow.h"
#include "base/integer_text.h"
#include "routes/parameter_reader.h"
#include "routes/seconds.h"

namespace dhtd {
namespace {

namespace queue_calls = dht::detail::queue_calls;

constexpr std::string_view kQueuePath = "/queue/";
constexpr std::chrono::milliseconds kLongestQueueWait = std::chrono::hours(1);
constexpr std::int64_t kUsualDeadLetters = 100;

std::string text_of_receipt(dht::JobReceipt receipt) { return fmt::format("{}.{}", receipt.id, receipt.attempt); }

std::optional<dht::JobReceipt> read_job_receipt(ParameterReader& reader) {
  const std::optional<std::string> given = reader.text("receipt");
  if (!given) return std::nullopt;
  const std::string_view text = *given;
  const std::size_t dot = text.find('.');
  const std::int64_t id = dht::base::parse_integer(text.substr(0, dot)).value_or(-1);
  const std::int64_t attempt =
      dot == std::string_view::npos ? -1 : dht::base::parse_integer(text.substr(dot + 1)).value_or(-1);
  if (id < 0 || attempt < 0)
    reader.refuse(
        "'receipt' must have the form ID.ATTEMPT, as in the field DHT-Receipt of a take, or in a dead letter.");
  return dht::JobReceipt{static_cast<dht::JobId>(id), static_cast<std::uint64_t>(attempt)};
}

/// Unlike a TTL, a delay and a wait may be zero.
std::optional<std::chrono::milliseconds> read_time_or_zero(ParameterReader& reader, std::string_view query,
                                                           std::string_view name, std::chrono::milliseconds longest) {
  if (http::query_value(query, name) != "0") return reader.seconds(name, longest);
  reader.text(name);
  return std::chrono::milliseconds(0);
}

/// Sends the failures of one request.
struct QueueFailures {
  void send(http::Responder& responder, std::error_code error) const {
    if (error == dht::Errc::wrong_type)
      return responder.fail(
          {409, "wrong_type",
           "Nothing was changed: this entry is no queue. 'dht get KEY' shows it, also a list or stream of Redis."});
    if (error == dht::Errc::outcome_unknown) {
      return responder.fail(
          {504, "outcome_unknown",
           "It is not known whether the request was carried out: no answer came from the primary. A repeated push may "
           "add its job twice. Any other request is safe to repeat."});
    }
    if (error == dht::Errc::invalid_argument && admin.map()->least_protocol < dht::kSharedKeysProtocol) {
      return responder.fail({409, "incompatible",
                             "Nothing was changed: queues need protocol version 7. Upgrade all members, and then run "
                             "'dht raise-protocol'."});
    }
    send_failure(responder, error == dht::Errc::too_large && reads
                                ? http::HttpFailure{413, "too_large",
                                                    "The dead letters are too large for one response. Lower 'limit'."}
                                : describe_table_error(error, admin, group));
  }

  const ClusterAdmin& admin;
  KeyGroup group;
  bool reads;
};

void send_queue_json(http::Responder& responder, unsigned status, const std::string& json) {
  responder.send({status, http::ContentType::json, 0, {}, json + '\n'});
}

void send_job_id(http::Responder& responder, dht::JobId id) {
  send_queue_json(responder, 201, fmt::format(R"({{"id":"{}"}})", id));
}

void send_revived(http::Responder& responder, std::size_t count) {
  send_queue_json(responder, 200, fmt::format(R"({{"revived":{}}})", count));
}

void send_settled(http::Responder& responder, bool is_valid) {
  if (is_valid) return responder.send({204, http::ContentType::none, 0, {}, {}});
  responder.fail({412, "precondition_failed",
                  "Nothing was changed: the receipt is not valid for this request. The job is done, was given back, "
                  "or was taken again; or it is a dead letter, and only these can be revived."});
}

void send_queue_counts(http::Responder& responder, const dht::QueueCounts& counts) {
  std::string json = fmt::format(R"({{"ready":{},"delayed":{},"leased":{},"dead":{},"oldest":)", counts.ready,
                                 counts.delayed, counts.leased, counts.dead);
  append_seconds(json, counts.oldest);
  send_queue_json(responder, 200, json + fmt::format(R"(,"waiting":{}}})", counts.waiting));
}

void send_dead_letters(http::Responder& responder, const std::vector<dht::Job<>>& jobs) {
  std::string lines;
  for (const dht::Job<>& job : jobs) {
    lines += fmt::format(R"({{"id":"{}","attempts":{},"receipt":"{}",)", job.id, job.attempt, text_of_receipt(job));
    dht::append_bytes_field(lines, "value", job.body);
    lines += "}\n";
  }
  responder.send({200, http::ContentType::json_lines, 0, {}, lines});
}

class QueueRequest {
 public:
  QueueRequest(const ClusterAdmin& admin, std::string_view key, const http::Request& request,
               http::Responder& responder)
      : key_(key),
        request_(request),
        responder_(responder),
        reader_(request.query),
        failures_{admin, KeyLocator(admin, request.database.value_or(access::Database())).group_of(key),
                  http::is_read(request.method)} {}

  void serve() {
    if (request_.path == kQueuePath) reader_.text("key");
    if (http::is_read(request_.method)) {
      reader_.refuse_if_present("take", "a take changes the queue, so it needs the method POST.");
      return describe();
    }
    const std::optional<dht::JobReceipt> receipt = read_job_receipt(reader_);
    if (request_.method == http::Method::del) {
      if (!receipt)
        reader_.refuse("a DELETE acknowledges one job, so it needs 'receipt'. DELETE /kv/KEY erases the whole queue.");
      return run(queue_calls::ack(key_, receipt.value_or(dht::JobReceipt())), send_settled);
    }
    if (reader_.flag("revive")) {
      if (receipt) return run(queue_calls::revive(key_, *receipt), send_settled);
      return run(queue_calls::revive_some(key_), send_revived);
    }
    if (receipt) return postpone(*receipt);
    if (reader_.flag("take")) return take();
    for (const std::string_view name : {"take", "revive", "wait", "lease", "max-attempts"}) {
      reader_.refuse_if_present(
          name, fmt::format("a push has no parameter '{}'. To take a job, write 'take' without a value.", name));
    }
    takes_body_ = true;
    run(queue_calls::push(key_, request_.body, {read_delay().value_or(std::chrono::milliseconds(0))}), send_job_id);
  }

 private:
  std::optional<std::chrono::milliseconds> read_delay() {
    return read_time_or_zero(reader_, request_.query, "delay", dht::Ttl::kLongest);
  }

  /// Answers the request if it returns false.
  bool is_valid() {
    reader_.refuse_others();
    if (!takes_body_ && !request_.body.empty()) reader_.refuse("only a push takes a body.");
    if (request_.field(http::Field::if_match) || request_.field(http::Field::if_none_match) ||
        request_.field(http::Field::content_range))
      reader_.refuse("a queue takes none of If-Match, If-None-Match and Content-Range.");
    if (const auto& failure = reader_.failure()) responder_.fail(*failure);
    return !reader_.failure();
  }

  template <typename Result, typename Send>
  void run(const dht::detail::QueueCall<Result>& call, Send send) {
    if (!is_valid()) return;
    request_.account->table().transact(
        {&call.step, 1}, {failures_.admin.deadline()},
        [read = call.read, send, failures = failures_, responder = std::move(responder_)](
            std::error_code error, const dht::TransactionResult& answer) mutable {
          const Result result = read(error, answer);
          error ? failures.send(responder, error) : send(responder, result);
        });
  }

  void describe() {
    if (!reader_.flag("dead")) return run(queue_calls::counts(key_), send_queue_counts);
    const auto offset = static_cast<std::size_t>(reader_.integer("offset", 0, INT64_MAX).value_or(0));
    const auto limit = static_cast<std::size_t>(reader_.integer("limit", 1, INT64_MAX).value_or(kUsualDeadLetters));
    run(queue_calls::dead_letters(key_, offset, limit), send_dead_letters);
  }

  void postpone(dht::JobReceipt receipt) {
    const std::optional<std::chrono::milliseconds> lease = reader_.seconds("lease", dht::Ttl::kLongest);
    const std::optional<std::chrono::milliseconds> delay = read_delay();
    if (lease.has_value() == delay.has_value())
      reader_.refuse("a POST with 'receipt' needs either 'lease', to keep the job, or 'delay', to give it back.");
    run(lease ? queue_calls::renew(key_, receipt, *lease)
              : queue_calls::retry(key_, receipt, delay.value_or(std::chrono::milliseconds(0))),
        send_settled);
  }

  void take() {
    dht::TakeOptions options;
    options.lease = reader_.seconds("lease", dht::Ttl::kLongest).value_or(options.lease);
    options.wait = read_time_or_zero(reader_, request_.query, "wait", kLongestQueueWait).value_or(options.wait);
    if (const auto attempts = reader_.integer("max-attempts", 1, INT64_MAX))
      options.max_attempts = static_cast<std::uint64_t>(*attempts);
    if (!is_valid()) return;
    access::Account& account = *request_.account;
    dht::detail::TakeCall call{.options = options, .deadline = failures_.admin.deadline()};
    if (options.wait.count() > 0) {
      std::stop_source unwanted;
      call.options.stop = unwanted.get_token();
      responder_.when_unwanted([unwanted] { std::stop_source(unwanted).request_stop(); });
      call.run = [sink = responder_.sink(), &account, unwanted](dht::Function<void()> task) mutable {
        if (account.is_revoked()) unwanted.request_stop();
        sink->post(std::move(task));
      };
    }
    const dht::detail::QueuePlace queue(account.table(), std::string(key_), account.wait_lines());
    call.handler = answer_to_take(queue);
    dht::detail::start_take(queue, std::move(call));
  }

  /// A job that nobody may get any more is due again at once.
  dht::detail::TakeHandler answer_to_take(const dht::detail::QueuePlace& queue) {
    dht::base::Flow* const flow = dht::base::Flow::current();
    return [queue, client = flow != nullptr ? flow->shared_from_this() : nullptr, &account = *request_.account,
            failures = failures_,
            responder = std::move(responder_)](std::error_code error, const std::optional<dht::Job<>>& job) mutable {
      if (error) return failures.send(responder, error);
      const bool is_unwanted = account.is_revoked() || (client && client->has_hung_up);
      if (job && is_unwanted) {
        const dht::base::FlowScope no_client(nullptr);  // the node may drop the writes of a client that has hung up
        queue.table->transact({queue_calls::undo_take(queue.key, *job).step},
                              [](std::error_code, const dht::TransactionResult&) {});
      }
      if (account.is_revoked()) return responder.fail(token_revoked());
      if (!job || is_unwanted) return responder.send({204, http::ContentType::none, 0, {}, {}});
      const std::string fields =
          fmt::format("DHT-Receipt: {}\r\nDHT-Attempt: {}\r\n", text_of_receipt(*job), job->attempt);
      responder.send({200, http::ContentType::bytes, 0, fields, job->body});
    };
  }

  const std::string_view key_;
  const http::Request& request_;
  http::Responder& responder_;
  ParameterReader reader_;
  const QueueFailures failures_;
  bool takes_body_ = false;
};

}  // namespace

void serve_queue(const KeyRouteParts& parts, const http::Request& request, http::Responder responder) {
  http::Request with_key = request;
  // Proxies and browsers normalize a path, but leave a query alone.
  std::string path;
  if (request.path == kQueuePath) {
    path = http::path_of_key_in(request.query);
    with_key.path = path.replace(0, std::string_view("/kv/").size(), kQueuePath);
  }
  std::string space;
  const auto key = checked_key(with_key, kQueuePath.size(), parts, space);
  if (!key) return responder.fail(key.error());
  QueueRequest(parts.admin, *key, request, responder).serve();
}

}  // namespace dhtd
