#include "activity/node_report.h"

#include <algorithm>
#include <array>
#include <functional>
#include <map>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include <dht/export_format.h>
#include <dht/text.h>

#include "activity/recorder.h"

namespace dhtd::activity {
namespace {

/// More than the operator asks for, because a row may be among the first only in the sum of all members.
constexpr std::size_t kRowsOfNode = 200;
constexpr std::size_t kSendersOfKey = 3;
constexpr std::string_view kPrefixEnds = ":/._-";
constexpr std::size_t kMostPrefixesOfKey = 6;

/// Appends `,"NAME":[...]` with the `limit` rows for which `weight_of` is largest.
template <typename Rows>
void append_largest(std::string& out, std::string_view name, const Rows& rows, std::size_t limit, auto weight_of,
                    auto append_row) {
  std::vector<const typename Rows::value_type*> order;
  for (const auto& row : rows)
    order.push_back(&row);
  const auto end = order.begin() + static_cast<std::ptrdiff_t>(std::min(limit, order.size()));
  std::ranges::partial_sort(order, end, std::greater<>(), [&](const auto* row) { return weight_of(*row); });
  out += fmt::format(R"(,"{}":[)", name);
  for (auto row = order.begin(); row != end; ++row) {
    append_row(out.append(row == order.begin() ? "{" : ",{"), **row);
    out += '}';
  }
  out += ']';
}

/// The id of a prefix is the beginning of the ids of its keys.
void append_key_id(std::string& out, const ShownKey& key, std::size_t rest_hash = 0) {
  dht::append_text_field(out, "_id",
                         fmt::format("{} {}{}", key.database.number(), dht::escape_as_text(key.bytes, "\\"),
                                     rest_hash == 0 ? "" : fmt::format("\\{}", rest_hash)));
}

void append_key(std::string& out, std::string_view name, const ShownKey& key) {
  dht::append_bytes_field(out.append(fmt::format(R"(,"db":{},)", key.database.number())), name, key.bytes);
  if (key.is_truncated) out += R"(,"truncated":true)";
}

void append_identity(std::string& out, const Identity& identity, std::string_view address) {
  dht::append_text_field(out.append(","), "token", identity.account->token().name);
  dht::append_text_field(out.append(","), "address", address);
  dht::append_text_field(out.append(","), "name", identity.name);
}

void append_identity_with_id(std::string& out, const Identity& identity) {
  dht::append_text_field(out, "_id", identity.account->token().name + ' ' + identity.host + ' ' + identity.name);
  append_identity(out, identity, identity.host);
}

bool is_visible(const ShownKey& key, const Question& question) {
  return key.bytes.starts_with(question.prefix) && !access::Database::is_reserved(key.bytes);
}

struct Heat {
  double operations_per_s = 0;
  double writes_per_s = 0;
  unsigned samples = 0;
  bool is_exact = true;  ///< each sample stands only for itself
  std::map<const Sender*, double> senders;

