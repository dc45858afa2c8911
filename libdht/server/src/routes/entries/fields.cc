#include "routes/entries/fields.h"

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include <fmt/format.h>

#include <dht/collections.h>
#include <dht/detail/collection_calls.h>
#include <dht/export_format.h>

#include "admin/key_locator.h"
#include "base/borrowed_steps.h"
#include "http/write_queue.h"
#include "model/collection.h"
#include "model/collection_query.h"
#include "model/sorted_set.h"
#include "model/tree/head.h"
#include "model/tree/paging.h"
#include "routes/entries/element_lines.h"
#include "routes/entries/element_request.h"
#include "routes/entries/entry_json.h"
#include "routes/entries/etag.h"
#include "routes/parameter_reader.h"
#include "routes/seconds.h"
#include "routes/table_errors.h"

namespace dhtd {
namespace {

using ElementKind = ElementRequest::Kind;

http::HttpFailure no_such_element() {
  return {404, "no_such_element", "The entry has no field or member with this name."};
}

dht::detail::CollectionRequest request_for(const ElementRequest& wanted, bool asks_for_summary) {
  using enum dht::Edit::Kind;
  if (asks_for_summary) return std::string(dht::base::kHeadQuery);
  if (wanted.kind != ElementKind::element) return dht::base::encode_query(wanted.query);
  return dht::Edit(wanted.type == dht::ValueType::hash ? find_fields : find_members, {wanted.name});
}

/// A GET or HEAD. It first asks for the summary if that may spare it a large answer.
class ElementRead {
 public:
  ElementRead(std::string_view key, ElementRequest wanted, const ClusterAdmin& admin, KeyGroup group,
              std::size_t max_value_bytes, const http::Request& request, http::Responder responder)
      : table_(request.account->table()),
        admin_(admin),
        group_(group),
        max_value_bytes_(max_value_bytes),
        key_(key),
        wanted_(std::move(wanted)),
        conditions_(request),
        is_head_(request.method == http::Method::head),
        responder_(std::move(responder)) {}

  static void start(std::unique_ptr<ElementRead> self) {
    const bool asks_for_summary = self->begins_with_summary();
    ask(std::move(self), asks_for_summary);
  }

 private:
  /// The table would refuse to search for a longer name.
  bool has_overlong_name() const noexcept { return wanted_.name.size() > max_value_bytes_; }

  bool begins_with_summary() const noexcept {
    if (has_overlong_name()) return true;
    if (wanted_.kind != ElementKind::range || wanted_.has_limit) return false;
    return wanted_.is_whole || is_head_ || !conditions_.if_match.empty() || !conditions_.if_none_match.empty();
  }

  static void ask(std::unique_ptr<ElementRead> self, bool asks_for_summary) {
    // The step borrows these, and the handler may destroy `self` before `transact` returns.
    const std::string key = self->key_;
    const dht::detail::CollectionRequest request = request_for(self->wanted_, asks_for_summary);
    const dht::TransactionStep step = dht::detail::step_for(key, request);
    dht::Table& table = self->table_;
    const dht::TransactionOptions options{self->admin_.deadline()};
    table.transact({&step, 1}, options,
                   [asks_for_summary, self = std::move(self)](std::error_code error,
                                                              const dht::TransactionResult& result) mutable {
                     if (error) return self->fail(error);
                     const dht::StepResult& read = result.steps.front();
                     if (!read.existed) return self->responder_.fail(no_such_key());
                     const auto head = asks_for_summary ? dht::base::head_in(read) : std::nullopt;
                     if (!head) return self->answer(read);
                     if (!self->answer_by_summary(*head, read)) ask(std::move(self), /*asks_for_summary=*/false);
                   });
  }

