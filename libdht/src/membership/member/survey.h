// Survey: resolves names and says hello to addresses, and knows which of these questions are in flight.
//
// The handler of a question runs in a later task, when the question is no longer in flight. It does not run after
// `cancel`, or for a greeting that `LocalMember::stop` has ended.
//
// Thread rule: the membership's strand.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <system_error>
#include <utility>
#include <vector>

#include "membership/member/local_member.h"

namespace dht::cluster {

/// The result of a `hello`. `error` and `answer` are those of `ControlClient::Handler`.
struct Greeting {
  Address address{};
  Instant asked_at{};
  std::error_code error{};
  wire::Answer answer{};

  /// The map of the answering node, or null.
  ClusterMapPtr map() const { return error || answer.error ? nullptr : answer.map; }
  /// For people: why there is no map.
  std::string fault() const;
};

class Survey {
 public:
  using Handler = Function<void(const Greeting&)>;
  using CheckHandler = Function<void(std::optional<wire::Answer> refused)>;

  explicit Survey(LocalMember& member) : member_(member) {}

  /// `handler` receives no address if the name does not resolve. Does nothing if this look-up is in flight.
  /// After `timeout` the look-up no longer counts as in flight, and `handler` does not run.
  void resolve(const Address& name, Function<void(std::error_code, const std::vector<Address>&)> handler,
               std::optional<Duration> timeout = {});
  /// Names no node id, because the answer of any node at `address` is of use.
  void greet(const Address& address, Duration timeout, Handler handler, std::optional<wire::Call> call = {});
  /// Greets a random node of `map` other than this node, if there is one.
  void greet_any(const ClusterMap& map, Handler handler);
  /// Checks that `node` answers at the address that it advertises. If not, other nodes could never connect to `node`,
  /// and `handler` receives a refusal with the reason. The check counts as a greeting of `found_at`.
  void check_address(const NodeRecord& node, Duration timeout, CheckHandler handler, const Address& found_at = {}) {
    check(node, found_at, false, timeout, std::move(handler));
  }
  /// Like `check_address`, and `node` also checks the address of this node. Only that refusal may be final.
  void check_both_addresses(const NodeRecord& node, Duration timeout, CheckHandler handler) {
    check(node, {}, true, timeout, std::move(handler));
  }

  bool is_greeting(const Address& address) const { return greeted_.contains(address); }
  bool is_greeting() const noexcept { return !greeted_.empty(); }
  bool is_done() const noexcept { return greeted_.empty() && names_.empty(); }
  /// Calls `then` once, when nothing is in flight, perhaps before this function returns.
  void when_done(Function<void()> then);
  Task<> done();
  /// Ignores the answers to all questions so far.
  void cancel();

 private:
  void check(const NodeRecord& node, const Address& found_at, bool wants_call_back, Duration timeout,
             CheckHandler handler);
  void send(const Address& address, const Address& counted_as, wire::Call call, Duration timeout, Handler handler);
  void finish_if_done();

  LocalMember& member_;
  std::multiset<Address> greeted_;
  std::map<Address, std::unique_ptr<Scheduler::Timer>> names_;  ///< the look-ups in flight, with their timeouts
  std::uint64_t round_ = 0;                                     ///< counts the calls of `cancel`
  Function<void()> then_;
};

}  // namespace dht::cluster
