// Parser: turns bytes into HTTP requests or a failure. It uses llhttp for the syntax, and checks the limits itself.
//
// The parser stops after each request, and its caller decides when to go on. The parts of a request are views of the
// input. A part is copied if it is not in one piece: if the request arrives in several inputs, if the body has several
// chunks, or if several lines together form one header field.
//
// llhttp is built in strict mode, which prevents request smuggling (RFC 9112, 11.2). It refuses `Name : value`, bare
// line feeds, bytes outside ASCII in a URL, repeated Content-Lengths, and a Content-Length with a Transfer-Encoding.
// LineEndCheck refuses the rest. A header block that the connection repeats is parsed only once: see HeaderCache.
//
// Pure logic: no sockets, no clock. Thread rule: used only from the thread of its session.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include <llhttp.h>

#include "http/failure.h"
#include "http/header_cache.h"
#include "http/limits.h"
#include "http/line_end_check.h"
#include "http/request.h"
#include "http/request_head.h"
#include "http/split_text.h"

namespace dhtd::http {

class Parser {
 public:
  enum class Outcome : std::uint8_t {
    need_more,  ///< all input is taken, but the request is not complete yet
    request,    ///< `request()` is complete
    failed,     ///< `failure()` says why; nothing more can be parsed
  };
  enum class Phase : std::uint8_t { between, head, body };
  struct ParseResult {
    Outcome outcome;
    std::size_t consumed;
  };

  /// `limits` must outlive the parser.
  explicit Parser(const Limits& limits);
  Parser(const Parser&) = delete;
  Parser& operator=(const Parser&) = delete;

  /// Parses bytes up to the end of one request. Do not call this after a failure, or after a request whose `keep_alive`
  /// is false: the body of such a request may be unread.
  ParseResult parse(std::string_view bytes);

  /// The last request. It is valid until the next call of `parse`, and only while the last input exists. If the request
  /// is not complete but `has_head()` is true, only its head is set.
  Request& request() noexcept { return request_; }
  /// True if the last call of `parse` has set at least the head of `request()`.
  bool has_head() const noexcept { return has_head_; }
  /// True if all parts of the request are views of the input. A copy of such a request stays valid after the next call
  /// of `parse`.
  bool is_in_place() const noexcept {
    return is_cache_hit() || (!head_.is_copied() && !body_.is_copy() && !unknown_method_);
  }
  /// True if the header block of the last request was in the HeaderCache.
  bool is_cache_hit() const noexcept { return is_cache_hit_; }
  const HttpFailure& failure() const noexcept { return *failure_; }
  bool failed() const noexcept { return failure_.has_value(); }

  /// Call this method or the next after the head of an incomplete request. This method prepares for the body. The next
  /// completes the request without a body; the connection must end after the answer.
  void reserve_body() { body_.reserve(announced_body_bytes()); }
  void finish_without_body();
  /// Frees the copies of the last request. Call this when the request is handled.
  void release_request() noexcept;
  /// The size of an incomplete request, with the whole body if its length is known.
  std::size_t incomplete_bytes() const noexcept;

  Phase phase() const noexcept { return phase_; }
  /// The number of body bytes received so far, over all requests.
  std::uint64_t body_progress() const noexcept { return body_progress_; }
  /// True while the client waits for "100 Continue" before it sends a body.
  bool awaits_continue() const noexcept { return awaits_continue_; }
  void continue_sent() noexcept { awaits_continue_ = false; }

 private:
  struct Callbacks;

  /// True while llhttp reports fields after a chunked body. Such fields are counted and otherwise ignored (RFC 9110,
  /// 6.5.1).
  bool in_trailer() const noexcept { return phase_ == Phase::body; }
  std::size_t announced_body_bytes() const noexcept { return std::min(head_.body_bytes(), head_.max_body_bytes()); }
  int fail(std::optional<HttpFailure> failure);
  ParseResult parse_uncached(std::string_view bytes);
  int on_url(const char* at, std::size_t size);
  int on_url_complete();
  void check_protocol(const char* at);
  int on_field_name(const char* at, std::size_t size);
  int on_field_name_complete();
  int on_field_value(const char* at, std::size_t size);
  int on_message_begin();
  int on_headers_complete();
  int on_body(const char* at, std::size_t size);
  int on_message_complete();
  void check_framing(const char* end);
  ParseResult ask_for_more(std::string_view bytes);
  llhttp_errno execute(const char*& at);
  ParseResult explain(llhttp_errno error, std::string_view bytes);
  ParseResult read_unknown_method(std::string_view bytes, std::size_t consumed);
  Outcome judge_unknown_method();

  const Limits& limits_;
  llhttp_t llhttp_;
  RequestHead head_;
  AssembledText body_;
  HeaderCache cache_;
  Request request_;
  std::optional<HttpFailure> failure_;
  bool has_head_ = false;
  bool is_cache_hit_ = false;
  bool has_plain_framing_ = false;  ///< llhttp has found neither a transfer coding nor an upgrade
  Phase phase_ = Phase::between;
  bool awaits_continue_ = false;
  std::uint64_t body_progress_ = 0;
  const char* input_end_ = nullptr;
  const char* url_end_ = nullptr;  ///< null unless the present input has a part of the URL
  LineEndCheck line_ends_;
  const char* framing_from_ = nullptr;         ///< start of the input that `check_framing` must still check
  bool is_after_head_ = false;                 ///< the present call of llhttp began after the head
  std::size_t chunk_framing_bytes_ = 0;        ///< sizes and extensions of this body's chunks, and its trailer
  bool awaits_protocol_ = false;               ///< the name of the protocol, which follows the URL, has not arrived yet
  const char* fields_from_ = nullptr;          ///< where the uncounted header fields begin; null outside of fields
  std::size_t head_bytes_ = 0;                 ///< size of an incomplete head, with blanks that llhttp does not report
  std::optional<std::string> unknown_method_;  ///< the rest of a request line whose method llhttp does not know
};

}  // namespace dhtd::http
