#include "entry_importer.h"

#include <thread>
#include <utility>

#include <fmt/format.h>

#include <dht/export_format.h>

#include "cluster_status.h"
#include "line_splitter.h"
#include "stopwatch.h"

namespace dht_tool {

ImportCounts EntryImporter::write(const std::vector<JsonLine>& entries, std::optional<unsigned> database) {
  outcomes_.set_database(database);
  std::vector<PendingEntry> pending;
  for (const JsonLine& entry : entries) {
    const bool is_load = entry.value->size() > dht::kFlatCollectionBytes && dht::base::Collection::in(*entry.value);
    pending.push_back(
        {.entry = &entry, .next = call_.is_dry_run ? ImportStep::compare : ImportStep::put, .is_load = is_load});
  }
  return finish(std::move(pending));
}

ImportCounts EntryImporter::write(const Slice& slice, std::optional<unsigned> database) {
  outcomes_.set_database(database);
  slices_.begin(slice, wall_ms());
  return slices_.is_done() ? outcomes_.take_counts() : finish({{&slice.entry, ImportStep::slice}});
}

ImportCounts EntryImporter::finish(std::vector<PendingEntry> pending) {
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
    if (std::erase_if(pending, [](const PendingEntry& one) { return one.next == ImportStep::done; }) > 0 ||
        !retried_error_)
      without_progress = {};
    is_done = pending.empty() && !retried_error_;
    if (!retried_error_) continue;
    if (without_progress.seconds() >= call_.server.timeout_s.value_or(kDefaultTimeoutS))
      throw CommandError(retried_error_->is_temporary() ? ExitCode::unavailable : ExitCode::refused,
                         retried_error_->what());
    std::this_thread::sleep_for(kPollInterval);
  }
  return outcomes_.take_counts();
}

/// Carries out the next step of each entry.
void EntryImporter::advance(std::vector<PendingEntry>& pending) {
  const std::int64_t now_ms = wall_ms();
  outcomes_.count_expired(std::erase_if(pending, [&](const PendingEntry& one) {
    return one.next != ImportStep::slice && outcomes_.has_expired(*one.entry, now_ms);
  }));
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
  if (const auto database = outcomes_.database()) add_parameter(target, "db", std::to_string(*database));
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
  if (pending.next == ImportStep::slice) return slices_.append_request(batch, now_ms);
  const JsonLine& entry = *pending.entry;
  if (pending.next == ImportStep::put) {
    dht::append_bytes_field(batch.append(pending.is_load ? R"({"op":"load",)" : R"({"op":"put",)"), "key", entry.key);
    dht::append_bytes_field(batch.append(","), "value", *entry.value);
    outcomes_.append_ttl_and_condition(batch, entry, pending.present_version, now_ms);
  } else {
    batch.append(pending.only_describes ? R"({"op":"describe",)" : R"({"op":"get",)");
    dht::append_bytes_field(batch, "key", entry.key);
  }
  batch.append("}\n");
}

EntryImporter::ImportStep EntryImporter::take_answer(PendingEntry& pending, std::string_view line) {
  const JsonLine answer = parser_.parse(line).value_or(JsonLine{});
  if (pending.next == ImportStep::slice) {
    if (!slices_.take_answer(answer, line, wall_ms())) return take_error(pending, answer, line);
    return slices_.is_done() ? ImportStep::done : ImportStep::slice;
  }
  if (pending.next != ImportStep::put) {
    if (answer.status == 200 || answer.status == 404) return take_present(pending, answer, line);
    if (is_error_of_collection(answer, line) && !std::exchange(pending.only_describes, true)) return pending.next;
    return take_error(pending, answer, line);
  }
  if (answer.status == 412) return ImportStep::read_version;
  if (answer.status == 400 && std::exchange(pending.is_load, false)) return ImportStep::put;  // for release 0.8.0
  if (answer.status != 200 && answer.status != 201) return take_error(pending, answer, line);
  outcomes_.count_written();
  return ImportStep::done;
}

EntryImporter::ImportStep EntryImporter::take_present(PendingEntry& pending, const JsonLine& answer,
                                                      std::string_view line) {
  PresentEntry present = present_entry_in(answer, line);
  present.has_same_value = answer.value && is_same_value(*answer.value, *pending.entry->value);
  if (pending.next == ImportStep::compare) {
    outcomes_.foresee(*pending.entry, present);
  } else if (outcomes_.may_write(*pending.entry, present)) {
    pending.present_version = present.version;
    return ImportStep::put;
  } else {
    outcomes_.skip(*pending.entry, present);
  }
  return ImportStep::done;
}

EntryImporter::ImportStep EntryImporter::take_error(PendingEntry& pending, const JsonLine& answer,
                                                    std::string_view line) {
  const CommandError error = to_command_error(answer.status, line);
  if (answer.status == 400 || answer.status == 403 || answer.status == 413) return refuse(pending, error.what());
  // After a 507, a cluster that evicts soon has room again.
  if (!error.is_temporary() && answer.status != 507) throw error;
  retried_error_ = error;
  return pending.next;
}

EntryImporter::ImportStep EntryImporter::refuse(const PendingEntry& pending, std::string_view reason) {
  if (pending.next == ImportStep::slice) {
    slices_.refuse(reason);
  } else {
    outcomes_.refuse(*pending.entry, reason);
  }
  return ImportStep::done;
}

}  // namespace dht_tool
