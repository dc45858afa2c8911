// Token: one line of the file of --tokens: `NAME ROLE PREFIX SHA256`. The file has only hashes, so reading it gives no
// access. A fast hash is enough, because a token is long and random.
//
// Thread rule: plain values and pure functions.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace dhtd::access {

/// `nobody` is a client that is not authenticated. The values are those of dht::HttpRole.
enum class Role : std::uint8_t { nobody, read, write, operate, observe };

// Roles have no total order, because neither of `write` and `observe` includes the other. Use `role_includes`.
bool operator<(Role, Role) = delete;
bool operator<=(Role, Role) = delete;
bool operator>(Role, Role) = delete;
bool operator>=(Role, Role) = delete;

/// True if the role `held` may do everything that the role `needed` may do.
constexpr bool role_includes(Role held, Role needed) noexcept {
  return held == Role::operate || held == needed || needed == Role::nobody ||
         (needed == Role::read && held != Role::nobody);
}

std::string_view to_string(Role role) noexcept;

struct Token {
  std::string name{};
  Role role = Role::nobody;
  std::string prefix{};  ///< of the keys that the token may use; empty for all keys
  std::string sha256{};  ///< in hexadecimal digits

  bool operator==(const Token&) const = default;
};

/// Takes the bytes of the file, in any encoding that dht::decode_text knows.
/// Throws std::invalid_argument with the number of the first malformed line. The error quotes nothing, because the line
/// may contain a token by mistake.
std::vector<Token> parse_tokens(std::string_view text);
/// For a file that `parse_tokens` refuses: the tokens of `before` whose hash still stands in a line that is no comment.
/// If that line is well-formed, the token has the rights that it gives.
std::vector<Token> find_remaining(const std::vector<Token>& before, std::string_view text);
/// For the audit line, such as `added "shop" (write), removed "old" (read)`. Has no hash.
std::string describe_changes(const std::vector<Token>& before, const std::vector<Token>& after);
/// Returns a warning about the first token whose prefix begins with a quote, or an empty text. Such a prefix is valid,
/// but is hardly ever meant.
std::string quoted_prefix_warning(const std::vector<Token>& tokens);

std::string sha256_of(std::string_view text);
/// Returns 256 random bits in hexadecimal digits.
std::string random_secret();
/// The time of this comparison depends only on the lengths.
bool equal_in_constant_time(std::string_view a, std::string_view b) noexcept;

}  // namespace dhtd::access
