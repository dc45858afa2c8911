#include "http/parser.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "http/target.h"

namespace dhtd::http {
namespace {

/// How many bytes a head may have besides its URL and header fields: for the method, the version and blanks.
constexpr std::size_t kHeadSlack = 1024;

Method to_method(std::uint8_t method) noexcept {
  switch (method) {
    case HTTP_GET:
      return Method::get;
    case HTTP_HEAD:
      return Method::head;
    case HTTP_PUT:
      return Method::put;
    case HTTP_POST:
      return Method::post;
    case HTTP_DELETE:
      return Method::del;
    case HTTP_PATCH:
      return Method::patch;
    case HTTP_OPTIONS:
      return Method::options;
    default:
      return Method::other;
  }
}

HttpFailure malformed(std::string_view what) { return {400, "bad_request", std::string(what)}; }

/// Explains an error of llhttp to the client.
HttpFailure describe(llhttp_errno error, std::string_view reason) {
  // llhttp 9 has other codes for these faults than llhttp 8. The client must learn the same cause from both.
  if (reason.find("can't be present with") != std::string_view::npos) error = HPE_UNEXPECTED_CONTENT_LENGTH;
  if (reason.find("after chunk") != std::string_view::npos) error = HPE_INVALID_CHUNK_SIZE;
  if (reason.ends_with("after version")) error = HPE_INVALID_VERSION;
  switch (error) {
    case HPE_INVALID_VERSION:
    case HPE_PAUSED_H2_UPGRADE:
      return {505, "version_not_supported", "This server supports only HTTP/1.1 and HTTP/1.0."};
    case HPE_INVALID_URL:
      return malformed(
          "The URL is malformed: bytes other than printable ASCII must be percent-encoded. An inline GET of Redis "
          "works only on --redis-port.");
    case HPE_INVALID_CONTENT_LENGTH:
      if (reason.find("overflow") != std::string_view::npos) {
        return {413, "too_large", "The Content-Length is too large."};
      }
      return malformed("The Content-Length is malformed.");
    case HPE_UNEXPECTED_CONTENT_LENGTH:
      return malformed("The length of the body is given twice: by two Content-Lengths, or with a Transfer-Encoding.");
    case HPE_INVALID_TRANSFER_ENCODING:
      return malformed("The Transfer-Encoding is malformed, or comes with a Content-Length.");
    case HPE_INVALID_HEADER_TOKEN:
    case HPE_LF_EXPECTED:
    case HPE_CR_EXPECTED:
      return malformed("A header field is malformed.");
    case HPE_INVALID_CHUNK_SIZE:
    case HPE_STRICT:
      return malformed("The chunked body is malformed.");
    case HPE_INVALID_METHOD:
      return malformed(
          "This is not a well-formed HTTP request. Inline Redis commands, as from telnet or a file of lines in "
          "redis-cli --pipe, work only on --redis-port.");
    default:
      return malformed("This is not a well-formed HTTP request.");
  }
}

bool is_printable(char c) noexcept { return (c >= ' ' && c <= '~') || c == '\r' || c == '\n'; }

}  // namespace

/// The functions that llhttp calls. `llhttp_t::data` points to the parser.
struct Parser::Callbacks {
  static Parser& self(llhttp_t* llhttp) { return *static_cast<Parser*>(llhttp->data); }

