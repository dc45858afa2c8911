#include "entry_importer.h"

#include <algorithm>
#include <iterator>
#include <thread>
#include <utility>

#include <fmt/format.h>

#include <dht/export_format.h>
#include <dht/redis_database.h>

#include "cluster_status.h"
#include "line_splitter.h"
#include "output.h"
#include "stopwatch.h"

namespace dht_tool {
namespace {

constexpr std::size_t kMostKeysInSummary = 10;

}  // namespace

void ImportCounts::add(const ImportCounts& other) {
  written += other.written;
  skipped += other.skipped;
  ended += other.ended;
  refused += other.refused;
  created += other.created;
  same += other.same;
  different += other.different;
  for (const std::string& key : other.first_different) {
    if (first_different.size() < kMostKeysInSummary) first_different.push_back(key);
  }
  if (first_refusal.empty()) first_refusal = other.first_refusal;
}

ImportCounts EntryImporter::write(const std::vector<JsonLine>& entries, std::optional<unsigned> database) {
  database_ = database;
  std::vector<PendingEntry> pending;
  for (const JsonLine& entry : entries)
    pending.push_back({&entry, call_.is_dry_run ? ImportStep::compare : ImportStep::put});
  Stopwatch without_progress;
  for (bool is_done = false; !is_done;) {
    retried_error_.reset();
    std::string answering_cluster = cluster_;
    try {
      advance(pending);
      answering_cluster = fetch_cluster_id(client_);
    } catch (const CommandError& error) {
      if (!error.is_temporary()) throw;
      retried_error_ = error;
    }
    if (answering_cluster != cluster_) throw cluster_changed_error(call_.server);
    if (std::erase_if(pending, [](const PendingEntry& one) { return one.next == ImportStep::done; }) > 0)
      without_progress = {};
    is_done = pending.empty() && !retried_error_;
    if (!retried_error_) continue;
    if (without_progress.seconds() >= call_.server.timeout_s.value_or(kDefaultTimeoutS))
      throw CommandError(retried_error_->is_temporary() ? ExitCode::unavailable : ExitCode::refused,
                         retried_error_->what());
    std::this_thread::sleep_for(kPollInterval);
  }
  return std::exchange(counts_, {});
}

/// Carries out the next step of each entry.
void EntryImporter::advance(std::vector<PendingEntry>& pending) {
  const std::int64_t now_ms = wall_ms();
  counts_.ended += std::erase_if(
      pending, [&](const PendingEntry& one) { return one.entry->ttl_s && seconds_left(*one.entry, now_ms) <= 0; });
  send_batch(pending, now_ms);
}

void EntryImporter::send_batch(std::span<PendingEntry> pending, std::int64_t now_ms) {
  std::string batch;
  for (const PendingEntry& one : pending)
    append_request(batch, one, now_ms);
  LineSplitter lines;
  std::size_t answers = 0;
  const auto take_line = [&](std::string_view line) {
    if (answers < pending.size()) pending[answers].next = take_answer(pending[answers], line);
    ++answers;
  };
  std::string target = "/batch";
  if (database_) add_parameter(target, "db", std::to_string(*database_));
  try {
    client_.send({.method = "POST",
                  .target = std::move(target),
                  .body = batch,
                  .is_repeatable = true,
                  .take_body = [&](std::string_view piece) { lines.feed(piece, take_line); }});
  } catch (const CommandError& error) {
    if (error.http_status() != 413 || answers > 0) throw;
    if (pending.size() == 1) {
      pending.front().next = refuse(
          pending.front(), error.is_of_proxy() ? error.what() : "It is too large for the node's --max-batch-bytes.");
      return;
    }
    send_batch(pending.first(pending.size() / 2), now_ms);
    return send_batch(pending.subspan(pending.size() / 2), now_ms);
  }
  if (answers != pending.size())
    throw CommandError(ExitCode::unavailable,
                       fmt::format("A batch of {} lines got {} answers.", pending.size(), answers));
}

void EntryImporter::append_request(std::string& batch, const PendingEntry& pending, std::int64_t now_ms) const {
  const JsonLine& entry = *pending.entry;
  batch.append(pending.next == ImportStep::put ? R"({"op":"put",)" : R"({"op":"get",)");
  dht::append_bytes_field(batch, "key", entry.key);
  if (pending.next == ImportStep::put) {
    dht::append_bytes_field(batch.append(","), "value", *entry.value);
    if (entry.ttl_s)
      fmt::format_to(std::back_inserter(batch), R"(,"ttl":{})", std::max(seconds_left(entry, now_ms), 0.001));
    if (call_.rule != ImportRule::always)
      fmt::format_to(std::back_inserter(batch), R"(,"if_version":"{}")", pending.present_version);
  }
  batch.append("}\n");
}

EntryImporter::ImportStep EntryImporter::take_answer(PendingEntry& pending, std::string_view line) {
  const JsonLine answer = parser_.parse(line).value_or(JsonLine{});
  if (pending.next == ImportStep::compare && (answer.status == 200 || answer.status == 404)) {
    compare(*pending.entry, answer);
  } else if (pending.next == ImportStep::read_version && (answer.status == 200 || answer.status == 404)) {
    pending.present_version = answer.version;
    if (answer.status == 404 || (call_.rule == ImportRule::newer && answer.version < pending.entry->version))
      return ImportStep::put;
    skip(*pending.entry, answer);
  } else if (answer.status == 200 || answer.status == 201) {
    ++counts_.written;
  } else if (answer.status == 412) {
    return ImportStep::read_version;
  } else if (answer.status == 400 || answer.status == 403 || answer.status == 413) {
    return refuse(pending, to_command_error(answer.status, line).what());
  } else {
    const CommandError error = to_command_error(answer.status, line);
    // After a 507, a cluster that evicts soon has room again.
    if (!error.is_temporary() && answer.status != 507) throw error;
    retried_error_ = error;
    return pending.next;
  }
  return ImportStep::done;
}

void EntryImporter::compare(const JsonLine& entry, const JsonLine& present) {
  const bool exists = present.status == 200;
  const bool is_newer = call_.rule == ImportRule::newer && present.version < entry.version;
  if (exists && call_.rule != ImportRule::always && !is_newer) return skip(entry, present);
  ++counts_.written;
  if (!exists) ++counts_.created;
  if (exists && present.value == entry.value) return void(++counts_.same);
  list_key(exists ? "overwrite" : "create", entry);
}

void EntryImporter::skip(const JsonLine& entry, const JsonLine& present) {
  ++counts_.skipped;
  const bool is_same = present.value == entry.value && present.ttl_s.has_value() == entry.ttl_s.has_value();
  const std::optional<std::string> key = is_same ? std::nullopt : shown_key(entry);
  if (!key) return;
  if (counts_.different++ < kMostKeysInSummary) counts_.first_different.push_back("'" + shortened(*key, 100) + "'");
  if (call_.lists_differences) list_key("differs", entry);
}

std::optional<std::string> EntryImporter::shown_key(const JsonLine& entry) const {
  if (call_.database) return printable(entry.key);
  const dht::RedisDatabase database = database_ ? dht::RedisDatabase(*database_) : dht::RedisDatabase::of(entry.key);
  if (database.has_prefix())
    return fmt::format("[db {}] {}", database.number(),
                       printable(entry.key.substr(database_ ? 0 : database.prefix_bytes())));
  if (dht::RedisDatabase::is_reserved(entry.key)) return std::nullopt;
  return printable(entry.key);
}

void EntryImporter::list_key(std::string_view outcome, const JsonLine& entry) {
  if (const auto key = shown_key(entry)) counts_.changes += fmt::format("{}\t{}\n", outcome, *key);
}

EntryImporter::ImportStep EntryImporter::refuse(const PendingEntry& pending, std::string_view reason) {
  if (call_.lists_differences) list_key("refused", *pending.entry);
  if (counts_.refused++ == 0) {
    const std::string key = shown_key(*pending.entry).value_or(printable(pending.entry->key));
    counts_.first_refusal = fmt::format("'{}': {}", shortened(key, 100), reason);
  }
  return ImportStep::done;
}

double EntryImporter::seconds_left(const JsonLine& entry, std::int64_t now_ms) const {
  if (call_.restart_ttl || !entry.end_ms) return *entry.ttl_s;
  // Even if this machine's clock is behind, no entry gets more time than it had.
  return std::min(*entry.ttl_s, (*entry.end_ms - static_cast<double>(now_ms)) / 1000);
}

}  // namespace dht_tool
