#include "node/session/routing/outcome_resolver.h"

#include <cstdint>
#include <optional>
#include <utility>

#include "node/session/routing/request_operation.h"

namespace dht::node {

using request::Inquiry;

void OutcomeResolver::resolve(Reply reply, const OperationTable::Filter& is_in_doubt) {
  const auto is_wanted = [&](const Operation& one) { return one.is_forwarded_write() && is_in_doubt(one); };
  for (const OperationId id : parts_.operations.ids_of(is_wanted))
    resolve(reply, is_in_doubt, id);
}

void OutcomeResolver::resolve(Reply reply, const OperationTable::Filter& is_in_doubt, OperationId id) {
  OperationPtr question;
  Admission::Ticket unused;  // operations for other partitions need its place
  const OperationPtr ended = parts_.operations.take(id, [&](Operation& write) {
    if (!write.is_forwarded_write() || !is_in_doubt(write)) return false;
    if (reply == Reply::is_lost) write.sent_to = {};
    if (write.inquiry == Inquiry::none && write.attempt.id != 0 && !write.is_relayed && write.round < UINT8_MAX) {
      write.inquiry = Inquiry::open;
      unused = std::move(write.ticket);
      question = make_question(write);
    }
    return !write.sent_to && write.inquiry != Inquiry::open;
  });
  if (ended && !ended->is_relayed) ++parts_.endings.unknown;
  if (ended) return ended->fail(Errc::outcome_unknown);
  if (!question) return;
  const OperationId asked = question->id;
  if (parts_.operations.add(question)) retries_.add(asked);
}

OperationPtr OutcomeResolver::make_question(const Operation& write) const {
  const auto on_answer = [parts = parts_, id = write.id, attempt = write.attempt.id](std::error_code error,
                                                                                     const request::Outcome& outcome) {
    take_answer(parts, id, attempt, error ? request::Outcome{} : outcome);
  };
  OperationPtr question = make_operation(request::FindOutcome{write.facts.key, write.attempt}, on_answer,
                                         parts_.operations.next_id(), write.deadline, write.partition);
  question->in_cluster = write.in_cluster;
  return question;
}

void OutcomeResolver::take_answer(const Parts& parts, OperationId id, std::uint64_t attempt,
                                  const request::Outcome& outcome) {
  const Instant now = parts.clock.now();
  const bool is_applied = outcome.state == request::Outcome::State::applied;
  std::optional<ClusterId> absent_in;
  const OperationPtr ended = parts.operations.take(id, [&](Operation& write) {
    if (!write.is_forwarded_write() || write.attempt.id != attempt) return false;
    write.inquiry = Inquiry::closed;
    if (!outcome.proves_absence(now - write.sent_at)) return is_applied || !write.sent_to;
    write.state = Operation::State::parked;
    absent_in = write.in_cluster;
    return write.timing.flow && write.timing.flow->has_hung_up;
  });
  if (absent_in) {
    ++parts.endings.not_applied;
    return ended ? ended->fail(Errc::not_applied) : parts.host.route_in(*absent_in, id);
  }
  if (!ended) return;
  ++(is_applied ? parts.endings.applied : parts.endings.unknown);
  if (!is_applied || !ended->complete(outcome.reply())) ended->fail(Errc::outcome_unknown);
}

}  // namespace dht::node