  /// Returns false, and sends nothing, if the answer needs elements.
  bool answer_by_summary(const dht::base::Head& head, const dht::StepResult& read) {
    if (head.is_incomplete) {
      fail(dht::Errc::incomplete);
    } else if (!wanted_.takes(head.type)) {
      fail(dht::Errc::wrong_type);
    } else if (has_overlong_name()) {
      responder_.fail(no_such_element());
    } else if (is_head_ || !conditions_.does_match(read.version) || conditions_.is_known(read.version)) {
      send(read, http::ContentType::json_lines, {}, http::kUnknownBodyBytes);
    } else if (wanted_.is_whole && head.flat_bytes > dht::base::most_collection_bytes(max_value_bytes_)) {
      fail(dht::Errc::too_large);
    } else {
      return false;
    }
    return true;
  }

  void answer(const dht::StepResult& read) {
    if (wanted_.kind == ElementKind::element) return answer_search(read);
    const dht::base::Excerpt excerpt = dht::base::excerpt_in(read, wanted_.query);
    const bool has_type =
        wanted_.kind == ElementKind::size ? excerpt.type != dht::ValueType::string : wanted_.takes(excerpt.type);
    if (!has_type) return fail(dht::Errc::wrong_type);
    if (wanted_.kind == ElementKind::size)
      return send(read, http::ContentType::json,
                  summary_to_json(dht::CollectionSummary{excerpt.type, excerpt.size, excerpt.number}) + '\n');
    if (wanted_.kind == ElementKind::rank) {
      if (excerpt.number == excerpt.size) return responder_.fail(no_such_element());
      return send(read, http::ContentType::bytes, std::to_string(excerpt.number));
    }
    std::string lines = json_lines_of(excerpt.elements, excerpt.type, wanted_.query.is_reversed);
    if (wanted_.kind == ElementKind::page)
      lines += excerpt.number == 0 ? "{\"next\":null}\n" : fmt::format("{{\"next\":\"{}\"}}\n", excerpt.number);
    send(read, http::ContentType::json_lines, lines);
  }

  void answer_search(const dht::StepResult& read) {
    const auto found =
        dht::base::Collection::in(read.value ? std::optional(read.value->view()) : std::nullopt, wanted_.type);
    if (!found) return fail(dht::Errc::wrong_type);
    const std::optional<std::string_view> value = found->find(wanted_.name);
    if (!value) return responder_.fail(no_such_element());
    send(read, http::ContentType::bytes, *value);
  }

  /// Sends the body if the conditions hold.
  void send(const dht::StepResult& read, http::ContentType type, std::string_view body,
            std::uint64_t omitted_bytes = 0) {
    if (!conditions_.does_match(read.version)) return responder_.fail(conditions_.failure());
    std::string headers = ttl_header(read.ttl);
    if (conditions_.is_known(read.version))
      return responder_.send({304, http::ContentType::none, read.version, headers.append(http::kNoCache), {}});
    responder_.send({200, type, read.version, headers, body, omitted_bytes});
  }

  void fail(std::error_code error) { send_failure(responder_, describe_collection_error(error, key_, admin_, group_)); }

  dht::Table& table_;
  const ClusterAdmin& admin_;
  const KeyGroup group_;
  const std::size_t max_value_bytes_;
  const std::string key_;
  const ElementRequest wanted_;
  const EntityConditions conditions_;
  const bool is_head_;
  http::Responder responder_;
};

dht::Edit pop_for(const ElementRequest& wanted) {
  const auto count = static_cast<std::int64_t>(wanted.query.limit);
  if (wanted.type == dht::ValueType::set) {
    const auto seed = std::chrono::steady_clock::now().time_since_epoch().count();
    return {dht::Edit::Kind::pop_members, {std::to_string(count), std::to_string(seed)}};
  }
  const std::int64_t first = wanted.query.is_reversed ? -count : 0;
  return {static_cast<dht::Edit::Kind>(dht::base::SortedSetEdit::pop_ranks),
          {std::to_string(first), std::to_string(first + count - 1)}};
}

dht::Edit edit_for(const ElementRequest& wanted, const http::Request& request) {
  using enum dht::Edit::Kind;
  if (wanted.kind == ElementKind::pop) return pop_for(wanted);
  const std::string& name = wanted.name;
  const bool is_hash = wanted.type == dht::ValueType::hash;
  if (request.method == http::Method::del) return {is_hash ? erase_fields : erase_members, {name}};
  if (wanted.add) return {add_to_field, {name, std::to_string(*wanted.add)}};
  return is_hash ? dht::Edit(put_fields, {name, request.body}) : dht::Edit(add_members, {name});
}

/// Answers a write.
struct EditAnswer {
  void operator()(http::Responder& responder, std::error_code error, const dht::StepResult& edited) const {
    // Only a pop reads many elements. For any other edit the element is too large.
    if (error == dht::Errc::too_large && !is_pop) return responder.fail(describe_table_error(error, admin));
    if (error) return send_failure(responder, describe_collection_error(error, key, admin, group));
    const std::string_view answer = edited.value ? edited.value->view() : "";
    if (is_pop)
      return responder.send(
          {200, http::ContentType::json_lines, edited.version, {}, json_lines_of(answer, type, is_reversed)});
    if (is_sum) return responder.send({200, http::ContentType::bytes, edited.version, ttl_header(edited.ttl), answer});
    const unsigned status = is_erase ? 204 : answer == "0" ? 200 : 201;
    responder.send({status, http::ContentType::none, edited.version, {}, {}});
  }

