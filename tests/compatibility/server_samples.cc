// The samples of what only servers send: the bodies of queries, the edits of sorted sets, and the queries of
// collections.
#include <chrono>
#include <memory>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "activity/question.h"
#include "doctor/member_facts.h"
#include "model/collection_query.h"
#include "model/sorted_set.h"
#include "redis/scripts/script_messages.h"
#include "request/transact.h"
#include "samples.h"

namespace dht::wire {
namespace {

using namespace std::literals;
namespace redis = dhtd::redis;

WireSample operator_query() {
  using dhtd::activity::Question;
  const Question question{Question::Kind::close, "prefix", 71, Question::Order::cpu, 72us, "match", 73};
  return {encode(question), [](std::string_view bytes) {
            const auto decoded = dhtd::activity::decode_question(bytes);
            REQUIRE(decoded);
            CHECK(encode(*decoded) == bytes);
          }};
}

WireSample doctor_query() {
  using dhtd::doctor::Message;
  const Message message{.kind = Message::Kind::handshake,
                        .facts = {.id = NodeId{71},
                                  .expiries = {std::chrono::sys_seconds(72s), std::chrono::sys_seconds(73s)},
                                  .options = {{"--lua", "true"}},
                                  .lacks_seeds = true,
                                  .lacks_memory = true,
                                  .lacks_member_file = true,
                                  .other_cluster = "other",
                                  .refusals = {{"a", "expired"}},
                                  .possible_loss = "loss",
                                  .has_new_certificate = true},
                        .tls_records = "records"};
  return {encode_message(message),
          [message](std::string_view bytes) { CHECK((dhtd::doctor::decode_message(bytes) == message)); }};
}

WireSample query_to_run(const redis::ScriptPtr& script) {
  const std::vector<std::string_view> words{"key", "", "value"};
  const redis::ScriptRequest request{.script = script,
                                     .words = redis::OwnedArguments(words),
                                     .key_count = 1,
                                     .version = redis::RespVersion::three,
                                     .database = dhtd::access::Database(15),
                                     .prefix = "k",
                                     .is_read_only = true,
                                     .reports_changes = true,
                                     .found_keys = {"k2"}};
  return {redis::encode_run_question(request, ClusterId{71}, 72ms), [](std::string_view bytes) {
            auto query = redis::decode_script_question(bytes);
            REQUIRE(query);
            query->request.script = std::make_shared<redis::Script>(std::string(query->sha1), query->text, nullptr);
            CHECK(redis::encode_run_question(query->request, query->cluster, query->time_left) == bytes);
          }};
}

WireSample script_query(std::string bytes, redis::ScriptQuestion::Kind kind, std::string_view text) {
  return {std::move(bytes), [=](std::string_view recorded) {
            const auto query = redis::decode_script_question(recorded);
            REQUIRE(query);
            CHECK((query->kind == kind && query->text == text));
          }};
}

WireSample script_outcome(const redis::ScriptOutcome& outcome) {
  return {redis::encode_script_outcome(outcome), [](std::string_view bytes) {
            const auto decoded = redis::decode_script_outcome(bytes);
            REQUIRE(decoded);
            CHECK(redis::encode_script_outcome(*decoded) == bytes);
          }};
}

void add_sorted_set(WireSamples& all) {
  const std::string low = base::encode_score(-1.5);
  const std::string high = base::encode_score(1e300);
  const std::vector<std::string_view> words{"\0"sv, high, "a", low, "b"};
  const std::string put = base::encode_edit(static_cast<Edit::Kind>(base::SortedSetEdit::put), words);
  const std::string stored = base::apply_edit(put, std::nullopt, 1000).value.value();
  all["sorted_set.put"] = {put};
  all["sorted_set.stored"] = {stored, [=](std::string_view bytes) {
                                const auto set = base::Collection::in(bytes, ValueType::sorted_set);
                                REQUIRE(set);
                                CHECK((set->size() == 2 && set->find("a") == high && set->find("b") == low));
                              }};
}

void add_collection_queries(WireSamples& all) {
  using enum base::CollectionQuery::Kind;
  const std::string query = base::encode_query({by_score, true, 2, -3, 4, {-1.5, 1e300}, "text"});
  all["collection.query"] = {
      query, [](std::string_view bytes) { CHECK(base::encode_query(base::decode_query(bytes).value()) == bytes); }};
  all["collection.query.amount"] = {std::to_string(request::amount_on_wire(base::query_step("key", query)))};
  for (const auto kind : {summary, names, matching, sample, rank, count_scores, by_rank, by_score})
    all["enum.CollectionQueryKind"].bytes += static_cast<char>(kind);
  const base::Excerpt excerpt{ValueType::sorted_set, 300, 7, all.at("sorted_set.stored").bytes};
  all["collection.excerpt"] = {base::encode_excerpt(excerpt), [excerpt](std::string_view bytes) {
                                 CHECK((base::excerpt_in({.value = Value(bytes)}, {}) == excerpt));
                               }};
}

}  // namespace

void add_server_samples(WireSamples& all) {
  using enum redis::ScriptQuestion::Kind;
  const auto script = std::make_shared<redis::Script>("sha1", "return 1", nullptr);
  all["query.operator"] = operator_query();
  all["query.doctor"] = doctor_query();
  all["query.script.run"] = query_to_run(script);
  all["query.script.load"] = script_query(redis::encode_load_question(*script), load, "return 1");
  all["query.script.flush"] = script_query(redis::encode_flush_question(), flush, "");
  all["query_reply.script"] =
      script_outcome({Errc::conflict, ":1\r\n", true, true, true, {{"written"}, {"erased", true}}});
  all["query_reply.script.stopped"] = script_outcome({.reply = "-ERR\r\n", .was_stopped = true});
  add_sorted_set(all);
  add_collection_queries(all);
}

}  // namespace dht::wire
