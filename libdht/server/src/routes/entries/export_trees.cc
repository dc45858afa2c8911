#include "routes/entries/export_trees.h"

#include <algorithm>
#include <chrono>
#include <memory>
#include <utility>

#include <fmt/format.h>

#include <dht/text.h>

#include "routes/entries/entry_json.h"
#include "routes/entries/scanned_slice.h"
#include "routes/table_errors.h"

namespace dhtd {
namespace {

constexpr std::size_t kMostParallelTreeReads = 64;
/// A read of a page in a damaged file is repeated until its deadline, and passing over a gap takes dozens of reads.
constexpr std::chrono::milliseconds kSalvageScanDeadline{250};

std::uint64_t most_scanned_elements(dht::ValueType type) noexcept {
  return type == dht::ValueType::sorted_set ? dht::base::kMostSliceMembers : dht::base::kExportSliceBytes;
}

}  // namespace

void TreeExport::add(std::string key, dht::Version version, const dht::base::Head& head) {
  (head.flat_bytes <= most_unsliced_bytes_ ? small_ : large_)
      .push_back({std::move(key), version, head.type, head.size, head.flat_bytes});
}

void TreeExport::next(Handler handler) {
  if (small_.empty()) return read_slice(std::move(handler));
  read_small(std::move(handler));
}

void TreeExport::read_small(Handler handler) {
  const std::size_t most = std::min(small_.size(), kMostParallelTreeReads);
  std::size_t count = 0;
  for (std::uint64_t bytes = 0; count < most && bytes < dht::base::kExportSliceBytes; ++count)
    bytes += small_[count].flat_bytes;
  reads_.assign(count, {});
  missing_ = count;
  // Only the handlers of the reads own `handler`, because it may own this object.
  const auto shared = std::make_shared<Handler>(std::move(handler));
  for (std::size_t i = 0; i < count; ++i) {
    const dht::TransactionStep step = dht::TransactionStep::read(small_[i].key);
    table_.transact({&step, 1}, {admin_.deadline()},
                    [this, i, shared](std::error_code error, const dht::TransactionResult& result) {
                      reads_[i] = {error, error ? dht::StepResult() : result.steps.front()};
                      if (--missing_ == 0) (*shared)(take_small());  // may destroy this object
                    });
  }
}

TreeExport::Lines TreeExport::take_small() {
  Lines lines;
  for (const auto& [error, result] : std::exchange(reads_, {})) {
    Tree tree = std::move(small_.front());
    small_.pop_front();
    const bool has_grown = result.value && result.value->size() > most_unsliced_bytes_;
    // Retry as a scan, which decides whether the error fails the export or marks the collection as damaged.
    const bool is_of_tree = error == dht::Errc::too_large || error == dht::Errc::corrupt ||
                            error == dht::Errc::incomplete || (error && is_salvage_);
    if (has_grown || is_of_tree) {
      large_.push_back(std::move(tree));
    } else if (error) {
      return {.failure = describe_table_error(error, admin_)};
    } else {
      append_whole(lines, tree.key, result);
    }
  }
  return lines;
}

void TreeExport::read_slice(Handler handler) {
  const Tree& tree = large_.front();
  if (!scan_) scan_ = {.query = scan_query(0, most_scanned_elements(tree.type))};
  const std::string query = dht::base::encode_query(scan_->query);
  const dht::TransactionStep step = dht::base::query_step(tree.key, query);
  table_.transact(
      {&step, 1}, {is_salvage_ ? kSalvageScanDeadline : admin_.deadline()},
      [this, handler = std::move(handler)](std::error_code error, const dht::TransactionResult& result) mutable {
        handler(take_slice(error, error ? dht::StepResult() : result.steps.front()));  // may destroy this object
      });
}

TreeExport::Lines TreeExport::take_slice(std::error_code error, const dht::StepResult& read) {
  if (error) return take_scan_error(error);
  Lines lines;
  Scan& scan = scan_.value();
  if (scan.writer && read.version != scan.version) {
    if (is_salvage_) {
      finish_slices(lines, "changed");
      return lines;
    }
    return {.failure = http::HttpFailure{
                409, "conflict",
                fmt::format("The collection \"{}\" is larger than a value, and has changed while it was read. Use 'dht "
                            "export' without --plain, which reads all entries at one instant.",
                            dht::escape_as_text(large_.front().key.substr(0, 100), "\""))}};
  }
  if (!scan.writer && read.is_done) {  // the entry is flat or absent now, and the read has all of it
    append_whole(lines, large_.front().key, read);
    drop_large();
    return lines;
  }
  ScannedSlice slice = scanned_slice_in(read, scan.query);
  if (!scan.writer && slice.type != large_.front().type) {  // the limit of the query was that of another type
    large_.front().type = slice.type;
    scan_.reset();
    return lines;
  }
  if (!scan.writer) begin_slices(lines, read);
  if (!slice.elements.empty()) scan.writer.value().add(lines.text, std::move(slice.elements));
  scan.query = scan_query(slice.next, std::min(2 * scan.query.limit, most_scanned_elements(slice.type)));
  scan.skip = 0;
  if (slice.next == 0) finish_slices(lines, scan.damage);
  return lines;
}

TreeExport::Lines TreeExport::take_scan_error(std::error_code error) {
  Lines lines;
  if (error == dht::Errc::corrupt || (is_salvage_ && error == dht::Errc::not_applied)) {
    const std::string_view damage = error == dht::Errc::corrupt ? "corrupt" : "unreadable";
    if (!pass_over_gap(damage)) finish_slices(lines, damage);
  } else if (error == dht::Errc::incomplete) {
    finish_slices(lines, "incomplete");
  } else if (is_salvage_ && error != dht::Errc::stopped) {
    finish_slices(lines, "unreadable");
  } else {
    lines.failure = describe_table_error(error, admin_);
  }
  return lines;
}

/// A query fails as a whole at a corrupt page. So ask for fewer elements, and then move the cursor in growing steps,
/// the first of which passes one element on average. Returns false at the end of the collection.
bool TreeExport::pass_over_gap(std::string_view damage) {
  Scan& scan = scan_.value();
  if (scan.query.limit > 1) {
    scan.query.limit = std::max<std::uint64_t>(scan.query.limit / 8, 1);
    return true;
  }
  scan.damage = damage;
  const Tree& tree = large_.front();
  const std::uint64_t last_cursor = dht::base::is_sequence(tree.type) ? tree.size - 1 : UINT32_MAX;
  scan.skip = std::max(scan.skip + scan.skip / 4, last_cursor / (tree.size + 1)) + 1;
  scan.query.first += static_cast<std::int64_t>(scan.skip);
  return std::cmp_less_equal(scan.query.first, last_cursor);
}

void TreeExport::begin_slices(Lines& lines, const dht::StepResult& read) {
  if (!std::exchange(has_slices_, true)) lines.text += dht::base::kSecondFormatLine;
  std::string fields;
  append_entry_fields(fields, {large_.front().key, {.version = read.version, .ttl = read.ttl}}, /*with_value=*/false);
  if (read.ttl) fields += fmt::format(R"(,"end_ms":{})", milliseconds_of(clock_) + read.ttl->count());
  scan_.value().writer.emplace(std::move(fields));
  scan_.value().version = read.version;
}

void TreeExport::finish_slices(Lines& lines, std::string_view damage) {
  Scan& scan = scan_.value();
  if (!scan.writer) begin_slices(lines, {.version = large_.front().version});
  scan.writer.value().finish(lines.text, damage);
  ++lines.entries;
  drop_large();
}

void TreeExport::append_whole(Lines& lines, const std::string& key, const dht::StepResult& read) const {
  if (!read.value) return;
  append_exported_fields(lines.text.append("{"),
                         {key, {.value = *read.value, .version = read.version, .ttl = read.ttl}},
                         milliseconds_of(clock_));
  ++lines.entries;
}

void TreeExport::drop_large() {
  large_.pop_front();
  scan_.reset();
}

}  // namespace dhtd
