#include "membership/member/survey.h"

#include <dht/error.h>

#include "leader/requests/admission.h"

namespace dht::cluster {

std::string Greeting::fault() const {
  if (!error) return answer.hello.seeker ? "the node has no cluster yet" : answer.message;
  if (error == Errc::unreachable || error == std::errc::connection_refused) return "no dht node answers there";
  if (error == std::errc::protocol_error) return "another program answers there";
  if (error == Errc::outcome_unknown) return "it has not answered in time";
  if (error == Errc::incompatible) return "the node uses another version of the protocol";
  if (error == Errc::access_denied) return "the cluster secret or TLS does not fit, as this node's log explains";
  return error.message();
}

void Survey::resolve(const Address& name, Function<void(std::error_code, const std::vector<Address>&)> handler,
                     std::optional<Duration> timeout) {
  if (!names_.try_emplace(name).second) return;
  if (timeout) {
    names_[name] = member_.scheduler().call_later(*timeout, [this, name] {
      const auto running = names_.extract(name);
      finish_if_done();
    });
  }
  member_.transport().resolve(name, [this, name, round = round_, handler = std::move(handler)](
                                        std::error_code error, std::vector<Address> addresses) mutable {
    if (error) addresses.clear();
    member_.scheduler().post([this, name, round, error, addresses, handler = std::move(handler)]() mutable {
      if (round != round_ || names_.erase(name) == 0) return;
      handler(error, addresses);
      finish_if_done();
    });
  });
}

void Survey::greet(const Address& address, Duration timeout, Handler handler, std::optional<wire::Call> call) {
  if (!call) call = member_.make_call(wire::CallKind::hello);
  send(address, address, *std::move(call), timeout, std::move(handler));
}

void Survey::greet_any(const ClusterMap& map, Handler handler) {
  std::vector<Address> others;
  for (const NodeRecord& node : map.nodes) {
    // Ask joining nodes, too: they may be members now, and the others may have new addresses or be gone.
    if (node.id != member_.id()) others.push_back(member_.addresses().peer_of(map, node.id).address);
  }
  if (!others.empty()) greet(others[member_.scheduler().random() % others.size()], member_.lease(), std::move(handler));
}

void Survey::check(const NodeRecord& node, const Address& found_at, bool wants_call_back, Duration timeout,
                   CheckHandler handler) {
  wire::Call call = member_.make_call(wire::CallKind::hello);
  call.hello.wants_no_map = true;
  call.hello.wants_call_back = wants_call_back;
  auto judge = [this, node, wants_call_back, handler = std::move(handler)](const Greeting& greeting) mutable {
    if (wants_call_back && !greeting.error && greeting.answer.error) return handler(greeting.answer);
    auto refused = judge_address(node, greeting.error ? NodeId{} : greeting.answer.hello.who);
    // Disconnect after a refusal, so that the next check resolves the name again: the name may lead to the right node
    // later. Otherwise stay connected, because a call on a closing connection would fail.
    if (refused) member_.transport().disconnect({.address = node.address});
    if (refused && wants_call_back) refused->try_later = true;
    handler(std::move(refused));
  };
  send(node.address, found_at, std::move(call), timeout, std::move(judge));
}

void Survey::send(const Address& address, const Address& counted_as, wire::Call call, Duration timeout,
                  Handler handler) {
  auto on_answer = [this, address, entry = greeted_.insert(counted_as), round = round_,
                    asked_at = member_.scheduler().now(),
                    handler = std::move(handler)](std::error_code error, wire::Answer answer) mutable {
    if (round != round_ || error == Errc::stopped) return;
    greeted_.erase(entry);
    handler({address, asked_at, error, std::move(answer)});
    finish_if_done();
  };
  member_.calls().call(Peer{.address = address}, std::move(call), timeout, std::move(on_answer));
}

void Survey::when_done(Function<void()> then) {
  then_ = std::move(then);
  finish_if_done();
}

Task<> Survey::done() {
  Task<> task;
  when_done(task.handler());
  return task;
}

void Survey::finish_if_done() {
  if (is_done() && then_) std::exchange(then_, nullptr)();
}

void Survey::cancel() {
  ++round_;
  greeted_.clear();
  names_.clear();
  then_ = nullptr;
}

}  // namespace dht::cluster
