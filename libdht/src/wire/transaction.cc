#include "wire/transaction.h"

#include <chrono>
#include <utility>

#include "codec/fixed.h"
#include "wire/data_codec.h"

namespace dht::wire {
namespace {

constexpr std::uint64_t kNoTtl = ~std::uint64_t{0};
/// The least bytes of a step, a step's result and a listed entry. They serve to refuse a wrong number of items before
/// memory is reserved.
constexpr std::size_t kLeastStepBytes = 34;
constexpr std::size_t kLeastResultBytes = 17;
constexpr std::size_t kLeastEntryBytes = 24;

/// The bits in the first byte of a step's result.
enum ResultBit : std::uint8_t { is_done = 1, existed = 2, has_value = 4, has_error = 8 };

std::uint32_t get_count(FixedReader& in, std::size_t least_bytes) {
  const auto count = in.get<std::uint32_t>();
  if (count <= in.left() / least_bytes) return count;
  in.fail();
  return 0;
}

template <typename Out>
void put_ttl_left(Out& out, const std::optional<std::chrono::milliseconds>& ttl) {
  out.put(ttl ? static_cast<std::uint64_t>(ttl->count()) : kNoTtl);
}

std::optional<std::chrono::milliseconds> get_ttl_left(FixedReader& in) {
  const auto ms = in.get<std::uint64_t>();
  if (ms == kNoTtl) return std::nullopt;
  if (ms > static_cast<std::uint64_t>(Ttl::kLongest.count())) in.fail();
  return std::chrono::milliseconds(ms);
}

template <typename Out>
void put(Out& out, const TransactionStep& step) {
  out.put(step.action);
  out.put(step.condition.kind);
  out.put(static_cast<std::uint8_t>(step.skips));
  out.put(step.only_if);
  out.put(step.returns);
  out.put(step.condition.version);
  out.put(step.amount);
  put_ttl(out, step.ttl);
  out.put_bytes(step.key);
  out.put_bytes(step.value);
  out.put_bytes(step.condition.value);
}

TransactionStep get_step(FixedReader& in) {
  TransactionStep step;
  step.action = in.get_enum(TransactionStep::Action::edit);
  step.condition.kind = in.get_enum(Precondition::Kind::value);
  step.skips = in.get<std::uint8_t>() != 0;
  step.only_if = in.get_enum(TransactionStep::OnlyIf::earlier);
  step.returns = in.get_enum(TransactionStep::Returns::string_before);
  step.condition.version = in.get<std::uint64_t>();
  step.amount = in.get<std::int64_t>();
  step.ttl = get_ttl(in);
  step.key = in.get_bytes();
  step.value = in.get_bytes();
  step.condition.value = in.get_bytes();
  if (step.key.empty()) in.fail();
  return step;
}

template <typename Out>
void put(Out& out, const StepResult& result) {
  out.put(
      static_cast<std::uint8_t>((result.is_done ? ResultBit::is_done : 0) | (result.existed ? ResultBit::existed : 0) |
                                (result.value ? ResultBit::has_value : 0) | (result.error ? ResultBit::has_error : 0)));
  out.put(result.version);
  put_ttl_left(out, result.ttl);
  if (result.value) out.put_bytes(result.value->view());
  if (result.error) out.put(static_cast<std::uint8_t>(result.error.value()));
}

StepResult get_result(FixedReader& in) {
  StepResult result;
  const auto bits = in.get<std::uint8_t>();
  result.is_done = (bits & ResultBit::is_done) != 0;
  result.existed = (bits & ResultBit::existed) != 0;
  result.version = in.get<std::uint64_t>();
  result.ttl = get_ttl_left(in);
  if ((bits & ResultBit::has_value) != 0) result.value = Value(in.get_bytes());
  if ((bits & ResultBit::has_error) != 0) {
    const int code = in.get<std::uint8_t>();
    if (code == 0 || code > static_cast<int>(kLastErrc)) in.fail();
    result.error = static_cast<Errc>(code);
  }
  return result;
}

}  // namespace

std::string encode(std::span<const TransactionStep> steps) {
  return encode_fixed([steps](auto& out) {
    out.put(static_cast<std::uint32_t>(steps.size()));
    for (const TransactionStep& step : steps)
      put(out, step);
  });
}

std::optional<std::vector<TransactionStep>> decode_steps(std::string_view bytes) {
  FixedReader in(bytes);
  const std::uint32_t count = get_count(in, kLeastStepBytes);
  std::vector<TransactionStep> steps;
  steps.reserve(count);
  for (std::uint32_t i = 0; i < count; ++i)
    steps.push_back(get_step(in));
  if (steps.empty()) return std::nullopt;
  return checked(std::move(steps), in);
}

std::string encode(const ListRequest& request) {
  return encode_fixed([&request](auto& out) {
    out.put(request.from);
    out.put(request.page_bytes);
    out.put(request.page_entries);
    out.put(static_cast<std::uint8_t>(request.with_values));
    out.put(static_cast<std::uint8_t>(request.only_counts));
    out.put_bytes(request.prefix);
  });
}

std::optional<ListRequest> decode_list_request(std::string_view bytes) {
  FixedReader in(bytes);
  ListRequest request;
  request.from = in.get<ScanCursor>();
  request.page_bytes = in.get<std::uint32_t>();
  request.page_entries = in.get<std::uint32_t>();
  request.with_values = in.get<std::uint8_t>() != 0;
  request.only_counts = in.get<std::uint8_t>() != 0;
  request.prefix = in.get_bytes();
  return checked(request, in);
}

std::string_view encode_briefly(const BodyMessage& message) {
  return encode_fixed_briefly([&message](auto& out) {
    put(out, message.header);
    out.put_raw(message.body);
  });
}

std::optional<BodyMessage> decode_body_message(std::string_view bytes) {
  FixedReader in(bytes);
  BodyMessage message;
  message.header = get_request_header(in);
  if (!in.ok()) return std::nullopt;
  message.body = in.rest();
  return message;
}

std::string_view encode_briefly(const BodyReply& message) {
  return encode_fixed_briefly([&message](auto& out) {
    put(out, message.header);
    out.put_raw(message.body);
  });
}

std::optional<BodyReply> decode_body_reply(std::string_view bytes) {
  FixedReader in(bytes);
  const ReplyHeader header = get_reply_header(in);
  return in.ok() ? std::optional(BodyReply{header, in.rest()}) : std::nullopt;
}

std::string_view encode_briefly(const TransactReply& message) {
  return encode_fixed_briefly([&message](auto& out) {
    put(out, message.header);
    out.put(static_cast<std::uint32_t>(message.result.failed_step ? *message.result.failed_step + 1 : 0));
    out.put(static_cast<std::uint32_t>(message.result.steps.size()));
    for (const StepResult& result : message.result.steps)
      put(out, result);
  });
}

std::optional<TransactReply> decode_transact_reply(std::string_view bytes) {
  FixedReader in(bytes);
  TransactReply message;
  message.header = get_reply_header(in);
  const auto failed = in.get<std::uint32_t>();
  if (failed != 0) message.result.failed_step = failed - 1;
  const std::uint32_t count = get_count(in, kLeastResultBytes);
  message.result.steps.reserve(count);
  for (std::uint32_t i = 0; i < count; ++i)
    message.result.steps.push_back(get_result(in));
  return checked(std::move(message), in);
}

std::string_view encode_briefly(const ListReply& message) {
  return encode_fixed_briefly([&message](auto& out) {
    put(out, message.header);
    out.put(message.page.next);
    out.put(message.page.count);
    out.put(static_cast<std::uint32_t>(message.page.entries.size()));
    for (const ListedEntry& listed : message.page.entries) {
      out.put_bytes(listed.key);
      out.put(listed.entry.version);
      put_ttl_left(out, listed.entry.ttl);
      out.put_bytes(listed.entry.value.view());
    }
  });
}

std::optional<ListReply> decode_list_reply(std::string_view bytes) {
  FixedReader in(bytes);
  ListReply message;
  message.header = get_reply_header(in);
  message.page.next = in.get<ScanCursor>();
  message.page.count = in.get<std::uint64_t>();
  const std::uint32_t count = get_count(in, kLeastEntryBytes);
  message.page.entries.reserve(count);
  for (std::uint32_t i = 0; i < count; ++i) {
    ListedEntry& listed = message.page.entries.emplace_back();
    listed.key = in.get_bytes();
    listed.entry.version = in.get<std::uint64_t>();
    listed.entry.ttl = get_ttl_left(in);
    listed.entry.value = Value(in.get_bytes());
  }
  return checked(std::move(message), in);
}

}  // namespace dht::wire
