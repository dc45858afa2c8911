#include "activity/cluster_report.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <functional>
#include <map>
#include <utility>

#include <nlohmann/json.hpp>

#include "activity/node_report.h"

namespace dhtd::activity {
namespace {

using ReportJson = nlohmann::ordered_json;
using ReportRows = std::vector<ReportJson>;

constexpr std::size_t kShownSenders = 3;
/// Of all operations. At the beginning of a load each key is a sample, and the first ones are not hot for that.
constexpr double kLeastShare = 0.0005;
/// A prefix says nothing new if one key or longer prefix has this share of its operations.
constexpr double kShareOfOnlyChild = 0.95;

void keep_largest(ReportRows& rows, const char* field, std::size_t limit) {
  std::ranges::stable_sort(rows, std::greater<>(), [field](const ReportJson& row) { return row.value(field, 0.0); });
  if (rows.size() > limit) rows.resize(limit);
}

/// Makes one row of all rows with the same id.
ReportRows add_up(ReportRows rows) {
  std::map<std::string, ReportJson> sums;
  for (ReportJson& row : rows) {
    const auto [sum, is_new] = sums.try_emplace(row.value("_id", ""), row);
    if (is_new) continue;
    for (const auto& [name, value] : row.items()) {
      ReportJson& total = sum->second[name];
      if (name.ends_with("_per_s") || name == "_evidence") total = total.get<double>() + value.get<double>();
      if (name == "bytes" && total < value) total = value;
      if (name == "senders") total.insert(total.end(), value.begin(), value.end());
    }
  }
  rows.clear();
  for (auto& [id, sum] : sums)
    rows.push_back(std::move(sum));
  return rows;
}

ReportRows finished(ReportRows rows, const char* field, std::size_t limit) {
  keep_largest(rows, field, limit);
  for (ReportJson& row : rows) {
    row.erase("_id");
    row.erase("_evidence");
    for (const auto& [name, value] : row.items()) {
      if (name.ends_with("_per_s")) value = std::round(value.get<double>() * 100) / 100;
      if (name == "senders") value = finished(add_up(value.get<ReportRows>()), "operations_per_s", kShownSenders);
    }
  }
  return rows;
}

/// `rows` are sorted by id, so the children of a prefix follow each other.
bool has_only_child(const ReportJson& prefix, const ReportRows& rows, bool are_keys) {
  const auto id_of = [](const ReportJson& row) { return row.value("_id", ""); };
  const std::string id = id_of(prefix);
  auto row = are_keys ? std::ranges::lower_bound(rows, id, {}, id_of) : std::ranges::upper_bound(rows, id, {}, id_of);
  for (; row != rows.end() && id_of(*row).starts_with(id); ++row) {
    if (row->value("operations_per_s", 0.0) >= kShareOfOnlyChild * prefix.value("operations_per_s", 0.0)) return true;
  }
  return false;
}

void add_top(ReportJson& out, std::map<std::string, ReportRows>& lists, const Question& question) {
  const auto is_chance = [least_per_s = kLeastShare * out.value("operations_per_s", 0.0)](const ReportJson& row) {
    return row.value("_evidence", 0.0) < kLeastEvidence || row.value("operations_per_s", 0.0) < least_per_s;
  };
  ReportRows keys = add_up(std::move(lists["keys"]));
  ReportRows all_prefixes = add_up(std::move(lists["prefixes"]));
  std::erase_if(keys, is_chance);
  std::erase_if(all_prefixes, is_chance);
  ReportRows prefixes = all_prefixes;
  std::erase_if(prefixes, [&](const ReportJson& row) {
    return has_only_child(row, all_prefixes, false) || has_only_child(row, keys, true);
  });
  constexpr std::array kFields{"requests_per_s", "bytes_per_s", "cpu_ms_per_s"};
  const char* const field = kFields[static_cast<std::size_t>(question.order)];
  out["keys"] = finished(std::move(keys), "operations_per_s", question.limit);
  out["prefixes"] = finished(std::move(prefixes), "operations_per_s", question.limit);
  out["values"] = finished(add_up(std::move(lists["values"])), "bytes", question.limit);
  out["tokens"] = finished(add_up(std::move(lists["tokens"])), field, question.limit);
  out["clients"] = finished(add_up(std::move(lists["clients"])), field, question.limit);
}

/// Returns the row of the member, and adds its rows to `lists`.
ReportJson take_answer(const dht::base::MemberAnswer& answer, Question::Kind kind,
                       std::map<std::string, ReportRows>& lists) {
  ReportJson member{{"name", answer.member}};
  ReportJson report = ReportJson::parse(answer.body, nullptr, /*allow_exceptions=*/false);
  if (!report.is_object() || report["format"] != 1) {
    member["error"] = answer.failure.empty() ? "runs another release" : answer.failure;
    return member;
  }
  report.erase("format");
  for (const auto& [name, value] : report.items()) {
    if (!value.is_array()) {
      member[name] = value;
      continue;
    }
    for (ReportJson& row : value) {
      if (kind != Question::Kind::top) row["member"] = answer.member;
      if (kind == Question::Kind::clients) row["id"] = answer.member + '/' + row.value("id", "");
      lists[name].push_back(std::move(row));
    }
  }
  return member;
}

}  // namespace

ClusterReport merge_reports(const Question& question, const std::vector<dht::base::MemberAnswer>& answers) try {
  ClusterReport report;
  ReportJson out{{"members", ReportJson::array()}};
  std::map<std::string, ReportRows> lists;
  double operations_per_s = 0;
  for (const dht::base::MemberAnswer& answer : answers) {
    const ReportJson& member = out["members"].emplace_back(take_answer(answer, question.kind, lists));
    if (member.contains("error")) report.failures.push_back('"' + answer.member + "\" " + member.value("error", ""));
    report.closed += member.value("closed", "");
    operations_per_s += member.value("operations_per_s", 0.0);
  }
  if (question.kind == Question::Kind::top) {
    out["operations_per_s"] = std::round(operations_per_s * 100) / 100;
    add_top(out, lists, question);
  } else if (question.kind == Question::Kind::slow) {
    out["requests"] = finished(std::move(lists["requests"]), "time_ms", question.limit);
  } else if (question.kind == Question::Kind::clients) {
    constexpr std::array kFields{"requests", "bytes", "cpu_ms"};
    out["clients"] =
        finished(std::move(lists["clients"]), kFields[static_cast<std::size_t>(question.order)], question.limit);
  }
  report.json = out.dump(-1, ' ', false, ReportJson::error_handler_t::replace) + '\n';
  return report;
} catch (const ReportJson::exception&) {
  return {.failures = {"a member has sent a malformed report"}};
}

}  // namespace dhtd::activity