  const ClusterAdmin& admin;
  std::string key;
  KeyGroup group;
  dht::ValueType type;
  bool is_pop;
  bool is_reversed;
  bool is_sum;
  bool is_erase;
};

}  // namespace

void serve_elements(std::string_view key, const ClusterAdmin& admin, std::size_t max_value_bytes,
                    const http::Request& request, http::Responder responder) {
  ParameterReader reader(request.query);
  ElementRequest wanted = read_element_request(request.method, reader);
  const EntityConditions conditions(request);
  const bool is_read = http::is_read(request.method);
  const bool is_pop = wanted.kind == ElementKind::pop;
  if (!is_read && conditions.if_match.starts_with("W/"))
    reader.refuse("a compressing proxy adds W/ to an ETag. Send If-Match without it.");
  if (!conditions.is_well_formed() || (!is_read && !conditions.as_precondition()))
    reader.refuse("a field or member takes If-Match with * or one entity tag in quotes, or If-None-Match: *.");
  if (!is_read && request.field(http::Field::content_range)) reader.refuse("send a field without Content-Range.");
  if (is_pop && !request.body.empty()) reader.refuse("a pop takes no body.");
  if (!is_read && wanted.type == dht::ValueType::set && !request.body.empty())
    reader.refuse("a member has no value. Send no body, or use ?field=NAME.");
  if (const auto& failure = reader.failure()) return responder.fail(*failure);
  const KeyGroup keys = KeyLocator(admin, request.database.value_or(access::Database())).group_of(key);
  if (is_read) {
    return ElementRead::start(std::make_unique<ElementRead>(key, std::move(wanted), admin, keys, max_value_bytes,
                                                            request, std::move(responder)));
  }
  dht::Table& table = request.account->table();
  const dht::Edit edit = edit_for(wanted, request);
  dht::TransactionStep step = dht::borrowed::edit(key, edit, wanted.ttl);
  step.condition = conditions.as_precondition().value_or(dht::Precondition());
  EditAnswer answer{.admin = admin,
                    .key = std::string(key),
                    .group = keys,
                    .type = wanted.type,
                    .is_pop = is_pop,
                    .is_reversed = wanted.query.is_reversed,
                    .is_sum = wanted.add.has_value(),
                    .is_erase = request.method == http::Method::del};
  if (!request.write_queue->try_begin()) {
    return request.write_queue->add(
        {table, admin, keys, dht::OwnedSteps({&step, 1}), std::move(responder), std::move(answer)});
  }
  table.transact({&step, 1}, {admin.deadline()},
                 [answer = std::move(answer), responder = std::move(responder)](
                     std::error_code error, const dht::TransactionResult& result) mutable {
                   if (error) return answer(responder, error, {});
                   answer(responder, error, result.steps.front());
                 });
}

}  // namespace dhtd
