// Text from people and for people: files in the encodings that editors save, and output that is safe on a terminal.
//
// Thread rule: use a TextDecoder from one thread at a time. The functions are pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace dht {

/// Converts a file to UTF-8, piece by piece, from the encoding that its byte order mark names. Without a mark, the
/// bytes pass unchanged. Throws std::invalid_argument for UTF-32, and for UTF-16 that is malformed or has no mark.
class TextDecoder {
 public:
  /// The result is valid until the next call, and as long as `piece`.
  std::string_view decode(std::string_view piece);
  /// Returns the rest. Call it once, after the last piece.
  std::string_view finish();
  bool is_utf16() const noexcept { return encoding_ == Encoding::utf16_le || encoding_ == Encoding::utf16_be; }

 private:
  enum class Encoding : std::uint8_t { unknown, utf8, utf16_le, utf16_be };

  void detect_encoding();
  std::string_view decode_pending();

  Encoding encoding_ = Encoding::unknown;
  std::string pending_;
  std::string decoded_;
};

/// Decodes a whole file like TextDecoder, and makes "\n" of the line ends CR LF and CR.
std::string decode_text(std::string_view file);

bool is_utf8(std::string_view bytes) noexcept;

/// Replaces each byte of a character that can control a terminal, or reorder what it shows, by `\xHH`: C0 and C1
/// controls, line separators and bidirectional controls. The ASCII characters in `also` are replaced, too.
std::string escape_controls(std::string_view text, std::string_view also = {});
/// Like `escape_controls`, but also replaces the bytes that are not UTF-8. So the result is always text.
std::string escape_as_text(std::string_view bytes, std::string_view also = {});
/// Replaces the characters of `escape_controls`, except "\n" and "\t", by `\uHHHH`. So JSON keeps its meaning.
std::string escape_controls_as_json(std::string_view text);

}  // namespace dht
