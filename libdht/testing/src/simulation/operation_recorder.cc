#include "operation_recorder.h"

#include <utility>

#include <fmt/format.h>

namespace dht::testing::simulation {

std::string padded(const std::string& value, std::size_t padding) {
  if (padding == 0) return value;
  return fmt::format("{}+{}{}", value, padding, std::string(padding, '.'));
}

std::string head_of(std::string_view value) {
  const std::string_view head = value.substr(0, value.find('.'));
  const std::size_t plus = head.find('+');
  if (plus == std::string_view::npos) return std::string(value);
  const std::size_t length = value.size() - head.size();
  if (head.substr(plus + 1) == std::to_string(length)) return std::string(head);
  return fmt::format("{} of {} bytes", head, length);
}

OperationId OperationRecorder::ask(const Question& question, Answered answered) {
  Table& table = question.remote != nullptr ? *question.remote : world_.cluster().table(question.place);
  const std::string value = padded(question.operation.value, question.padding);
  const WriteOptions options{
      .deadline = question.deadline, .precondition = condition_of(question.operation), .ttl = question.operation.ttl};
  Open open = this->open(question, std::move(answered));
  if (question.operation.kind == Operation::Kind::get) {
    return table.get(question.key,
                     ReadOptions{.deadline = question.deadline, .changed_from = question.operation.changed_from},
                     [this, open = std::move(open)](std::error_code error, std::optional<Entry> entry) mutable {
                       if (entry) {
                         open.operation.entry = {Value(head_of(entry->value.view())), entry->version, entry->ttl};
                       }
                       if (!open.recorder.expired()) close(open, error);
                     });
  }
  WriteHandler handler = [this, open = std::move(open)](std::error_code error, WriteResult result) mutable {
    open.operation.version = result.version;
    if (!error) open.operation.existed = result.existed;
    if (!open.recorder.expired()) close(open, error);
  };
  if (question.operation.kind == Operation::Kind::put)
    return table.put(question.key, value, options, std::move(handler));
  return table.erase(question.key, options, std::move(handler));
}

OperationRecorder::Open OperationRecorder::open(const Question& question, Answered answered) {
  Open open{
      .place = question.place, .operation = question.operation, .answered = std::move(answered), .recorder = lifetime_};
  open.may_lack_room = question.may_lack_room;
  // A dht::Client gets no allowance: it must never pass on an answer from outside of the home cluster.
  const bool is_there =
      question.place != kRemote && world_.is_running(question.place) && world_.is_at_home(question.place);
  open.is_taken_later =
      is_there && (world_.cluster().is_paused(question.place) || !world_.cluster().node(question.place).is_ready());
  if (question.padding != 0) open.operation.value = head_of(padded(question.operation.value, question.padding));
  // The wait may last until the node is in another cluster.
  if (question.operation.changed_from) open.is_taken_later = is_there;
  open.operation.invoked = world_.timeline().now();
  if (question.operation.changed_from) open.operation.due = world_.earliest_end(question.deadline);
  if (question.operation.ttl.kind() == Ttl::Kind::after)
    open.operation.due = world_.earliest_end(question.operation.ttl.time());
  open.ticket = begin_call(
      question.place,
      fmt::format("{} of {}", question.operation.kind == Operation::Kind::get ? "get" : "write", question.key));
  if (question.on_record) open.line = ledger_.write(question.key, open.operation);
  return open;
}

HandlerCalls::Ticket OperationRecorder::begin_call(std::size_t place, std::string what) {
  ++under_way_[place];
  ++under_way_in_all_;
  ++asked_;
  return answers_.ask(std::move(what));
}

bool OperationRecorder::end_call(std::size_t place, HandlerCalls::Ticket ticket) {
  if (auto twice = answers_.answer(ticket)) {
    findings_.add("answered once", std::move(twice));
    return false;
  }
  --under_way_[place];
  --under_way_in_all_;
  return true;
}

void OperationRecorder::close(Open& open, std::error_code error) {
  if (!end_call(open.place, open.ticket)) return;
  const bool has_no_server = error == Errc::unreachable || error == Errc::conflict || error == Errc::no_cluster;
  if (open.place == kRemote && has_no_server) error = Errc::not_applied;
  if (error == Errc::no_cluster && world_.is_outside(open.place)) error = Errc::not_applied;
  if (open.may_lack_room && error == Errc::out_of_memory) error = Errc::not_applied;
  findings_.add("lawful answers", unlawful(open.operation, error));
  open.operation.outcome = outcome_of(open.operation.kind, error);
  if (is_from_elsewhere(open)) {
    findings_.excuse(Excuse::answers_after_removal);
    open.operation.outcome = Operation::Outcome::unknown;
    open.operation.version = 0;
    open.operation.existed.reset();
    open.operation.entry.reset();
  }
  const bool is_known = open.operation.outcome != Operation::Outcome::unknown;
  if (is_known) open.operation.returned = world_.timeline().now();
  if (open.line) **open.line = open.operation;
  if (open.answered) open.answered(open.operation);
}

/// True if the answer may come from outside of the home cluster: the node was given up while it was paused or had no
/// lease, and took the operation only after it knew this.
bool OperationRecorder::is_from_elsewhere(const Open& open) {
  return world_.do_leavers_serve() && open.is_taken_later &&
         open.operation.outcome != Operation::Outcome::not_applied && world_.is_running(open.place) &&
         !world_.is_at_home(open.place);
}

std::size_t OperationRecorder::under_way(std::size_t place) const {
  const auto found = under_way_.find(place);
  return found == under_way_.end() ? 0 : found->second;
}

}  // namespace dht::testing::simulation
