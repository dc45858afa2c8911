#include "node/session/transactions/resolver.h"

#include <algorithm>
#include <utility>

#include "base/mutex.h"

namespace dht::node {

struct Resolver::Round {
  Round(std::shared_ptr<void> owner, PartitionId of_home, const replica::StoredDecision& decision)
      : session(std::move(owner)), home(of_home), id(decision.id), unanswered(decision.participants.size()) {}

  const std::shared_ptr<void> session;
  const PartitionId home;
  const wire::TransactionId id;
  base::Mutex mutex;
  std::size_t unanswered DHT_GUARDED_BY(mutex);
  std::vector<PartitionId> applied DHT_GUARDED_BY(mutex);
};

template <typename Kind>
void Resolver::send(Kind request, PartitionId partition, Instant deadline, request::Handler<Kind> handler) {
  router_.begin(make_operation(request, std::move(handler), operations_.next_id(), deadline, partition));
}

void Resolver::apply(PartitionId home, const replica::StoredDecision& decision) {
  const auto round = std::make_shared<Round>(keep_alive(), home, decision);
  const Instant deadline = end_of_round(table_.now());
  for (const PartitionId participant : decision.participants) {
    const auto on_answer = [this, round, participant](std::error_code error, std::monostate) {
      on_applied(*round, participant, error);
    };
    send<request::Finish>({decision.id, true}, participant, deadline, on_answer);
  }
}

void Resolver::on_applied(Round& round, PartitionId participant, std::error_code error) {
  std::vector<PartitionId> applied;
  {
    const base::Lock lock(round.mutex);
    if (!error) round.applied.push_back(participant);
    if (--round.unanswered > 0) return;
    applied = std::move(round.applied);
  }
  std::ranges::sort(applied);
  const Instant next_apply = table_.now() + table_.patience();
  table_.step_primary(round.home, [&](PrimaryRole& primary, ReplicaActions& effects) {
    primary.ledger().note_applied(round.id, applied, next_apply, effects);
  });
}

void Resolver::finish(PartitionId participant, const request::Finish& request) {
  send<request::Finish>(request, participant, end_of_round(table_.now()), [](std::error_code, std::monostate) {});
}

void Resolver::push(PartitionId participant, PartitionId home, const request::Push& request) {
  using State = request::Push::Result;
  if (home >= table_.size()) return;
  const auto on_answer = [this, session = keep_alive(), participant, id = request.id](std::error_code error,
                                                                                      State state) {
    if (!error && state != State::open) finish(participant, {id, state == State::committed});
  };
  send<request::Push>(request, home, table_.now() + table_.lease(), on_answer);
}

}  // namespace dht::node
