// ReplyWriter: appends replies to a text, in version 2 or 3 of Redis' protocol. Source: the RESP specification.
//
// Thread rule: use an object from one thread at a time.
#pragma once

#include <concepts>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include <dht/entry.h>

namespace dhtd::redis {

enum class RespVersion : std::uint8_t { two = 2, three = 3 };

class ReplyWriter {
 public:
  ReplyWriter(std::string& out, RespVersion version) noexcept : out_(out), version_(version) {}
  /// A writer that measures: `out` grows to at most `capacity` bytes, and the rest is only counted.
  ReplyWriter(std::string& out, RespVersion version, std::size_t capacity) noexcept
      : out_(out), version_(version), capacity_(capacity) {}
  void set_version(RespVersion version) noexcept { version_ = version; }
  bool is_resp3() const noexcept { return version_ == RespVersion::three; }
  /// The size of the whole text, including the bytes that were only counted.
  std::size_t size() const noexcept { return out_.size() + dropped_bytes_; }

  ReplyWriter& ok() { return raw("+OK\r\n"); }
  ReplyWriter& status(std::string_view text) { return line('+', text); }
  /// `text` begins with a code such as ERR.
  ReplyWriter& error(std::string_view text) { return line('-', text); }
  ReplyWriter& integer(std::integral auto number) { return head(':', number); }
  /// An integer that is text already.
  ReplyWriter& decimal(std::string_view digits) { return line(':', digits); }
  ReplyWriter& bulk(std::string_view bytes);
  ReplyWriter& floating(double number);
  ReplyWriter& value_or_null(const std::optional<dht::Value>& value) { return value ? bulk(value->view()) : null(); }
  ReplyWriter& value_or_null(const std::optional<dht::Entry>& entry) {
    return entry ? bulk(entry->value.view()) : null();
  }
  /// Lines for people, which redis-cli prints without quotes.
  ReplyWriter& verbatim(std::string_view text, std::string_view format = "txt");
  ReplyWriter& null() { return raw(is_resp3() ? "_\r\n" : "$-1\r\n"); }
  ReplyWriter& null_array() { return raw(is_resp3() ? "_\r\n" : "*-1\r\n"); }

  // Each of these functions writes only the head. The elements must follow.
  ReplyWriter& array(std::size_t elements) { return head('*', elements); }
  ReplyWriter& set(std::size_t elements) { return head(is_resp3() ? '~' : '*', elements); }
  ReplyWriter& push(std::size_t elements) { return head(is_resp3() ? '>' : '*', elements); }
  /// The bytes and a line end must follow.
  ReplyWriter& bulk_head(std::size_t bytes) { return head('$', bytes); }
  ReplyWriter& map(std::size_t pairs) { return is_resp3() ? head('%', pairs) : array(2 * pairs); }

  /// Appends bytes that are in the form of a reply already.
  ReplyWriter& raw(std::string_view bytes) {
    if (admit(bytes.size())) out_.append(bytes);
    return *this;
  }

 private:
  /// Returns false after it has counted bytes that must not be appended.
  bool admit(std::size_t bytes) noexcept {
    if (size() + bytes <= capacity_) return true;
    dropped_bytes_ += bytes;
    return false;
  }
  ReplyWriter& head(char type, std::integral auto number) {
    return signed_head(type, static_cast<std::int64_t>(number));
  }
  ReplyWriter& signed_head(char type, std::int64_t number);
  ReplyWriter& line(char type, std::string_view text);

  std::string& out_;
  RespVersion version_;
  std::size_t capacity_ = SIZE_MAX;
  std::size_t dropped_bytes_ = 0;
};

/// A score. A whole number has up to 17 digits, as in Redis 7.0. Any other has its shortest exact form, as in Valkey.
std::string double_text(double number);
/// Returns the bytes of an error reply, which are the same in both versions.
std::string error_reply(std::string_view text);

}  // namespace dhtd::redis
