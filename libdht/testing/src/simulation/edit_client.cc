#include "edit_client.h"

#include <utility>

#include <fmt/format.h>

#include <dht/error.h>

#include "model/collection_query.h"
#include "model/patch.h"

namespace dht::testing::simulation {
namespace {

constexpr std::size_t kMostEditsAtOnce = 3;
/// With this many edits of unknown outcome the client goes on with a new key, so that the search stays small.
constexpr std::size_t kMostUnknownEdits = 3;
constexpr unsigned kRemoteEditPercent = 25;
constexpr unsigned kOtherTypePercent = 4;
constexpr unsigned kLargeKeyPercent = 50;
constexpr unsigned kWithHomePercent = 30;

/// Asks for the elements with the two names of `read`, and for the size. The answer has the form of the model.
void send_query(Table& table, std::string_view key, const ModelEdit& read, const TransactionOptions& options,
                auto answer) {
  const base::CollectionQuery query{.kind = base::CollectionQuery::Kind::matching,
                                    .text = fmt::format("[{}{}]", read.words.at(0), read.words.at(1))};
  const std::string encoded = base::encode_query(query);
  const TransactionStep step = base::query_step(key, encoded);
  table.transact({&step, 1}, options, [answer, query](std::error_code error, const TransactionResult& result) {
    if (error) return answer(error, nullptr);
    const base::Excerpt found = base::excerpt_in(result.steps.at(0), query);
    const std::string elements = found.elements.empty() ? text_of(ModelValue{}) : answer_text({}, found.elements);
    const Value text(fmt::format("{} of {}", elements, found.size));
    answer(error, &text);
  });
}

}  // namespace

EditClient::EditClient(OperationRecorder& recorder, const Losses& losses, const Setting& setting,
                       std::vector<Table*> remotes, std::uint64_t seed)
    : MemberClient(recorder, losses, setting, seed), remotes_(std::move(remotes)) {
  set_rest(setting.rest * 4);
  use_next_key();
}

void EditClient::use_next_key() {
  key_ = fmt::format("edited-{}", used_keys_++);
  prefers_hash_ = dice_.percent(50);
  has_large_field_ = dice_.percent(kLargeKeyPercent);
  is_key_spoiled_ = false;
}

void EditClient::act(std::size_t /*place*/) {
  const std::vector<std::size_t> members = serving_members();
  std::vector<Request> requests(dice_.between(1, kMostEditsAtOnce));
  for (Request& request : requests) {
    const bool is_remote = !remotes_.empty() && dice_.percent(kRemoteEditPercent);
    const std::size_t place = is_remote ? kRemote : dice_.pick(members);
    request = {draw_edit(), begin(place, "edit of " + key_), is_remote ? NodeId{} : recorder_.world().id(place)};
  }
  in_flight_ = requests.size();
  for (const Request& request : requests)
    send(request);
}

/// Few names, so that edits meet, and the last element is often erased.
ModelEdit EditClient::draw_edit() {
  using enum Edit::Kind;
  const auto name = [this] { return std::string(1, "abcd"[dice_.below(4)]); };
  const auto value = [this] { return dice_.percent(20) ? "text" : std::to_string(dice_.below(1000)); };
  if (dice_.percent(15)) return dice_.percent(50) ? ModelEdit{} : ModelEdit{.words = {name(), name()}};
  if (dice_.percent(kOtherTypePercent)) prefers_hash_ = !prefers_hash_;
  const std::size_t drawn = dice_.below(10);
  if (!prefers_hash_) {
    if (drawn < 2) return {pop_members, {std::to_string(dice_.below(3)), std::to_string(dice_.below(1000))}};
    return {drawn < 7 ? add_members : drawn < 9 ? erase_members : find_members, {name(), name()}};
  }
  if (drawn == 0 && has_large_field_) return {put_fields, {"e", std::string(base::kLeastPatchedBytes, 'x') + name()}};
  if (drawn < 2) return {put_fields, {name(), value(), name(), value()}};
  if (drawn < 3) return {put_absent_fields, {name(), value()}};
  if (drawn < 6) return {add_to_field, {name(), dice_.percent(50) ? "7" : "-3"}};
  if (drawn < 7) return {add_float_to_field, {name(), "0.5"}};
  return {drawn < 9 ? erase_fields : find_fields, {name(), name()}};
}

void EditClient::send(const Request& request) {
  const std::size_t place = request.call.place;
  Table& table = place == kRemote ? *dice_.pick(remotes_) : recorder_.world().cluster().table(place);
  const auto answer = [this, request, alive = std::weak_ptr(lifetime_)](std::error_code error, const Value* value) {
    if (!alive.expired()) on_answer(request, error, value != nullptr ? std::optional(value->view()) : std::nullopt);
  };
  if (!request.edit.kind && !request.edit.words.empty())
    return send_query(table, key_, request.edit, {deadline_}, answer);
  if (!request.edit.kind) {
    table.get(key_, {.deadline = deadline_}, [answer](std::error_code error, std::optional<Entry> entry) {
      answer(error, entry ? &entry->value : nullptr);
    });
    return;
  }
  const std::vector<std::string_view> words(request.edit.words.begin(), request.edit.words.end());
  const Edit edit(*request.edit.kind, words);
  std::vector<TransactionStep> steps{edit.on(key_)};
  if (has_large_field_ && dice_.percent(kWithHomePercent)) {
    has_used_home_ = true;
    steps.insert(dice_.percent(70) ? steps.begin() : steps.end(), TransactionStep::read("edited-home"));
  }
  const std::size_t own = steps.front().key == key_ ? 0 : 1;
  table.transact(steps, {.deadline = deadline_}, [answer, own](std::error_code error, const TransactionResult& result) {
    answer(error, !error && result.steps.at(own).value ? &*result.steps[own].value : nullptr);
  });
}

void EditClient::on_answer(const Request& request, std::error_code error, std::optional<std::string_view> bytes) {
  end(request.call, error);
  const bool is_answer = !error || error == Errc::wrong_type || error == Errc::not_an_integer;
  if (is_answer) {
    round_.push_back({request.edit, answer_text(error, bytes)});
  } else if (outcome_of(Operation::Kind::put, error) == Operation::Outcome::unknown) {
    round_.push_back({request.edit});
  }
  if ((is_answer || error == Errc::outcome_unknown) && may_have_run_elsewhere(request)) is_key_spoiled_ = true;
  if (--in_flight_ == 0) end_round();
}

/// A node that was given up edits the key in a cluster of its own, and may bring that value back, also after a crash.
bool EditClient::may_have_run_elsewhere(const Request& request) {
  World& world = recorder_.world();
  const std::size_t place = request.call.place;
  if (place == kRemote) return false;
  if (world.is_running(place)) return !world.is_at_home(place);
  const ClusterMapPtr map = world.newest_map();
  return !map || map->find(request.node) == nullptr;
}

void EditClient::end_round() {
  const std::vector<AnsweredEdit> round = std::exchange(round_, {});
  if (is_key_spoiled_ || !check(key_, round)) {
    histories_.erase(key_);
    use_next_key();
  } else if (histories_[key_].unknown_outcomes() >= kMostUnknownEdits) {
    use_next_key();
  }
}

bool EditClient::check(const std::string& key, const std::vector<AnsweredEdit>& round) {
  const std::optional<std::string> reason = histories_[key].observe(round);
  // The loss of a home can undo the edit.
  if (reason) suspect("exact edits", has_used_home_ ? "" : key, fmt::format("for {} {}", key, *reason));
  return !reason;
}

void EditClient::check_at_rest(Table& table) {
  for (const auto& [key, history] : histories_) {
    std::error_code error;
    const std::optional<Entry> entry = table.get(key, error);
    if (!error) check(key, {{{}, answer_text({}, entry ? std::optional(entry->value.view()) : std::nullopt)}});
  }
}

}  // namespace dht::testing::simulation