  void add(const KeySample& sample, double per_s) {
    operations_per_s += per_s;
    writes_per_s += sample.writes ? per_s : 0;
    ++samples;
    is_exact = is_exact && sample.weight == 1;
    senders[sample.sender.get()] += per_s;
  }
};
/// By the beginning of a key of the table, and the hash of its rest.
using HeatMap = std::map<std::pair<std::string_view, std::size_t>, Heat>;

void append_heat(std::string& out, std::string_view list, std::string_view name, const HeatMap& heats) {
  const auto append_row = [name](std::string& row, const HeatMap::value_type& item) {
    const ShownKey key = ShownKey::of(item.first.first);
    const Heat& heat = item.second;
    append_key_id(row, key, item.first.second);
    append_key(row, name, key);
    row += fmt::format(R"(,"_evidence":{},"operations_per_s":{:.3f},"writes_per_s":{:.3f})",
                       heat.is_exact ? kLeastEvidence : heat.samples, heat.operations_per_s, heat.writes_per_s);
    std::map<Identity, double> senders;  // each worker has a Sender of its own
    for (const auto& [sender, per_s] : heat.senders)
      senders[sender->identity] += per_s;
    append_largest(
        row, "senders", senders, kSendersOfKey, [](const auto& sender) { return sender.second; },
        [](std::string& inner, const auto& sender) {
          append_identity_with_id(inner, sender.first);
          inner += fmt::format(R"(,"operations_per_s":{:.3f})", sender.second);
        });
  };
  append_largest(
      out, list, heats, kRowsOfNode, [](const auto& item) { return item.second.operations_per_s; }, append_row);
}

void append_hot_keys(std::string& out, const Question& question, const Activity& activity) {
  std::vector<std::vector<KeySample>> kept;  // the maps refer to their keys
  HeatMap keys;
  HeatMap prefixes;
  double operations_per_s = 0;
  for (const auto& recorder : activity.recorders()) {
    auto [samples, covered] = recorder->samples();
    for (const KeySample& sample : kept.emplace_back(std::move(samples))) {
      const ShownKey shown = ShownKey::of(sample.key);
      if (!is_visible(shown, question) || !sample.sender->identity.overlaps(question.prefix)) continue;
      const double per_s = sample.weight / std::chrono::duration<double>(covered).count();
      operations_per_s += per_s;
      keys[{sample.key, sample.rest_hash}].add(sample, per_s);
      std::size_t end = 0;
      for (std::size_t count = 0; count < kMostPrefixesOfKey; ++count) {
        end = shown.bytes.find_first_of(kPrefixEnds, end) + 1;
        if (end == 0) break;
        prefixes[{std::string_view(sample.key).substr(0, shown.database.prefix_bytes() + end), 0}].add(sample, per_s);
      }
    }
  }
  out += fmt::format(R"(,"operations_per_s":{:.3f})", operations_per_s);
  append_heat(out, "keys", "key", keys);
  append_heat(out, "prefixes", "prefix", prefixes);
}

void append_large_values(std::string& out, const Question& question, const dht::base::LargeValues& large_values) {
  using Touched = dht::base::LargeValues::Touched;
  std::vector<Touched> values = large_values.recent();
  std::erase_if(values, [&](const Touched& value) { return !is_visible(ShownKey::of(value.key), question); });
  append_largest(
      out, "values", values, kRowsOfNode, [](const Touched& value) { return value.bytes; },
      [](std::string& row, const Touched& value) {
        const ShownKey key = ShownKey::of(value.key);
        append_key_id(row, key, std::hash<std::string>()(value.key));
        append_key(row, "key", key);
        row += fmt::format(R"(,"bytes":{})", value.bytes);
      });
}

/// By Question::Order: requests, bytes and milliseconds of CPU time.
using Amounts = std::array<double, 3>;

Amounts amounts_of(const Usage& usage) {
  return {static_cast<double>(usage.requests), static_cast<double>(usage.bytes), in_milliseconds(usage.cpu)};
}

void append_rates(std::string& out, const Amounts& rates) {
  out += fmt::format(R"(,"requests_per_s":{:.3f},"bytes_per_s":{:.3f},"cpu_ms_per_s":{:.3f})", rates[0], rates[1],
                     rates[2]);
}

void append_usage(std::string& out, const Question& question, const Activity& activity) {
  std::map<Identity, Amounts> clients;
  std::map<std::string_view, Amounts> tokens;
  for (const auto& recorder : activity.recorders()) {
    const auto [usages, covered] = recorder->usage();
    for (const auto& [identity, usage] : usages) {
      if (!identity.is_within(question.prefix)) continue;
      const Amounts amounts = amounts_of(usage);
      for (std::size_t i = 0; i < amounts.size(); ++i) {
        const double per_s = amounts[i] / std::chrono::duration<double>(covered).count();
        clients[identity][i] += per_s;
        tokens[identity.account->token().name][i] += per_s;
      }
    }
  }
  const auto weight_of = [&question](const auto& item) {
    return item.second[static_cast<std::size_t>(question.order)];
  };
  append_largest(out, "tokens", tokens, kRowsOfNode, weight_of, [](std::string& row, const auto& item) {
    dht::append_text_field(row, "_id", item.first);
    dht::append_text_field(row.append(","), "token", item.first);
    append_rates(row, item.second);
  });
  append_largest(out, "clients", clients, kRowsOfNode, weight_of, [](std::string& row, const auto& item) {
    append_identity_with_id(row, item.first);
    append_rates(row, item.second);
  });
}

void append_slow_requests(std::string& out, const Question& question, const Activity& activity) {
  std::vector<SlowRequest> requests = activity.slow_requests(question.prefix);
  std::erase_if(requests, [&question](const SlowRequest& request) { return request.duration < question.threshold; });
  out += fmt::format(R"(,"threshold_ms":{:.3f})", in_milliseconds(activity.slow_threshold()));
  append_largest(
      out, "requests", requests, question.limit, [](const SlowRequest& request) { return request.id; },
      [](std::string& row, const SlowRequest& request) {
        row += fmt::format(R"("time_ms":{},"protocol":"{}","operation":"{}")", request.time_ms, request.protocol,
                           request.operation);
        if (!request.key.bytes.empty()) append_key(row, "key", request.key);
        append_identity(row, request.identity, address_of(request.identity.host, request.port));
        row += fmt::format(R"(,"result":"{}","duration_ms":{:.3f})", request.result, in_milliseconds(request.duration));
        for (std::size_t i = 0; i < request.delays.parts.size(); ++i)
          row += fmt::format(R"(,"{}_ms":{:.3f})", dht::base::kDelayCauseNames[i],
                             in_milliseconds(request.delays.parts[i]));
      });
}

void append_connections(std::string& out, const Question& question, const Activity& activity) {
  std::vector<ConnectionFacts> all = activity.connections(question.prefix);
  std::erase_if(all, [&question](const ConnectionFacts& facts) {
    const Identity& identity = facts.identity;
    const std::string text =
        address_of(identity.host, facts.port) + ' ' + identity.account->token().name + ' ' + identity.name;
    return !text.contains(question.match);
  });
  out += fmt::format(R"(,"connections":{})", all.size());
  append_largest(
      out, "clients", all, question.limit,
      [&question](const ConnectionFacts& facts) {
        return amounts_of(facts.usage)[static_cast<std::size_t>(question.order)];
      },
      [](std::string& row, const ConnectionFacts& facts) {
        constexpr std::chrono::seconds kSecond{1};
        row += fmt::format(R"("id":"{}","protocol":"{}")", facts.id, facts.protocol);
        append_identity(row, facts.identity, address_of(facts.identity.host, facts.port));
        row += fmt::format(
            R"(,"db":{},"last_operation":"{}","age_s":{},"idle_s":{},"requests":{},"bytes":{},"cpu_ms":{:.3f})",
            facts.database.number(), facts.last_operation, facts.age / kSecond, facts.idle / kSecond,
            facts.usage.requests, facts.usage.bytes, in_milliseconds(facts.usage.cpu));
        row += fmt::format(R"(,"blocked":{})", facts.is_blocked);
      });
}

void close_connection(std::string& out, const Question& question, const Activity& activity) {
  const std::vector<ConnectionFacts> all = activity.connections(question.prefix);
  const auto found = std::ranges::find(all, question.connection, &ConnectionFacts::id);
  if (found == all.end() || !activity.close(found->id)) return;
  dht::append_text_field(out.append(","), "closed",
                         found->identity.account->client_name(address_of(found->identity.host, found->port)));
}

}  // namespace

std::string report_of_node(const Question& question, Activity& activity, const dht::base::LargeValues& large_values) {
  std::string out = R"({"format":1)";
  switch (question.kind) {
    case Question::Kind::top:
      append_hot_keys(out, question, activity);
      append_large_values(out, question, large_values);
      append_usage(out, question, activity);
      break;
    case Question::Kind::slow:
      append_slow_requests(out, question, activity);
      break;
    case Question::Kind::clients:
      append_connections(out, question, activity);
      break;
    case Question::Kind::set_slow_threshold:
      activity.set_slow_threshold(question.threshold);
      out += fmt::format(R"(,"threshold_ms":{:.3f})", in_milliseconds(question.threshold));
      break;
    case Question::Kind::close:
      close_connection(out, question, activity);
  }
  return out + '}';
}

}  // namespace dhtd::activity
