#include "http/request_head.h"

#include <algorithm>
#include <bit>

#include <fmt/format.h>

#include "http/target.h"
#include "http/text.h"

namespace dhtd::http {
namespace {

struct KnownHeaderField {
  std::string_view name;
  Field field;
  bool is_list;  ///< the field may appear in several lines, which together form one list (RFC 9110, 5.3)
};
constexpr KnownHeaderField kKnownFields[] = {
    {"host", Field::host, false},
    {"authorization", Field::authorization, false},
    {"connection", Field::connection, true},
    {"accept", Field::accept, true},
    {"content-encoding", Field::content_encoding, true},
    {"content-range", Field::content_range, true},
    {"expect", Field::expect, true},
    {"if-match", Field::if_match, true},
    {"if-none-match", Field::if_none_match, true},
    {"last-event-id", Field::last_event_id, false},
    {"origin", Field::origin, false},
    {"sec-fetch-site", Field::sec_fetch_site, false},
    {"transfer-encoding", Field::transfer_encoding, true},
    {"upgrade", Field::upgrade, true},
    {"user-agent", Field::user_agent, true},
};

std::size_t lowest_bit(unsigned bits) noexcept { return static_cast<std::size_t>(std::countr_zero(bits)); }

/// For each size of a name, one bit for each item of kKnownFields that has this size.
constexpr auto kKnownFieldsBySize = [] {
  std::array<std::uint16_t, 32> bits{};
  for (std::size_t i = 0; i < std::size(kKnownFields); ++i)
    bits[kKnownFields[i].name.size()] |= static_cast<std::uint16_t>(1U << i);
  return bits;
}();

const KnownHeaderField* find_field(std::string_view name) noexcept {
  if (name.size() >= kKnownFieldsBySize.size()) return nullptr;
  const auto is_same = [](char given, char lower) { return given == lower || to_lower(given) == lower; };
  for (unsigned left = kKnownFieldsBySize[name.size()]; left != 0; left &= left - 1) {
    const KnownHeaderField& known = kKnownFields[lowest_bit(left)];
    if (std::equal(name.begin(), name.end(), known.name.begin(), is_same)) return &known;
  }
  return nullptr;
}

}  // namespace

void RequestHead::clear() noexcept {
  url_.clear();
  name_.clear();
  for (unsigned left = present_; left != 0; left &= left - 1)
    values_[lowest_bit(left)].clear();
  present_ = 0;
  current_.reset();
  lines_.clear();
  field_bytes_ = 0;
  fields_ = 0;
  expects_continue_ = false;
}

void RequestHead::keep() {
  url_.keep();
  name_.keep();
  if (present_ == 0) return;
  for (AssembledText& text : values_)
    text.keep();
}

std::optional<HttpFailure> RequestHead::add_url(const char* at, std::size_t size) {
  if (url_.size() + size > limits_.max_url_bytes()) {
    return HttpFailure{414, "url_too_long",
                       fmt::format("The URL is over the limit of {} bytes.", limits_.max_url_bytes())};
  }
  url_.append(at, size);
  return std::nullopt;
}

std::optional<HttpFailure> RequestHead::count_field_bytes(std::size_t size) {
  field_bytes_ += size;
  if (field_bytes_ <= limits_.max_header_bytes) return std::nullopt;
  return HttpFailure{431, "header_too_large",
                     fmt::format("The header fields are over the limit of {} bytes.", limits_.max_header_bytes)};
}

std::optional<HttpFailure> RequestHead::count_field() {
  if (name_.size() == 0) return HttpFailure{400, "bad_request", "A header field has no name."};
  if (++fields_ <= limits_.max_header_fields) return std::nullopt;
  return HttpFailure{431, "header_too_large",
                     fmt::format("There are more than {} header fields.", limits_.max_header_fields)};
}

std::optional<HttpFailure> RequestHead::field_name_complete() {
  if (auto failure = count_field()) return failure;
  const KnownHeaderField* known = find_field(name_.view());
  end_line();
  if (limits_.keeps_header_lines) lines_.append(name_.view()).append(": ");
  name_.clear();
  current_.reset();
  if (known == nullptr) return std::nullopt;
  current_ = known->field;
  if (has(known->field)) {
    if (!known->is_list) {
      return HttpFailure{400, "bad_request", fmt::format("The header field '{}' appears twice.", known->name)};
    }
    AssembledText& value = values_[static_cast<std::size_t>(known->field)];
    value.keep();
    value.append(",", 1);
  }
  present_ = static_cast<std::uint16_t>(present_ | 1u << static_cast<unsigned>(known->field));
  return std::nullopt;
}

void RequestHead::add_field_value(const char* at, std::size_t size) {
  if (current_) values_[static_cast<std::size_t>(*current_)].append(at, size);
  if (limits_.keeps_header_lines) lines_.append(at, size);
}

void RequestHead::end_line() {
  if (!lines_.empty()) lines_.append("\r\n");
}

std::optional<HttpFailure> RequestHead::trailer_name_complete() {
  auto failure = count_field();
  name_.clear();
  return failure;
}

std::optional<HttpFailure> RequestHead::check_codings(const HeadInfo& facts) {
  if (!has(Field::transfer_encoding)) return std::nullopt;
  if (facts.minor == 0) {
    return HttpFailure{400, "bad_request", "HTTP/1.0 has no Transfer-Encoding."};
  }
  if (equal_ignoring_case(value(Field::transfer_encoding), "chunked")) return std::nullopt;
  return HttpFailure{501, "not_implemented", "The only transfer coding that this server knows is 'chunked'."};
}

std::optional<HttpFailure> RequestHead::complete(const HeadInfo& facts) {
  facts_ = facts;
  end_line();
  if (facts.major != 1 || facts.minor > 1) {
    return HttpFailure{505, "version_not_supported", "This server supports only HTTP/1.1 and HTTP/1.0."};
  }
  if (facts.minor == 1 && !has(Field::host)) {
    return HttpFailure{400, "bad_request", "An HTTP/1.1 request needs a Host field."};
  }
  if (auto failure = check_codings(facts)) return failure;
  set_body_use(facts.method);
  if (takes_body() && facts.length > max_body_bytes()) return body_too_large();
  if (has(Field::expect) && facts.minor == 1) {
    if (!equal_ignoring_case(value(Field::expect), "100-continue")) {
      return HttpFailure{417, "expectation_failed", "The only expectation that this server knows is '100-continue'."};
    }
    expects_continue_ = true;
  }
  return std::nullopt;
}

/// Decides from the path what the body is used for, and how large it may be.
void RequestHead::set_body_use(Method method) noexcept {
  const std::string_view path = is_entry_path(url()) ? url() : split_target(url()).path;
  if (is_entry_path(path) || path.starts_with("/queue/") ||
      (limits_.takes_value && limits_.takes_value(path, method))) {
    body_use_ = BodyUse::value;
    max_body_bytes_ = limits_.max_value_bytes;
  } else if (path == "/batch") {
    body_use_ = BodyUse::batch;
    max_body_bytes_ = limits_.max_batch_bytes;
  } else {
    body_use_ = path == "/dht/join" ? BodyUse::command : BodyUse::none;
    max_body_bytes_ = limits_.max_command_bytes;
  }
}

HttpFailure RequestHead::body_too_large() const {
  if (body_use_ == BodyUse::value) {
    return {413, "too_large",
            fmt::format("The value is over the limit of {} bytes (option --max-value-bytes). To send a file unchanged, "
                        "use curl --data-binary @FILE.",
                        max_body_bytes())};
  }
  if (body_use_ == BodyUse::batch) {
    return {413, "too_large",
            fmt::format("No line of the batch was carried out: it is over the limit of {} bytes (option "
                        "--max-batch-bytes). Send it in several parts.",
                        max_body_bytes())};
  }
  return {413, "too_large", fmt::format("The body is over the limit of {} bytes.", max_body_bytes())};
}

std::string_view RequestHead::value(Field field) const noexcept {
  return trim(values_[static_cast<std::size_t>(field)].view());
}

bool RequestHead::is_copied() const noexcept {
  if (url_.is_copy()) return true;
  for (unsigned left = present_; left != 0; left &= left - 1) {
    if (values_[lowest_bit(left)].is_copy()) return true;
  }
  return false;
}

void RequestHead::fill(Request& request) const noexcept {
  request.method = facts_.method;
  request.http_1_0 = facts_.minor == 0;
  request.keep_alive = facts_.keep_alive;
  request.has_length = facts_.has_length;
  const RequestTarget target = split_target(url_.view());  // split again: `keep` may have moved the URL in memory
  request.path = target.path;
  request.query = target.query;
  request.header_lines = lines_;
  request.present = present_;
  for (unsigned left = present_; left != 0; left &= left - 1)
    request.fields[lowest_bit(left)] = trim(values_[lowest_bit(left)].view());
  if (target.host.empty()) return;
  // The host of an absolute target replaces the Host field (RFC 9112, 3.2.2).
  request.fields[static_cast<std::size_t>(Field::host)] = target.host;
  request.present |= 1U << static_cast<unsigned>(Field::host);
}

}  // namespace dhtd::http
