#include "access/token.h"

#include <algorithm>
#include <array>
#include <iterator>
#include <map>
#include <set>
#include <sstream>
#include <stdexcept>
#include <unordered_map>

#include <gnutls/crypto.h>

#include <dht/text.h>

#include "base/letter_case.h"

namespace dhtd::access {
namespace {

constexpr std::array<std::string_view, 5> kRoleNames{"nobody", "read", "write", "operate", "observe"};
constexpr std::string_view kHexDigits = "0123456789abcdef";
constexpr std::size_t kLongestTokenName = 64;

using Bits256 = std::array<unsigned char, 32>;

std::string to_hex(const Bits256& bytes) {
  std::string text;
  for (const unsigned char byte : bytes)
    text.append({kHexDigits[byte / 16], kHexDigits[byte % 16]});
  return text;
}

bool is_token_name(std::string_view name) {
  return name.size() <= kLongestTokenName && std::ranges::all_of(name, [](unsigned char c) {
           return dht::base::is_alphanumeric(static_cast<char>(c)) || c == '-' || c == '_' || c == '.' || c == '@';
         });
}

Token to_token(std::vector<std::string> words) {
  if (words.size() > 4 && words[4].starts_with('#')) words.resize(4);
  if (words.size() != 4) throw std::invalid_argument("a line must have four words: NAME ROLE PREFIX SHA256");
  for (std::string* word : {&words[1], &words[3]})
    *word = dht::base::to_lower(*word);
  const auto role = std::find(kRoleNames.begin() + 1, kRoleNames.end(), words[1]);
  if (role == kRoleNames.end()) throw std::invalid_argument("the role must be read, observe, write or operate");
  Token token{words[0], static_cast<Role>(role - kRoleNames.begin()), words[2] == "*" ? "" : words[2], words[3]};
  if (!is_token_name(token.name))
    throw std::invalid_argument("a name has up to 64 letters, digits and characters of -_.@");
  if (token.prefix.find('*') != std::string::npos)
    throw std::invalid_argument(
        "wildcards are not allowed in a prefix: write the beginning of the keys without *, or only * for all keys");
  if (token.sha256.size() != 2 * sizeof(Bits256) || token.sha256.find_first_not_of(kHexDigits) != std::string::npos)
    throw std::invalid_argument("the last word must be the SHA-256 of the token, as 64 hexadecimal digits");
  if (token.sha256 == sha256_of("")) throw std::invalid_argument("this is the SHA-256 of an empty token");
  return token;
}

/// The words of each line that is neither empty nor a comment, by the number of the line.
std::map<int, std::vector<std::string>> lines_of(const std::string& text) {
  std::map<int, std::vector<std::string>> words_by_line;
  std::istringstream lines(text);
  std::string line;
  for (int number = 1; std::getline(lines, line); ++number) {
    std::istringstream stream(line);
    std::vector<std::string> words(std::istream_iterator<std::string>(stream), {});
    if (!words.empty() && !words.front().starts_with('#')) words_by_line[number] = std::move(words);
  }
  return words_by_line;
}

bool has_quoted_prefix(const Token& token) {
  constexpr auto kQuotes = std::to_array<std::string_view>({"\"", "'", "`", "“", "”", "„", "‘", "«"});
  return std::ranges::any_of(kQuotes, [&token](std::string_view quote) { return token.prefix.starts_with(quote); });
}

}  // namespace

std::string_view to_string(Role role) noexcept { return kRoleNames[static_cast<std::size_t>(role)]; }

std::vector<Token> parse_tokens(std::string_view text) {
  std::vector<Token> tokens;
  std::set<std::string> hashes;
  for (const auto& [number, words] : lines_of(dht::decode_text(text))) {
    try {
      tokens.push_back(to_token(words));
      if (!hashes.insert(tokens.back().sha256).second)
        throw std::invalid_argument("an earlier line has the same token");
    } catch (const std::invalid_argument& error) {
      throw std::invalid_argument("line " + std::to_string(number) + ": " + error.what());
    }
  }
  return tokens;
}

std::vector<Token> find_remaining(const std::vector<Token>& before, std::string_view text) {
  std::unordered_map<std::string, Token> well_formed;
  std::string malformed;
  for (const auto& [number, words] : lines_of(dht::decode_text(text))) {
    try {
      const Token token = to_token(words);
      well_formed.emplace(token.sha256, token);
    } catch (const std::invalid_argument&) {
      for (auto word = words.begin(); word != words.end() && !word->starts_with('#'); ++word)
        malformed += dht::base::to_lower(*word) + ' ';
    }
  }
  std::vector<Token> remaining;
  for (const Token& token : before) {
    if (const auto found = well_formed.find(token.sha256); found != well_formed.end()) {
      remaining.push_back(found->second);
    } else if (malformed.find(token.sha256) != std::string::npos) {
      remaining.push_back(token);
    }
  }
  return remaining;
}

std::string describe_changes(const std::vector<Token>& before, const std::vector<Token>& after) {
  constexpr std::size_t kMostNamed = 20;
  std::string text;
  const auto name_missing = [&text](std::string_view verb, const auto& tokens, const auto& others) {
    std::unordered_map<std::string_view, const Token*> by_hash;
    for (const Token& other : others)
      by_hash[other.sha256] = &other;
    std::size_t count = 0;
    for (const Token& token : tokens) {
      const Token* const same = by_hash[token.sha256];
      if ((same != nullptr && *same == token) || ++count > kMostNamed) continue;
      text.append(text.empty() ? "" : ", ")
          .append(verb)
          .append(" \"" + token.name + "\" (")
          .append(to_string(token.role));
      text.append(token.prefix.empty() ? ")" : ", prefix " + token.prefix + ")");
    }
    if (count > kMostNamed) text += " and " + std::to_string(count - kMostNamed) + " more";
  };
  name_missing("removed", before, after);
  name_missing("added", after, before);
  return text.empty() ? "the tokens are the same" : text;
}

std::string quoted_prefix_warning(const std::vector<Token>& tokens) {
  const auto first = std::ranges::find_if(tokens, has_quoted_prefix);
  if (first == tokens.end()) return {};
  const auto others = std::count_if(first + 1, tokens.end(), has_quoted_prefix);
  return "the prefix of the token \"" + first->name + '"' +
         (others == 0 ? "" : " (and of " + std::to_string(others) + " more)") +
         " begins with a quote, so the token may use only keys that begin with this quote. Write the prefix without "
         "quotes in the tokens file";
}

std::string sha256_of(std::string_view text) {
  Bits256 hash{};
  if (gnutls_hash_fast(GNUTLS_DIG_SHA256, text.data(), text.size(), hash.data()) < 0)
    throw std::runtime_error("GnuTLS cannot compute SHA-256");
  return to_hex(hash);
}

std::string random_secret() {
  Bits256 bytes{};
  if (gnutls_rnd(GNUTLS_RND_KEY, bytes.data(), sizeof bytes) < 0)
    throw std::runtime_error("GnuTLS has no random numbers");
  return to_hex(bytes);
}

bool equal_in_constant_time(std::string_view a, std::string_view b) noexcept {
  return a.size() == b.size() && gnutls_memcmp(a.data(), b.data(), a.size()) == 0;
}

}  // namespace dhtd::access
