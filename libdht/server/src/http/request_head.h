// RequestHead: collects the head of one request, which llhttp reports in pieces, and checks the complete head.
//
// Pure logic; does not call llhttp. Thread rule: used only from the thread of its parser.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "http/failure.h"
#include "http/limits.h"
#include "http/request.h"
#include "http/split_text.h"

namespace dhtd::http {

/// What llhttp reports about a head, besides the URL and the header fields.
struct HeadInfo {
  Method method = Method::other;
  unsigned major = 1;
  unsigned minor = 1;
  std::uint64_t length = 0;  ///< the Content-Length, or 0 if there is none
  bool keep_alive = true;
  bool has_length = false;
};

class RequestHead {
 public:
  explicit RequestHead(const Limits& limits) noexcept : limits_(limits) {}

  void clear() noexcept;
  /// Copies all parts that are views of the input. Call this before the input becomes invalid.
  void keep();

  // Call these for each piece of the head that llhttp reports. If a call returns a failure, the request has failed.
  std::optional<HttpFailure> add_url(const char* at, std::size_t size);
  void add_field_name(const char* at, std::size_t size) { name_.append(at, size); }
  std::optional<HttpFailure> field_name_complete();
  void add_field_value(const char* at, std::size_t size);
  /// Counts a field that follows the body, and otherwise ignores it. Call this at the end of the field's name.
  std::optional<HttpFailure> trailer_name_complete();
  /// Counts bytes of header fields: names, values, blanks and line ends.
  std::optional<HttpFailure> count_field_bytes(std::size_t size);

  std::optional<HttpFailure> complete(const HeadInfo& facts);

  // The results of these methods are valid only after `complete`.
  std::string_view url() const noexcept { return url_.view(); }
  /// The Content-Length; zero for a chunked body.
  std::size_t body_bytes() const noexcept { return static_cast<std::size_t>(facts_.length); }
  bool expects_continue() const noexcept { return expects_continue_; }
  std::size_t max_body_bytes() const noexcept { return max_body_bytes_; }
  /// True if requests to this path use their body.
  bool takes_body() const noexcept { return body_use_ != BodyUse::none; }
  HttpFailure body_too_large() const;
  /// True if a part of the request is a copy, not a view of the input.
  bool is_copied() const noexcept;
  /// Sets `request` from this head. The caller sets `body` and `is_last`.
  void fill(Request& request) const noexcept;

 private:
  enum class BodyUse : std::uint8_t { none, value, batch, command };
  void set_body_use(Method method) noexcept;

  void end_line();
  std::optional<HttpFailure> count_field();
  std::optional<HttpFailure> check_codings(const HeadInfo& facts);
  std::string_view value(Field field) const noexcept;
  bool has(Field field) const noexcept { return (present_ & (1u << static_cast<unsigned>(field))) != 0; }

  const Limits& limits_;
  AssembledText url_;
  AssembledText name_;  ///< the name of the field that is being read
  std::array<AssembledText, kFields> values_;
  std::uint16_t present_ = 0;     ///< one bit per Field, set if the field has appeared
  std::optional<Field> current_;  ///< the field that is being read; nullopt if dhtd ignores it
  std::string lines_;             ///< see `Request::header_lines`
  std::size_t field_bytes_ = 0;
  std::size_t fields_ = 0;
  HeadInfo facts_;
  bool expects_continue_ = false;
  BodyUse body_use_ = BodyUse::none;
  std::size_t max_body_bytes_ = 0;
};

}  // namespace dhtd::http
