#include "node/member_queries.h"

#include <algorithm>
#include <utility>

#include "node/session/routing/forwarder.h"
#include "wire/message_type.h"
#include "wire/query.h"

namespace dht::node {
namespace {

constexpr Lane kQueryLane = Lane::replication;
constexpr auto kQueryType = static_cast<std::uint16_t>(wire::MessageType::query);
constexpr auto kQueryReplyType = static_cast<std::uint16_t>(wire::MessageType::query_reply);
constexpr const char* kOutOfReach = "cannot be reached";

}  // namespace

void MemberQueries::set_answerer(Answerer answerer) {
  strand_.post([this, answerer = std::move(answerer)]() mutable { answerer_ = std::move(answerer); });
}

void MemberQueries::ask(ClusterMapPtr map, std::string question, std::optional<std::string> only,
                        base::MemberAnswersHandler handler) {
  has_asked_ = true;
  strand_.post([this, map = std::move(map), question = std::move(question), only = std::move(only),
                handler = std::move(handler)]() mutable {
    const std::uint64_t id = ++last_id_;
    auto report = [handler = std::move(handler)](std::vector<Asked> all) mutable {
      std::vector<base::MemberAnswer> answers;
      for (Asked& asked : all) {
        if (asked.is_awaited()) asked.answer.failure = "does not answer";
        answers.push_back(std::move(asked.answer));
      }
      std::ranges::stable_sort(answers, {}, &base::MemberAnswer::member);
      handler(std::move(answers));
    };
    Query& query =
        open_[id] = {{}, std::move(report), strand_.call_later(base::kMemberPatience, [this, id] { end(id); })};
    for (const NodeRecord& node : map->nodes) {
      if (only && node.name != *only) continue;
      query.asked.push_back({.peer = {node.address, map->cluster, node.id}, .answer = {.member = node.name}});
      send(id, question, node, query.asked.back());
    }
    end_if_complete(id);
  });
}

void MemberQueries::call(ClusterMapPtr map, NodeId member, std::string question, Function<bool()> keeps_waiting,
                         CallHandler handler) {
  has_asked_ = true;
  strand_.post([this, map = std::move(map), member, question = std::move(question),
                keeps_waiting = std::move(keeps_waiting), handler = std::move(handler)]() mutable {
    const NodeRecord* const node = map->find(member);
    if (node == nullptr) return handler(Errc::unreachable, {});
    const Peer peer{node->address, map->cluster, member};
    const std::uint64_t id = ++last_id_;
    Query& query = open_[id] = {{{.peer = peer}}, [handler = std::move(handler)](std::vector<Asked> all) mutable {
                                  Asked& asked = all.front();
                                  if (!asked.answer.body.empty()) return handler({}, std::move(asked.answer.body));
                                  handler(asked.may_have_arrived ? Errc::outcome_unknown : Errc::unreachable, {});
                                }};
    check_later(id, std::move(keeps_waiting));
    send(id, question, *node, query.asked.front());
    end_if_complete(id);
  });
}

void MemberQueries::check_later(std::uint64_t id, Function<bool()> keeps_waiting) {
  open_.at(id).timer =
      strand_.call_later(kCheckInterval, [this, id, keeps_waiting = std::move(keeps_waiting)]() mutable {
        keeps_waiting() ? check_later(id, std::move(keeps_waiting)) : end(id);
      });
}

void MemberQueries::send(std::uint64_t id, const std::string& question, const NodeRecord& node, Asked& asked) {
  if (node.id == self_) {
    return answer(question, [this, id](std::string own) {
      strand_.post([this, id, own = std::move(own)]() mutable { take(id, self_, std::move(own)); });
    });
  }
  if (node.state == NodeState::down) {
    asked.answer.failure = "is down";
    return;
  }
  const SendResult sent = transport_.send(asked.peer, kQueryLane, {kQueryType, encode(wire::QueryFrame{id, question})});
  asked.connection = sent.connection;
  asked.may_have_arrived = !sent.error;
  if (sent.error) asked.answer.failure = kOutOfReach;
}

void MemberQueries::answer(std::string question, Reply reply) const {
  answerer_ ? answerer_(std::move(question), std::move(reply)) : reply({});
}

bool MemberQueries::takes(Lane lane, Frame frame) noexcept {
  return lane == kQueryLane && (frame.type == kQueryType || frame.type == kQueryReplyType);
}

void MemberQueries::on_request(const LinkInfo& from, Frame frame) {
  const auto query = wire::decode_query(frame.payload);
  if (!query || frame.type != kQueryType) return transport_.close_link(from.link);
  strand_.post([this, link = from.link, id = query->id, question = std::string(query->body)]() mutable {
    answer(std::move(question), [&transport = transport_, link, id](const std::string& body) {
      // A reply that does not fit would close the connection, which also carries the acknowledgements of writes.
      if (transport.has_room_for_reply(link, body.size()))
        static_cast<void>(transport.reply(link, {kQueryReplyType, encode(wire::QueryFrame{id, body})}));
    });
  });
}

void MemberQueries::on_reply(const Peer& peer, Frame frame) {
  const auto reply = wire::decode_query(frame.payload);
  if (!reply || frame.type != kQueryReplyType) return;
  strand_.post([this, member = peer.node, id = reply->id, body = std::string(reply->body)]() mutable {
    take(id, member, std::move(body));
  });
}

void MemberQueries::on_broken(ConnectionId connection, std::error_code reason) {
  if (!has_asked_) return;
  strand_.post([this, connection, reason] {
    for (auto next = open_.begin(); next != open_.end();) {
      auto& [id, query] = *next++;
      for (Asked& asked : query.asked) {
        if (asked.connection != connection || !asked.is_awaited()) continue;
        asked.answer.failure = kOutOfReach;
        asked.may_have_arrived = !was_never_established(reason);
      }
      end_if_complete(id);
    }
  });
}

void MemberQueries::take(std::uint64_t id, NodeId member, std::string answer) {
  const auto query = open_.find(id);
  if (query == open_.end()) return;
  const auto asked = std::ranges::find(query->second.asked, member, [](const Asked& one) { return one.peer.node; });
  if (asked == query->second.asked.end() || !asked->is_awaited()) return;
  asked->may_have_arrived = !answer.empty();
  if (answer.empty()) asked->answer.failure = "has no server";
  asked->answer.body = std::move(answer);
  end_if_complete(id);
}

void MemberQueries::end_if_complete(std::uint64_t id) {
  if (std::ranges::none_of(open_.at(id).asked, &Asked::is_awaited)) end(id);
}

void MemberQueries::end(std::uint64_t id) {
  Query query = std::move(open_.extract(id).mapped());
  query.handler(std::move(query.asked));
}

}  // namespace dht::node
