#include "redis/scripts/script_text.h"

#include <algorithm>
#include <array>
#include <map>

#include <gnutls/crypto.h>

#include "base/letter_case.h"
#include "redis/protocol/arguments.h"

namespace dhtd::redis {
namespace {

bool is_in_name(char c) noexcept { return c == '_' || dht::base::is_alphanumeric(c); }

/// Returns the size of the token, comment or blank at the beginning of `text`.
std::size_t size_of_token(std::string_view text) {
  const auto through = [text](std::string_view end, std::size_t from) {
    const std::size_t found = text.find(end, from);
    return found == std::string_view::npos ? text.size() : found + end.size();
  };
  if (text.starts_with("--[")) {
    const std::size_t bracket = text.find_first_not_of('=', 3);
    if (bracket < text.size() && text[bracket] == '[')
      return through(']' + std::string(bracket - 3, '=') + ']', bracket);
  }
  if (text.starts_with("--")) return std::min(text.find_first_of("\r\n"), text.size());
  if (text.front() == '"' || text.front() == '\'') return through(text.substr(0, 1), 1);
  return std::max<std::size_t>(1, static_cast<std::size_t>(std::ranges::find_if_not(text, is_in_name) - text.begin()));
}

/// True if an expression must follow the token.
bool precedes_expression(std::string_view token) {
  constexpr std::string_view kKeywords[] = {"and", "elseif", "if", "in", "not", "or", "return", "until", "while"};
  return std::ranges::count(kKeywords, token) != 0 || token.find_first_of("=({[,.+-*/%^#<>") == 0;
}

/// Removes the next token from `text`, with the blanks and comments before it. Empty at the end.
std::string_view take_token(std::string_view& text) {
  while (!text.empty()) {
    const std::string_view token = text.substr(0, size_of_token(text));
    text.remove_prefix(token.size());
    if (!token.starts_with("--") && !dht::base::is_space(token.front())) return token;
  }
  return {};
}

/// `rest` follows the name `redis`.
bool may_be_publish_call(std::string_view rest) {
  if (take_token(rest) != ".") return true;
  if (!take_token(rest).ends_with("call")) return false;
  if (take_token(rest) != "(") return true;
  const std::string command = to_lower(take_token(rest));
  return command.find_first_of("'\"") != 0 || command.find("publish") != std::string::npos || take_token(rest) == ".";
}

}  // namespace

std::string sha1_of(std::string_view text) {
  std::array<unsigned char, 20> digest{};
  if (gnutls_hash_fast(GNUTLS_DIG_SHA1, text.data(), text.size(), digest.data()) < 0)
    throw CommandError("ERR scripts cannot be used, because this system forbids SHA1");
  std::string digits(2 * digest.size(), '0');
  for (char* next = digits.data(); const unsigned char byte : digest) {
    *next++ = "0123456789abcdef"[byte / 16];
    *next++ = "0123456789abcdef"[byte % 16];
  }
  return digits;
}

std::string normal_form_of(std::string_view script) {
  std::string form;
  std::map<std::string_view, std::size_t> variables;
  bool is_declaring = false;  // inside the list of names after `local` or `for`
  std::string_view previous;
  while (!script.empty()) {
    const std::string_view token = script.substr(0, size_of_token(script));
    script.remove_prefix(token.size());
    if (token.starts_with("--") || token == ";" || dht::base::is_space(token.front())) continue;
    const bool is_declared = previous == "local" || previous == "for" || (is_declaring && previous == ",");
    is_declaring = is_declared || (is_declaring && token == ",");
    if (is_declared) variables.try_emplace(token, variables.size());
    if (token.size() > 1 && !is_in_name(token.front())) {
      form += '"' + to_lower(token.substr(1, token.size() - 2)) +
              '"';  // known scripts quote only commands, options and digits
    } else if (previous != "." && variables.contains(token)) {
      form += '$' + std::to_string(variables[token]);
    } else {
      form += token;
    }
    form += ' ';
    previous = token;
  }
  return form;
}

bool may_use_publish_result(std::string_view script) {
  // `size_of_token` knows neither escaped quotes nor long strings.
  for (const std::string_view unclear : {"\\'", "\\\"", "[[", "[="}) {
    if (script.find(unclear) != std::string_view::npos) return true;
  }
  int open_tables = 0;
  for (std::string_view previous; !script.empty();) {
    const std::string_view token = take_token(script);
    if (token == "_G") return true;
    if (token == "{") ++open_tables;
    if (token == "}") --open_tables;
    if (token == "redis" && (open_tables > 0 || precedes_expression(previous)) && may_be_publish_call(script))
      return true;
    previous = token;
  }
  return false;
}

}  // namespace dhtd::redis
