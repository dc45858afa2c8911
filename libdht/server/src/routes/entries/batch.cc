#include "routes/entries/batch.h"

#include <algorithm>
#include <array>
#include <atomic>
#include <cstddef>
#include <deque>
#include <iterator>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <system_error>
#include <unordered_set>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include <dht/export_format.h>
#include <dht/transaction.h>

#include "admin/key_locator.h"
#include "http/body_source.h"
#include "http/failure.h"
#include "http/text.h"
#include "listener/read_window.h"
#include "model/internal_errors.h"
#include "model/transaction_run.h"
#include "routes/entries/batch_collections.h"
#include "routes/entries/batch_line.h"
#include "routes/entries/entry_json.h"
#include "routes/long_answer.h"
#include "routes/parameter_reader.h"
#include "routes/table_errors.h"

namespace dhtd {
namespace {

/// Appends a line such as `{"status":412,"error":"precondition_failed","message":"..."}`.
void append_batch_answer(std::string& out, const http::HttpFailure& failure) {
  fmt::format_to(std::back_inserter(out), "{{\"status\":{},", failure.status);
  out.append(http::to_json(failure), 1);
}

/// Appends a line such as `{"status":200,"version":"123","value":"text"}`.
void append_batch_answer(std::string& out, dht::TransactionStep::Action action, const dht::StepResult& result) {
  if (action == dht::TransactionStep::Action::erase) {
    out.append("{\"status\":204}\n");
    return;
  }
  if (result.version == 0) {
    // With this version as its condition, a later put succeeds only if the key is still absent.
    append_batch_answer(out, no_such_key());
    out.insert(out.rfind('}'), R"(,"version":"0")");
    return;
  }
  const bool is_new = action == dht::TransactionStep::Action::put && !result.existed;
  out.append(is_new ? "{\"status\":201," : "{\"status\":200,");
  append_version_fields(out, result.version, result.value ? result.ttl : std::nullopt);
  if (result.value) {
    out.push_back(',');
    dht::append_bytes_field(out, "value", result.value->view());
  }
  out.append("}\n");
}

/// A batch that is carried out as one transaction.
struct AtomicBatch {
  std::vector<BatchLine> lines;
  http::Responder responder;

