// The list of all samples, and the values of the data messages.
#include "samples.h"

#include <chrono>
#include <initializer_list>
#include <vector>

#include <dht/gnutls.h>
#include <dht/partitioner.h>
#include <dht/peer_protocol.h>

#include "codec/fixed.h"
#include "map/map_difference.h"
#include "message_fields.h"
#include "model/edit.h"
#include "model/sorted_set.h"
#include "pubsub/frames.h"
#include "wire/client.h"
#include "wire/fragment.h"
#include "wire/query.h"
#include "wire/read_grant.h"
#include "wire/reply_cost.h"
#include "wire/stream.h"
#include "wire/watch.h"

namespace dht::wire {
namespace {

using namespace std::literals;
using namespace request;

constexpr std::string_view kKey = "key\0\xff"sv;
constexpr Version kVersion = 0x0102030405060708;
constexpr RequestHeader kRequest{.request = 11, .deadline_ms = 12, .partition = 13, .revision = 14};
constexpr ReplyHeader kDone{.request = 11, .revision = 15};
constexpr ReplyHeader kFailed{.request = 11, .code = ReplyHeader::Code::failed, .error = 3, .revision = 15};
constexpr StreamId kStream{.partition = 21, .term = 22, .since = 23, .attempt = 24};

template <typename Message>
using Decoder = std::optional<Message> (*)(std::string_view);

/// Encodes with the function that nodes use, if a message has two.
template <typename Message>
std::string payload_of(const Message& message) {
  if constexpr (requires { encode_briefly(message); }) {
    return std::string(encode_briefly(message).bytes());
  } else {
    return encode(message);
  }
}

/// The views in `message` must stay valid.
template <typename Message>
WireSample sample_of(Decoder<Message> decode, const Message& message) {
  return {payload_of(message), [=](std::string_view bytes) { check_same(decode(bytes), std::optional(message)); }};
}

/// The sample without the header of its message.
WireSample body_of(const WireSample& message, const std::string& header) {
  return {message.bytes.substr(header.size()),
          [=](std::string_view bytes) { message.check_decoding(header + std::string(bytes)); }};
}

template <typename Number>
WireSample numbers(std::initializer_list<Number> values) {
  return {encode_fixed([&](auto& out) {
    for (const Number value : values)
      out.put(value);
  })};
}

WireSample in_frame(std::uint16_t type, Lane lane, const WireSample& payload) {
  std::string frame;
  append_frame(frame, {type, payload.bytes}, lane);
  const auto check = [=](std::string_view bytes) {
    const DecodedFrame decoded = decode_frame(bytes);
    REQUIRE(decoded.state == DecodedFrame::State::complete);
    CHECK(decoded.frame.type == type);
    CHECK((decoded.lane == lane));
    payload.check_decoding(decoded.frame.payload);
  };
  return {frame, check};
}

std::vector<Change> sample_changes() {
  return {{.key = std::string(kKey), .value = "ends", .version = 31, .copy_of = ClusterId{32}, .expires_at_ms = 33},
          {.key = "put", .value = "stays", .version = 34},
          {.kind = StorageChange::Kind::erase, .key = "erased", .version = 35}};
}

std::vector<TransactionStep> sample_steps() {
  return {TransactionStep::read(kKey, Precondition::matches(kVersion)),
          TransactionStep::put("put", "new", Precondition::equals("old"), Ttl::keep()),
          TransactionStep::erase("erased", Precondition::present()),
          TransactionStep::add("counter", -5, 41ms),
          {.action = TransactionStep::Action::expire,
           .key = "ends",
           .skips = true,
           .ttl = 42ms,
           .only_if = TransactionStep::OnlyIf::earlier}};
}

std::vector<TransactionStep> sample_edits() {
  static const Edit edit(Edit::Kind::put_fields, {"name", kKey});
  return {edit.on("hash", 41ms), {.key = "a", .returns = TransactionStep::Returns::string_before}};
}

WireSample sample_publication() {
  const pubsub::PublicationFrame frame{
      {71, 72}, 73, pubsub::Message{pubsub::TopicKind::shard_channel, "channel", "payload"}};
  return {encode_publication_head(frame.position, frame.settled, &*frame.message) + "payload",
          [=](std::string_view bytes) { CHECK((pubsub::decode_publication(bytes) == frame)); }};
}

StreamPiece sample_piece(PieceKind kind, std::vector<RangeDigest> ranges) {
  return {.stream = kStream,
          .index = 51,
          .start = kind,
          .seq = 52,
          .committed = 53,
          .last_version = kVersion,
          .starts = {{.term = 54, .first = 55}},
          .merges = {{.joiner = NodeId{56}, .number = 57, .by = 58}},
          .changes = sample_changes(),
          .ranges = std::move(ranges)};
}

constexpr ListPartition kListRequest{
    .from = 61, .page_bytes = 62, .page_entries = 63, .with_values = false, .only_counts = true, .prefix = kKey};

constexpr ChangeStamp kStamp{.revision = 81, .tick = 82};
constexpr PollRequest kPollRequest{
    .prefix = kKey, .feed = 61, .after = kStamp, .position = 62, .page_bytes = 63, .wait_ms = 64, .with_values = false};
constexpr Hold kHoldRequest{.id = 61, .releases = true};

JournalRecord sample_record() { return {{kStamp, ChangeCause::eviction}, sample_changes()}; }

StreamPiece sample_journal_piece() {
  StreamPiece piece = sample_piece(PieceKind::copied, {});
  piece.mark = {{61, 62}, ChangeCause::expiry};
  piece.journal = {.floor = 63, .feeds = {{"prefix", 64, {65, 66}, {67, 68}}}, .records = {sample_record()}};
  return piece;
}

/// The switch has no default, so a new message type does not compile until it has a sample.
void add_messages(WireSamples& all, MessageType type) {
  const auto add = [&](const std::string& name, const WireSample& payload, Lane lane = Lane::request) {
    all[name] = in_frame(static_cast<std::uint16_t>(type), lane, payload);
  };
  const auto add_with_body = [&](const char* name, const WireSample& payload) {
    add(name, payload);
    all[name + ".body"s] = body_of(payload, encode(kRequest));
  };
  switch (type) {
    case MessageType::get:
      add("get", sample_of(decode_request<Get>, {kRequest, {kKey}}));
      add("get.waiting", sample_of(decode_request<Get>, {kRequest, {kKey, kVersion}}));
      break;
    case MessageType::write:
      add("write.put",
          sample_of(decode_request<Write>,
                    {kRequest, {{WriteRequest::Kind::put, kKey, "value"}, Precondition::matches(kVersion), 71ms}}));
      add("write.erase", sample_of(decode_request<Write>, {kRequest, {{WriteRequest::Kind::erase, kKey, ""}}}));
      break;
    case MessageType::merge:
      add("merge",
          sample_of(decode_request<Merge>, {kRequest, {{NodeId{71}, ClusterId{72}, 73, sample_changes(), 74}}}));
      add("merge.cluster_wins",
          sample_of(decode_request<Merge>, {kRequest, {{.number = 73, .mode = MergeMode::check}}}));
      add("merge.check", sample_of(decode_request<Merge>, {kRequest, {{.mode = MergeMode::check}}}));
      break;
    case MessageType::drop_copies:
      add("drop_copies", sample_of(decode_request<DropCopies>, {kRequest, {ClusterId{71}}}));
      break;
    case MessageType::get_reply:
      add("get_reply.absent", sample_of(decode_reply<Get>, {kDone}));
      add("get_reply.found", sample_of(decode_reply<Get>, {kDone, Entry{Value("value"), kVersion}}));
      add("get_reply.ends", sample_of(decode_reply<Get>, {kDone, Entry{Value("value"), kVersion, 71ms}}));
      break;
    case MessageType::write_reply:
      add("write_reply", sample_of(decode_reply<Write>, {kDone, {kVersion, true}}));
      break;
    case MessageType::done_reply:
      add("done_reply.failed", sample_of(decode_reply<Merge>, {kFailed}));
      add("done_reply.wrong_node", sample_of(decode_reply<Merge>, {{.code = ReplyHeader::Code::wrong_node}}));
      break;
    case MessageType::transact:
      add_with_body("transact", sample_of(decode_request<Transact>, {kRequest, {.owned = sample_steps()}}));
      all["transact.edit"] =
          body_of(sample_of(decode_request<Transact>, {kRequest, {.owned = sample_edits()}}), encode(kRequest));
      break;
    case MessageType::list:
      add_with_body("list", sample_of(decode_request<ListPartition>, {kRequest, kListRequest}));
      break;
    case MessageType::transact_reply: {
      const std::vector<StepResult> results{
          {true, true, kVersion, 71ms, Value("value")}, {.is_done = true}, {.existed = true}};
      add("transact_reply", sample_of(decode_reply<Transact>, {kDone, {.steps = results}}));
      add("transact_reply.skipped",
          sample_of(decode_reply<Transact>, {kDone, {.steps = {{.error = Errc::wrong_type}}}}));
      add("transact_reply.failed", sample_of(decode_reply<Transact>, {kFailed, {.failed_step = 4}}));
      break;
    }
    case MessageType::list_reply: {
      const std::vector<ListedEntry> entries{{"ends", {Value("1"), 71, 72ms}}, {"stays", {Value("2"), 73}}};
      add("list_reply", sample_of(decode_reply<ListPartition>, {kDone, {.entries = entries, .next = 74, .count = 75}}));
      add("list_reply.end", sample_of(decode_reply<ListPartition>, {kDone, {.next = kScanEnd}}));
      break;
    }
    case MessageType::stream_piece:
      add("stream_piece", sample_of(decode_stream_piece, sample_piece(PieceKind::copy, {})), Lane::replication);
      add("stream_piece.ranges", sample_of(decode_stream_piece, sample_piece(PieceKind::replace, {{{71, 72}, 73}})),
          Lane::replication);
      add("stream_piece.patches", sample_of(decode_stream_piece, sample_piece(PieceKind::patches, {})),
          Lane::replication);
      add("stream_piece.journal", sample_of(decode_stream_piece, sample_journal_piece()), Lane::replication);
      break;
    case MessageType::stream_ack: {
      const ReplicaPosition position{.term = 72, .seq = 73};
      add("stream_ack.refused", sample_of(decode_stream_ack, {kStream, 71, true}), Lane::replication);
      add("stream_ack.lacks_base",
          sample_of(decode_stream_ack, {.stream = kStream, .refused = true, .lacks_base = true}), Lane::replication);
      add("stream_ack.position", sample_of(decode_stream_ack, {kStream, 71, false, position}), Lane::replication);
      add("stream_ack.ranges", sample_of(decode_stream_ack, {kStream, 71, false, position, true, {{74, 75}}}),
          Lane::replication);
      break;
    }
    case MessageType::call:
      add("call", sample_of(decode_call, sample_call()), Lane::control);
      add("call.defaults", sample_of(decode_call, {.node = {.id = NodeId{71}}}), Lane::control);
      add("call.protocol",
          sample_of(decode_call,
                    {.node = {.id = NodeId{71}}, .protocol = 72, .keeps_protocol = true, .wanted_protocol = 73}),
          Lane::control);
      add("call.health", sample_of(decode_call, sample_call_with_health()), Lane::control);
      add("call.room", sample_of(decode_call, sample_call_with_room()), Lane::control);
      add("call.integrity", sample_of(decode_call, sample_call_with_integrity()), Lane::control);
      add("call.use", sample_of(decode_call, sample_call_with_use()), Lane::control);
      add("call.bad_disk", sample_of(decode_call, sample_call_with_bad_disk()), Lane::control);
      add("call.to_seed", sample_of(decode_call, sample_call_to_seed()), Lane::control);
      add("call.forget", sample_of(decode_call, sample_call_to_forget()), Lane::control);
      add("call.to_restarted", sample_of(decode_call, sample_call_to_restarted()), Lane::control);
      add("call.eligible_copies", sample_of(decode_call, sample_call_with_eligible_copies()), Lane::control);
      add("call.static",
          sample_of(decode_call, {.node = {.id = NodeId{1}}, .hello = {.static_list = StaticList{2, true, true}}}),
          Lane::control);
      break;
    case MessageType::answer:
      add("answer", sample_of(decode_answer, sample_answer()), Lane::control);
      add("answer.protocol",
          sample_of(decode_answer, {.hello = {.allowed_protocol = 72}, .heartbeat = {.protocol_raise_in_s = 71}}),
          Lane::control);
      add("answer.health", sample_of(decode_answer, sample_answer_with_health()), Lane::control);
      add("answer.room", sample_of(decode_answer, sample_answer_with_room()), Lane::control);
      add("answer.integrity", sample_of(decode_answer, sample_answer_with_integrity()), Lane::control);
      add("answer.use", sample_of(decode_answer, sample_answer_with_use()), Lane::control);
      add("answer.bad_disk", sample_of(decode_answer, sample_answer_with_bad_disk()), Lane::control);
      add("answer.known_map", sample_of(decode_answer, sample_answer_with_known_map()), Lane::control);
      add("answer.move", sample_of(decode_answer, sample_answer_with_move()), Lane::control);
      add("answer.sizes", sample_of(decode_answer, sample_answer_with_sizes()), Lane::control);
      add("answer.age", sample_of(decode_answer, {.hello = {.has_seeds = true}}), Lane::control);
      add("answer.stopping", sample_of(decode_answer, {.hello = {.is_stopping = true}}), Lane::control);
      add("answer.referral", sample_of(decode_answer, sample_answer_with_referral()), Lane::control);
      add("call.has_left", sample_of(decode_call, {.node = {.id = NodeId{1}}, .hello = {.has_left = true}}),
          Lane::control);
      add("answer.static", sample_of(decode_answer, {.hello = {.static_list = StaticList{1, true}}}), Lane::control);
      add("answer.static_raised",
          sample_of(decode_answer, {.hello = {.static_list = StaticList{.digest = 1, .is_raised = true}}}),
          Lane::control);
      add("answer.intent", sample_of(decode_answer, sample_answer_with_intent()), Lane::control);
      add("answer.defaults", sample_of(decode_answer, {}), Lane::control);
      break;
    case MessageType::poll:
      add_with_body("poll", sample_of(decode_request<Poll>, {kRequest, {kPollRequest}}));
      break;
    case MessageType::outcome:
      add("outcome", sample_of(decode_request<FindOutcome>, {kRequest, {kKey, {71, 72}}}));
      add("write.attempt",
          sample_of(decode_request<Write>, {{73, 74, 75, 76, {71, 72}}, {{WriteRequest::Kind::erase, kKey, ""}}}));
      all["stream_piece.record"] = {std::string(encode_briefly(sample_piece(PieceKind::none, {}), "record").bytes()),
                                    [](std::string_view bytes) {
                                      CHECK((decode_stream_piece(bytes).value_or(StreamPiece{}).record() == "record"));
                                    }};
      break;
    case MessageType::outcome_reply:
      add("outcome_reply", sample_of(decode_reply<FindOutcome>, {kDone, {Outcome::State::applied, 71ms, "result"}}));
      break;
    case MessageType::group_poll:
      add("group_poll", sample_of(decode_request<request::GroupPoll>,
                                  {kRequest, {{71, 72, true, kStamp, 73, 74, {{"a/", 75}}, {76}}}}));
      all["body_reply.group_poll"] =
          body_of(sample_of(decode_reply<request::GroupPoll>,
                            {kDone, PollAnswer{.cursor = kStamp, .added = {{PollAnswer::Status::has_more, 71}}}}),
                  encode(kDone));
      break;
    case MessageType::hold:
      add_with_body("hold", sample_of(decode_request<Hold>, {kRequest, kHoldRequest}));
      add("hold.drains", sample_of(decode_request<Hold>, {kRequest, {.id = 61, .drains = true}}));
      break;
    case MessageType::prepare:
      add("prepare", sample_of(decode_request<Prepare>, {kRequest, {{.owned = sample_steps()}, {71, 72, 73}}}));
      break;
    case MessageType::finish:
      add("finish", sample_of(decode_request<Finish>, {kRequest, {71, true}}));
      break;
    case MessageType::push:
      add("push", sample_of(decode_request<Push>, {kRequest, {71, true, 72}}));
      all["body_reply.push"] = body_of(sample_of(decode_reply<Push>, {kDone, Push::Result::aborted}), encode(kDone));
      break;
    case MessageType::count:
      add("count", sample_of(decode_request<request::Count>, {kRequest, {{71, 72}}}));
      all["body_reply.count"] =
          body_of(sample_of(decode_reply<request::Count>, {kDone, {73, request::Count::kUnknown}}), encode(kDone));
      break;
    case MessageType::body_reply:
      add("body_reply", sample_of(decode_reply<BrokerCall>, {kDone, "body"}));
      all["body_reply.poll"] =
          body_of(sample_of(decode_reply<Poll>,
                            {kDone, PollAnswer{PollAnswer::Status::has_more, 71, kStamp, 72, {sample_record()}}}),
                  encode(kDone));
      all["body_reply.hold"] =
          body_of(sample_of(decode_reply<Hold>, {kDone, std::vector<PartitionStamp>{{71, kStamp}, {72, {73, 74}}}}),
                  encode(kDone));
      break;
    case MessageType::publication:
      add("publication", sample_publication(), Lane::replication);
      all["publication.position"] = {pubsub::encode_publication_head({71, 72}, 73, nullptr)};
      break;
    case MessageType::publication_ack:
      add("publication_ack", sample_of(pubsub::decode_ack, {{71, 72}, 73, 74}), Lane::replication);
      break;
    case MessageType::census:
      add("census", sample_of(pubsub::decode_census, {71, {pubsub::TopicKind::pattern, true, {"a"}}}),
          Lane::replication);
      break;
    case MessageType::census_reply:
      add("census_reply",
          sample_of(pubsub::decode_census_reply,
                    {71, pubsub::CensusReplyFrame::Status::complete, {72, 73}, {{"a", 74}}}),
          Lane::replication);
      break;
    case MessageType::read_grant_ask:
    case MessageType::read_grant:
    case MessageType::read_grant_recall:
    case MessageType::read_grant_return:
      add("grant_message." + std::to_string(static_cast<int>(type)),
          sample_of(decode_read_grant_message, {71, 7200, {{kStream, 73}, {}}}), Lane::replication);
      break;
    case MessageType::query:
    case MessageType::query_reply:
      add(type == MessageType::query ? "query" : "query_reply", sample_of(decode_query, {71, "body"}),
          Lane::replication);
      break;
    case MessageType::publish:
    case MessageType::subscribe:
    case MessageType::receive:
    case MessageType::unsubscribe:
    case MessageType::changes:
    case MessageType::changes_reply:
    case MessageType::routes:
    case MessageType::routes_reply:
    case MessageType::cancel:
    case MessageType::goodbye:
      break;  // see add_client_messages
  }
}

/// A client's other messages have the payloads of the request lane.
void add_client_messages(WireSamples& all) {
  const auto add = [&](const std::string& name, MessageType type, const WireSample& payload) {
    WireSample& sample = all["client." + name];
    append_client_frame(sample.bytes, type, payload.bytes);
    sample.check_decoding = [=](std::string_view bytes) {
      const Frame frame = take_client_frame(bytes).value_or(Frame{});
      CHECK((MessageType{frame.type} == type));
      payload.check_decoding(frame.payload);
    };
  };
  const RoutesReply reply{kDone, ServerState::not_ready, NodeId{71}, ClusterId{72},
                          Routes{"rule", {{NodeId{71}, {"a.example", 73}}}, {0, Routes::kNoPrimary}, {74, 0}}};
  add("routes", MessageType::routes, {encode(RoutesRequest{kRequest, ClusterId{72}}), [](std::string_view bytes) {
                                        const RoutesRequest request = decode_routes_request(bytes).value();
                                        CHECK((request.header == kRequest && request.table == ClusterId{72}));
                                      }});
  add("routes_reply.members", MessageType::routes_reply,
      {encode(reply), [=](std::string_view bytes) { CHECK((decode_routes_reply(bytes) == reply)); }});
  const RoutesReply with_terms{.routes = Routes{"rule", {}, {Routes::kNoPrimary}, {74}}};
  add("routes_reply.terms", MessageType::routes_reply,
      {encode(with_terms), [=](std::string_view bytes) { CHECK((decode_routes_reply(bytes) == with_terms)); }});
  add("cancel", MessageType::cancel, sample_of(decode_request_header, kRequest));
  add("goodbye", MessageType::goodbye, sample_of(decode_reply_header, kDone));
  const ChangeQuery query{.prefix = kKey, .cursor = "cursor", .token = "token", .catches_up = true, .wait = 71ms};
  add("changes", MessageType::changes, sample_of(decode_request<ReadChanges>, {kRequest, {query}}));
  add("changes_reply", MessageType::changes_reply, sample_of(decode_reply<BrokerCall>, {kDone, "body"}));
  const WatchEvent event{.key = "key", .entry = {Value("1"), 71, 72ms}, .position = {73, kStamp}};
  all["client.changes_reply.body"] =
      body_of(sample_of(decode_reply<ReadChanges>,
                        {kDone, {{event}, {{74, kStamp}}, "cursor", "token", true, false, 75ms, "refusal"}}),
              encode(kDone));
  const WatchCursor cursor{71, kStamp, 73, 74, {75, 76}, 77, 78, 72, {79, 80}, 83, true};
  all["client.cursor"] = {encode(cursor)};
  all["client.token"] = {token_of(cursor, kKey)};
  all["client.pubsub.types"] =
      numbers({MessageType::publish, MessageType::subscribe, MessageType::receive, MessageType::unsubscribe});
  all["client.subscribe.body"] = sample_of(pubsub::decode_subscription, {71, {{pubsub::TopicKind::pattern, "a*"}}});
  const pubsub::Delivery delivery{std::make_shared<pubsub::Message>(pubsub::Message{{}, "ab", "payload"}),
                                  std::make_shared<std::string>("a*")};
  all["client.receive.reply"] = {pubsub::encode_deliveries({&delivery, 1})};
  all["client.path"] = {std::string(kClientPath)};
  all["client.response"] = {std::string(kClientUpgradeResponse)};
  using enum ServerState;
  all["client.enum.ServerState"] = numbers({ready, not_ready, no_cluster, has_left, stopping});
}

WireSample sample_proof(const std::string& message) {
  static constexpr std::string_view kSecondSecret = "the second secret of the samples";
  return {HmacSecret("the first secret of the samples", kSecondSecret).prove(message),
          [=](std::string_view proof) { CHECK(HmacSecret(kSecondSecret).verify(message, proof)); }};
}

void add_handshake(WireSamples& all) {
  const WireSample hello = sample_of(decode_hello, sample_hello());
  const WireSample reply =
      sample_of(decode_hello_reply, {.version = 2, .node = NodeId{4}, .cluster = ClusterId{3}, .nonce = 6});
  const WireSample confirm{encode_confirm(6), [](std::string_view bytes) { CHECK((decode_confirm(bytes) == 6U)); }};
  const Transcript transcript{hello.bytes, reply.bytes, "channel binding"};
  const Lane lane = sample_hello().lane;
  all["handshake.request"] = {std::string(kPeerRequest)};
  all["handshake.response"] = {std::string(kPeerResponse)};
  all["handshake.hello"] = in_frame(kHelloType, lane, hello);
  all["handshake.hello_reply"] = in_frame(kHelloReplyType, lane, reply);
  all["handshake.confirm"] = in_frame(kConfirmType, lane, confirm);
  all["handshake.opener_proof"] = in_frame(kProofType, lane, sample_proof(message_to_prove(Side::opener, transcript)));
  all["handshake.acceptor_proof"] =
      in_frame(kProofType, lane, sample_proof(message_to_prove(Side::acceptor, transcript)));
}

/// Keeps only the first bytes of each fragment. Their checksum covers the rest.
WireSample sample_fragments() {
  const std::string message(300'000, 'v');
  WireSample heads;
  for (std::size_t offset = 0; offset < message.size();) {
    std::string frame;
    offset = append_fragment(frame, {2, message}, Lane::request, offset);
    heads.bytes += frame.substr(0, kFrameHeaderBytes + sizeof(std::uint32_t));
  }
  return heads;
}

void add_maps(WireSamples& all) {
  const ClusterMap before = sample_map();
  const ClusterMap after = sample_later_map();
  const auto check = [=](std::string_view bytes) { CHECK((cluster::apply_difference(before, bytes) == after)); };
  all["map"] = sample_of(decode_cluster_map, before);
  all["map.difference"] = {cluster::encode_difference(before, after), check};
  ClusterMap raised = before;
  raised.least_protocol = kWatchProtocol;
  all["map.least_protocol"] = sample_of(decode_cluster_map, raised);
  ClusterMap automatic = before;
  automatic.least_protocol = kAutomaticMinimumProtocol;
  automatic.copies = {.replicas = 3, .minimum = 2, .wanted_minimum = 2, .former_minimums = 2, .is_automatic = true};
  all["map.automatic_minimum"] = sample_of(decode_cluster_map, automatic);
  const ClusterMap with_copies = sample_map_with_copies();
  all["map.copies"] = sample_of(decode_cluster_map, with_copies);
  all["map.copies.digest"] = numbers({cluster::digest_of(with_copies)});
  all["map.copies.difference"] = {cluster::encode_difference(before, with_copies), [=](std::string_view bytes) {
                                    CHECK((cluster::apply_difference(before, bytes) == with_copies));
                                  }};
  all["map.digests"] = numbers({cluster::digest_of(before), cluster::digest_of(after)});
}

void add_hashes(WireSamples& all) {
  const std::string long_key(300, 'k');
  for (const std::string_view key : {"a"sv, kKey, "123456789"sv, "{user}name"sv, "{}empty"sv, "a{{b}}{c}"sv,
                                     "a key of more than sixteen bytes"sv, std::string_view(long_key)}) {
    for (const std::uint32_t partitions : {2U, 1024U, 16384U})
      all["key.partitions"].bytes += numbers({HashSlotPartitioner().partition_of(key, partitions)}).bytes;
    all["key.scan_positions"].bytes += numbers({scan_position(sample_map().settings.scan_seed, key)}).bytes;
  }
  all["key.partitioner"] = {std::string(kHashSlotPartitionerName)};
}

/// Adds the enumerations of which the messages above have only some values.
void add_enumerations(WireSamples& all) {
  static_assert(kLastCallKind == CallKind::statistics && kLastErrc == Errc::incomplete,
                "Add a sample with the new value");
  {
    using enum CallKind;
    all["enum.CallKind"] = numbers({hello, join, activate, settle, abandon, leave, heartbeat, push_map, hand_over,
                                    prepare, accept, confirm, forget, step_aside, goodbye, statistics});
  }
  {
    using enum Errc;
    all["enum.Errc"] = numbers(
        {not_applied, outcome_unknown, precondition_failed, too_large,      overloaded,   cancelled,     stopped,
         conflict,    incompatible,    invalid_argument,    unreachable,    corrupt,      out_of_memory, would_deadlock,
         no_cluster,  unchanged,       different_slots,     not_an_integer, out_of_range, access_denied});
    all["enum.Errc.3"] = numbers({wrong_type, message_gap});
    all["enum.Errc.7"] = numbers({incomplete});
  }
  {
    using enum HandshakeResult;
    all["enum.HandshakeResult"] = numbers(
        {accepted, wrong_version, wrong_cluster, wrong_node, needs_tls, needs_secret, has_no_secret, only_loopback});
  }
  {
    using enum PieceKind;
    all["enum.PieceKind"] = numbers({none, copy, resume, copied, compare, digests, replace});
  }
  {
    using enum TransactionStep::OnlyIf;
    all["enum.OnlyIf"] = numbers({always, has_no_ttl, has_ttl, later, earlier});
  }
  {
    using enum ChangeCause;
    all["enum.ChangeCause"] = numbers({client, expiry, eviction, join, listing});
  }
  {
    using enum PollAnswer::Status;
    all["enum.PollStatus"] = numbers({complete, has_more, gone, too_many_feeds});
  }
  {
    using enum Edit::Kind;
    all["enum.EditKind"] =
        numbers({put_fields, put_absent_fields, erase_fields, add_to_field, add_float_to_field, add_members,
                 erase_members, pop_members, append, overwrite, find_fields, find_members});
  }
  {
    using enum base::SortedSetEdit;
    all["enum.SortedSetEdit"] = numbers({put, erase, find, erase_scores, erase_ranks, pop_ranks});
  }
  {
    using enum base::ScoreOptions::Bit;
    all["enum.ScoreOptions"] =
        numbers({only_absent, only_present, only_greater, only_less, counts_changes, increments});
  }
  {
    using enum Symptom::Kind;
    all["enum.Symptom"] = numbers({slow_disk, broken_link, small_frames_only, stalled_copies, excluded});
  }
  all["enum.MemberCondition"] = numbers({MemberCondition::normal, MemberCondition::silent});
  all["enum.Precondition"] = numbers({Precondition::Kind::absent});
  all["enum.Returns"] = numbers({TransactionStep::Returns::value_before});
}

}  // namespace

Hello sample_hello() {
  return {.version = 2,
          .min_version = 1,
          .opener = {NodeId{1}, ClusterId{2}, {"a.example", 9876}},
          .wanted_cluster = ClusterId{3},
          .wanted_node = NodeId{4},
          .lane = Lane::replication,
          .nonce = 5};
}

WireSamples all_samples() {
  WireSamples all;
  for (std::uint16_t type = 0; type < kFirstTransportType; ++type)
    add_messages(all, static_cast<MessageType>(type));
  add_client_messages(all);
  add_handshake(all);
  add_maps(all);
  add_hashes(all);
  add_enumerations(all);
  add_server_samples(all);
  all["reply.cost"] = numbers({ReplyCost{.touched_bytes = 71, .wait = 72ms}.pack()});
  all["fragments"] = sample_fragments();
  return all;
}

}  // namespace dht::wire