  static llhttp_settings_t settings() {
    llhttp_settings_t settings;
    llhttp_settings_init(&settings);
    settings.on_message_begin = [](llhttp_t* p) { return self(p).on_message_begin(); };
    settings.on_url = [](llhttp_t* p, const char* at, std::size_t size) { return self(p).on_url(at, size); };
    settings.on_url_complete = [](llhttp_t* p) { return self(p).on_url_complete(); };
    settings.on_header_field = [](llhttp_t* p, const char* at, std::size_t size) {
      return self(p).on_field_name(at, size);
    };
    settings.on_header_field_complete = [](llhttp_t* p) { return self(p).on_field_name_complete(); };
    settings.on_header_value = [](llhttp_t* p, const char* at, std::size_t size) {
      return self(p).on_field_value(at, size);
    };
    settings.on_headers_complete = [](llhttp_t* p) { return self(p).on_headers_complete(); };
    settings.on_body = [](llhttp_t* p, const char* at, std::size_t size) { return self(p).on_body(at, size); };
    settings.on_message_complete = [](llhttp_t* p) { return self(p).on_message_complete(); };
    return settings;
  }
};

Parser::Parser(const Limits& limits) : limits_(limits), head_(limits), cache_(limits) {
  static const llhttp_settings_t settings = Callbacks::settings();
  llhttp_init(&llhttp_, HTTP_REQUEST, &settings);
  llhttp_.data = this;
}

/// Stores the failure, if there is one. Returns what a callback must return to llhttp: 0 to go on, -1 to stop.
int Parser::fail(std::optional<HttpFailure> failure) {
  if (!failure) return 0;
  failure_ = std::move(failure);
  return -1;
}

int Parser::on_message_begin() {
  phase_ = Phase::head;
  head_.clear();
  body_.clear();
  head_bytes_ = 0;
  return 0;
}

int Parser::on_url(const char* at, std::size_t size) {
  url_end_ = at + size;
  return fail(head_.add_url(at, size));
}

/// Pauses llhttp for `check_protocol`, unless the input already shows the first letter of "HTTP".
int Parser::on_url_complete() {
  if (url_end_ != nullptr && input_end_ - url_end_ >= 2 && url_end_[0] == ' ' && url_end_[1] == 'H') {
    check_framing(url_end_);
    return failure_ ? -1 : 0;
  }
  awaits_protocol_ = true;
  return HPE_PAUSED;
}

/// Refuses the protocols RTSP and ICE, which llhttp accepts, too. The first letter after the URL shows the protocol.
void Parser::check_protocol(const char* at) {
  at = std::find_if(at, input_end_, [](char c) { return c != ' '; });
  if (at == input_end_) return;
  awaits_protocol_ = false;
  if (*at == 'R' || *at == 'I') fail(malformed("This is not HTTP: the request line names another protocol."));
}

int Parser::on_field_name(const char* at, std::size_t size) {
  if (fields_from_ == nullptr) fields_from_ = at;
  head_.add_field_name(at, size);
  return 0;
}

int Parser::on_field_name_complete() {
  return fail(in_trailer() ? head_.trailer_name_complete() : head_.field_name_complete());
}

int Parser::on_field_value(const char* at, std::size_t size) {
  if (!in_trailer()) head_.add_field_value(at, size);
  return 0;
}

/// Pauses llhttp at the end of the head, so that `execute` checks the size of the header fields before the request is
/// used. A request without a body needs no pause here, because it pauses at its end.
int Parser::on_headers_complete() {
  HeadInfo facts;
  facts.method = to_method(llhttp_.method);
  facts.major = llhttp_.http_major;
  facts.minor = llhttp_.http_minor;
  facts.has_length = (llhttp_.flags & F_CONTENT_LENGTH) != 0;
  facts.length = facts.has_length ? llhttp_.content_length : 0;
  facts.keep_alive = llhttp_should_keep_alive(&llhttp_) != 0 && llhttp_.method != HTTP_CONNECT;
  // Let llhttp parse a request for an upgrade like any other: the request handler decides about upgrades (RFC 9110,
  // 7.8).
  llhttp_.upgrade = 0;
  if (const int failed = fail(head_.complete(facts))) return failed;
  phase_ = Phase::body;
  const bool has_body = (llhttp_.flags & F_CHUNKED) != 0 || facts.length > 0;
  has_plain_framing_ = (llhttp_.flags & (F_CHUNKED | F_TRANSFER_ENCODING | F_UPGRADE)) == 0;
  if (!has_body && has_plain_framing_) return 0;
  awaits_continue_ = has_body && head_.expects_continue();
  if (!head_.takes_body() && (awaits_continue_ || facts.length > head_.max_body_bytes())) finish_without_body();
  return HPE_PAUSED;
}

int Parser::on_body(const char* at, std::size_t size) {
  awaits_continue_ = false;
  body_progress_ += size;
  check_framing(at);
  if (failure_) return -1;
  framing_from_ = at + size;
  if (body_.size() + size > head_.max_body_bytes()) {
    if (head_.takes_body()) return fail(head_.body_too_large());
    finish_without_body();
    return HPE_PAUSED;
  }
  body_.append(at, size);
  return 0;
}

int Parser::on_message_complete() {
  head_.fill(request_);
  request_.body = body_.view();
  request_.body_copy = body_.copy();
  request_.is_last = !request_.keep_alive && llhttp_.method != HTTP_CONNECT;
  // Trailers are ignored, but llhttp would obey `Connection: close` in one.
  if (request_.keep_alive) llhttp_.flags &= static_cast<std::uint16_t>(~F_CONNECTION_CLOSE);
  phase_ = Phase::between;
  awaits_continue_ = false;
  return HPE_PAUSED;
}

/// Checks the input from the last check, or from the last content of a body, up to `end`.
void Parser::check_framing(const char* end) {
  constexpr std::size_t kBytesPerChunk = 8;  // enough for chunks of one byte
  const std::string_view bytes(std::exchange(framing_from_, end), end);
  if (failure_) return;
  if (!line_ends_.scan(bytes)) fail(malformed("A line does not end with CR LF, or begins with a blank."));
  if (is_after_head_) chunk_framing_bytes_ += bytes.size();
  if (chunk_framing_bytes_ > limits_.max_header_bytes + kHeadSlack + kBytesPerChunk * body_.size())
    fail(HttpFailure{413, "too_large", "The extensions of the body's chunks are too large."});
}

void Parser::release_request() noexcept {
  if (phase_ != Phase::between || is_cache_hit_) return;
  head_.clear();
  body_.clear();
}

std::size_t Parser::incomplete_bytes() const noexcept {
  if (phase_ == Phase::between) return 0;
  return head_bytes_ + (phase_ == Phase::body ? std::max(body_.size(), announced_body_bytes()) : 0);
}

void Parser::finish_without_body() {
  head_.fill(request_);
  request_.body = {};
  request_.body_copy = nullptr;
  request_.keep_alive = false;
  request_.is_last = false;
  phase_ = Phase::between;
  awaits_continue_ = false;
}

Parser::ParseResult Parser::parse(std::string_view bytes) {
  DHT_ASSERT(!failure_);
  const bool is_at_start = phase_ == Phase::between && line_ends_.is_after_line_end();
  const std::size_t size = is_at_start ? cache_.match(bytes, request_) : 0;
  if (size != 0) release_request();
  is_cache_hit_ = size != 0;
  has_head_ = is_cache_hit_;
  if (!is_cache_hit_) return parse_uncached(bytes);
  body_progress_ += request_.body.size();
  return {Outcome::request, size};
}

Parser::ParseResult Parser::parse_uncached(std::string_view bytes) {
  if (unknown_method_) return read_unknown_method(bytes, 0);
  const bool begins_here = phase_ == Phase::between;
  const char* at = bytes.data();
  input_end_ = at + bytes.size();
  url_end_ = nullptr;
  if (fields_from_ != nullptr) fields_from_ = at;
  for (;;) {
    if (awaits_protocol_) check_protocol(at);
    const auto error = failure_ ? HPE_USER : execute(at);
    if (failure_ || (error != HPE_OK && error != HPE_PAUSED)) return explain(error, bytes);
    if (error == HPE_OK) return ask_for_more(bytes);
    if (phase_ != Phase::between) continue;
    has_head_ = true;
    const std::string_view taken(bytes.data(), at);
    if (begins_here && has_plain_framing_ && is_in_place()) cache_.store(taken, head_.url(), llhttp_.method, request_);
    return {Outcome::request, taken.size()};
  }
}

/// Runs llhttp, and moves `at` to the position where llhttp stops. Counts the bytes of header fields up to this
/// position, including blanks that llhttp does not report.
llhttp_errno Parser::execute(const char*& at) {
  framing_from_ = at;
  is_after_head_ = phase_ == Phase::body;
  if (!is_after_head_) chunk_framing_bytes_ = 0;
  const auto error = llhttp_execute(&llhttp_, at, static_cast<std::size_t>(input_end_ - at));
  if (error != HPE_OK && error != HPE_PAUSED) {
    // Report the first fault, so that the answer does not depend on how the input is split.
    const char* const fault = llhttp_get_error_pos(&llhttp_);
    if (fault > framing_from_ && fault <= input_end_) check_framing(fault);
    return error;
  }
  at = error == HPE_OK ? input_end_ : llhttp_get_error_pos(&llhttp_);
  if (fields_from_ != nullptr) fail(head_.count_field_bytes(static_cast<std::size_t>(at - fields_from_)));
  if (at > framing_from_) check_framing(at);
  if (error == HPE_PAUSED) {
    fields_from_ = nullptr;
    llhttp_resume(&llhttp_);
  }
  return error;
}

Parser::ParseResult Parser::ask_for_more(std::string_view bytes) {
  // Only blank lines follow the last request. Do not copy that request: its input may no longer exist.
  if (phase_ == Phase::between) return {Outcome::need_more, bytes.size()};
  head_.keep();
  body_.keep();
  if (phase_ == Phase::body) {
    head_.fill(request_);
    request_.body = {};
    has_head_ = true;
    return {Outcome::need_more, bytes.size()};
  }
  head_bytes_ += bytes.size();
  if (head_bytes_ <= limits_.max_url_bytes() + limits_.max_header_bytes + kHeadSlack) {
    return {Outcome::need_more, bytes.size()};
  }
  failure_ = HttpFailure{431, "header_too_large", "The head of the request is too large."};
  return {Outcome::failed, bytes.size()};
}

Parser::ParseResult Parser::explain(llhttp_errno error, std::string_view bytes) {
  if (error == HPE_INVALID_METHOD && !failure_) {
    const auto at = static_cast<std::size_t>(llhttp_get_error_pos(&llhttp_) - bytes.data());
    unknown_method_.emplace();
    return read_unknown_method(bytes.substr(at), at);
  }
  if (!failure_) {
    const char* reason = llhttp_get_error_reason(&llhttp_);
    failure_ = describe(error, reason == nullptr ? "" : reason);
  }
  return {Outcome::failed, bytes.size()};
}

/// Reads the rest of a request line whose method llhttp does not know. A well-formed line becomes a request with
/// Method::other. The request handler refuses this request, and the connection ends.
Parser::ParseResult Parser::read_unknown_method(std::string_view bytes, std::size_t consumed) {
  const auto line_end = bytes.find('\n');
  const auto line = bytes.substr(0, line_end == std::string_view::npos ? line_end : line_end + 1);
  unknown_method_->append(line);
  phase_ = Phase::head;
  head_bytes_ = unknown_method_->size();
  const bool printable = std::all_of(line.begin(), line.end(), is_printable);
  if (!printable || unknown_method_->size() > limits_.max_url_bytes() + kHeadSlack) {
    failure_ = describe(HPE_INVALID_METHOD, {});
    return {Outcome::failed, consumed + line.size()};
  }
  if (line_end == std::string_view::npos) return {Outcome::need_more, consumed + line.size()};
  return {judge_unknown_method(), consumed + line.size()};
}

Parser::Outcome Parser::judge_unknown_method() {
  std::string_view line = *unknown_method_;
  const auto method_end = line.find(' ');
  const auto target_end = line.rfind(" HTTP/1.");
  const bool well_formed = line.ends_with("\r\n") && target_end != std::string_view::npos && method_end < target_end &&
                           line.size() == target_end + 11 && line.find(' ', method_end + 1) == target_end;
  if (!well_formed) {
    failure_ = describe(HPE_INVALID_METHOD, {});
    return Outcome::failed;
  }
  const RequestTarget target = split_target(line.substr(method_end + 1, target_end - method_end - 1));
  request_ = {};
  request_.method = Method::other;
  request_.keep_alive = false;
  request_.path = target.path;
  request_.query = target.query;
  has_head_ = true;
  phase_ = Phase::between;
  return Outcome::request;
}

}  // namespace dhtd::http