  void fail(http::HttpFailure failure, std::size_t index) {
    failure.message = fmt::format("Request {} of the batch: {}", index + 1, failure.message);
    send_failure(responder, failure);
  }
};

http::HttpFailure atomic_batch_too_large() {
  return {413, "too_large",
          "Nothing was changed: an atomic batch reads or writes at most 64 MiB. In one partition it writes at most 8 "
          "MiB, and has at most 8192 lines (1024 before protocol version 7). Send it without 'atomic', or in parts."};
}

/// The group of the first key whose partition is not served, or else of the first locked key, or else of the first key.
KeyGroup group_to_blame(const ClusterAdmin& admin, access::Database database, std::span<const BatchLine> lines) {
  const KeyLocator locator(admin, database);
  const dht::ClusterMapPtr map = admin.map();
  const auto is_unserved = [&](const BatchLine& line) {
    return !has_serving_primary(locator.group_of(line.key), admin, *map);
  };
  const auto unserved = std::ranges::find_if(lines, is_unserved);
  if (unserved != lines.end()) return locator.group_of(unserved->key);
  const auto is_locked = [&](const BatchLine& line) {
    return admin.intents().of_key(database.prefix().append(line.key), *map).has_value();
  };
  const auto locked = admin.intents().empty() ? lines.end() : std::ranges::find_if(lines, is_locked);
  return locator.group_of(locked != lines.end() ? locked->key : lines.front().key);
}

/// True if the body is compressed or UTF-16. Its first bytes count, too, because curl sets no Content-Encoding.
bool is_encoded(const http::Request& request) noexcept {
  const auto is_named = [&](std::string_view coding) {
    return http::list_contains(request.field(http::Field::content_encoding).value_or(""), coding);
  };
  const auto begins_with = [&](std::string_view signature) { return request.body.starts_with(signature); };
  return std::ranges::any_of(std::array{"gzip", "x-gzip", "deflate", "br", "zstd", "compress"}, is_named) ||
         std::ranges::any_of(std::array{"\x1f\x8b", "\xff\xfe", "\xfe\xff"}, begins_with);
}

bool is_json_array(std::string_view body) noexcept {
  const std::size_t first = body.find_first_not_of(" \t\r\n\xef\xbb\xbf");  // blanks, and a byte order mark
  return first != std::string_view::npos && body[first] == '[' && body[body.find_last_not_of(" \t\r\n")] == ']';
}

void run_atomic_batch(dht::Table& table, const ClusterAdmin& admin, const http::Limits& limits,
                      access::Database database, std::string_view body, http::Responder responder) {
  auto batch = std::make_unique<AtomicBatch>(AtomicBatch{.lines = {}, .responder = std::move(responder)});
  dht::base::TransactionSize size;
  for (skip_blank_lines(body); !body.empty(); skip_blank_lines(body)) {
    if (batch->lines.size() == dht::kMaxTotalTransactionSteps) {
      return batch->responder.fail(
          {413, "too_large",
           fmt::format("Nothing was changed: with 'atomic' a batch has at most {} lines. Send it without 'atomic', or "
                       "in several parts.",
                       dht::kMaxTotalTransactionSteps)});
    }
    if (auto failure = parse_batch_line(take_line(body), limits, batch->lines.emplace_back())) {
      failure->message.insert(0, "Nothing was changed: ");
      return batch->fail(*std::move(failure), batch->lines.size() - 1);
    }
    if (batch->lines.back().collection_op != CollectionOp::none) {
      return batch->fail(
          {400, "bad_request", "Nothing was changed: with 'atomic', 'op' must be get, put, delete or add."},
          batch->lines.size() - 1);
    }
    size.add(batch->lines.back().step());
    // The table checks the limits of each partition.
    if (size.exceeds_total()) return batch->responder.fail(atomic_batch_too_large());
  }
  if (batch->lines.empty()) return batch->responder.send({200, http::ContentType::json_lines, 0, {}, {}});
  std::vector<dht::TransactionStep> steps;
  for (const BatchLine& line : batch->lines)
    steps.push_back(line.step());
  table.transact(
      steps, {admin.deadline()},
      [&admin, database, batch = std::move(batch)](std::error_code error, const dht::TransactionResult& result) {
        if (error) {
          const KeyGroup group = group_to_blame(admin, database, batch->lines);
          const http::HttpFailure failure =
              error == dht::Errc::too_large ? atomic_batch_too_large() : describe_table_error(error, admin, group);
          if (result.failed_step) return batch->fail(failure, *result.failed_step);
          return send_failure(batch->responder, failure);
        }
        std::string answer;
        for (std::size_t i = 0; i < result.steps.size(); ++i)
          append_batch_answer(answer, batch->lines[i].action, result.steps[i]);
        batch->responder.send({200, http::ContentType::json_lines, 0, {}, answer});
      });
}

/// Carries out the lines of `POST /batch`, and produces a line of JSON for each.
///
/// It takes the lines in groups. The requests of a group run at the same time, so a group has no key twice: requests
/// for one key are carried out in the order of their lines. The next group begins when the client has read most of the
/// answers. So the answers are never in memory as a whole. A group with many or large reads needs several calls of
/// `next`: see ReadWindow.
///
/// If a group has many small puts in one partition, they run as one transaction. So they share one message and one
/// write to the storage. A put whose condition does not hold is skipped, and the other puts still run.
/// Thread rule: as in BodySource. The table may answer on any thread.
class BatchSource final : public http::BodySource {
 public:
  /// The references must outlive this object.
  BatchSource(dht::Table& table, const ClusterAdmin& admin, const http::Limits& limits, dht::RedisDatabase database,
              std::string body);
  void next(http::BodyPieceHandler handler) override;

