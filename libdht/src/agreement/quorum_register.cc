#include "agreement/quorum_register.h"

#include <algorithm>

#include "agreement/quorum.h"
#include "base/assert.h"

namespace dht::agreement {

namespace {

// Pause for a random time after a failed round. Otherwise two proposers could outbid each other for ever. The longest
// pause doubles with each failure, up to 256 ms, because a cluster without a leader must not wait longer.
constexpr Duration kFirstPause = std::chrono::milliseconds{4};
constexpr unsigned kMostDoublings = 6;
constexpr Duration kLongestPause = kFirstPause * (1 << kMostDoublings);

Duration random_pause(unsigned failures, std::uint64_t random) {
  const Duration longest = kFirstPause * (1 << std::min(failures, kMostDoublings));
  return Duration{static_cast<Duration::rep>(random % static_cast<std::uint64_t>(longest.count()))};
}

}  // namespace

QuorumRegister::QuorumRegister(NodeId self, std::uint64_t boot, Scheduler& scheduler, AskVoter ask_voter)
    : self_(self), boot_(boot), scheduler_(scheduler), ask_voter_(std::move(ask_voter)), acceptor_(self) {
  DHT_ASSERT(self && boot != 0);
}

QuorumRegister::~QuorumRegister() = default;

void QuorumRegister::become(ClusterMapPtr chosen, AcceptorState remembered) {
  DHT_ASSERT(chosen != nullptr && chosen->cluster == remembered.cluster);
  for (auto& operation : std::exchange(operations_, {})) {
    RegisterOutcome outcome = operation->given_up(known_, Errc::stopped);
    ended_.emplace_back(std::move(operation), std::move(outcome));
  }
  deliver_later();
  round_.reset();
  pause_.reset();
  deadline_.reset();
  known_ = std::move(chosen);
  acceptor_ = Acceptor(self_, std::move(remembered));
}

void QuorumRegister::learn(const ClusterMapPtr& chosen) {
  if (known_ == nullptr || chosen->cluster != known_->cluster) return;
  if (chosen->revision <= known_->revision) return;
  known_ = chosen;
  if (chosen->leader == self_) yields_above_.reset();  // the winner has no rival
  // End the pause: `chosen` may settle the operation. It may show that this node is elected, and the cluster has no
  // leader until this node knows that.
  if (pause_) pause_ = scheduler_.call_later(Duration{}, [this] { end_pause(); });
}

wire::Answer QuorumRegister::on_call(const wire::Call& call) {
  const bool is_prepare = call.kind == wire::CallKind::prepare;
  DHT_ASSERT(is_prepare || call.kind == wire::CallKind::accept);
  const wire::VoterRequest request = call.voter.value_or(wire::VoterRequest{});
  wire::Answer answer = is_prepare ? acceptor_.prepare(request) : acceptor_.accept(request, call.map);
  if (answer.error == Errc::conflict) answer.map = known_;
  return answer;
}

void QuorumRegister::read(ReadHandler handler) {
  submit(false, nullptr, [handler = std::move(handler)](const RegisterOutcome& outcome) mutable {
    handler(outcome.error, outcome.newest);
  });
}

void QuorumRegister::compare_and_set(Revision expected, ClusterMapPtr next, WriteHandler handler) {
  auto change = [expected, next = std::move(next)](const ClusterMapPtr& newest) -> ClusterMapPtr {
    if (newest->revision != expected || next == nullptr) return nullptr;
    return may_follow(*newest, *next) && !violation(*next, newest.get()) ? next : nullptr;
  };
  submit(false, std::move(change), [expected, handler = std::move(handler)](const RegisterOutcome& outcome) mutable {
    const bool refused = outcome.error == Errc::conflict && outcome.newest->revision == expected;
    handler(refused ? make_error_code(Errc::corrupt) : outcome.error, outcome.newest);
  });
}

void QuorumRegister::elect(PaxosRound::Change change, ElectHandler handler) {
  submit(true, std::move(change), [handler = std::move(handler)](const RegisterOutcome& outcome) mutable {
    handler(outcome.error, outcome.newest, outcome.confirmed_ms_ago);
  });
}

void QuorumRegister::give_up_election() {
  const auto found = std::find_if(operations_.begin(), operations_.end(),
                                  [](const auto& operation) { return operation->is_election(); });
  if (found == operations_.end()) return;
  RegisterOutcome outcome = (*found)->given_up(known_, Errc::not_applied);
  if (found == operations_.begin()) return end_operation(std::move(outcome));
  ended_.emplace_back(std::move(*found), std::move(outcome));
  operations_.erase(found);
  deliver_later();
}

void QuorumRegister::submit(bool election, PaxosRound::Change change, RegisterOperation::Handler handler) {
  DHT_ASSERT(known_ != nullptr);
  operations_.push_back(std::make_unique<RegisterOperation>(election, std::move(change), std::move(handler)));
  if (operations_.size() == 1) begin_operation();
}

void QuorumRegister::begin_operation() {
  failures_ = 0;
  yields_above_ = current().is_election() ? std::optional(acceptor_.state().promised) : std::nullopt;
  const Duration wait = current().is_election() ? wait_for_minority_ : Duration{0};
  deadline_ = scheduler_.call_later(kPatience + extra_patience_ + wait,
                                    [this] { end_operation(current().given_up(known_, Errc::not_applied)); });
  begin_round();
}

void QuorumRegister::begin_round() {
  RegisterOperation& operation = current();
  PaxosRound::Change change;
  if (!operation.is_read()) change = [&operation](const ClusterMapPtr& newest) { return operation.change(newest); };
  ++round_number_;
  round_known_ = known_->revision;
  round_.emplace(wire::Ballot{.counter = ++counter_, .node = self_, .boot = boot_}, known_, operation.is_election(),
                 std::move(change));
  round_->set_awaits_all(operation.is_election() && wait_for_minority_ > Duration{0});
  minority_deadline_.reset();
  send_asks();
}

/// Sends the requests of the round. A voter may answer inside `send`, which can add requests. The loop of the outer
/// call sends these requests, too.
void QuorumRegister::send_asks() {
  if (sending_) return;
  sending_ = true;
  while (round_) {
    auto asks = round_->take_asks();
    if (asks.empty()) break;
    if (round_->proposes_change()) current().on_proposed(asks.front().map);
    const std::uint64_t round = round_number_;
    for (OutgoingVoterRequest& ask : asks)
      send(round, std::move(ask));
  }
  sending_ = false;
  if (!round_) return;
  if (round_->state() != PaxosRound::State::running) return end_round();
  if (!minority_deadline_) prolong_wait_for_minority();
}

void QuorumRegister::prolong_wait_for_minority() {
  if (round_ && round_->awaits_minority())
    minority_deadline_ = scheduler_.call_later(wait_for_minority_, [this] { give_up_minority(); });
}

void QuorumRegister::give_up_minority() {
  if (!round_) return;
  // Later rounds do not wait, or two candidates could outbid each other for ever.
  if (round_->awaits_minority()) wait_for_minority_ = Duration{0};
  round_->set_awaits_all(false);
  send_asks();
}

void QuorumRegister::send(std::uint64_t round, OutgoingVoterRequest ask) {
  const NodeId voter = ask.request.voter;
  wire::Call call;
  call.kind = ask.kind;
  call.voter = ask.request;
  call.map = std::move(ask.map);
  ask_voter_(*ask.directory, voter, std::move(call),
             [this, round, voter, kind = ask.kind](std::error_code error, const wire::Answer& answer) {
               on_answer(round, voter, kind, error, answer);
             });
}

void QuorumRegister::on_answer(std::uint64_t round, NodeId voter, wire::CallKind kind, std::error_code error,
                               const wire::Answer& answer) {
  if (answer.reply) counter_ = std::max(counter_, answer.reply->promised.counter);
  if (answer.map != nullptr) learn(answer.map);
  if (!round_ || round != round_number_) return;
  if (error || answer.error || !answer.reply) {
    round_->on_no_answer(voter, kind);
  } else {
    round_->on_reply(voter, kind, *answer.reply);
  }
  send_asks();
}

void QuorumRegister::end_round() {
  const PaxosRound round = *std::exchange(round_, std::nullopt);
  if (round.chosen() == nullptr) return try_again();
  learn(round.chosen());
  if (round.state() == PaxosRound::State::changed) {
    return end_operation({.newest = round.chosen(), .confirmed_ms_ago = round.confirmed_ms_ago()});
  }
  const bool may_change = round.state() == PaxosRound::State::written_back && !current().is_read();
  if (may_change && !current().has_succeeded(*round.chosen())) return begin_round();
  end_operation(current().settled(round.chosen()));
}

void QuorumRegister::try_again() {
  const bool wiser = known_->revision > round_known_;
  pause_ = scheduler_.call_later(wiser ? Duration{} : random_pause(failures_++, scheduler_.random()),
                                 [this] { end_pause(); });
}

void QuorumRegister::end_pause() {
  pause_.reset();
  // Let a rival finish, because a winner that is outbid between its phases must wait for a whole lease. Do it only
  // once, because the rival may be unable to win.
  const wire::Ballot& promised = acceptor_.state().promised;
  const bool has_rival = yields_above_ && promised > *yields_above_ && promised.node != self_;
  if (!has_rival) return begin_round();
  yields_above_.reset();
  pause_ = scheduler_.call_later(kLongestPause, [this] { end_pause(); });
}

void QuorumRegister::end_operation(RegisterOutcome outcome) {
  round_.reset();
  pause_.reset();
  deadline_.reset();
  ended_.emplace_back(std::move(operations_.front()), std::move(outcome));
  operations_.pop_front();
  deliver_later();
  if (!operations_.empty()) begin_operation();
}

void QuorumRegister::deliver_later() {
  if (!ended_.empty() && delivery_ == nullptr) delivery_ = scheduler_.call_later(Duration{}, [this] { deliver(); });
}

/// Calls only one handler, because the handler may destroy this register.
void QuorumRegister::deliver() {
  auto [operation, outcome] = std::move(ended_.front());
  ended_.pop_front();
  delivery_.reset();
  deliver_later();
  operation->end(std::move(outcome));
}

}  // namespace dht::agreement
