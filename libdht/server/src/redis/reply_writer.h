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
  void set_version(RespVersion version) noexcept { version_ = version; }
  bool is_resp3() const noexcept { return version_ == RespVersion::three; }
  /// The size of the whole text.
  std::size_t size() const noexcept { return out_.size(); }

  ReplyWriter& ok() { return raw("+OK\r\n"); }
  ReplyWriter& status(std::string_view text) { return line('+', text); }
  /// `text` begins with a code such as ERR.
  ReplyWriter& error(std::string_view text) { return line('-', text); }
  ReplyWriter& integer(std::integral auto number) { return head(':', number); }
  /// An integer that is text already.
  ReplyWriter& decimal(std::string_view digits) { return line(':', digits); }
  ReplyWriter& bulk(std::string_view bytes);
  ReplyWriter& value_or_null(const std::optional<dht::Value>& value) { return value ? bulk(value->view()) : null(); }
  ReplyWriter& value_or_null(const std::optional<dht::Entry>& entry) {
    return entry ? bulk(entry->value.view()) : null();
  }
  /// Lines for people, which redis-cli prints without quotes.
  ReplyWriter& verbatim(std::string_view text);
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
    out_.append(bytes);
    return *this;
  }

 private:
  ReplyWriter& head(char type, std::integral auto number) {
    return signed_head(type, static_cast<std::int64_t>(number));
  }
  ReplyWriter& signed_head(char type, std::int64_t number);
  ReplyWriter& line(char type, std::string_view text);

  std::string& out_;
  RespVersion version_;
};

/// Returns the bytes of an error reply, which are the same in both versions.
std::string error_reply(std::string_view text);

}  // namespace dhtd::redis
