#include "slice_import.h"

#include <iterator>

#include <fmt/format.h>

#include <dht/collections.h>
#include <dht/export_format.h>

#include "http_client.h"

namespace dht_tool {

void SliceImport::begin(const Slice& slice, std::int64_t now_ms) {
  slice_ = &slice;
  if (slice.number == 1) {
    mode_ = is_dry_run_ ? Mode::comparing : Mode::writing;
    version_ = 0;
    of_file_ = {};
    if (outcomes_.has_expired(slice.entry, now_ms)) {
      outcomes_.count_expired(1);
      mode_ = Mode::ignoring;
    }
  }
  of_file_.add(slice.entry.value.value());
  next_ = mode_ == Mode::writing ? Request::slice : Request::none;
  if (mode_ == Mode::comparing && slice.is_last) next_ = Request::describe;
}

void SliceImport::append_request(std::string& batch, std::int64_t now_ms) const {
  const auto out = std::back_inserter(batch);
  fmt::format_to(out, R"({{"op":"{}",)",
                 next_ == Request::slice  ? "slice"
                 : next_ == Request::scan ? "scan"
                                          : "describe");
  dht::append_bytes_field(batch, "key", slice_->entry.key);
  if (next_ == Request::scan) fmt::format_to(out, R"(,"cursor":{})", cursor_);
  if (next_ == Request::slice) {
    if (slice_->number == 1) {
      outcomes_.append_ttl_and_condition(batch.append(R"(,"first":true)"), slice_->entry, version_, now_ms);
    } else {
      fmt::format_to(out, R"(,"if_version":"{}")", version_);
    }
    if (slice_->is_last) batch.append(R"(,"last":true)");
    dht::append_bytes_field(batch.append(","), "value", slice_->entry.value.value());
  }
  batch.append("}\n");
}

bool SliceImport::take_answer(const JsonLine& answer, std::string_view line, std::int64_t now_ms) {
  const bool is_read = answer.status == 200 || answer.status == 404;
  if (next_ == Request::slice && answer.status == 200) {
    version_ = answer.version;
    if (slice_->number == 1) first_version_ = answer.version;
    end_slice();
  } else if (next_ == Request::slice && answer.status == 412) {
    next_ = Request::describe;
  } else if (next_ == Request::describe && is_read) {
    take_description(answer, line, now_ms);
  } else if (next_ == Request::scan && (is_read || is_error_of_collection(answer, line))) {
    take_scanned(answer, line, now_ms);
  } else {
    return false;
  }
  return true;
}

void SliceImport::take_description(const JsonLine& answer, std::string_view line, std::int64_t now_ms) {
  present_ = present_entry_in(answer, line);
  if (mode_ == Mode::comparing) return present_.version == 0 ? end_comparison(now_ms) : begin_scan();
  if (slice_->number == 1) {
    if (outcomes_.may_write(slice_->entry, present_)) {
      version_ = present_.version;
      next_ = Request::slice;
      return;
    }
    mode_ = Mode::comparing;
    next_ = Request::none;
    if (slice_->is_last) begin_scan();
    return;
  }
  const bool is_own = parse_json(line).value("since", "") == std::to_string(first_version_);
  // An older version has lost an acknowledged slice, as a crash without syncs may do.
  if (is_own && present_.version == 0 && answer.version >= version_) {
    version_ = answer.version;
    next_ = Request::slice;
    const bool is_list = dht::type_of(slice_->entry.value.value()) == dht::ValueType::list;
    if (is_list && parse_json(line).value("elements", std::uint64_t{0}) == of_file_.elements()) end_slice();
  } else if (present_.version == 0 || !slice_->is_last) {
    end_as_changed(now_ms);
  } else if (is_own) {
    end_slice();
  } else {
    begin_scan();  // the last slice may have left the collection flat
  }
}

void SliceImport::begin_scan() {
  next_ = Request::scan;
  cursor_ = 0;
  of_cluster_ = {};
}

void SliceImport::take_scanned(const JsonLine& answer, std::string_view line, std::int64_t now_ms) {
  if (answer.version != present_.version || !of_cluster_.add(answer.value.value_or(""))) return end_comparison(now_ms);
  cursor_ = parse_json(line).value("next", std::uint64_t{0});
  if (cursor_ != 0) return;
  present_.has_same_value = of_cluster_ == of_file_;
  end_comparison(now_ms);
}

void SliceImport::end_comparison(std::int64_t now_ms) {
  next_ = Request::none;
  if (is_dry_run_) {
    outcomes_.foresee(slice_->entry, present_);
  } else if (mode_ == Mode::comparing && present_.version != 0) {
    outcomes_.skip(slice_->entry, present_);
  } else if (present_.has_same_value) {
    outcomes_.count_written();
  } else {
    end_as_changed(now_ms);
  }
}

void SliceImport::end_slice() {
  next_ = Request::none;
  if (slice_->is_last) outcomes_.count_written();
}

void SliceImport::end_as_changed(std::int64_t now_ms) {
  if (outcomes_.has_expired(slice_->entry, now_ms)) {
    outcomes_.count_expired(1);
  } else {
    outcomes_.refuse(slice_->entry,
                     "The key was deleted or replaced while its slices were imported. Repeat the import.");
  }
  mode_ = Mode::ignoring;
  next_ = Request::none;
}

void SliceImport::refuse(std::string_view reason) {
  const bool has_written = mode_ == Mode::writing && slice_->number > 1;
  outcomes_.refuse(slice_->entry,
                   fmt::format("{} {}", reason,
                               has_written ? "The collection stays incomplete: repeat the import, or delete the key."
                                           : "Nothing of it was stored. Note that slices need protocol version 7."));
  mode_ = Mode::ignoring;
  next_ = Request::none;
}

}  // namespace dht_tool