 private:
  struct BatchItem {
    BatchLine line;
    std::string answer;  ///< empty until the line is carried out
    dht::PartitionId partition = 0;
    bool is_combined = false;  ///< true if the present call of `next` has put the line into a transaction
  };

  void read_group();
  bool read_line(BatchItem& item);
  void begin(BatchItem& item, bool is_first);
  void begin_collection_op(BatchItem& item, bool is_first);
  void combine_puts();
  void begin_combined(std::span<BatchItem* const> puts);
  void end_one();

  dht::Table& table_;
  const ClusterAdmin& admin_;
  const http::Limits& limits_;
  const KeyLocator locator_;
  const std::string body_;
  std::string_view rest_;  ///< the lines that are not carried out yet

  std::deque<BatchItem> items_;  ///< the first `count_` are the present group; the others keep their memory
  std::size_t count_ = 0;
  std::vector<BatchItem*> small_puts_;         ///< of the present group, sorted by partition
  std::size_t sent_ = 0;                       ///< how many items of the group have given their answer to the handler
  std::unordered_set<std::string_view> keys_;  ///< the keys of the present group
  std::atomic<std::size_t> missing_{0};        ///< how many requests have no answer yet
  http::BodyPieceHandler handler_;
  listener::ReadWindow window_;
};

using dht::TransactionStep;

/// The most requests of a batch that run at the same time.
constexpr std::size_t kMostInGroup = 1024;
/// A group ends when its lines together are longer.
constexpr std::size_t kMostGroupBytes = 1024u * 1024;
/// Fewer or larger puts gain little from a transaction.
constexpr std::ptrdiff_t kLeastCombinedPuts = 4;
constexpr std::size_t kMostCombinedValueBytes = 4096;
static_assert(kMostInGroup <= dht::kMaxTransactionSteps);

/// Empties a text that will be used again. Frees a large buffer: all the requests of a group together could keep too
/// much.
void reset(std::string& text) noexcept {
  constexpr std::size_t kKeptCapacity = 4096;
  if (text.capacity() > kKeptCapacity) std::string().swap(text);
  text.clear();
}

/// True if `error` means that the transaction has changed nothing, and that some of its puts might succeed alone.
bool should_retry_lines_alone(std::error_code error) noexcept {
  using enum dht::Errc;
  return error == too_large || error == invalid_argument || error == access_denied || error == out_of_memory ||
         error == overloaded || error == different_slots || error == dht::base::kKeyIsLocked;
}

BatchSource::BatchSource(dht::Table& table, const ClusterAdmin& admin, const http::Limits& limits,
                         dht::RedisDatabase database, std::string body)
    : table_(table),
      admin_(admin),
      limits_(limits),
      locator_(admin, database),
      body_(std::move(body)),
      rest_(body_),
      window_(limits.max_value_bytes) {
  skip_blank_lines(rest_);
}

void BatchSource::next(http::BodyPieceHandler handler) {
  handler_ = std::move(handler);
  const bool is_new_group = sent_ == count_;
  if (is_new_group) read_group();
  std::size_t kept_bytes = 0;
  for (std::size_t i = sent_; i < count_; ++i) {
    kept_bytes += items_[i].answer.size();
    items_[i].is_combined = false;
  }
  std::size_t reads_left = window_.begin_group(kept_bytes);
  missing_ = 1;
  if (is_new_group) combine_puts();
  std::array<std::string_view, http::kMostTogether> expected;
  for (std::size_t i = sent_; i < count_; ++i) {
    if ((i - sent_) % expected.size() == 0) {
      const std::size_t together = std::min(expected.size(), count_ - i);
      for (std::size_t j = 0; j < together; ++j)
        expected[j] = items_[i + j].line.key;
      table_.expect(std::span(expected).first(together));
    }
    if (items_[i].is_combined || !items_[i].answer.empty()) continue;
    if (items_[i].line.action == TransactionStep::Action::read) {
      if (i > sent_ && (reads_left == 0 || window_.is_full())) break;
      --reads_left;
    }
    ++missing_;
    begin(items_[i], i == sent_);
  }
  end_one();  // may destroy this object
}

/// Reads lines up to a key that the group has already, or up to a limit.
void BatchSource::read_group() {
  const std::size_t before = rest_.size();
  sent_ = 0;
  keys_.clear();
  for (count_ = 0; count_ < kMostInGroup && !rest_.empty(); ++count_) {
    if (before - rest_.size() >= kMostGroupBytes) return;
    if (count_ == items_.size()) items_.emplace_back();
    const std::string_view from_here = rest_;
    BatchItem& item = items_[count_];
    if (!read_line(item)) {
      rest_ = from_here;
      return;
    }
  }
}

/// Returns false if the group has the key of this line already.
bool BatchSource::read_line(BatchItem& item) {
  reset(item.line.key);
  reset(item.line.value);
  reset(item.answer);
  std::optional<http::HttpFailure> failure = parse_batch_line(take_line(rest_), limits_, item.line);
  skip_blank_lines(rest_);
  if (!failure) return keys_.insert(item.line.key).second;
  failure->message.insert(0, "The line was not carried out: ");
  append_batch_answer(item.answer, *failure);
  return true;
}

void BatchSource::begin(BatchItem& item, bool is_first) {
  const BatchLine& line = item.line;
  if (line.collection_op != CollectionOp::none) return begin_collection_op(item, is_first);
  const auto end_with = [this, &item](std::error_code error, const dht::StepResult& result) {
    if (error) {
      append_batch_answer(item.answer, describe_table_error(error, admin_, locator_.group_of(item.line.key)));
    } else {
      append_batch_answer(item.answer, item.line.action, result);
    }
    end_one();
  };
  switch (line.action) {
    case TransactionStep::Action::read:
      table_.get(line.key, {admin_.deadline()},
                 [this, end_with, is_first](std::error_code error, std::optional<dht::Entry> entry) {
                   if (!window_.keep(entry ? entry->value.size() : 0, is_first)) return end_one();
                   if (!entry) return end_with(error, {});
                   end_with(error, {.version = entry->version, .ttl = entry->ttl, .value = std::move(entry->value)});
                 });
      return;
    case TransactionStep::Action::put:
    case TransactionStep::Action::erase: {
      const bool is_put = line.action == TransactionStep::Action::put;
      table_.write({is_put ? dht::WriteRequest::Kind::put : dht::WriteRequest::Kind::erase, line.key, line.value},
                   {.deadline = admin_.deadline(), .precondition = line.condition, .ttl = line.ttl},
                   [end_with](std::error_code error, dht::WriteResult result) {
                     end_with(error, {.existed = result.existed, .version = result.version});
                   });
      return;
    }
    default: {
      const TransactionStep step = line.step();
      table_.transact({&step, 1}, {admin_.deadline()},
                      [end_with](std::error_code error, const dht::TransactionResult& result) {
                        end_with(error, error ? dht::StepResult{} : result.steps.front());
                      });
    }
  }
}

void BatchSource::begin_collection_op(BatchItem& item, bool is_first) {
  const auto take = [this, &item, is_first](std::error_code error, const dht::TransactionResult& result) {
    const BatchLine& line = item.line;
    if (error) {
      append_batch_answer(item.answer, describe_table_error(error, admin_, locator_.group_of(line.key)));
      return end_one();
    }
    const dht::StepResult& last = result.steps.back();
    if (line.action != TransactionStep::Action::read || !last.value) {
      append_batch_answer(item.answer, line.action, last);
    } else if (window_.keep(last.value->size(), is_first)) {
      append_version_fields(item.answer.append("{\"status\":200,"), last.version, last.ttl);
      item.answer.append(collection_fields(line, last)).append("}\n");
    }
    end_one();
  };
  std::string bytes;
  table_.transact(collection_steps(item.line, bytes), {admin_.deadline()}, take);
}

/// Begins a transaction for each partition in which the group has enough small puts.
void BatchSource::combine_puts() {
  small_puts_.clear();
  const dht::ClusterMapPtr map = admin_.map();
  for (std::size_t i = 0; i < count_; ++i) {
    BatchItem& item = items_[i];
    const bool is_put = item.answer.empty() && item.line.action == TransactionStep::Action::put;
    if (!is_put || item.line.collection_op != CollectionOp::none || item.line.value.size() > kMostCombinedValueBytes)
      continue;
    item.partition = partition_of(locator_.group_of(item.line.key), admin_, *map);
    small_puts_.push_back(&item);
  }
  std::ranges::sort(small_puts_, {}, &BatchItem::partition);
  for (auto first = small_puts_.begin(); first != small_puts_.end();) {
    const auto end = std::find_if(first, small_puts_.end(),
                                  [&](const BatchItem* item) { return item->partition != (*first)->partition; });
    if (end - first >= kLeastCombinedPuts) begin_combined({first, end});
    first = end;
  }
}

void BatchSource::begin_combined(std::span<BatchItem* const> puts) {
  std::vector<TransactionStep> steps;
  steps.reserve(puts.size());
  for (BatchItem* item : puts) {
    item->is_combined = true;
    steps.emplace_back(item->line.step()).skips = true;
  }
  ++missing_;
  const auto take = [this, puts](std::error_code error, const dht::TransactionResult& result) {
    // The lines keep their empty answers, so the next call of `next` runs each line alone.
    if (should_retry_lines_alone(error)) return end_one();
    for (std::size_t i = 0; i < puts.size(); ++i) {
      if (error || !result.steps[i].is_done) {
        const KeyGroup keys = locator_.group_of(puts[i]->line.key);
        append_batch_answer(puts[i]->answer,
                            describe_table_error(error ? error : dht::Errc::precondition_failed, admin_, keys));
      } else {
        append_batch_answer(puts[i]->answer, TransactionStep::Action::put, result.steps[i]);
      }
    }
    end_one();
  };
  table_.transact(steps, {.deadline = admin_.deadline(), .extras = {.fails_if_locked = true}}, take);
}

/// Notes that one request of the group has its answer. The last one gives all answers to the handler.
void BatchSource::end_one() {
  if (missing_.fetch_sub(1, std::memory_order_acq_rel) > 1) return;
  http::BodyPiece piece;
  for (; sent_ < count_ && !items_[sent_].answer.empty(); ++sent_) {
    piece.bytes.append(items_[sent_].answer);
    reset(items_[sent_].answer);
  }
  piece.last = sent_ == count_ && rest_.empty();
  std::exchange(handler_, {})(std::move(piece));  // may destroy this object
}

}  // namespace

void run_batch(dht::Table& table, const ClusterAdmin& admin, const http::Limits& limits, const http::Request& request,
               http::Responder responder) {
  ParameterReader reader(request.query);
  const bool is_atomic = reader.flag("atomic");
  reader.refuse_others();
  if (reader.failure()) return responder.fail(*reader.failure());
  if (is_encoded(request)) {
    return responder.fail(
        {415, "unsupported_encoding",
         "No line of the batch was carried out: the body is compressed, or UTF-16. Send plain UTF-8."},
        "Accept-Encoding: identity\r\n");
  }
  if (is_json_array(request.body)) {
    return responder.fail({400, "bad_request",
                           "No line of the batch was carried out: the body is a JSON array. Send one object in each "
                           "line, as jq -c '.[]' prints them."});
  }
  const access::Database database = request.database.value_or(access::Database());
  if (is_atomic) return run_atomic_batch(table, admin, limits, database, request.body, std::move(responder));
  send_long_answer(std::move(responder), http::ContentType::json_lines,
                   std::make_unique<BatchSource>(table, admin, limits, database, request.take_body()));
}

}  // namespace dhtd
