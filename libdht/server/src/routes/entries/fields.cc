#include "routes/entries/fields.h"

#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include <dht/collections.h>
#include <dht/export_format.h>

#include "admin/key_locator.h"
#include "base/borrowed_steps.h"
#include "http/target.h"
#include "http/text.h"
#include "http/write_queue.h"
#include "model/collection.h"
#include "routes/entries/etag.h"
#include "routes/parameter_reader.h"
#include "routes/seconds.h"
#include "routes/table_errors.h"

namespace dhtd {
namespace {

struct ElementRequest {
  dht::ValueType type = dht::ValueType::hash;
  std::optional<std::string> name{};  ///< nullopt: all elements
  std::optional<std::int64_t> add{};
  dht::Ttl ttl{};
};

ElementRequest read_element_request(http::Method method, ParameterReader& reader) {
  ElementRequest wanted{.name = reader.text("field")};
  const bool lists_fields = http::is_read(method) && reader.flag("fields");
  const bool lists_members = http::is_read(method) && reader.flag("members");
  if (!wanted.name && !lists_fields) wanted = {.type = dht::ValueType::set, .name = reader.text("member")};
  if (int{wanted.name.has_value()} + int{lists_fields} + int{lists_members} != 1)
    reader.refuse("name one element, as in ?field=NAME or ?member=NAME. Only a GET takes ?fields or ?members.");
  if (method == http::Method::put || method == http::Method::post) {
    if (const auto ttl = reader.seconds("ttl", dht::Ttl::kLongest)) wanted.ttl = *ttl;
    if (reader.flag("keep-ttl")) reader.refuse("a field or member keeps the entry's expiry without 'keep-ttl'.");
  }
  if (method == http::Method::post && wanted.type == dht::ValueType::hash)
    wanted.add = reader.integer("add", INT64_MIN, INT64_MAX);
  reader.refuse_others();
  return wanted;
}

std::string json_lines_of(const dht::base::Collection& collection) {
  const bool is_hash = collection.type() == dht::ValueType::hash;
  std::string lines;
  for (const dht::base::Element& element : collection) {
    dht::append_bytes_field(lines.append("{"), is_hash ? "field" : "member", element.name);
    if (is_hash) dht::append_bytes_field(lines.append(","), "value", element.value);
    lines.append("}\n");
  }
  return lines;
}

/// Returns an error for which no answer was sent.
std::error_code send_elements(const ElementRequest& wanted, const EntityConditions& conditions,
                              const dht::StepResult& entry, http::Responder& responder) {
  const auto collection =
      dht::base::Collection::in(entry.value ? std::optional(entry.value->view()) : std::nullopt, wanted.type);
  if (!collection) return dht::Errc::wrong_type;
  const std::optional<std::string_view> value = wanted.name ? collection->find(*wanted.name) : std::nullopt;
  if (wanted.name && !value) {
    responder.fail({404, "no_such_element", "The entry has no field or member with this name."});
  } else if (!conditions.does_match(entry.version)) {
    responder.fail(conditions.failure());
  } else if (conditions.is_known(entry.version)) {
    responder.send({304, http::ContentType::none, entry.version, ttl_header(entry.ttl).append(http::kNoCache), {}});
  } else if (value) {
    responder.send({200, http::ContentType::bytes, entry.version, ttl_header(entry.ttl), *value});
  } else {
    responder.send(
        {200, http::ContentType::json_lines, entry.version, ttl_header(entry.ttl), json_lines_of(*collection)});
  }
  return {};
}

dht::Edit edit_for(const ElementRequest& wanted, const http::Request& request) {
  using enum dht::Edit::Kind;
  const std::string name = wanted.name.value_or("");
  const bool is_hash = wanted.type == dht::ValueType::hash;
  if (http::is_read(request.method)) return {is_hash ? find_fields : find_members, {name}};
  if (request.method == http::Method::del) return {is_hash ? erase_fields : erase_members, {name}};
  if (wanted.add) return {add_to_field, {name, std::to_string(*wanted.add)}};
  return is_hash ? dht::Edit(put_fields, {name, request.body}) : dht::Edit(add_members, {name});
}

void send_edited(const dht::StepResult& edited, http::Method method, bool is_sum, http::Responder& responder) {
  const std::string_view answer = edited.value ? edited.value->view() : "";
  if (is_sum) return responder.send({200, http::ContentType::bytes, edited.version, ttl_header(edited.ttl), answer});
  const unsigned status = method == http::Method::del ? 204 : answer == "0" ? 200 : 201;
  responder.send({status, http::ContentType::none, edited.version, {}, {}});
}

}  // namespace

bool asks_for_elements(std::string_view query) noexcept {
  while (!query.empty()) {
    const auto [name, value] = http::take_query_item(query);
    if (name == "field" || name == "member") return true;
    if ((name == "fields" || name == "members") && !http::equal_ignoring_case(value, "false")) return true;
  }
  return false;
}

void serve_elements(std::string_view key, const ClusterAdmin& admin, std::size_t max_value_bytes,
                    const http::Request& request, http::Responder responder) {
  ParameterReader reader(request.query);
  ElementRequest wanted = read_element_request(request.method, reader);
  EntityConditions conditions(request);
  const bool is_read = http::is_read(request.method);
  if (!is_read && conditions.if_match.starts_with("W/"))
    reader.refuse("a compressing proxy adds W/ to an ETag. Send If-Match without it.");
  if (!conditions.is_well_formed() || (!is_read && !conditions.as_precondition()))
    reader.refuse("a field or member takes If-Match with * or one entity tag in quotes, or If-None-Match: *.");
  if (!is_read && request.field(http::Field::content_range)) reader.refuse("send a field without Content-Range.");
  if (!is_read && wanted.type == dht::ValueType::set && !request.body.empty())
    reader.refuse("a member has no value. Send no body, or use ?field=NAME.");
  if (const auto& failure = reader.failure()) return responder.fail(*failure);
  dht::Table& table = request.account->table();
  const dht::Edit edit = edit_for(wanted, request);
  const KeyGroup keys = KeyLocator(admin, request.database.value_or(access::Database())).group_of(key);
  if (is_read) {
    // The table would refuse to search for a longer name.
    const bool searches = wanted.name && wanted.name->size() <= max_value_bytes;
    const dht::TransactionStep read = searches ? dht::borrowed::edit(key, edit) : dht::borrowed::read(key);
    table.transact(
        {&read, 1}, {admin.deadline()},
        [&admin, keys, wanted = std::move(wanted), conditions = std::move(conditions),
         responder = std::move(responder)](std::error_code error, const dht::TransactionResult& result) mutable {
          if (!error && !result.steps.front().existed) return responder.fail(no_such_key());
          if (!error) error = send_elements(wanted, conditions, result.steps.front(), responder);
          if (error) send_failure(responder, describe_table_error(error, admin, keys));
        });
    return;
  }
  dht::TransactionStep step = dht::borrowed::edit(key, edit, wanted.ttl);
  step.condition = conditions.as_precondition().value_or(dht::Precondition());
  auto answer = [&admin, keys, method = request.method, is_sum = wanted.add.has_value()](
                    http::Responder& late, std::error_code error, const dht::StepResult& edited) {
    if (error) return send_failure(late, describe_table_error(error, admin, keys));
    send_edited(edited, method, is_sum, late);
  };
  if (!request.write_queue->try_begin()) {
    return request.write_queue->add({table, admin, keys, dht::OwnedSteps({&step, 1}), std::move(responder), answer});
  }
  table.transact(
      {&step, 1}, {admin.deadline()},
      [answer, responder = std::move(responder)](std::error_code error, const dht::TransactionResult& result) mutable {
        if (error) return answer(responder, error, {});
        answer(responder, error, result.steps.front());
      });
}

}  // namespace dhtd
